# SPDX-License-Identifier: MIT
"""stint.testing(). tests/unit/test_scenarios.c explains the function act."""
import asyncio
import collections
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import stint
import stint.aio
from stint import current_run, task

ROOT = Path(__file__).parents[3]
body = mock.Mock()

README_TEST = """
def test_both_ways(stint_testing):
    order = {"id": 7, "items": ["desk", "lamp"]}
    assert fulfil.delay(order).get() == "refunded payment-7"
    job = fulfil.delay(order)
    stint_testing.client.signal_task(job.id, name="approval")
    assert job.get() == ["DESK", "LAMP"]
"""


def example(page: str, words: str) -> str:
    """Returns the one block of Python on the page that has these words."""
    block, = [one for one in re.findall("```python\n(.*?)```",
                                        (ROOT / page).read_text(), re.S)
              if words in one]
    return block


@task
def act(*args):
    return body(*args)


@task
async def echo(value):
    await asyncio.sleep(0)
    return value


@task(collect=True)
def gather(runs):
    return [len(runs) if run.args[0] else ValueError("no") for run in runs]


class Scenarios(unittest.TestCase):
    def play(self, t, steps):
        ran, counts, start, client = [], collections.Counter(), t.now, t.client

        def perform(*args):
            run = current_run()
            ran.append("%s@%d%s%s" % (
                run.id, (t.now - start).total_seconds(),
                ":%d" % run.state if run.state else "",
                "!" if run.signal_data else ""))
            what = dict(enumerate(args)).get(counts[run.id])
            counts[run.id] += 1
            if what == "slow":
                t.skip(30)
            if what == "stop":
                client.stop_task(run.id)
            elif what and (what != "save" or run.save(2)):
                raise {"again": stint.Again(after=10, state=1),
                       "await": stint.Again(after=100, signal=True),
                       "retry": stint.Retry(after=7),
                       "never": stint.NoRetry()}.get(what, OSError())

        def run(seconds, wanted):
            ran.clear()
            self.assertEqual(t.advance(seconds), len(ran))
            self.assertEqual(" ".join(ran), wanted)

        body.side_effect = perform
        verbs = {
            "run": run, "skip": t.skip, "stop": client.stop_task,
            "signal": client.signal_task, "close_batch": client.close_batch,
            "breaker": client.set_breaker,
            "queue": lambda o: client.queue_tasks([o]),
            "rate": lambda name, n, s: client.set_limit(name, rate=n, per=s),
            "status": lambda id, wanted: self.assertEqual(wanted, {
                o["id"]: o["status"] for o in client.list()}.get(id, "GONE"))}
        for verb, *args in steps:
            verbs[verb](*args)

    def test_vectors(self):
        text = (ROOT / "tests/vectors/scenarios.json").read_text()
        for one in json.loads(text):
            with self.subTest(one["name"]), stint.testing() as t:
                self.play(t, one["steps"])

    def test_the_rules_find_the_hash_slots_of_redis(self):
        text = (ROOT / "tests/vectors/unique_ids.json").read_text()
        for v in json.loads(text):
            with self.subTest(v["key"]), stint.testing() as t:
                answer = t._command(
                    "FCALL", "stint_queue", 1, "{stint:main}", "{}",
                    json.dumps({"function": "act", "unique": v["key"]}),
                    v["id"], "", "")
                self.assertEqual(json.loads(answer)["ids"], [v["made"]])

    def test_the_store_has_all_commands(self):
        store = (ROOT / "testing/lua/store.lua").read_text()
        rules = Path(os.environ["STINT_LIBRARY"]).read_text()
        for name in set(re.findall(
                r"(?:call\(|\b(?:put|list)\([\w.]+, )'([A-Z]+)'", rules)):
            self.assertTrue(re.search(r"\b%s( =|\()" % name, store), name)


