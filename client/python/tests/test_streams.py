# SPDX-License-Identifier: MIT
"""run.emit and job.follow, within testing() and with a real worker."""
import asyncio
import contextvars
import json
import os
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import stint
import stint.aio
from stint import current_run, task
from stint._connection import aio_fiber
from test_client import PROGRAM
from test_vectors import VECTORS
from worker_case import WithWorker


@task
def count(n, gate=None):
    for i in range(n):
        current_run().emit(i)
    while gate and not Path(gate).exists():
        time.sleep(0.01)
    current_run().emit(None)


@task(retry_failed=1, retry_delay=0)
def stutter():
    run = current_run()
    run.emit("try %d" % run.attempt)
    if run.attempt == 1:
        raise OSError


@task(retry_failed=1, retry_delay=0)
def report():
    run = current_run()

    def draft():
        run.emit(run.attempt)
        if run.attempt == 1:
            raise OSError

    run.emit("begun")
    try:
        run.step("draft", draft)
        run.emit("drafted")
        run.sleep("rest", 0.01)
    finally:
        run.emit("over")


@task
def resume():
    run = current_run()
    for i in range(run.state or 0, 3):
        run.emit(i)
        run.save(i + 1)
        run.sleep("rest %d" % i, 0.01)


def from_thread(run, value):
    thread = threading.Thread(target=run.emit, args=[value])
    thread.start()
    thread.join()


@task(retry_failed=1, retry_delay=0)
def threaded():
    run = current_run()

    def draft():
        from_thread(run, run.attempt)
        if run.attempt == 1:
            raise OSError

    run.step("draft", draft)
    run.sleep("rest", 0.01)
    run.emit("over")


@task
def pooled():
    run = current_run()
    with ThreadPoolExecutor(1) as pool:
        for name in "ab":
            run.step(name, lambda v=name: pool.submit(run.emit, v).result())
            run.sleep("rest", 0.01)
    run.emit("over")


@task
def cut_off():
    current_run().emit("half")
    raise KeyError("no more")


@task
async def called_back():
    run, loop = current_run(), asyncio.get_running_loop()
    outer, tokens = contextvars.copy_context(), asyncio.Queue()

    async def pump():
        while True:
            run.emit(await tokens.get())
            tokens.task_done()

    async def draft():
        loop.call_soon(run.emit, "callback", context=outer)
        tokens.put_nowait("task")
        await tokens.join()

    pumping = asyncio.create_task(pump())
    await run.step("draft", draft)
    pumping.cancel()
    await run.sleep("rest", 0.01)
    run.emit("over")


@task
async def branched():
    run, begun = current_run(), asyncio.Event()
    has_emitted = asyncio.Event()

    async def slow():
        begun.set()
        await has_emitted.wait()

    async def quick():
        await begun.wait()
        from_thread(run, "thread")

    async def branch(work):
        run.emit("before " + work.__name__)
        await run.step(work.__name__, work)
        run.emit("after " + work.__name__)
        has_emitted.set()

    await asyncio.gather(branch(slow), branch(quick))
    await run.sleep("rest", 0.01)
    run.emit("over")


@task(retry_failed=1, retry_delay=0)
async def dawdling():
    run, has_emitted = current_run(), asyncio.Event()

    async def slow():
        await has_emitted.wait()
        assert run.attempt > 1

    async def late():
        await asyncio.sleep(0.02)
        run.emit("late")
        has_emitted.set()

    await asyncio.gather(run.step("slow", slow), late())
    await run.sleep("rest", 0.01)
    run.emit("over")


@task
def flood(n, size):
    for i in range(n):
        current_run().emit([i, "x" * size])


def values(entries):
    return [entry["value"] for entry in entries]


