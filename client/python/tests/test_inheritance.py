# SPDX-License-Identifier: MIT
"""What is written on a function holds in testing(), however its task is
queued. tests/system/clients/test_inheritance.sh has real workers."""
import unittest

import stint
from stint import Retry, current_run, task


@task(timeout=3600, retry_failed=2, retry_delay=1, unique=True,
      limits=["api", "tenant/all"])
def guarded(n):
    raise OSError(current_run().task["timeout"])


@task
def asks(n):
    if current_run().attempt <= n:
        raise Retry("busy")
    return n


@task
def asks_in_a_step(n):
    return current_run().step("a", lambda: asks(n))


@task
def hangs():
    TESTS[-1].skip(61)


TESTS = []


class Inheritance(unittest.TestCase):
    def setUp(self):
        block = stint.testing()
        self.t = block.__enter__()
        self.addCleanup(block.__exit__, None, None, None)
        TESTS.append(self.t)
        self.client = stint.default_client()

    def ended(self, id):
        self.t.advance(100)
        return self.client.task_status(id, output=True)

    def test_a_task_by_name_has_the_options_of_its_function(self):
        id = self.client.queue_task("guarded", [1])
        self.assertEqual(guarded.delay(1).id, id)
        status = self.ended(id)
        self.assertEqual((status["times_failed"], status["error"]),
                         (3, "OSError: 3600"))

    def test_what_the_task_names_wins(self):
        for queue in (
                lambda: self.client.queue_task(
                    "guarded", [1], retry_failed=0, timeout=60, unique=False),
                lambda: guarded.options(retry_failed=0, timeout=60,
                                        unique=False).delay(1).id):
            id, other = queue(), queue()
            self.assertNotEqual(id, other)
            status = self.ended(id)
            self.assertEqual((status["times_failed"], status["error"]),
                             (1, "OSError: 60"))

    def test_limits_are_added(self):
        for n, (given, limits) in enumerate((
                (["tenant/a"], ["api", "tenant/a"]), ([], []),
                (None, ["api", "tenant/all"]))):
            job = guarded.options(limits=given).delay(n)
            self.assertEqual(self.client.task_status(job.id)["limits"], limits)

    def test_each_call_of_options_adds_limits(self):
        job = guarded.options(limits=["a/1", "b"]).options(
            limits=["a/2"]).delay(1)
        self.assertEqual(sorted(job.status()["limits"]),
                         ["a/2", "api", "b", "tenant/all"])

    def test_none_names_nothing(self):
        job = guarded.options(retry_failed=None, timeout=None,
                              unique=None).delay(1)
        self.assertEqual(guarded.delay(1).id, job.id)
        status = self.ended(job.id)
        self.assertEqual((status["times_failed"], status["error"]),
                         (3, "OSError: 3600"))

    def test_retry_retries_up_to_a_bound(self):
        for function in asks, asks_in_a_step:
            self.assertEqual(self.ended(function.delay(20).id)["result"], 20)
            self.assertIn("at most 20 times",
                          self.ended(function.delay(21).id)["error"])
            job = function.options(retry_failed=0).delay(1)
            self.assertIn("leaves no try", self.ended(job.id)["error"])

    def test_the_default_timeout_says_how_to_raise_it(self):
        self.assertIn("give the function or the task a timeout",
                      self.ended(hangs.delay().id)["error"])


if __name__ == "__main__":
    unittest.main()
