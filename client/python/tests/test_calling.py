# SPDX-License-Identifier: MIT
"""@task, delay and jobs. A real worker runs the tasks of this module."""
import asyncio
import inspect
import json
import os
import pickle
import subprocess
import sys
import traceback
import unittest
from unittest import mock

import stint
from stint import task
from stint._base.generated import FIELDS
from stint._runs import outcome
from redis_server import fork
from test_client import PROGRAM, Server


@task(retry_failed=3, timeout=30)
def add(a, b):
    stint.current_run().progress(50)
    return a + b


@task(name="div")
async def divide(a, b):
    print("dividing")
    return a / b * stint.current_run().attempt


@task
def whose(nested=False, self=None):
    return whose() if nested else stint.current_run().id


def worker_start(cleanup, server, module="test_calling",
                 functions=("add", "div", "whose")):
    path = os.path.join(server.dir.name, "worker.json")
    child = {"child": [sys.executable, "-m", "stint", module]}
    with open(path, "w") as f:
        json.dump({"tasks": dict.fromkeys(functions, child)}, f)
    worker = subprocess.Popen(
        [PROGRAM, "worker", "--config", path, "--url", server.url],
        stderr=subprocess.DEVNULL)
    cleanup(worker.wait)
    cleanup(worker.kill)
    return worker


class Plain(unittest.TestCase):
    def test_a_plain_call_has_a_run(self):
        self.assertEqual((add(1, 2), asyncio.run(divide(6, 2))), (3, 3))
        self.assertRaises(RuntimeError, stint.current_run)

    def test_it_stays_a_function(self):
        self.assertIs(pickle.loads(pickle.dumps(add)), add)
        self.assertEqual(str(inspect.signature(add)), "(a, b)")
        self.assertTrue(inspect.iscoroutinefunction(divide))

    def test_wrong_options_are_refused_at_once(self):
        for make in task, add.options:
            with self.assertRaises(stint.Refused) as got:
                make(retry_faild=3, timeout=0, group="a", group_name="b")
            self.assertEqual(set(got.exception.errors),
                             {"retry_faild", "timeout", "group"})

    def test_the_nearest_option_may_be_a_setting_of_the_function(self):
        for word, meant in (("autoretry_for", "retry_on"),
                            ("maxrss", "max_rss"),
                            ("retry_faild", "retry_failed")):
            with self.assertRaisesRegex(stint.Refused, f"nearest is {meant}$"):
                task(**{word: 1})

    def test_each_option_has_a_type(self):
        self.assertEqual(set(stint.Options.__annotations__) ^ set(FIELDS),
                         {"function", "args", "vars", "group"})

    @mock.patch.dict(os.environ, STINT_URL="")
    @mock.patch("os.path.exists", return_value=True)
    def test_an_empty_url_is_refused_beside_an_embedded_redis(self, _):
        with self.assertRaisesRegex(stint.Error, "STINT_URL is empty"):
            stint._client.default_client._own.__wrapped__().stats()

    @mock.patch("stint._client.default_client._wait_end", return_value=0)
    def test_the_embedded_redis_is_found_outside_of_runs(self, _):
        url = stint._client.default_client._embedded_url
        with mock.patch.dict(os.environ, STINT_HOME="/no such"):
            self.assertIsNone(url())
            with mock.patch("os.path.exists",
                            lambda path: str(path).endswith(".sock")):
                self.assertEqual(url(), "unix:///no%20such/redis/redis.sock")
                os.environ["STINT_WORKER"] = "w"
                self.assertIsNone(url())

    @mock.patch.dict(os.environ, STINT_URL="unix:///never/opened")
    def test_a_fork_has_its_own_client(self):
        mine = stint.default_client()
        self.assertIs(stint.default_client(), mine)
        pid = fork()
        if pid == 0:
            os._exit(stint.default_client() is mine)
        self.assertEqual(os.waitpid(pid, 0)[1], 0)


class Delay(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        server = Server()
        cls.addClassCleanup(server.close)
        worker_start(cls.addClassCleanup, server)
        cls.client = stint.Client(server.url)
        cls.addClassCleanup(stint.set_default_client,
                            stint.set_default_client(cls.client))

    def test_result(self):
        job = add.delay(1, b=2)
        self.assertEqual((job.get(120), stint.Job(job.id).get(0)), (3, 3))
        job = whose.delay(True, self=1)
        self.assertEqual(job.get(120), job.id)

    def test_a_schedule_has_the_defaults(self):
        self.assertEqual(add.schedule("y", "@yearly", 1, b=2), "created")
        got = stint.Job("y").status()
        self.assertEqual(
            [got[key] for key in ("cronline", "args", "vars", "retry_failed")],
            ["@yearly", [1], {"b": 2}, 3])

    def test_failure(self):
        with self.assertRaises(stint.TaskFailed) as got:
            divide.delay(1, 0).get(120)
        why = pickle.loads(pickle.dumps(got.exception))
        self.assertEqual(why.error, "ZeroDivisionError: division by zero")
        self.assertRegex(why.traceback, r"\ATraceback.*\n.* in divide\n")
        self.assertIn(why.traceback.rstrip(), str(why))

    def test_a_traceback_is_as_python_writes_it_each_time(self):
        def fail(what):
            return int(what) + 1 / int(what) + what.uper

        for what in "a", "0", "b", "1", "0":
            try:
                fail(what)
            except Exception as e:
                self.assertEqual(outcome.failed(e)["traceback"],
                                 traceback.format_exc())

    def test_the_last_lines_are_as_python_writes_them(self):
        class Mute(Exception):
            def __str__(self):
                raise ValueError

        noted = KeyError("key")
        noted.add_note("a note")
        for error in (
                ValueError(), OSError(2, "two\nlines", "file"), Mute(), noted,
                pickle.PickleError("of a module"), NameError("x", name="os"),
                SyntaxError("bad", ("file", 1, 2, "a b")),
                type("Own", (Exception,), {"__module__": "__main__"})("x"),
                type("Own", (Exception,), {"__module__": None})("x")):
            try:
                raise error
            except Exception as e:
                self.assertEqual(outcome.failed(e)["traceback"],
                                 traceback.format_exc())

    def test_options_and_a_task_that_never_runs(self):
        job = add.options(group_name="a", priority=5).options(
            group="b", retry_failed=None).delay(1, 2)
        self.assertEqual([job.status()[key] for key in (
            "group_name", "priority", "retry_failed", "timeout")],
            ["b", 5, 3, 30])
        self.assertRaises(stint.WaitTimeout, job.get, 0.01)
        self.client.stop_task(job.id)
        self.assertRaisesRegex(stint.TaskFailed, "STOPPED: stopped by", job.get)
        self.client.delete_task(job.id)
        self.assertRaises(stint.NotFound, job.get)

    def test_adelay_in_one_loop_after_another(self):
        async def main():
            job = await add.adelay(1, 2)
            return await job.aget(30), (await job.astatus())["retry_failed"]

        for _ in range(2):
            self.assertEqual(asyncio.run(main()), (3, 3))