class Rules:
    def test_values_come_in_order_and_after_a_given_one(self):
        job = count.delay(600)
        entries = list(job.follow())
        self.assertEqual(values(entries), [*range(600), None])
        self.assertEqual(list(job.follow(after=str(entries[-2]["id"]))),
                         [{"id": 601, "value": None}])

    def test_a_retry_begins_anew(self):
        self.assertEqual(list(stutter.delay().follow()), [
            {"id": 1, "value": "try 1"}, {"id": 2, "restart": True, "keep": 0},
            {"id": 3, "value": "try 2"}])

    def test_a_replay_emits_nothing_twice(self):
        self.assertEqual(list(report.delay().follow()), [
            {"id": 1, "value": "begun"}, {"id": 2, "step": "draft", "value": 1},
            {"id": 3, "step": "draft", "restart": True},
            {"id": 4, "step": "draft", "value": 2},
            {"id": 5, "value": "drafted"}, {"id": 6, "value": "over"}])

    def test_a_thread_emits_for_the_step_that_runs(self):
        self.assertEqual(list(threaded.delay().follow()), [
            {"id": 1, "step": "draft", "value": 1},
            {"id": 2, "step": "draft", "restart": True},
            {"id": 3, "step": "draft", "value": 2}, {"id": 4, "value": "over"}])

    def test_a_pool_emits_for_the_step_that_has_used_it(self):
        self.assertEqual(list(pooled.delay().follow()), [
            {"id": 1, "step": "a", "value": "a"},
            {"id": 2, "step": "b", "value": "b"}, {"id": 3, "value": "over"}])

    def test_a_failure_comes_after_the_last_value(self):
        entries = cut_off.delay().follow()
        self.assertEqual(next(entries)["value"], "half")
        self.assertRaisesRegex(stint.TaskFailed, "no more", next, entries)

    def test_a_callback_and_a_task_emit_for_the_step_that_runs(self):
        self.assertEqual(list(called_back.delay().follow()), [
            {"id": 1, "step": "draft", "value": "task"},
            {"id": 2, "step": "draft", "value": "callback"},
            {"id": 3, "value": "over"}])

    def test_steps_side_by_side_lose_and_repeat_nothing(self):
        self.assertEqual(values(branched.delay().follow()), [
            "before slow", "before quick", "thread", "after quick",
            "after slow", "over"])

    def test_a_branch_that_has_awaited_something_else_keeps_its_value(self):
        self.assertEqual(list(dawdling.delay().follow()), [
            {"id": 1, "value": "late"}, {"id": 2, "value": "over"}])

    def test_a_workflow_that_goes_on_from_its_state_loses_nothing(self):
        self.assertEqual(values(resume.delay().follow()), [0, 1, 2])

    def test_a_value_that_is_too_large_fails_the_run(self):
        with self.assertRaisesRegex(stint.TaskFailed, "larger than 65536"):
            flood.delay(1, 65536).get()

    def test_wrong_arguments_are_refused(self):
        job = count.options(start_time="+1h").delay(0)
        self.assertRaises(stint.WaitTimeout, list, job.follow(timeout=0.01))
        self.assertRaisesRegex(stint.Error, "after", list, job.follow(after=-1))
        self.assertRaises(stint.NotFound, list, stint.Job("none").follow())

    def test_asyncio(self):
        async def follow():
            job = await count.adelay(2)
            return [entry async for entry in job.afollow()]

        self.assertEqual(values(asyncio.run(follow())), [0, 1, None])

    def test_asyncio_without_greenlet_starts_no_thread_for_each_value(self):
        async def follow():
            job = await count.adelay(200)
            return [entry async for entry in job.afollow()]

        with (mock.patch.object(aio_fiber, "_kind", lambda: aio_fiber._Thread),
              mock.patch.object(aio_fiber, "_serve",
                                wraps=aio_fiber._serve) as threads):
            self.assertEqual(len(asyncio.run(follow())), 201)
        self.assertLess(threads.call_count, 20)


class InMemory(Rules, unittest.TestCase):
    def setUp(self):
        testing = stint.testing(replay=True)
        testing.__enter__()
        self.addCleanup(testing.__exit__, None, None, None)

    def test_a_plain_call_emits_to_nobody(self):
        self.assertIsNone(count(1))


