# SPDX-License-Identifier: MIT
"""Steps on threads and beside a stall, with a real worker."""
import unittest

import stint
import workflow_tasks
from test_client import PROGRAM
from worker_case import WithWorker


class Threads(WithWorker):
    def test_loading_the_driver_for_the_first_child_is_no_stall(self):
        self.worker("--concurrency", "2", "--processes", "1")
        beside = self.job("stays", str(self.folder / "stays"))
        self.addCleanup(self.client.stop_task, beside.id)
        self.until((self.folder / "stays").exists)
        self.assertEqual(self.result(self.job("loads_slowly")), 1)
        self.assertNotIn("event=stall", (self.folder / "log").read_text())

    def test_a_step_loses_no_try_to_the_stall_of_another_run(self):
        file = self.folder / "stall"
        self.worker("--concurrency", "2", "--processes", "1")
        job = self.job("suffers", str(file))
        self.until(file.exists)
        self.job("stalls", str(file))
        self.assertEqual(self.result(job), 1)
        self.assertEqual(file.read_text().split(), ["get", "stalled", "get"])

    def test_a_stall_excuses_only_the_timeout_of_a_run_on_a_thread(self):
        file = self.folder / "threads"
        file.touch()
        self.worker("--threads", "4", "--concurrency", "4")
        jobs = [self.job("outlasts_stall", str(file), how, timeout=seconds)
                for how, seconds in [("step", 60), ("task", 60), ("hangs", 8)]]
        self.until(lambda: len(file.read_text().split()) == 3)
        self.job("holds_interpreter", str(file))
        for job in jobs[:2]:
            with self.assertRaisesRegex(stint.Error, "division by zero"):
                self.result(job)
        self.assertEqual(self.result(jobs[2]), 1)
        self.assertCountEqual(file.read_text().split(),
                              ["step", "task", "hangs", "stalled", "hangs"])

    def test_the_line_for_a_thread_costs_no_time_and_ends_at_a_shutdown(self):
        file = self.folder / "begun"
        file.touch()
        flags = "--concurrency", "18", "--processes", "1"
        self.job("holds_the_thread")
        jobs = [self.job("shares_a_thread", str(file), form, timeout=3)
                for form in ["itself"] * 7 + ["helper"] * 2
                + ["lambda", "itself"] * 4 + ["lambda"]]
        worker = self.worker(*flags)
        self.result(jobs[8])
        worker.terminate()
        worker.wait(30)
        self.assertEqual([job.status()["status"] for job in jobs[-2:]],
                         ["QUEUED"] * 2)
        self.assertLess(len(file.read_text()), 17)
        self.assertIn("Begin fewer steps", jobs[8].status()["output"])
        self.worker(*flags)
        self.assertEqual([self.result(job) for job in jobs], [None] * 18)
        self.assertEqual(len(file.read_text()), 18)
        self.assertEqual(self.result(self.job("spins_in_a_thread", timeout=1)),
                         ["TIMEOUT"] * 2)

    def test_a_step_that_times_out_in_the_queue_for_a_thread_warns(self):
        self.worker()
        job = self.job("lacks_a_thread", timeout=1)
        self.assertEqual(self.result(job), "TIMEOUT")
        self.assertIn("of its timeout waiting for a thread", str(
            self.client.task_status(job.id, output=True, runs=True)["runs"]))

    def test_calls_that_have_timed_out_leave_threads_to_healthy_steps(self):
        self.job("hangs_in_all_threads", timeout=2)
        jobs = [self.job("needs_a_thread", is_direct, timeout=4)
                for is_direct in (True, False)]
        self.worker("--concurrency", "3", "--processes", "1")
        self.assertEqual([self.result(job) for job in jobs], [None] * 2)

    def test_a_failure_waits_for_a_thread_that_its_step_has_given_up(self):
        self.worker()
        self.assertEqual(self.result(self.job("gives_up_a_thread")), ["booked"])

    def test_a_process_whose_threads_all_hang_is_replaced(self):
        self.worker("--processes", "1")
        for is_step in True, False:
            pid = self.result(self.job("gives_up_all_threads"))
            self.assertNotEqual(pid, self.result(self.job(
                "pid_from_a_thread", is_step, timeout=3, retry_delay=0.1,
                retry_failed=0 if is_step else 1)))

    def test_a_worker_inside_the_application_gives_a_thread_its_grace(self):
        path = self.folder / "notes"
        with stint.Worker(url=self.server.url, program=PROGRAM):
            self.result(self.job("undoes_a_thread", str(path), timeout=0.2))
        self.assertEqual(path.read_text().split(), ["booked", "undone"])

    def test_a_step_that_blocks_the_loop_of_an_application_warns(self):
        with self.assertLogs("stint") as logs, stint.Worker(
                url=self.server.url, program=PROGRAM):
            self.result(self.job("blocks_alone"))
        self.assertIn("has blocked the event loop", str(logs.output))

    def test_a_hundred_steps_that_hang_hold_no_slot_of_an_application(self):
        def hang(n):
            return [self.job("undoes_a_hang", timeout=2) for _ in range(n)]

        self.addCleanup(workflow_tasks.RELEASED.set)
        with stint.Worker(url=self.server.url, program=PROGRAM, grace=2,
                          concurrency=50,
                          options=["--log-level", "error"]) as worker:
            self.assertEqual(list(map(self.result, hang(100))),
                             ["TIMEOUT"] * 100)
            hang(50)
            self.until(lambda: worker._process.poll() == 1)

    def test_steps_that_queue_for_a_thread_do_not_time_out(self):
        self.worker()
        self.assertIsNone(self.result(self.job("queues", False, timeout=1)))
        job = self.job("queues", True, timeout=1)
        self.assertRaisesRegex(stint.TaskFailed, "step last failed: timeout",
                               self.result, job)
        self.assertEqual(
            [step["status"] for step in self.client.task_steps(job.id)],
            ["COMPLETED"] * 6 + ["FAILED"])


if __name__ == "__main__":
    unittest.main()
