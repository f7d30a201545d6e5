# SPDX-License-Identifier: MIT
"""The names of exceptions, the order of calls, odd values and plain JSON."""
import asyncio
import os
import pickle
import subprocess
import sys
import unittest
import urllib.parse

import stint
from redis_server import PATIENCE_S, Server
from stint import task
from test_client import WithServer


@task
def note(value, loud=False):
    pass


class Names(unittest.TestCase):
    def test_exceptions_keep_the_names_that_redis_and_pickles_hold(self):
        with self.assertRaises(stint.Refused) as caught:
            note.delay()
        kinds = {**vars(stint), "WrongCall": type(caught.exception)}
        for module, names in {
                "_errors": "Error Refused NotFound StateError Unreachable "
                           "WaitTimeout TaskFailed StepFailed ChildFailed",
                "_run": "Again Cancelled NoRetry Retry",
                "_signature": "WrongCall"}.items():
            for name in names.split():
                stored = ("cstint.%s\n%s\n" % (module, name)).encode()
                self.assertIs(pickle.loads(stored + b"."), kinds[name])
                self.assertIn(stored, pickle.dumps(kinds[name], 0))


class Order(WithServer):
    def setUp(self):
        super().setUp()
        self.client.keep_events(10000)
        self.aio = stint.aio.Client(self.server.url, timeout=60)

    def together(self, calls):
        async def main():
            return await asyncio.gather(*calls, return_exceptions=True)

        return asyncio.run(main())

    def stored(self):
        """Returns the ids in the order in which Redis has stored the tasks."""
        return [event["id"] for event in self.client.events()]

    def test_calls_reach_redis_in_the_order_in_which_they_were_made(self):
        queue = self.aio.queue_task

        async def declare(id):
            await self.aio.schedule(id, "f", cronline="0 0 * * *")
            return id

        calls = [
            lambda i: queue("f"),
            lambda i: queue("f", id="own%d" % i),
            lambda i: queue("f"),
            lambda i: queue("f", depends_on=["own%d" % (i - 2)]),
            lambda i: queue("f", [i], unique=True),
            lambda i: queue("f", cronline="0 0 1 1 *"),
            lambda i: self.aio.queue_tasks([{"function": "f"}] * 2),
            lambda i: declare("daily%d" % i),
            lambda i: queue("f", batch="b"),
            lambda i: queue("f")]
        got = self.together(
            [calls[i % len(calls)](i) for i in range(60)]
            + [calls[i % 600 == 599](60 + i) for i in range(1200)])
        self.assertEqual(self.stored(), [
            id for one in got
            for id in (one if isinstance(one, list) else [one])])

    def test_calls_keep_their_order_while_redis_is_away(self):
        server = Server()
        self.addCleanup(server.close)
        aio = stint.aio.Client(server.url, timeout=PATIENCE_S)
        client = stint.Client(server.url, timeout=PATIENCE_S)
        self.addCleanup(client.close)

        async def main():
            await aio.queue_task("f")
            server.stop()
            calls = []
            for i in range(20):
                if i == 10:  # nine calls wait for the first, and fail now
                    calls.pop(0).cancel()
                calls.append(asyncio.ensure_future(aio.queue_task(
                    "f", **({"id": "own%d" % i} if i % 3 == 1 else {}))))
                await asyncio.sleep(0.02)
            server.start()  # no call goes on until this function awaits
            client.keep_events(100)
            return await asyncio.gather(*calls)

        ids = asyncio.run(main())
        self.assertEqual([event["id"] for event in client.events()], ids)

    def test_adelay_keeps_the_order(self):
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))
        jobs = self.together([call for i in range(5) for call in (
            note.options(unique=True).adelay(value=i), note.adelay(i),
            note.options(id="own%d" % i).adelay(i), note.adelay(i))])
        self.assertEqual(self.stored(), [job.id for job in jobs])

    def test_a_call_that_fails_or_is_cancelled_holds_up_no_other(self):
        queue = self.aio.queue_task

        async def cancelled():
            asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)
            await queue("f", cronline="0 0 1 1 *")

        first, failed, gone, last = self.together([
            queue("f", cronline="0 0 1 1 *"), queue("f", depends_on=["nobody"]),
            cancelled(), queue("f")])
        self.assertEqual(failed.code, "NOTFOUND")
        self.assertIsInstance(gone, asyncio.CancelledError)
        self.assertEqual(self.stored(), [first, last])


class Accepted(WithServer):
    def test_a_time_as_a_small_or_large_number(self):
        id = self.client.queue_task("f", start_time=0, stop_time=99999999999)
        self.assertEqual(self.client.task_status(id)["stop_time"],
                         "5138-11-16T09:46:39.000Z")
        for wrong in 1, 7 * 86400, 20261225:
            self.assertRaises(stint.Refused, self.client.queue_task, "f",
                              start_time=wrong)

    def test_a_filter_without_a_value_is_refused(self):
        c = self.client
        for empty in {"tag": ""}, {"group": ""}, {"status": None}, {
                "scheduled": False}:
            self.assertRaises(stint.Refused, c.act, "disable", function="f",
                              **empty)
            self.assertRaises(stint.Refused, list, c.list(**empty))
        self.assertRaises(stint.Refused, c.act, "enable", {})

    def test_parameters_of_redis_py_in_a_url(self):
        self.server.redis.execute_command(
            "ACL", "SETUSER", "ann", "on", ">a&b", "~*", "&*", "+@all")
        url = "%s?%s" % (self.server.url, urllib.parse.urlencode(
            {"socket_timeout": 3, "username": "ann", "password": "a&b"}))
        with stint.Client(url) as client:
            client.queue_task("f")
            self.assertIn("ann", [one["user"]
                                  for one in self.server.redis.client_list()])

    def test_none_is_no_data_of_a_signal(self):
        id = self.client.queue_task("f")
        for call in (lambda: self.client.signal_task(id, None),
                     lambda: self.client.signal_task(id, data=None, name="a")):
            self.assertRaisesRegex(stint.Error, "must not be None", call)
        self.assertEqual(self.client.signal_task(id), "KEPT")


class PlainJson(WithServer):
    PROGRAM = """if 1:
        import stint
        @stint.task
        def stub(): "Stands for a function of another program."
        %s
        print(stub.delay(1, size=2).status()["vars"])"""

    def run_with(self, line, **env):
        return subprocess.run(
            [sys.executable, "-c", self.PROGRAM % line], text=True,
            env={**os.environ, "STINT_URL": self.server.url, **env},
            capture_output=True)

    def test_without_types_delay_takes_any_arguments(self):
        for line, env in (("stint.configure(types=False)", {}),
                          ("pass", {"STINT_TYPES": "no"})):
            self.assertEqual(self.run_with(line, **env).stdout, "{'size': 2}\n")
        said = self.run_with("stint.configure(types=True)", STINT_TYPES="no")
        self.assertIn("too many positional arguments", said.stderr)
