# SPDX-License-Identifier: MIT
"""testing(replay=True). client/node/test/testing_replay.test.mjs has the same
cases."""
import asyncio
import contextlib
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import stint
from stint import NoRetry, StepFailed
from workflow_case import Case, done, double, fail, note

COUNTS_RUNS = """import stint
@stint.task
def flow():
    stint.current_run().step("a", int)
def test_runs(stint_testing):
    flow.delay()
    print("runs:", stint_testing.run())
"""


class Replays(Case):
    def setUp(self):
        super().setUp()
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.t = stack.enter_context(stint.testing(replay=True))
        self.client = self.t.client

    def test_each_step_runs_once_and_a_replay_follows_it(self):
        def books(run):
            note("start")
            return [run.step(name, note, name) for name in "ab"]

        job = self.queue(books)
        self.assertEqual(job.get(), ["a", "b"])
        self.assertEqual(done, ["start", "a", "start", "b", "start"])
        self.assertEqual([run["status"] for run in self.runs(job)],
                         ["CONTINUED", "CONTINUED", "COMPLETED"])
        self.assertEqual((self.passed(), self.output(job)), (0, ""))

    def test_a_change_by_the_last_step_is_missing(self):
        def collects(run):
            labels = []
            run.step("label", labels.append, "a")
            return labels

        self.assertEqual(self.queue(collects).get(), [])

    def test_a_loop_over_a_query_outside_a_step_skips_rows(self):
        def mails(run):
            for row in [row for row in "abcd" if row not in done]:
                run.step("mail", note, row)

        self.queue(mails).get()
        self.assertEqual(done, ["a", "c"])

    def test_a_replay_follows_a_wait_and_a_child(self):
        def waits(run):
            note(run.wait_for("go"))
            return note(run.call("c", double, 4))

        job = self.queue(waits)
        self.client.signal_task(job.id, "went", name="go")
        self.assertEqual(job.get(), 8)
        self.assertEqual(done[-3:], [8, "went", 8])
        job = self.queue(lambda run: run.wait_for("go", timeout=0))
        self.assertEqual(self.t.run(), 2)

    def test_retries_keep_their_number_and_their_delays(self):
        def saga(run):
            run.step("book", note, "book")
            try:
                run.step("pay", fail)
            except StepFailed:
                run.step("undo", note, "undo")
                raise

        job = self.queue(saga, retry_failed=2, retry_backoff=1)
        self.assertIn("boom", str(self.failure(job)))
        self.assertEqual(done, ["book", "boom", "boom", "boom", "undo"])
        self.assertEqual(self.passed(), 20)
        self.assertEqual([run["status"] for run in self.runs(job)],
                         ["CONTINUED", "FAILED", "FAILED", "CONTINUED",
                          "CONTINUED", "FAILED"])

    def test_a_failure_on_purpose_comes_once_and_without_a_warning(self):
        def declines(run):
            run.step("check", int)
            raise NoRetry("declined")

        job = self.queue(declines)
        self.assertEqual(self.failure(job).task["times_failed"], 1)
        self.assertEqual(len(self.runs(job)), 2)
        self.assertNotIn("stint:", self.output(job))

    def test_a_replay_comes_before_start_over(self):
        def pages(run, page):
            cursor = [page]
            if page:
                return page
            run.step("read", cursor.append, 7)
            run.start_over(len(cursor))

        self.assertEqual(self.queue(pages, 0).get(), 1)

    def test_start_over_keeps_an_unread_signal_once(self):
        async def listens(run, is_later):
            if is_later:
                return [await run.wait_for("go", timeout=0) for _ in "ab"]
            wait = asyncio.ensure_future(run.wait_for("go"))
            await asyncio.wait([wait, asyncio.ensure_future(run.sleep("s", 1))],
                               return_when=asyncio.FIRST_COMPLETED)
            await run.sleep("more", 10)
            run.start_over(True)

        job = self.queue(listens, False)
        self.t.advance(5)
        self.client.signal_task(job.id, 7, name="go")
        self.assertEqual(job.get(), [7, None])

    def test_steps_at_once_and_a_lost_race_run_once(self):
        async def races(run):
            await asyncio.gather(*(run.step(one, note, one) for one in "ab"))
            try:
                await asyncio.wait_for(run.step("slow", asyncio.sleep, 60), .01)
            except TimeoutError:
                return await run.step("c", note, "c")

        self.assertEqual(self.queue(races).get(), "c")
        self.assertEqual(done, ["a", "b", "c"])

    def test_it_stops_after_100_steps(self):
        self.queue(lambda run: [run.step("a", int) for _ in range(150)])
        self.assertEqual(self.t.run(), 101)

    def test_a_task_without_steps_runs_once(self):
        double.delay(1)
        self.assertEqual(self.t.run(), 1)

    def test_pytest_has_a_setting(self):
        for setting, n in ("", 1), ("stint_replay = true", 2):
            with tempfile.TemporaryDirectory() as folder:
                Path(folder, "test_flow.py").write_text(COUNTS_RUNS)
                Path(folder, "pytest.ini").write_text("[pytest]\n" + setting)
                self.assertIn("runs: %d" % n, subprocess.check_output(
                    [sys.executable, "-m", "pytest", "-s", "-p",
                     "stint_program.pytest_plugin"], cwd=folder, text=True))


if __name__ == "__main__":
    unittest.main()
