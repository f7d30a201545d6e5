# SPDX-License-Identifier: MIT
"""Workflows with Redis and the stint program's worker. test_workflows.py has
their rules. With MANY=1, the large cases have the sizes that are promised."""
import os
import shutil
import signal
import subprocess
import sys
import time
import unittest
from pathlib import Path
from unittest import mock

import branch_shapes
import stint
import workflow_tasks
from stint._queueing.parents import deliver
from test_child import Driver
from test_client import PROGRAM, WithServer

HERE = Path(__file__).resolve().parent
MANY = bool(os.environ.get("MANY"))
NODE_TASKS = """
import {task} from '%s';
task('half', (run, x) => x / 2);
task('refuses', () => { throw new RangeError('no'); });
task('back', {group: 'node'}, (run, x) => run.call('c', 'double', x));
""" % (HERE.parents[1] / "node" / "index.js").as_uri()


class Workflows(WithServer):
    def setUp(self):
        super().setUp()
        self.folder = Path(self.server.dir.name, self._testMethodName)
        self.folder.mkdir()

    def worker(self, *options, serves=("--python", "workflow_tasks")):
        with open(self.folder / "log", "a") as log:
            process = subprocess.Popen(
                [PROGRAM, "worker", "--url", self.server.url, *serves,
                 "--concurrency", "1", *options], cwd=HERE, stdout=log,
                stderr=log, env=dict(os.environ, STINT_PYTHON=sys.executable))
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def job(self, function, *args, **options):
        id = self.client.queue_task(function, args, **options)
        return stint.Job(id, client=self.client)

    def result(self, job):
        return job.get(600)

    def until_paused(self, job):
        until = time.monotonic() + 100
        while ([step["status"] for step in self.client.task_steps(job.id)]
               in ([], ["REQUEUED"]) or job.status()["status"] == "RUNNING"):
            self.assertLess(time.monotonic(), until)
            time.sleep(0.01)

    def until(self, holds):
        until = time.monotonic() + 100
        while not holds():
            self.assertLess(time.monotonic(), until)
            time.sleep(0.01)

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

    def test_branches_that_time_out_disturb_no_other_run(self):
        self.worker("--concurrency", "3", "--processes", "1")
        for job in [self.job("hangs_in_branches", timeout=n) for n in (1, 3)]:
            self.assertEqual(self.result(job), "TIMEOUT")
        self.assertNotIn("event=retire", (self.folder / "log").read_text())

    def test_each_replay_gets_the_outcomes_in_the_same_order(self):
        self.worker("--concurrency", "4", serves=("--python", "branch_shapes"))
        for i, branches in enumerate(branch_shapes.drawn(60)):
            file = str(self.folder / str(i))
            self.result(self.job("shape", file, branches, retry_failed=1,
                                 retry_delay=0.02))
            branch_shapes.check(self, file, branches)

    def test_a_wait_that_is_cancelled_as_it_takes_its_signal_warns(self):
        job = self.job("drops_a_signal")
        self.client.signal_task(job.id, name="go")
        self.worker()
        self.result(job)
        self.assertIn("step go has taken a signal, and was cancelled", str(
            self.client.task_status(job.id, output=True, runs=True)["runs"]))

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

    def test_signals_that_come_during_a_run_keep_their_order(self):
        self.worker()
        for _ in range(40):
            job = self.job("cart")
            self.until_paused(job)
            for name in "add", "add", "add", "checkout":
                self.client.signal_task(job.id, 1, name=name)
            self.assertEqual(self.result(job), [1, 1, 1])

    def every_kind(self, *functions):
        for function in functions:
            path = self.folder / function
            job = self.job(function, str(path), retry_failed=1, retry_delay=0)
            self.client.signal_task(job.id, {"n": 1}, name="go")
            self.assertEqual(self.result(job),
                             [1, 100000, {"n": 1}, None, [2, 4, 6], 8])
            self.assertEqual(sorted(path.read_text().split()),
                             ["a", "flaky", "flaky", "x", "y"])
        return job

    def test_def_and_async_def(self):
        self.worker()
        job = self.every_kind("every", "every_async")
        self.assertEqual(len(self.client.task_steps(job.id)), 10)
        self.assertEqual(self.client.task_steps(job.id),
                         self.shown(job.id)["steps"])
        self.server.stint("fsck")

    def test_threads_and_a_group_in_parts(self):
        self.server.stint("group", "main", "--parts", "4")
        self.worker("--threads", "2")
        self.every_kind("every")
        self.assertEqual(self.result(self.job(
            "maps", {"function": "double", "unique": True}, 9)),
            list(range(0, 18, 2)))
        self.server.stint("fsck")

    def test_preload_and_encryption(self):
        keys = str(HERE.parents[2] / "tests" / "vectors" / "seal.keys")
        with mock.patch.dict(os.environ, STINT_KEY_FILE=keys):
            self.worker("--preload")
            job = self.every_kind("every")
        self.assertIn("encrypted", self.client.task_steps(job.id)[0]["locked"])

    def test_a_worker_inside_the_application_queues_in_its_own_redis(self):
        with stint.Worker(url=self.server.url, program=PROGRAM):
            self.assertEqual(self.result(self.job(
                workflow_tasks.calls.name, "double", 2)), 4)

    def test_a_worker_inside_the_application_gives_a_thread_its_grace(self):
        path = self.folder / "notes"
        with stint.Worker(url=self.server.url, program=PROGRAM):
            self.result(self.job("undoes_a_thread", str(path), timeout=0.2))
        self.assertEqual(path.read_text().split(), ["booked", "undone"])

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

    def test_a_worker_inside_the_application_logs_a_warning(self):
        job = self.job("drops_a_signal")
        self.client.signal_task(job.id, name="go")
        with self.assertLogs("stint") as logs, stint.Worker(
                url=self.server.url, program=PROGRAM):
            self.result(job)
        self.assertIn("step go has taken a signal", str(logs.output))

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

    def test_steps_that_queue_for_a_thread_do_not_time_out(self):
        self.worker()
        self.assertIsNone(self.result(self.job("queues", False, timeout=1)))
        job = self.job("queues", True, timeout=1)
        self.assertRaisesRegex(stint.TaskFailed, "step last failed: timeout",
                               self.result, job)
        self.assertEqual(
            [step["status"] for step in self.client.task_steps(job.id)],
            ["COMPLETED"] * 6 + ["FAILED"])

    def log_of_failed_steps(self):
        self.worker("--log-level", "debug")
        self.result(self.job("fails_twice", retry_failed=1, retry_delay=0.1))
        log = (self.folder / "log").read_text()
        self.assertEqual(log.count("event=step_failed"), 6)
        return log

    def test_the_log_has_each_failed_try_of_a_step(self):
        log = self.log_of_failed_steps()
        for name in "abc":
            for n, status in (1, "RETRYING"), (2, "FAILED"):
                self.assertIn(f"step={name} step_status={status} attempt={n} "
                              f"error=\"KeyError: '{name}-{n}'\"", log)

    def test_the_log_has_no_error_of_an_encrypted_step(self):
        keys = str(HERE.parents[2] / "tests" / "vectors" / "seal.keys")
        with mock.patch.dict(os.environ, STINT_KEY_FILE=keys):
            self.assertNotIn("KeyError", self.log_of_failed_steps())

    def test_why_names_the_step_that_is_under_way(self):
        self.worker()
        path = self.folder / "notes"
        job = self.job("encodes", str(path))
        self.until(lambda: "Step encode is under way."
                   in self.server.stint("why", job.id))
        self.assertEqual(self.shown(job.id)["progress"]["percent"], 40)
        self.server.stint("fsck")
        workflow_tasks.note(path, "go")
        self.result(job)
        self.assertNotIn("under way", self.server.stint("why", job.id))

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

    def test_wait_any_and_start_over_with_encryption(self):
        keys = str(HERE.parents[2] / "tests" / "vectors" / "seal.keys")
        with mock.patch.dict(os.environ, STINT_KEY_FILE=keys):
            self.worker()
            job = self.job("adds", 1, timeout=99.5)
            for name, amount in ("add", 2), ("add", 4), ("end", 0):
                self.client.signal_task(job.id, amount, name=name)
            self.assertEqual(self.result(job), 7)
            self.assertEqual([job.status()[key] for key in ("args", "timeout")],
                             [[7], 99.5])
        self.assertIsNone(job.status()["args"])
        self.server.stint("fsck")

    def test_crashes_stops_and_collect(self):
        self.worker()
        path = self.folder / "crashes"
        self.result(self.job("crashes", str(path), retry_failed=1,
                             retry_delay=0))
        self.assertEqual(path.read_text().split(),
                         ["before-a", "a", "a", "before-b", "b", "b"])
        path = self.folder / "hangs"
        job, until = self.job("hangs", str(path)), time.monotonic() + 100
        while not path.exists() and time.monotonic() < until:
            time.sleep(0.01)
        self.client.stop_task(job.id)
        self.assertRaisesRegex(stint.TaskFailed, "STOPPED", self.result, job)
        self.assertNotIn("late", path.read_text())
        self.assertEqual(self.client.task_steps(job.id), [])
        self.assertRaisesRegex(stint.TaskFailed, "without collect", self.result,
                               self.job("collects"))

    def test_a_saga_that_is_stopped_in_its_undo_goes_on_undoing(self):
        self.worker()
        path = self.folder / "notes"
        job = self.job("undoes_slowly", str(path))
        self.until(lambda: path.exists() and "undo" in path.read_text())
        self.client.stop_task(job.id)
        self.assertRaisesRegex(stint.TaskFailed, "STOPPED", self.result, job)
        with self.assertLogs("stint", "WARNING"):
            self.client.requeue_task(job.id)
        self.assertEqual(self.result(job), "undone")
        self.assertEqual(path.read_text().split(), ["book", "undo", "undo"])

    def test_a_reset_of_many_leaves_the_children_to_their_workflows(self):
        self.worker()
        for name, reset in {
            "python": lambda: self.client.act("requeue", status="FAILED",
                                              reset=True),
            "command": lambda: self.server.stint(
                "requeue-task", "--matching", "--status", "FAILED", "--reset",
                "--yes"),
        }.items():
            job = self.job("books", str(self.folder / name))
            self.assertRaises(stint.TaskFailed, self.result, job)
            reset()
            self.assertEqual(self.result(job), 1)
            child, = self.client.list(status="FAILED")
            self.assertIn("It is a child of the workflow main/" + job.id,
                          self.server.stint("why", child["id"]))
            self.client.delete_task(child["id"])

    def test_a_requeue_does_not_overtake_the_stop_of_a_far_child(self):
        self.worker()
        job = self.job("calls", {"function": "double", "group": "far"}, 3)
        self.until_paused(job)
        self.client.stop_task(job.id)
        self.client.requeue_task(job.id)
        self.until_paused(job)
        deliver(self.client._link, "main")  # as a heartbeat does
        self.worker("--group", "far")
        self.assertEqual(self.result(job), 6)

    def test_many_steps_and_children(self):
        self.worker()
        n = 9999 if MANY else 1000
        self.assertEqual(self.result(self.job("counts", n)), sum(range(n)))
        n = 10000 if MANY else 260
        self.assertEqual(self.result(self.job("maps", "double", n)),
                         list(range(0, 2 * n, 2)))
        self.assertEqual(self.client.stats()[0]["completed"], n + 2)
        if MANY:
            self.assertRaisesRegex(stint.TaskFailed, "10000", self.result,
                                   self.job("counts", 10001))

    @unittest.skipUnless(shutil.which("node"), "there is no Node.js")
    def test_children_in_the_other_language(self):
        (self.folder / "tasks.mjs").write_text(NODE_TASKS)
        self.worker()
        with mock.patch.dict(os.environ, NODE_PATH="/usr/share/nodejs"):
            self.worker("--group", "node",
                        serves=("--node", str(self.folder / "tasks.mjs")))
        for name, wanted in (("half", 1.5), ("back", 6), ("refuses", [
                "FAILED", "RangeError: no", "RangeError"])):
            job = self.job("calls", {"function": name, "group": "node"}, 3)
            self.assertEqual(self.result(job), wanted)
        job = self.job("reads_cause", {"function": "refuses", "group": "node"})
        self.assertEqual(self.result(job), ["Exception", None])

    def test_the_worker_keeps_the_copy_of_a_childs_error(self):
        self.worker()
        for child, text, name in [
                ("opens", "no", "a.txt"), ("opens_many", "no", "a.txt"),
                ("opens", "\U0001F600" * 4000, None)]:  # beyond 64 KiB
            self.assertEqual(self.result(self.job("reads_cause", child, text)),
                             ["FileNotFoundError", name])

    def test_a_worker_refuses_a_mock_as_a_child(self):
        self.worker()
        self.assertRaisesRegex(stint.Error, "step c is a mock", self.result,
                               self.job("calls_a_mock"))

    def test_a_signal_with_another_name_is_told_the_awaited_ones(self):
        self.worker()
        job = self.job("adds", 0)
        self.until_paused(job)
        said = subprocess.run(
            [PROGRAM, "signal", job.id, "--name", "ad", "--url",
             self.server.url], capture_output=True, text=True, check=True)
        self.assertIn("--name add|end (one of these names)", said.stderr)
        self.client.stop_task(job.id)


class OldWorker(unittest.TestCase):
    def test_it_gives_a_workflow_back(self):
        d = Driver(files={"tasks.py": (HERE / "workflow_tasks.py").read_text()})
        self.addCleanup(d.close)
        d.sock.settimeout(100)
        d.get()
        d.send(type="run", run="t@1", steps=True,
               task={"function": "counts", "id": "t", "args": [1], "vars": {}})
        answer = d.get()
        self.assertEqual((answer["type"], answer["unrun"]), ("failed", True))
        self.assertIn("needs a newer worker", answer["error"])


if __name__ == "__main__":
    unittest.main()
