# SPDX-License-Identifier: MIT
"""Steps that meet a timeout, a crash or a shutdown, with a real worker."""
import signal
import time
import unittest

import stint
import workflow_tasks
from worker_case import WithWorker


class Timeouts(WithWorker):
    def test_branches_that_time_out_disturb_no_other_run(self):
        self.worker("--concurrency", "3", "--processes", "1")
        for job in [self.job("hangs_in_branches", timeout=n) for n in (1, 3)]:
            self.assertEqual(self.result(job), "TIMEOUT")
        self.assertNotIn("event=retire", (self.folder / "log").read_text())

    def test_a_step_that_hangs_or_crashes_raises_step_failed(self):
        self.worker()
        for how, status, error in [("hang", "TIMEOUT", "timeout after 0.2 s"),
                                   ("crash", "FAILED", "signal 9")]:
            job = self.job("saga", how, True)
            self.until(lambda job=job: job.status()["reason"]
                       == "waits for a signal")
            self.assertEqual(self.shown(job.id)["progress"]["percent"], 50)
            for name in "spare", "undo":
                self.client.signal_task(job.id, name=name)
            told = self.result(job)
            self.assertEqual(told[0], status)
            self.assertIn(error, told[1])
            self.until(lambda job=job: "event=unread_signals id=" + job.id
                       in (self.folder / "log").read_text())
            for key in "unread_signals", "output":
                self.assertEqual(self.shown(job.id)[key], job.status()[key])
            self.assertRaisesRegex(
                stint.TaskFailed, "%s: step hotel failed" % status, self.result,
                self.job("saga", how, False))

    def test_a_log_without_output_has_a_timeout_but_not_a_crash(self):
        self.worker("--log-output", "off")
        log = self.folder / "log"
        for how in "hang", "crash":
            self.assertRaises(stint.TaskFailed, self.result,
                              self.job("saga", how, False))
        self.assertRegex(log.read_text(), 'step_failed .* error="timeout after')
        self.assertNotRegex(log.read_text(), "step_failed .*signal 9")

    def test_a_late_step_does_not_repeat_the_steps_beside_it(self):
        self.worker()
        path = self.folder / "notes"
        self.assertRaisesRegex(
            stint.TaskFailed, "step quote failed: timeout after 0.2 s",
            self.result, self.job("late_beside", str(path)))
        self.assertEqual(sorted(path.read_text().split()),
                         ["charge0", "charge1", "quote", "quote"])

    def test_a_step_that_outlasts_a_shutdown_is_stored_unless_it_knows(self):
        for function, way in [
                ("outlasts", "blind"), ("outlasts", "catches"),
                ("outlasts_polling", "blind"), ("outlasts_polling", "asks"),
                ("outlasts_polling", "saves"), ("outlasts_async", "blind"),
                ("outlasts_async", "catches")]:
            worker = self.worker("--shutdown", "0.1")
            path = self.folder / (function + way)
            job = self.job(function, str(path), way)
            self.until(path.exists)
            worker.terminate()
            worker.wait()
            self.assertEqual(
                [step["status"] for step in self.client.task_steps(job.id)],
                ["COMPLETED"] * (way == "blind"), path.name)
            self.client.stop_task(job.id)

    def test_each_stretch_of_a_replay_has_the_whole_timeout(self):
        self.worker()
        for function in "paces", "paces_async":
            job = self.job(function, timeout=1)
            self.assertIs(self.result(job), True)
            self.assertEqual(self.shown(job.id)["times_failed"], 0)

    def test_a_replay_waits_for_a_timer_without_timing_out(self):
        self.worker()
        job = self.job("falls_back", timeout=1)
        self.assertEqual(self.result(job), "fallback")
        self.assertEqual(self.shown(job.id)["times_failed"], 0)
        self.assertEqual(
            [step["name"] for step in self.client.task_steps(job.id)],
            ["cancelled by asyncio#1", "second", "nap"])

    def test_a_step_that_is_late_beside_another_is_named(self):
        self.worker()
        path, log = self.folder / "notes", self.folder / "log"
        job = self.job("stands_beside", str(path))

        def why():
            return self.server.stint("why", job.id)

        self.until(lambda: "Step slow 100% is over its timeout" in why())
        self.assertRegex(log.read_text(), 'late_step .* step="slow 100%"')
        workflow_tasks.note(path, "slow")
        self.until(lambda: "Step quote is over its timeout" in why())
        self.assertEqual(self.shown(job.id)["progress"]["percent"], 50)
        workflow_tasks.note(path, "healthy")
        self.assertRaisesRegex(stint.TaskFailed, "step quote failed",
                               self.result, job)
        self.assertIn("status=TIMEOUT step=quote", log.read_text())
        self.assertEqual(log.read_text().count("event=late_step"), 2)
        self.server.stint("fsck")

    def test_late_steps_in_pools_repeat_nothing_and_disturb_nobody(self):
        self.worker("--concurrency", "50", "--processes", "1")
        paths = [self.folder / str(n) for n in range(12)]
        for job in [self.job("late_in_pool", str(path)) for path in paths]:
            self.assertRaisesRegex(stint.TaskFailed, "step quote failed",
                                   self.result, job)
        for path in paths:
            self.assertEqual(sorted(path.read_text().split()),
                             sorted([*map(str, range(12)), "quote", "quote"]))

    def test_a_step_is_stored_before_the_next_can_crash_a_shared_process(self):
        self.worker("--concurrency", "2", "--processes", "1")
        path = self.folder / "notes"
        idle = self.job("idles", str(path))
        self.until(path.exists)
        self.result(self.job("crashes_beside", str(path)))
        self.result(idle)
        self.assertEqual(sorted(path.read_text().split()),
                         ["crash", "crash", "idle", "idle", "work"])

    def begun(self, **options):
        """Returns a workflow that is in its first step, and its file."""
        path = self.folder / "relay"
        job = self.job("relay", str(path), **options)
        self.until(lambda: path.exists() and "begun" in path.read_text())
        return job, path

    def test_a_worker_that_shuts_down_begins_no_step(self):
        first = self.worker()
        job, path = self.begun()
        first.terminate()
        self.until(lambda: "TERMINATING" in (self.folder / "log").read_text())
        workflow_tasks.note(path, "go")
        self.assertEqual(first.wait(), 0)
        self.assertEqual([step["name"] for step in
                          self.client.task_steps(job.id)], ["first"])
        self.worker()
        self.result(job)
        self.assertEqual(path.read_text().split(), ["begun", "go"])

    def test_a_hook_sees_that_a_shutdown_is_not_the_last_attempt(self):
        worker = self.worker("--shutdown", "0.1",
                             serves=("--python", "hooked_tasks"))
        _, path = self.begun()
        worker.terminate()
        worker.wait()
        self.assertEqual(path.read_text().split(), ["begun", "False"])

    def test_waiting_for_redis_does_not_count(self):
        self.worker("--heartbeat", "30")
        job, path = self.begun(timeout=2)
        self.server.process.send_signal(signal.SIGSTOP)
        try:
            workflow_tasks.note(path, "go")
            time.sleep(2.5)
        finally:
            self.server.process.send_signal(signal.SIGCONT)
        self.result(job)
        self.assertEqual(len(self.status(job.id)["runs"]), 1)


if __name__ == "__main__":
    unittest.main()
