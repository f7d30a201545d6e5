# SPDX-License-Identifier: MIT
"""keep_warm with real workers. With MANY=1, more shapes of branches are drawn.
The table of scenarios also has players that stay warm."""
import itertools
import os
import random
import subprocess
import sys
import time
import unittest
from functools import partial
from pathlib import Path

import stint
from redis_server import PROGRAM, Server
from worker_case import HERE, Turns

N_SHAPES = 300 if os.environ.get("MANY") else 16


class Case(Turns, unittest.TestCase):
    mode, names = "always", "ab"

    @classmethod
    def setUpClass(cls):
        cls.server = Server()
        cls.addClassCleanup(cls.server.close)
        cls.client = stint.Client(cls.server.url)
        cls.addClassCleanup(cls.client.close)
        cls.numbers = itertools.count()
        for name in cls.names:
            cls.worker(name)

    @classmethod
    def worker(cls, name, **env):
        process = subprocess.Popen(
            [PROGRAM, "worker", "--url", cls.server.url, "--name", name,
             "--python", "warm_tasks", "--processes", "1", "--threads", "2",
             "--log-level", "error"], cwd=HERE, stdout=subprocess.DEVNULL,
            env=dict(os.environ, STINT_PYTHON=sys.executable, WARM=cls.mode,
                     NAME=name, **env))
        cls.addClassCleanup(process.wait)
        cls.addClassCleanup(process.terminate)
        return process

    def start(self, function, *args, **options):
        path = Path(self.server.dir.name, str(next(self.numbers)))
        path.touch()
        job = stint.Job(self.client.queue_task(
            function, [str(path), *args], **options), client=self.client)
        job.notes = lambda: path.read_text().split()
        return job

    def paused(self, function, *args, **options):
        job = self.start(function, *args, **options)
        self.until(lambda: self.last_pause(job))
        return job

    def values(self, job):
        """A run that fails takes back what follows its last step."""
        kept = []
        for entry in job.follow(timeout=100):
            kept = ([one for one in kept if one["id"] <= entry["keep"]]
                    if "restart" in entry else [*kept, entry])
        return [entry["value"] for entry in kept]


class TwoWorkers(Case):
    def setUp(self):
        self.only("a")

    def end(self, job):
        self.client.signal_task(job.id, "end", name="go")
        return job.get(100)

    def test_the_function_and_its_hook_begin_once(self):
        """There are more suspended functions than threads."""
        jobs = [self.paused(name, [])
                for name in ["rounds"] + ["rounds_def"] * 3]
        for value, job in itertools.product("xyz", jobs):
            self.go(job, value)
        for job in jobs:
            self.assertEqual(self.end(job), list("xyz"))
            self.assertEqual(job.notes(), ["<hook", *"xyz", "hook>"])
            self.assertEqual(self.values(job), list("xyz"))

    def test_it_catches_up_with_another_process(self):
        jobs = [self.paused(name, []) for name in ("rounds", "rounds_def")]
        wanted = []

        def has_done_all(job):
            return (len(self.client.task_steps(job.id)) > 2 * len(wanted)
                    and self.last_pause(job))

        # The third turn stores more than a page of steps.
        for name, values in zip("baba", ["u", "v", "w" * 130, "z"]):
            self.only(name)
            wanted += values
            for job in jobs:
                for value in values:
                    self.client.signal_task(job.id, value, name="go")
                    if len(job.status().get("unread_signals") or ()) > 9:
                        self.until(lambda job=job: self.last_pause(job))
                self.until(partial(has_done_all, job))
        for job in jobs:
            self.assertEqual(self.end(job), wanted)
            self.assertEqual(self.values(job), wanted)
            self.assertEqual(job.notes(),
                             ["<hook", "<hook", *wanted, "hook>"])

    def test_a_dropped_function_stores_and_emits_nothing(self):
        for name in "brief", "brief_def":
            job = self.paused(name)
            self.until(job.notes)
            self.assertEqual(len(self.client.task_steps(job.id)), 1)
            self.end(job)
            self.assertEqual(job.notes(), ["finally", "finally", "clean"])
            self.assertEqual(self.values(job), ["last"])

    def test_a_timer_drops_it_and_reaches_no_handler(self):
        jobs = [self.paused("timed", how, 1.5)
                for how in ("timeout", "gather", "wait", "branch", "side",
                            "step")]
        for job in jobs:
            self.until(job.notes)
            self.assertEqual(self.end(job), "end")
            self.assertEqual(job.notes(), ["finally"] * 2)

    def test_no_suspension_counts_against_a_timer(self):
        """A replay begins it anew. Timers of steps and past ones do no harm."""
        for function, hows, n_starts in (
                ("with_timer", ("wait_for", "wait", "moved", "call_at"), 2),
                ("with_timer_def", ("loop", "pool", "thread"), 2),
                ("with_timer", ("idle", "past"), 1)):
            for how in hows:
                job = self.paused(function, how)
                self.assertEqual(self.end(job), "end", how)
                self.assertEqual(job.notes(), ["start"] * n_starts, how)

    def test_it_is_dropped_if_the_attempt_that_it_has_read_changes(self):
        job = self.start("attempts", retry_failed=1, retry_delay=0.01)
        self.until(lambda: len(self.client.task_steps(job.id)) == 2
                   and self.last_pause(job))
        self.assertTrue(self.end(job))

    def test_a_pause_costs_no_time_and_a_later_step_times_out(self):
        self.assertEqual(self.start("hangs").get(100), "TIMEOUT")

    def test_a_requeue_drops_it(self):
        for how, wanted in (({}, "xy"), ({"reset": True}, "y"),
                            ({"from_step": "work"}, "xy")):
            job = self.paused("rounds", [])
            self.go(job, "x")
            self.client.stop_task(job.id)
            self.client.requeue_task(job.id, **how)
            self.client.signal_task(job.id, "y", name="go")
            self.assertEqual(self.end(job), list(wanted))
            self.assertGreater(job.notes().count("<hook"), 1)
            self.assertEqual(job.notes().count("x"), 1 + ("from_step" in how))

    def test_an_edit_drops_it(self):
        job = self.paused("rounds_def", [])
        self.client.set_priority(job.id, 1)
        self.end(job)
        self.assertEqual(job.notes().count("<hook"), 2)

    def test_lost_writes_drop_it(self):
        """Another process stores as many steps as Redis has lost."""
        job, redis = self.paused("rounds", []), self.server.redis
        states, journal = "{stint:main}:state", "{stint:main}:journal:" + job.id
        record, steps = redis.hget(states, job.id), redis.dump(journal)
        self.go(job, "lost")
        redis.pipeline().hset(states, job.id, record).restore(
            journal, 0, steps, replace=True).execute()
        self.only("b")
        self.go(job, "kept")
        self.only("a")
        self.assertEqual(self.end(job), ["kept"])

    def test_a_patch_that_old_code_has_voided_drops_it(self):
        self.client.set_limit("gate", running=0)
        job = self.paused("patched")
        self.only("b")
        self.client.set_limit("gate", running=1)
        self.until(lambda: job.notes() and self.last_pause(job))
        self.only("a")
        self.end(job)
        self.assertEqual(job.notes(), ["old"])

    def test_it_gets_the_newest_state_and_is_dropped_if_that_changes(self):
        job = self.paused("saves")
        for name in "abba":
            self.only(name)
            self.go(job, name)
        self.assertEqual(job.notes(), ["start"] * 2)
        self.assertEqual(self.end(job), 4)

    def test_each_undo_belongs_to_its_step(self):
        job = self.paused("books")
        for name, value in zip("aba", "xyz"):
            self.only(name)
            self.go(job, value)
        self.client.stop_task(job.id)
        self.assertRaises(stint.TaskFailed, job.get, 100)
        self.assertEqual(job.notes(), [*"xyz", "undo-z", "undo-y", "undo-x"])

    def test_branches_in_threads(self):
        """They replay, so a slow thread may have to wait for the next run."""
        job = self.paused("pooled")
        for name, value in zip("xyy", "123"):
            self.client.signal_task(job.id, value, name=name)
        self.until(lambda: job.notes() and self.last_pause(job))
        self.client.signal_task(job.id, "4", name="x")
        self.assertEqual(job.get(100), [["1", "4"], ["2", "3"]])
        self.assertEqual(sorted(job.notes()), list("1234"))


