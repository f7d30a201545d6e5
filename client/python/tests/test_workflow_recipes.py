# SPDX-License-Identifier: MIT
"""Runs docs/reference/python-workflow-recipes.md, as it stands there."""
import re
import unittest
from datetime import datetime, timedelta
from pathlib import Path
from unittest import mock

import stint

PAGE = (Path(__file__).resolve().parents[3]
        / "docs/reference/python-workflow-recipes.md")
DAY = 86400
OWN = ("book", "cancel", "send", "export_url", "bill", "ask_model")
own = mock.Mock()  # the functions that the recipes leave to their reader
recipes = {"__name__": __name__, "stint": stint, "task": stint.task,
           "timedelta": timedelta, "datetime": datetime,
           **{name: lambda *args, name=name: getattr(own, name)(*args)
              for name in OWN}}
exec("\n".join(re.findall(r"```python\n(.*?)```", PAGE.read_text(), re.S)),
     recipes)


class Recipes(unittest.TestCase):
    def setUp(self):
        testing = stint.testing(replay=True)
        self.t = testing.__enter__()
        self.addCleanup(testing.__exit__, None, None, None)
        self.signal = self.t.client.signal_task
        for name in OWN:
            setattr(own, name, mock.Mock(return_value=None))

    def last_arguments(self, fn):
        return [call.args[-1] for call in fn.call_args_list]

    def test_a_saga(self):
        own.book.side_effect = lambda _, what: self.t.skip(
            60 if what == "hotel" else 0)
        self.assertRaisesRegex(stint.TaskFailed, "TIMEOUT",
                               recipes["book_trip"].delay(1).get)
        self.assertEqual(self.last_arguments(own.book), ["car"] + ["hotel"] * 4)
        self.assertEqual(self.last_arguments(own.cancel), ["hotel", "car"])

    def test_an_approval_with_a_reminder(self):
        job = recipes["approve"].delay(1)
        self.t.advance(3 * DAY)
        self.signal(job.id, name="approval")
        self.assertIs(job.get(), True)
        self.assertEqual(self.last_arguments(own.send), ["request", "reminder"])
        self.assertIs(recipes["approve"].delay(2).get(), False)

    def test_a_fan_out_with_a_cancel_and_a_deadline(self):
        def sends(address):
            if address == "cancel":
                self.signal(job.id, name="cancel")
            self.t.skip(50)

        own.send.side_effect = sends
        # The ids of children sort between "0" and "z".
        for id, addresses, result, n_sent in (
                ("all", ["a"] * 3, 3, 3), ("0", ["cancel"] * 9, 0, 1),
                ("z", ["cancel"] * 9, 0, 1), ("late", ["a"] * 90, 72, 72)):
            own.send.reset_mock()
            job = recipes["campaign"].options(id=id).delay(addresses)
            self.t.advance(7200)
            status = self.t.client.task_status(job.id, output=True, runs=True)
            self.assertEqual((job.get(), own.send.call_count), (result, n_sent))
            self.assertNotIn("stint:", str(status))

    def test_polling(self):
        own.export_url.side_effect = [OSError()] + [None] * 14 + ["url"]
        job = recipes["await_export"].delay(1)
        self.assertEqual(job.get(), "url")
        self.assertEqual(len(self.t.client.task_steps(job.id)), 5)
        own.export_url = mock.Mock(return_value=None)
        self.assertRaisesRegex(stint.TaskFailed, "not ready",
                               recipes["await_export"].delay(2).get)
        self.assertEqual(own.export_url.call_count, 24 * 12)

    def test_the_first_of_two_events(self):
        job = recipes["await_payment"].delay(1)
        self.t.run()
        self.signal(job.id, "expired", name="declined")
        self.assertEqual(job.get(), "declined: expired")
        self.assertEqual(recipes["await_payment"].delay(2).get(), "no answer")

    def test_a_subscription_without_end(self):
        job = recipes["subscription"].delay("ann")
        self.t.advance(70 * DAY)
        self.signal(job.id, {}, name="cancel")
        self.assertEqual(job.get(), 3)
        self.assertEqual(self.last_arguments(own.bill), [1, 2, 3])

    def test_an_account(self):
        job = recipes["account"].delay("ann", self.t.now + timedelta(days=30))
        for _ in range(3):
            for amount in range(40):
                self.signal(job.id, amount, name="deposit")
            self.t.advance(25 * DAY)
        self.signal(job.id, name="close")
        self.assertEqual(job.get(), 2340)
        self.assertEqual(self.last_arguments(own.book), [*range(40)] * 3)
        self.assertEqual(self.last_arguments(own.send), [1560, 2340])

    def test_an_agent(self):
        own.ask_model.side_effect = [
            OSError(), {"text": "which?", "is_final": False},
            {"text": "done", "is_final": True}]
        job = recipes["agent"].delay("help")
        self.t.advance(60)
        progress, state = recipes["page"](self.t.client, job.id)
        self.assertEqual((progress["text"], state),
                         ("waiting for your answer", ["help", "which?"]))
        self.signal(job.id, "this", name="answer")
        self.assertEqual(job.get(), "done")


if __name__ == "__main__":
    unittest.main()