class WithRedis(Rules, WithWorker):
    def setUp(self):
        super().setUp()
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))
        if "key" in self._testMethodName:
            keys = mock.patch.dict(
                os.environ, STINT_KEY_FILE=os.path.join(VECTORS, "seal.keys"))
            keys.start()
            self.addCleanup(keys.stop)
        self.worker(serves=("--python", "test_streams"))
        self.gate = self.folder / "gate"
        self.addCleanup(self.gate.touch)

    def command(self, *words):
        return subprocess.run(
            [PROGRAM, "follow", "--url", self.server.url, *words], text=True,
            capture_output=True)

    def test_a_value_comes_during_the_run(self):
        entries = count.delay(1, str(self.gate)).follow()
        self.assertEqual(next(entries), {"id": 1, "value": 0})
        self.gate.touch()
        self.assertEqual(values(entries), [None])

    def test_many_followers_share_connections(self):
        async def follow(client, id, begun):
            entries = client.follow(id, group="main")
            first = await entries.__anext__()
            begun.append(id)
            return [first, *[entry async for entry in entries]]

        async def main():
            begun = []
            ids = [count.delay(1, str(self.gate)).id]
            ids += [count.delay(1).id for _ in range(20)]
            async with stint.aio.Client(self.server.url) as client:
                every = asyncio.gather(*(follow(client, id, begun)
                                         for id in ids * 10))
                while len(begun) < 10:
                    await asyncio.sleep(0.01)
                n = self.server.redis.info("clients")["connected_clients"]
                self.gate.touch()
                return n, await every

        n_connections, streams = asyncio.run(main())
        self.assertLess(n_connections, 20)
        self.assertEqual(list(map(values, streams)), [[0, None]] * 210)

    def test_a_late_follower_is_told_what_it_has_missed(self):
        job = flood.delay(200, 60000)
        job.get()
        first, *rest = job.follow()
        self.assertGreater(first["missed"], 50)
        self.assertEqual([value[0] for value in values(rest)],
                         [*range(first["missed"], 200)])

    def test_values_wait_for_redis(self):
        job = count.delay(1, str(self.gate))
        next(job.follow())
        self.server.redis.execute_command("CLIENT", "PAUSE", 300, "WRITE")
        self.gate.touch()
        time.sleep(0.1)
        self.server.redis.execute_command("CLIENT", "KILL", "TYPE", "normal")
        self.assertEqual(values(job.follow()), [0, None])

    def test_the_command(self):
        job = stutter.delay()
        done = self.command(job.id)
        self.assertEqual((done.returncode, done.stdout),
                         (0, '"try 1"\n"try 2"\n'))
        self.assertIn("begins anew", done.stderr)
        done = self.command(job.id, "--json", "--after", "1")
        self.assertEqual(list(map(json.loads, done.stdout.splitlines())),
                         list(job.follow(after=1)))
        done = self.command(count.delay(1, str(self.gate)).id, "--timeout", "0")
        self.assertEqual(done.returncode, 1)
        self.assertIn("--after", done.stderr)
        self.assertEqual(self.command("none").returncode, 1)

    def test_the_public_function(self):
        job = count.delay(1, str(self.gate))
        next(job.follow())
        page = self.server.redis.execute_command(
            "FCALL", "stint_follow", 1, "{stint:main}", job.id, 0, 77)
        self.assertEqual(json.loads(page), {
            "entries": [{"id": 1, "value": 0}], "status": "RUNNING",
            "next": "wait", "inbox": "{stint:main}:inbox:77"})

    def test_a_key_encrypts_equal_values_differently(self):
        job = count.delay(0)
        self.assertEqual(list(job.follow()), [{"id": 1, "value": None}])
        self.client.requeue_task(job.id)
        self.assertEqual(self.command(job.id).stdout, "null\nnull\n")
        stored = [json.loads(text) for text in self.server.redis.hmget(
            "{stint:main}:stream:" + job.id, 1, 3)]
        self.assertEqual([*map(list, stored)], [["id", "sealed"]] * 2)
        self.assertNotEqual(stored[0]["sealed"], stored[1]["sealed"])
        del os.environ["STINT_KEY_FILE"]
        self.assertIn("lacks", self.command(job.id).stderr)
        self.assertRaisesRegex(stint.Error, "lacks", list, job.follow())