class Ends(Case):
    names = ""

    def test_the_maximum_and_a_shutdown_drop_it(self):
        worker = self.worker("a", WARM_MAX="2")
        jobs = [self.paused(name, [])
                for name in ("rounds", "rounds_def", "rounds")]
        self.until(lambda: "hook>" in jobs[0].notes())
        self.assertEqual([job.notes() for job in jobs[1:]], [["<hook"]] * 2)
        worker.terminate()
        self.assertEqual(worker.wait(), 0)
        for job in jobs:
            self.assertEqual(job.notes(), ["<hook", "hook>"])

    def test_a_wrong_time_is_refused(self):
        self.assertRaisesRegex(stint.Refused, "keep_warm", stint.task,
                               keep_warm=True)


class Branches:
    """The same results follow in each mode."""

    def test_drawn_shapes(self):
        self.client.set_limit("slow", rate=200, per=1, burst=1)
        dice = random.Random(1)
        shapes = [["".join(dice.choices("slFzwcCLL", k=dice.randint(1, 3)))
                   for _ in range(dice.randint(2, 4))] for _ in range(N_SHAPES)]
        jobs = [self.start("branches", shape, i % 3 == 0, retry_failed=1,
                           retry_delay=0.01) for i, shape in enumerate(shapes)]
        for i, (shape, job) in enumerate(zip(shapes, jobs)):
            order, in_replay = job.get(300)
            self.assertEqual(order, in_replay, shape)
            self.assertEqual(self.values(job), order, shape)
            if i % 3 == 0:  # Any branch may win a race.
                continue
            names = sorted(f"{b}{letter}{n}" + "!" * (letter in "FC")
                           for b, letters in enumerate(shape)
                           for n, letter in enumerate(letters))
            self.assertEqual(sorted(order), names)
            self.assertEqual(sorted(job.notes()), names)
            self.assertEqual(
                {step["name"] for step in self.client.task_steps(job.id)},
                {"first", "replay", *(name.rstrip("!") for name in names),
                 *("after " + name for name in names)})

    def test_a_replay_gets_the_signals_in_the_same_order(self):
        """During a run, branches that listen can overtake each other."""
        dice = random.Random(1)
        for _ in range(N_SHAPES // 4):
            signals = dice.choices(range(3), k=8)
            job = self.paused("listens", list(map(signals.count, range(3))),
                              retry_failed=1, retry_delay=0.01)
            for k, i in enumerate(signals):
                self.client.signal_task(job.id, k, name=f"to-{i}")
                time.sleep(dice.choice([0.002, 0.002, 0.02]))
            order, in_replay = job.get(100)
            self.assertEqual(order, in_replay)
            self.assertEqual(sorted(order, key=signals.__getitem__),
                             sorted(range(8), key=signals.__getitem__))


class NeverWarm(Branches, Case):
    mode, names = "never", "a"


class AlwaysWarm(Branches, Case):
    names = "a"


class InTurns(Branches, Case):
    mode = "turns"


if __name__ == "__main__":
    unittest.main()
