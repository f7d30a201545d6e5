# SPDX-License-Identifier: MIT
"""Results and steps of over 256 KiB, within testing() and with a worker."""
import asyncio
import dataclasses
import json
import os
import subprocess
import unittest
from unittest import mock

import stint
from stint import Blob, current_run, task
from test_client import PROGRAM
from test_vectors import VECTORS
from worker_case import WithWorker

KIB = 1024


def text(size, seed=""):
    """Its pieces end within characters and escapes."""
    return seed + 'é"😀\n' * (size // 10)


@dataclasses.dataclass
class Page:
    body: bytes


@task
def write(size, seed=""):
    current_run().log("written")
    return text(size, seed)


@task
def read_parents():
    return {id: len(one["result"]) for id, one in current_run().parents.items()}


@task
def replayed(size):
    run = current_run()
    first = run.step("first", text, size)
    run.sleep("rest", 0.01)
    return [first == text(size), run.call("child", write, size) == first]


@task
def fan_out(n, size):
    results = current_run().map("write", write, [size] * n)
    current_run().sleep("rest", 0.01)
    return [len(results), all(one == text(size) for one in results)]


@task
def with_failure(size):
    try:
        current_run().map("write", write, [size, None])
    except stint.ChildFailed as e:
        current_run().sleep("rest", 0.01)
        return e.results[0] == text(size)


@task
def measure(given: dict[str, list[Blob]]):
    return [repr(blob.get())[:22] for blob in given["blobs"]]


@task
async def measure_later(blob):
    return len(await blob.aget())


@task
def pipeline(size):
    run = current_run()
    large = run.blob("large", text, size)
    page = run.blob("page", lambda: Page(b"\0\xff"))
    run.sleep("rest", 0.01) if run._has_steps else None
    return [large.size > size // 2, large.get() == text(size),
            run.call("size", measure_later, large),
            run.call("kinds", measure, {"blobs": [page]})]


@task
def too_much():
    current_run().call("child", write, 1, text(2000 * KIB))


@task
def full_journal():
    """Its last steps find the journal full, and so do both calls."""
    run, wanted = current_run(), "x" * (200 * KIB)
    are_whole = [run.step("page", str, wanted) == wanted for _ in range(86)]
    are_whole.append(run.call("child", write, 200 * KIB) == text(200 * KIB))
    try:
        run.map("write", write, [200 * KIB, None])
    except stint.ChildFailed as e:
        are_whole.append(e.results[0] == text(200 * KIB))
    run.sleep("rest", 0.01)
    return sum(are_whole)


@task
def twice(size):
    run = current_run()
    return [len(run.step(name, text, size, name)) for name in "ab"]


@task
def overflows(size):
    run, errors = current_run(), []
    run.step("first", text, size)
    for begin, fn in (run.step, text), (run.blob, text), (run.call, write):
        try:
            begin("more", fn, size)
        except stint.StepFailed as e:
            errors.append(str(e))
    run.sleep("rest", 0.01)
    return errors


PIPELINE = [True, True, len(text(600 * KIB)), ["Page(body=b'\\x00\\xff')"]]


class Rules:
    def test_get_loads_a_result_and_a_status_shows_its_size(self):
        job, wanted = write.delay(700 * KIB), text(700 * KIB)
        self.assertTrue(job.get() == wanted)
        status, client = job.status(), stint.default_client()
        self.assertEqual(
            [status["result"], status["result_bytes"], status["output"]],
            [None, len(json.dumps(wanted, ensure_ascii=False).encode()),
             "written\n"])
        self.assertTrue(client.results([job.id]) == [wanted])
        self.assertTrue(asyncio.run(job.aget()) == wanted)
        self.assertTrue(
            client.queue_and_wait("write", [700 * KIB])["result"] == wanted)

    def test_a_task_gets_the_results_of_its_parents(self):
        sizes = {write.delay(size).id: len(text(size))
                 for size in (10, 5000 * KIB)}
        self.assertEqual(
            read_parents.options(depends_on=list(sizes)).delay().get(), sizes)

    def test_a_replay_loads_steps_and_children(self):
        job = replayed.delay(600 * KIB)
        self.assertEqual(job.get(), [True, True])
        step = stint.default_client().task_steps(job.id)[0]
        self.assertIsNone(step["result"])
        self.assertGreater(step["result_bytes"], 500 * KIB)

    def test_the_results_of_a_map_are_large_together(self):
        self.assertEqual(fan_out.delay(5, 100 * KIB).get(), [5, True])
        self.assertTrue(with_failure.delay(300 * KIB).get())

    def test_children_get_blobs(self):
        self.assertEqual(pipeline.delay(600 * KIB).get(), PIPELINE)

    def test_the_refusal_of_large_arguments_names_the_handle(self):
        with self.assertRaisesRegex(stint.TaskFailed, "too big.*run.blob"):
            too_much.delay().get()

    def test_all_is_encrypted_with_a_key(self):
        self.test_get_loads_a_result_and_a_status_shows_its_size()
        self.test_a_replay_loads_steps_and_children()
        self.test_children_get_blobs()


class WithKeys(unittest.TestCase):
    def setUp(self):
        super().setUp()
        if "key" in self._testMethodName:
            keys = mock.patch.dict(
                os.environ, STINT_KEY_FILE=os.path.join(VECTORS, "seal.keys"))
            keys.start()
            self.addCleanup(keys.stop)


class InMemory(Rules, WithKeys):
    def setUp(self):
        super().setUp()
        testing = stint.testing(replay=True)
        testing.__enter__()
        self.addCleanup(testing.__exit__, None, None, None)

    def test_a_plain_call_keeps_its_blobs_in_memory(self):
        self.assertEqual(pipeline(600 * KIB), PIPELINE)

    def test_the_error_beyond_the_maximum_says_what_to_do(self):
        with self.assertRaisesRegex(ValueError, "67108864. Keep it in your"):
            stint.check_result("x" * (64 * KIB * KIB - 1))


class WithRedis(Rules, WithKeys, WithWorker):
    def setUp(self):
        super().setUp()
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))
        self.redis = self.client._link.redis
        self.worker(serves=("--python", "test_large_values"))

    def command(self, *words):
        return subprocess.run([PROGRAM, *words, "--url", self.server.url],
                              text=True, capture_output=True, check=True).stdout

    def pieces(self):
        return self.redis.keys("*:piece:*")

    def test_a_full_journal_stores_further_values_as_large_ones(self):
        self.assertEqual(full_journal.delay().get(), 88)

    def test_a_map_may_have_more_than_the_journal(self):
        self.assertEqual(fan_out.delay(90, 200 * KIB).get(), [90, True])

    def test_a_blob_gives_its_value_or_an_error(self):
        job = pipeline.delay(600 * KIB)
        job.get()
        child = self.client.task_steps(job.id)[3]["children"][0]
        blob = Blob(*self.client.task_status(child)["args"][0]["$stint"][1:])
        self.assertTrue(blob.get() == text(600 * KIB))
        with self.assertRaisesRegex(stint.NotFound, "forgotten that step"):
            Blob(blob._task, "large", "0" * 40, 1).get()
        self.client.delete_task(job.id)
        with self.assertRaisesRegex(stint.NotFound, "workflow was deleted"):
            blob.get()
        self.until(lambda: not self.pieces())

    def test_a_piece_is_read_only_in_its_place_with_a_key(self):
        job = write.delay(700 * KIB, "secret")
        job.get()
        first, second = sorted(self.pieces())[:2]
        self.assertNotIn("secret", str(self.redis.get(first)))
        self.assertIn('"secret', self.command("task-result", job.id)[:9])
        self.redis.set(first, self.redis.get(second))
        with self.assertRaisesRegex(stint.Error, "damaged or the key is wrong"):
            job.get()

    def test_a_task_may_have_a_quarter_of_the_memory(self):
        self.redis.config_set("maxmemory", "20mb")
        self.addCleanup(self.redis.config_set, "maxmemory", "0")
        for job in write.delay(6000 * KIB), twice.delay(3000 * KIB):
            with self.assertRaisesRegex(stint.TaskFailed,
                                        "a quarter of Redis.*more memory$"):
                job.get()
        self.assertIn("large values of twice in main take 2.9 MiB",
                      self.command("memory"))

    def test_a_step_that_is_too_large_for_this_redis_fails_as_a_step(self):
        self.redis.config_set("maxmemory", "20mb")
        self.addCleanup(self.redis.config_set, "maxmemory", "0")
        errors = overflows.delay(3000 * KIB).get()
        self.assertEqual([one.endswith("more memory") for one in errors],
                         [True] * 3, errors)
