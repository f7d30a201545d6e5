# SPDX-License-Identifier: MIT
"""All who wait share one connection. No test lets a waiter look at its task
unless it is woken, so a lost wake-up fails the test."""
import asyncio
import os
import socket
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from redis_server import PATIENCE_S, Server, fork, reserve_port, until

import stint
import stint.aio
from stint._control.wait import Watch

MANY = 120  # more than the pool of redis-py 8 has connections


class Tools(unittest.TestCase):
    def serve(self):
        self.server = Server("--appendonly", "yes", "--appendfsync", "no")
        return self.server.url

    def setUp(self):
        self.url = self.serve()
        self.addCleanup(self.server.close)
        self.client = stint.Client(self.url, timeout=PATIENCE_S)
        self.addCleanup(self.client.close)
        patch = mock.patch(Watch.__module__ + ".RENEW_S", 10 * PATIENCE_S)
        patch.start()
        self.addCleanup(patch.stop)

    def queue(self, n):
        return self.client.queue_tasks([{"function": "f"}] * n)

    def wait(self, id, timeout=None):
        return self.client.wait(id, timeout, group="main")[id]

    def in_threads(self, ids):
        def wait(id):
            ended[id] = self.wait(id)

        ended = {}
        for id in ids:
            threading.Thread(target=wait, args=[id], daemon=True).start()
        return ended

    def n_blocked(self):
        return self.server.redis.info("clients")["blocked_clients"]

    def asleep(self, ids, n_connections=1):
        until(lambda: all(b" watch=" in (record or b"") for record in
                          self.server.redis.hmget("{stint:main}:state", ids)))
        until(lambda: self.n_blocked() == n_connections)

    def stop(self, ids, ended):
        for id in ids:
            self.client.stop_task(id, group="main")
        until(lambda: all(ended.get(id) == "STOPPED" for id in ids))


class Waiting(Tools):
    def test_threads(self):
        ids = self.queue(MANY)
        ended = self.in_threads(ids[:1])  # it reads for all, and leaves first
        self.asleep(ids[:1])
        others, twins = self.in_threads(ids[1:]), self.in_threads(ids[-2:])
        self.asleep(ids)
        self.stop(ids[:1], ended)
        self.stop(ids[1:], others)
        until(lambda: len(twins) == 2)

    def test_coroutines_with_a_reader_that_is_cancelled(self):
        async def main():
            async with stint.aio.Client(self.url, timeout=PATIENCE_S) as client:
                waits = []
                for some in ids[:1], ids[1:]:
                    waits += [asyncio.ensure_future(
                        client.wait(id, group="main")) for id in some]
                    await asyncio.to_thread(self.asleep, some)
                waits.pop(0).cancel()
                for id in ids:
                    await client.stop_task(id, group="main")
                return await asyncio.wait_for(asyncio.gather(*waits),
                                              PATIENCE_S)

        ids = self.queue(MANY)
        self.assertEqual(asyncio.run(main()),
                         [{id: "STOPPED"} for id in ids[1:]])

    def test_a_lost_connection(self):
        ids = self.queue(5)
        ended = self.in_threads(ids)
        self.asleep(ids)
        self.server.redis.client_kill_filter(_type="normal", skipme=True)
        self.stop(ids, ended)


class InCluster(Waiting):
    def serve(self):
        port = reserve_port()
        self.server = Server("--port", port, "--cluster-enabled", "yes",
                             "--cluster-port", reserve_port(),
                             "--cluster-announce-ip", "127.0.0.1")
        command = self.server.redis.execute_command
        command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        until(lambda: "cluster_state:ok" in str(command("CLUSTER", "INFO")))
        return "redis+cluster://127.0.0.1:%d" % port