class Applications(unittest.TestCase):
    def test_no_client_reaches_redis(self):
        redis = mock.Mock(spec=["execute_command", "pipeline"])
        early = stint.Client(redis, namespace="shop")
        for _ in range(2):
            with stint.testing():
                early.queue_task("echo", [1], id="a", durability=3)
                self.assertEqual(early.wait("a"), {"a": "COMPLETED"})
                late = stint.Client(redis)
                self.assertEqual(late.queue_and_wait("echo", [2])["result"], 2)
                self.assertEqual(len(list(stint.Client().list())), 1)
        with self.assertRaisesRegex(stint.Error, "only within"):
            late.queue_task("echo")
        self.assertEqual(redis.mock_calls, [])

    def test_a_wait_moves_the_clock(self):
        body.side_effect = OSError("away")
        with stint.testing(now="2030-01-01T00:00:00Z") as t:
            job = act.options(retry_failed=1).delay()
            with self.assertRaisesRegex(stint.WaitTimeout, "due in 55"):
                job.get(timeout=5)
            with self.assertRaisesRegex(stint.TaskFailed, "OSError: away"):
                job.get()
            self.assertEqual(t.now.isoformat(), "2030-01-01T00:01:00+00:00")
            for wrong in -1, "soon", float("nan"), None:
                self.assertRaises(ValueError, t.advance, wrong)

    def test_the_last_attempt(self):
        def fail():
            seen.append(current_run().is_last_attempt)
            raise OSError

        def two_steps():
            if current_run().step("a", lambda: current_run().attempt > 1
                                  or fail()):
                current_run().step("b", fail)

        for work, options, wanted in (
                (fail, {}, [True]),
                (fail, {"retry_failed": 2}, [False, False, True]),
                (fail, {"retry_failed": -1}, [False] * 3),
                (fail, {"retry_failed": 1, "repeats": 0, "on_failure": "next"},
                 [False, True, False]),
                (two_steps, {"retry_failed": 1}, [False, False, True])):
            seen, body.side_effect = [], work
            with self.subTest(options), stint.testing() as t:
                act.options(**options).delay()
                t.advance(150)
                self.assertEqual(seen, wanted)
        body.side_effect = lambda: current_run().is_last_attempt
        self.assertIs(act(), True)

    def test_no_wait_hangs(self):
        body.side_effect = stint.Again(signal=True)
        with stint.testing() as t:
            with self.assertRaisesRegex(stint.WaitTimeout, "for a signal"):
                act.delay().get()
            with self.assertRaisesRegex(stint.WaitTimeout, "knows nobody"):
                t.client.queue_and_wait("nobody")
            with mock.patch.multiple("stint._testing.testing", JUMPS_MAX=9,
                                     RUNS_MAX=9):
                self.assertRaisesRegex(stint.WaitTimeout, "at most 9 times",
                                       echo.options(repeats=0).delay(1).get)
                with self.assertRaisesRegex(stint.Error, "at one instant"):
                    echo.options(repeats=0, period=0).delay(1).get()

    def test_eager_and_encrypted_with_parents_and_a_wait_within(self):
        value = ["%0a\né\"\\" * 20000, 2 ** 62]
        body.side_effect = lambda: echo.delay(
            current_run().parents["a"]["result"]).get()
        for keys in "", (ROOT / "tests/vectors/seal.keys").read_text():
            with tempfile.NamedTemporaryFile("w") as f, mock.patch.dict(
                    os.environ, {"STINT_KEY_FILE": f.name} if keys else {}):
                Path(f.name).write_text(keys)
                with stint.testing(eager=True):
                    echo.options(id="a").delay(value)
                    job = act.options(depends_on=["a"]).delay()
                    self.assertEqual(job.status()["result"], value)

    def test_collect(self):
        with stint.testing():
            good, bad = gather.delay(True), gather.delay(False)
            self.assertEqual(good.get(), 2)
            self.assertEqual(bad.status()["error"], "ValueError: no")

    def test_asyncio(self):
        async def main():
            client = stint.aio.Client("unix:///nowhere")
            self.assertEqual(
                (await client.queue_and_wait("echo", [5]))["result"], 5)
            await echo.adelay(0)
            self.assertEqual(t.run(), 1)
            jobs = [await echo.adelay(i) for i in range(3)]
            return await asyncio.gather(*(job.aget() for job in jobs))

        with stint.testing() as t:
            self.assertEqual(asyncio.run(main()), [0, 1, 2])

    def test_a_thread_may_ask_about_a_run_that_has_just_ended(self):
        with stint.testing() as t:
            self.assertFalse(t._server.call("STOPPING", "ended"))

    def test_why_knows_the_worker_of_the_test(self):
        with stint.testing() as t:
            self.assertEqual(t.client.why(echo.delay(1).id)["reason"],
                             "It is due and the next in line.")
            self.assertIn("knows function nosuch",
                          t.client.why(t.client.queue_task("nosuch"))["reason"])

    def test_the_manual_with_pytest(self):
        shop = example("docs/guides/workflows.md", "def fulfil")
        helpers = shop[:shop.index("@task(retry_failed")]
        files = {
            "test_add.py": example("docs/guides/testing.md", "def test_"),
            "test_shop.py": shop + example("docs/guides/workflows.md",
                                           "def test_"),
            "test_page.py": example("docs/guides/assistants.md", "def nightly")
            + example("docs/guides/assistants.md", "def test_"),
            "test_readme.py": helpers + "from stint import current_run\n"
            + example("README.md", "def fulfil") + README_TEST}
        for name, code in files.items():  # two of them define the same tasks
            with self.subTest(name), tempfile.TemporaryDirectory() as folder:
                Path(folder, name).write_text(code)
                subprocess.run([sys.executable, "-m", "pytest", "-q", "-p",
                                "stint_program.pytest_plugin"],
                               cwd=folder, check=True)


class Hooks(unittest.TestCase):
    def test_without_a_start_hook_the_stop_hooks_wait_for_the_end(self):
        done = subprocess.run([sys.executable, "-c", """
import stint
stint.on_stop(lambda: print("stop"))
job = stint.task(name="job")(lambda: 1)
for _ in "ab":
    with stint.testing():
        print(job.delay().get())
"""], capture_output=True, text=True, timeout=100)
        self.assertEqual(done.stdout.split(), ["1", "1", "stop"], done.stderr)

    def test_a_task_that_lacks_what_a_stop_hook_has_closed_gets_a_hint(self):
        done = subprocess.run([sys.executable, "-c", """
import io, stint
file = io.StringIO()
stint.on_start(lambda: None)
stint.on_stop(file.close)
job = stint.task(name="job")(lambda: file.write(""))
for _ in "ab":
    with stint.testing():
        job.delay().get()
"""], capture_output=True, text=True, timeout=100)
        self.assertIn("closed file: the stop hooks have run", done.stderr)
