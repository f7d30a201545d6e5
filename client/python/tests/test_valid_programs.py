# SPDX-License-Identifier: MIT
"""Ordinary programs that come close to something which Stint refuses."""
import unittest
from unittest import mock

import stint
from stint import current_run, task


@task
def chat():
    current_run().emit({"\ud83d": ("a\ud83db", "\ude00", "\ud83d" "\ude00")})


@task
def of_node(value):
    return value


@task
def reads(parent, *keys):
    value = current_run().parents[parent]
    for key in keys:
        value = value[key]
    return value


class Valid(unittest.TestCase):
    def setUp(self):
        self.enterContext(stint.testing())

    def test_retry_takes_both_forms_of_the_header(self):
        self.enterContext(mock.patch("time.time", lambda: 784111747))
        for after in ("30", " 30 ", "Sun, 06 Nov 1994 08:49:37 GMT",
                      "Sunday, 06-Nov-94 08:49:37 GMT",
                      "Sun Nov  6 08:49:37 1994"):
            self.assertEqual(stint.Retry(after=after).after, 30, after)
        for after in None, "Sat, 05 Nov 1994 08:49:37 GMT":
            self.assertEqual(stint.Retry(after=after).after, 0)
        for after in "", "-1", "nan", "in 5":
            self.assertRaisesRegex(ValueError, "Retry-After", stint.Retry,
                                   after=after)

    def test_half_of_an_emoji_is_replaced(self):
        job = chat.delay()
        job.get()
        self.assertEqual([entry["value"] for entry in job.follow()],
                         [{"\ufffd": ["a\ufffdb", "\ufffd", "\U0001f600"]}])

    def test_a_mark_of_node_raises_for_a_client_and_a_dependent(self):
        job = of_node.delay([dict.fromkeys(("apiKey", "authToken", "a"),
                                           "(not stored)")])
        [client] = job.get()
        self.assertEqual(client["a"], "(not stored)")
        self.assertRaisesRegex(stint.Error, "apiKey", client.get, "apiKey")
        lost = of_node.delay({"$stint": ["lost", "is a Map"]})
        for parent, keys, why in ((job, (0, "apiKey"), "was not stored"),
                                  (job, (0, "authToken"), "was not stored"),
                                  (lost, (), "it is a Map")):
            after = reads.options(depends_on=[parent.id])
            self.assertEqual(after.delay(parent.id, "status").get(),
                             "COMPLETED")
            self.assertRaisesRegex(stint.TaskFailed, why,
                                   after.delay(parent.id, "result", *keys).get)