class Troubles(Tools):
    def test_many_callers_take_turns_on_few_connections(self):
        def n_made():
            return self.server.redis.info("stats")["total_connections_received"]

        async def main():
            async with stint.aio.Client(self.url, timeout=PATIENCE_S) as client:
                await asyncio.gather(*(client.stats() for _ in range(40)))

        self.queue(1)
        before = n_made()
        self.server.redis.client_pause(300)  # so that the calls overlap
        with ThreadPoolExecutor(40) as pool:
            list(pool.map(self.queue, [1] * 40))
        self.assertLessEqual(n_made() - before, 3)
        before = n_made()
        asyncio.run(main())
        self.assertLessEqual(n_made() - before, 3)

    def test_threads_make_one_default_client(self):
        def slow(_url):
            time.sleep(0.05)
            return object()

        module = stint._client.default_client
        self.addCleanup(module._own.cache_clear)
        module._own.cache_clear()
        with mock.patch.multiple(module, Client=slow, _chosen=None), \
                mock.patch.dict(os.environ, STINT_URL=self.url), \
                ThreadPoolExecutor(4) as pool:
            made = list(pool.map(lambda _: stint.default_client(), range(4)))
        self.assertEqual(len(set(made)), 1)

    def test_calls_of_all_kinds_share_one_connection(self):
        def n_made():
            return self.server.redis.info("stats")["total_connections_received"]

        before = n_made()
        with stint.Client(self.url, timeout=PATIENCE_S) as client:
            client.queue_task("f")
            client.stats()
        self.assertEqual(n_made() - before, 1)

    def test_a_restart_of_redis(self):
        ids = self.queue(5)
        ended = self.in_threads(ids)
        self.asleep(ids)
        self.server.stop()
        self.server.start()
        self.stop(ids, ended)

    def test_a_new_connection_that_redis_resets(self):
        def resetting(plain):
            def read(sock, *args):
                if resets and sock.gettimeout() == 0:  # The pool tests it.
                    raise resets.pop()
                return plain(sock, *args)
            return read

        resets, kind = [ConnectionResetError()], socket.socket
        with mock.patch.multiple(kind, recv=resetting(kind.recv),
                                 recv_into=resetting(kind.recv_into)):
            self.assertEqual(len(self.queue(1)), 1)
        self.assertEqual(resets, [])

    def test_a_reader_whose_time_is_up(self):
        first, second = self.queue(2)
        with ThreadPoolExecutor() as pool:
            brief = pool.submit(self.wait, first, 0.5)
            until(lambda: brief.done() or self.n_blocked())
            ended = self.in_threads([second])
            self.assertRaises(stint.WaitTimeout, brief.result)
        self.asleep([second])
        self.stop([second], ended)

    def test_a_fork_has_its_own_inbox(self):
        ours, theirs = self.queue(2)
        earlier = Watch(self.client._link)  # keeps the inboxes across the fork
        pid = fork()
        if pid == 0:
            try:
                os._exit(self.wait(theirs, PATIENCE_S) != "STOPPED")
            finally:
                os._exit(2)
        ended = self.in_threads([ours])
        self.asleep([ours, theirs], 2)
        self.assertNotIn(earlier.name.encode(),
                         self.server.redis.hget("{stint:main}:state", theirs))
        self.stop([ours], ended)
        self.client.stop_task(theirs)
        self.assertEqual(os.waitpid(pid, 0)[1], 0)

    def test_a_wake_up_that_comes_before_the_sleep(self):
        [other] = self.queue(1)
        ended = self.in_threads([other])
        self.asleep([other])
        watch = Watch(self.client._link)
        id = self.client._queue_one({"function": "f"}, None, watch).id
        self.client.stop_task(id)
        until(lambda: watch._inboxes.n_missed)
        sleep = threading.Thread(target=watch.sleep, daemon=True,
                                 args=["main", [id], float("inf"), True])
        sleep.start()
        until(lambda: not sleep.is_alive())
        self.stop([other], ended)

    def test_the_wake_up_of_an_earlier_task_with_that_id(self):
        earlier = Watch(self.client._link)
        self.server.redis.zadd("{stint:main}:inbox:" + earlier.name, {
            "a\nCOMPLETED 1 w 1 1 1 run=1\n": 0})
        with self.assertRaises(stint.WaitTimeout):
            self.client.queue_and_wait("f", id="a", wait=0.3)
