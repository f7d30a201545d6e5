# SPDX-License-Identifier: MIT
"""The short ways of queueing: options that are checked once, the single try for
simple tasks, and calls of the same moment that go together."""
import asyncio
import contextvars
import json
import os
import pathlib
import socket
import time
import uuid
from datetime import datetime
from unittest import mock
from zoneinfo import ZoneInfo

import stint
from stint import task
from stint._base import ids as _ids
from stint._client import aio_calls, job as _job
from stint._connection import aio_lane, aio_pools, driver
from stint._connection.driver import pack
from stint._queueing import record
from redis_server import fork
from test_calling import worker_start
from test_client import WithServer

VECTORS = pathlib.Path(__file__).parents[3] / "tests/vectors"
KEYS = {"STINT_KEY_FILE": str(VECTORS / "seal.keys")}
caller = contextvars.ContextVar("caller", default=None)


@stint.on_queue
def add_caller(_task):
    return caller.get() and {"caller": caller.get()}


@task(retry_failed=3)
def echo(value):
    return value


@task
def plain(value):
    return 1 / value


class Case(WithServer):
    def setUp(self):
        super().setUp()
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))
        self.calls = []

        def spy(command):
            if command[0] == "FCALL":
                self.calls.append((command[1].removeprefix("stint_"),
                                   command[3][7:-1], *command[6:]))
            # So Redis refuses this priority, as an old library does a new rule.
            return pack(["new=1" if word == "retry=3 level=13" else word
                         for word in command])

        for module in driver, aio_pools:
            patch = mock.patch.object(module, "pack", spy)
            patch.start()
            self.addCleanup(patch.stop)

    def sent(self):
        """The calls of queue_task since the last look."""
        calls, self.calls = self.calls, []
        return [call[1:] for call in calls if call[0] == "queue_task"]

    def sizes(self):
        return [len(call) // 6 for call in self.sent()]

    def queued(self):
        return sorted(t["args"][0] for t in self.client.list(limit=None))

    def together(self, *calls):
        async def main():
            return await asyncio.gather(*calls, return_exceptions=True)

        return asyncio.run(main())


class Alone(Case):
    def test_every_way_sends_the_same(self):
        self.server.stint("group", "main", "--parts", "3")
        self.client.queue_task("f")  # both learn of the parts
        asyncio.run(echo.adelay(0))
        vectors = json.loads((VECTORS / "queue_task.json").read_text())
        n = 0
        for options in (v["task"] for v in vectors
                        if "args" in v and "task" in v):
            options.pop("id", None)
            try:
                if not record.Task(options).is_simple:
                    continue
            except stint.Refused:
                continue
            n, ways = n + 1, []
            for queue in (
                    lambda o: self.client.queue_tasks([o], lambda *_: None),
                    lambda o: self.client.queue_tasks([o]),
                    lambda o: asyncio.run(stint.aio.queue(self.client, o))):
                self.sent()
                with mock.patch.object(_ids, "id_make", lambda: "same"):
                    try:
                        queue(options)
                        self.client.delete_task("same")
                    except stint.Refused:
                        pass
                ways.append(self.sent()[0])
            self.assertEqual(ways, ways[:1] * 3)
        self.assertGreater(n, 10)

    def test_options_are_checked_once(self):
        echo.delay(0)
        with mock.patch.object(record, "options_read", None):
            echo.delay(1)
        self.assertEqual(self.queued(), [0, 1])

    def test_tasks_with_their_own_ids_share_the_checked_options(self):
        self.client.queue_task("f", [0], id="a", priority=3)
        with mock.patch.object(record, "options_read", None):
            self.client.queue_task("f", [1], id="b", priority=3)
        self.assertRaises(stint.Refused, self.client.queue_task, "f",
                          id="no id", priority=3)
        self.assertEqual(
            sorted((t["id"], t["args"], t["priority"])
                   for t in self.client.list()), [("a", [0], 3), ("b", [1], 3)])

    def test_a_list_among_the_options_counts_as_it_is_at_each_delay(self):
        tags = ["a"]
        tagged = echo.options(tags=tags)
        tagged.delay(0)
        tags.append("b")
        self.assertEqual(tagged.delay(1).status()["tags"], ["a", "b"])

    def test_options_that_only_look_the_same(self):
        def status(**options):
            return self.client.task_status(
                self.client.queue_task("f", **options))

        status(retry_failed=1)
        self.assertRaises(stint.Refused, status, retry_failed=True)
        tags = ["a"]
        status(tags=tags)
        tags.append("b")
        self.assertEqual(status(tags=tags)["tags"], tags)
        twice = datetime(2100, 10, 31, 2, 30, tzinfo=ZoneInfo("Europe/Rome"))
        self.assertNotEqual(*(status(start_time=twice.replace(fold=n))
                              ["start_time"] for n in (0, 1)))

    def test_arguments_are_checked_each_time(self):
        echo.delay(1)
        with self.assertRaisesRegex(stint.Refused, r"a set.*value of echo"):
            echo.delay({1})
        with self.assertRaises(stint.Refused) as caught:
            self.client.queue_task("f", ["\0"], priority=101)
        self.assertEqual(set(caught.exception.errors), {"args", "priority"})

    def test_ids_are_uuids(self):
        n, before = 0, time.time_ns() // 1000000
        for digit in echo.delay(1).id:
            n = n * 32 + "0123456789abcdefghjkmnpqrstvwxyz".index(digit)
        self.assertEqual(uuid.UUID(int=n).version, 7)
        self.assertTrue(before <= n >> 80 <= time.time_ns() // 1000000)

    def test_an_integer_or_a_uuid_as_the_unique_key_means_its_text(self):
        for key in 0, 42, uuid.uuid4():
            id = echo.options(unique=key, unique_for=60).delay(1).id
            self.assertEqual(echo.options(unique=str(key)).delay(2).id, id)
        self.assertEqual(self.queued(), [1, 1, 1])

    def test_a_connection_that_redis_has_closed_costs_no_try(self):
        echo.delay(1)
        self.server.redis.client_kill_filter(_type="normal")
        echo.delay(2)
        self.assertEqual(self.sizes(), [1, 1])

    def test_an_interrupted_call_leaves_no_reply_behind(self):
        id = echo.delay(1).id
        kind = self.client._link.pool.connection_class
        with mock.patch.object(kind, "read_response",
                               side_effect=KeyboardInterrupt):
            self.assertRaises(KeyboardInterrupt, echo.delay, 2)
        self.assertEqual(self.client.task_status(id, group="main")["args"], [1])

    def test_a_fork_has_its_own_connection(self):
        echo.delay(1)
        (parents,) = self.client._link.redis._spare
        pid = fork()
        if pid == 0:
            try:
                echo.delay(2)
                os._exit(self.client._link.redis._spare[0] is parents)
            finally:
                os._exit(2)
        self.assertEqual(os.waitpid(pid, 0)[1], 0)
        echo.delay(3)
        self.assertEqual(self.queued(), [1, 2, 3])

    @mock.patch.object(_job, "YOUNG_S", 1000)
    def test_a_young_job(self):
        job = plain.delay(1)
        self.assertRaises(stint.WaitTimeout, job.get, 0.01)
        job = plain.delay(1)
        self.client.delete_task(job.id)
        self.assertRaises(stint.NotFound, job.get, 60)
        worker_start(self.addCleanup, self.server, "test_gather",
                     ("echo", "plain"))
        for n in range(1, 6):
            self.assertEqual(echo.delay([n]).get(60), [n])
            self.assertEqual(plain.delay(n).get(60), 1 / n)
        self.assertRaises(stint.TaskFailed, plain.delay(0).get, 60)

    @mock.patch.object(_job, "YOUNG_S", 1000)
    def test_redis_hears_of_a_waiter_only_while_the_program_waits(self):
        self.assertRaises(stint.WaitTimeout, echo.delay(1).get, 0.01)
        self.calls = []
        job = echo.delay(2)
        echo.delay(3)
        rules = [call[6] for call in self.sent()]
        self.assertRegex(rules[0], r"^retry=3 watch=\d+$")
        self.assertEqual(rules[1:], ["retry=3"])
        self.client.stop_task(job.id)
        for _ in range(2):  # the second finds no wake-up, and needs none
            self.assertRaises(stint.TaskFailed, job.get, 60)
        self.assertNotIn("watch", [call[0] for call in self.calls])


class Together(Case):
    def test_calls_of_one_moment(self):
        async def call(n):
            caller.set("c%d" % n)
            return await echo.adelay(n)

        jobs = self.together(*map(call, range(300)))
        calls = self.sent()
        self.assertEqual(sorted(len(call) // 6 for call in calls), [50, 250])
        texts = {call[i]: call[i + 5] for call in calls
                 for i in range(2, len(call), 6)}
        for n, job in enumerate(jobs):
            self.assertEqual(texts[job.id], b'echo {"args":[%d],"context":'
                             b'{"caller":"c%d"},"module":"test_gather"}'
                             % (n, n))
        self.assertEqual(self.queued(), list(range(300)))

    def test_calls_after_a_lone_one_keep_their_order_and_gather_again(self):
        async def main():
            for n in range(3):
                await echo.adelay(n)
            for first in 3, 7:
                await asyncio.gather(*map(echo.adelay, range(first, first + 4)))

        asyncio.run(main())
        self.assertEqual(self.sizes(), [1, 1, 1, 1, 3, 4])
        self.assertEqual([t["args"][0] for t in self.client.list()],
                         list(range(11)))

    def test_options_are_checked_once(self):
        tags = ["a"]
        tagged = echo.options(tags=tags)
        asyncio.run(tagged.adelay(0))
        with mock.patch.object(record, "_form", None):
            asyncio.run(tagged.adelay(1))
        tags.append("b")
        self.assertEqual(asyncio.run(tagged.adelay(2)).status()["tags"], tags)

    def test_a_connection_that_redis_has_closed_costs_no_try(self):
        async def main():
            await echo.adelay(1)
            self.server.redis.client_kill_filter(_type="normal")
            self.server.redis.ping()  # Redis has closed it by now.
            await asyncio.sleep(0.01)
            await echo.adelay(2)

        asyncio.run(main())
        self.assertEqual(self.sizes(), [1, 1])

    def test_a_call_is_bounded_in_bytes(self):
        self.together(*(echo.adelay("x" * 200000) for _ in range(3)))
        self.assertEqual(sorted(self.sizes()), [1, 2])

    def test_each_fails_alone(self):
        self.client.queue_task("f", [0], id="taken")
        self.server.redis.set("{stint:broken}:task", "of a wrong type")
        got = self.together(
            echo.adelay(1), echo.options(priority=13).adelay(2),
            echo.options(id="taken").adelay(3), echo.adelay({4}),
            echo.options(durability=2).adelay(5),
            echo.options(group="broken").adelay(6), echo.adelay(7))
        self.server.redis.delete("{stint:broken}:task")
        self.assertEqual([list(one.errors) for one in got[1:5]],
                         [["rules"], ["id"], ["args"], ["durability"]])
        self.assertEqual({one.index for one in got[1:5]}, {0})
        self.assertIsInstance(got[5], stint.Error)
        self.assertEqual(self.queued(), [0, 1, 7])

    def test_a_lost_reply(self):
        real, lost = aio_pools.Pools.send_in_order, []

        async def lossy(pools, address, commands, *more):
            reply = await real(pools, address, commands, *more)
            if not lost and commands[0][1] == "stint_queue_task":
                lost.append(len(commands[0]) // 6 - 1)
                raise ConnectionResetError
            return reply

        with mock.patch.object(aio_pools.Pools, "send_in_order", lossy):
            jobs = self.together(*map(echo.adelay, range(5)))
        self.assertEqual([job.status()["args"][0] for job in jobs],
                         self.queued())
        self.assertEqual((lost, self.queued()), ([5], list(range(5))))

    def test_a_cancelled_caller_does_not_disturb_the_others(self):
        real = aio_pools.Pools.send_in_order

        async def main():
            calls = [asyncio.ensure_future(echo.adelay(n)) for n in range(4)]

            async def cancelling(*what):
                if what[2][0][1] == "stint_queue_task":
                    calls[1].cancel()  # too late to hold its task back
                return await real(*what)

            with mock.patch.object(aio_pools.Pools, "send_in_order",
                                   cancelling):
                await asyncio.sleep(0)
                calls[0].cancel()  # it has begun the call
                await asyncio.wait(calls)
            return [call.cancelled() for call in calls]

        self.assertEqual(asyncio.run(main()), [True, True, False, False])
        self.assertEqual(self.queued(), [1, 2, 3])

    def test_a_group_in_parts(self):
        self.server.stint("group", "main", "--parts", "2")
        self.together(*map(echo.adelay, range(5)))  # the client learns it
        self.sent()
        jobs = self.together(*map(echo.adelay, range(5, 65)))
        self.assertEqual(sorted(call[0] for call in self.sent()),
                         ["main", "main~1"])
        self.assertEqual([job.status()["args"][0] for job in jobs],
                         self.queued()[5:])

    def test_reads_that_learn_of_the_parts_together(self):
        self.server.stint("group", "main", "--parts", "4")
        jobs = [echo.delay(n) for n in range(24)]
        tasks = self.together(*(job.astatus() for job in jobs))
        self.assertEqual([t if isinstance(t, Exception) else t["args"][0]
                          for t in tasks], list(range(24)))

    @mock.patch.dict(os.environ, KEYS)
    def test_encrypted_tasks(self):
        jobs = self.together(*map(echo.adelay, ("secret", "other")))
        (call,) = self.sent()
        self.assertNotIn("secret", str(call))
        self.assertEqual([job.status()["args"] for job in jobs],
                         [["secret"], ["other"]])

    def test_a_server_that_falls_silent(self):
        async def silent(*_):
            await asyncio.Event().wait()

        self.together(echo.adelay(0))
        aio_calls._twin(self.client)._link.deadline.timeout_s = 0.1
        with mock.patch.object(aio_lane.Lane, "_read", silent):
            got = self.together(echo.adelay(1), echo.adelay(2))
        self.assertEqual([one.code for one in got], ["UNKNOWN"] * 2)
        self.assertIn(self.server.socket, str(got[1]))

    def test_a_silent_server(self):
        with socket.create_server(("127.0.0.1", 0)) as s:
            c = stint.aio.Client("redis://%s:%d" % s.getsockname(), timeout=0.2)
            got = self.together(c.queue_task("f"), c.queue_task("f"))
        self.assertEqual([type(one) for one in got], [stint.Unreachable] * 2)
        self.assertIsNot(*got)
