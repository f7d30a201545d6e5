# SPDX-License-Identifier: MIT
"""Workflows with Redis and the stint program's worker. test_workflows.py has
their rules. With MANY=1, the large cases have the sizes that are promised."""
import os
import shutil
import subprocess
import time
import unittest
from unittest import mock

import branch_shapes
import stint
import workflow_tasks
from stint._queueing.parents import deliver
from test_client import PROGRAM
from worker_case import HERE, WithWorker

MANY = bool(os.environ.get("MANY"))
NODE_TASKS = """
import {task} from '%s';
task('half', (run, x) => x / 2);
task('refuses', () => { throw new RangeError('no'); });
task('back', {group: 'node'}, (run, x) => run.call('c', 'double', x));
""" % (HERE.parents[1] / "node" / "index.js").as_uri()


class Workflows(WithWorker):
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

    def test_signals_that_come_during_a_run_keep_their_order(self):
        self.worker()
        for _ in range(40):
            job = self.job("cart")
            self.until_paused(job)
            for name in "add", "add", "add", "checkout":
                self.client.signal_task(job.id, 1, name=name)
            self.assertEqual(self.result(job), [1, 1, 1])

    def test_a_paused_run_is_freed_without_a_collection(self):
        self.worker()
        self.assertEqual(self.result(self.job("kept_runs")), 0)

    def test_a_run_whose_step_redis_has_lost_costs_no_attempt(self):
        self.worker("--heartbeat", "1")
        path = self.folder / "notes"
        self.assertEqual(self.result(self.job("loses_a_step", str(path))), 4)
        self.assertEqual(path.read_text().split(), ["kept", "lost", "lost"])
        self.assertIn("event=stale", (self.folder / "log").read_text())
        self.server.stint("fsck")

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

    def test_a_worker_inside_the_application_logs_a_warning(self):
        job = self.job("drops_a_signal")
        self.client.signal_task(job.id, name="go")
        with self.assertLogs("stint") as logs, stint.Worker(
                url=self.server.url, program=PROGRAM):
            self.result(job)
        self.assertIn("step go has taken a signal", str(logs.output))

    def log_of_failed_steps(self):
        self.worker("--log-level", "debug")
        self.result(self.job("fails_twice", retry_failed=1, retry_delay=0.1))
        log = (self.folder / "log").read_text()
        self.assertEqual(log.count("event=step_failed"), 6)
        return log

    def test_the_log_has_each_failed_try_of_a_step(self):
        log = self.log_of_failed_steps()
        for name, cause in ("a", ""), ("b", ""), ("c", " (cause: refused)"):
            for n, status in (1, "RETRYING"), (2, "FAILED"):
                self.assertIn(f"step={name} step_status={status} attempt={n} "
                              f"error=\"KeyError: '{name}-{n}'{cause}\"", log)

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

    def test_a_stop_lets_the_step_end_and_then_undoes_it(self):
        self.worker()
        path = self.folder / "notes"
        job = self.job("books_slowly", str(path))
        self.until(path.exists)
        self.assertEqual(self.client.stop_task(job.id), "STOPPING")
        (self.folder / "notes.go").touch()
        self.assertRaisesRegex(stint.TaskFailed, "STOPPED", self.result, job)
        self.assertEqual(path.read_text().split(), ["begin", "book", "undo-1"])
        self.assertIn("event=undo ", (self.folder / "log").read_text())

    def test_a_step_does_not_get_the_state_of_another(self):
        self.worker()
        self.assertEqual(self.result(self.job("imports_two")), [5, None])

    @mock.patch.dict(os.environ)
    def test_all_workers_give_one_hash_seed_unless_the_user_sets_it(self):
        def seed_in(group):
            self.worker("--group", group)
            id = self.client.queue_task("hash_seed", group=group)
            return self.result(stint.Job(id, group=group, client=self.client))

        os.environ.pop("PYTHONHASHSEED", None)
        self.assertEqual(seed_in("one"), seed_in("two"))
        os.environ["PYTHONHASHSEED"] = "0"
        self.assertEqual(seed_in("three"), "0")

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
        self.client.stop_task(job.id, now=True)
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
        with mock.patch.dict(os.environ, NODE_PATH=os.environ["NODE_MODULES"]):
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


if __name__ == "__main__":
    unittest.main()
