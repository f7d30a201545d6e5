# SPDX-License-Identifier: MIT
"""A mock in the place of a @task, as a step and as a child."""
import unittest
from unittest import mock

import workflow_case
from stint import ChildFailed, current_run, task
from workflow_case import Case, done, double


@task(retry_failed=2, retry_delay=5)
def ship(parcel):
    raise AssertionError("the real task has run")


@task
async def notify(parcel):
    raise AssertionError("the real task has run")


def weigh():
    raise OSError(workflow_case.note("weigh"))


weighs = task(retry_failed=2)(weigh)


def patched(name, **options):
    return mock.patch("%s.%s" % (__name__, name), **options)


class Mocks(Case):
    def test_a_step_and_a_child_have_the_retries_of_the_task(self):
        for autospec in None, True:
            for how in "step", "call":
                start = self.passed()
                with self.subTest(how, autospec=autospec), patched(
                        "ship", autospec=autospec,
                        side_effect=[OSError(), OSError(), "sent"]) as fake:
                    job = self.queue(
                        lambda run, how: getattr(run, how)("a", ship, 7), how)
                    self.assertEqual(job.get(), "sent")
                    self.assertEqual(fake.call_args_list, [mock.call(7)] * 3)
                    self.assertGreaterEqual(self.passed() - start, 10)

    def test_a_plain_function_stands_for_the_task_too(self):
        def fake(parcel):
            done.append(parcel)
            return 1 // (len(done) - 1)

        for how in "step", "call":
            done.clear()
            with self.subTest(how), patched("ship", new=fake):
                job = self.queue(
                    lambda run, how: getattr(run, how)("a", ship, 7), how)
                self.assertEqual((job.get(), done), (1, [7, 7]))

    def test_a_child_fails_as_the_task_would(self):
        def maps(run):
            try:
                run.map("m", ship, [1, 0])
            except ChildFailed as e:
                return [e.results, isinstance(e.cause, ZeroDivisionError)]

        with patched("ship", side_effect=lambda n: 4 // n):
            self.assertEqual(self.queue(maps).get(), [[4, None], True])

    def test_the_workflow_gets_the_mock_that_a_child_returns(self):
        async def calls(run):
            await run.call("a", notify, 2)
            return (await run.call("b", ship, 1)).label

        with patched("ship") as ships, patched("notify") as fake:
            ships.return_value.label = "A7"
            self.assertEqual(self.queue(calls).get(), "A7")
        fake.assert_awaited_once_with(2)

    def test_only_the_place_that_is_patched_has_the_mock(self):
        with patched("double", return_value="mock"):
            job = self.queue(lambda run: [
                run.call("a", double, 1),
                run.call("b", workflow_case.double, 2)])
            self.assertEqual((job.get(), done), (["mock", 4], [2]))

    def test_a_mock_of_something_else_has_the_options_of_the_workflow(self):
        gateway = mock.Mock()
        gateway.ship.side_effect = OSError
        self.failure(self.queue(lambda run: run.step("a", gateway.ship)))
        gateway.ship.assert_called_once_with()
        self.failure(self.queue(lambda run: run.step("a", weigh)))
        self.assertEqual(done, ["weigh"])


class WithoutTesting(unittest.TestCase):
    def test_a_plain_call_takes_a_mock_for_a_child(self):
        calls = task(name="calls")(lambda: current_run().call("a", ship, 7))
        with patched("ship", return_value="sent"):
            self.assertEqual(calls(), "sent")


if __name__ == "__main__":
    unittest.main()
