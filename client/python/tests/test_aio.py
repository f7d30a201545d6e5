# SPDX-License-Identifier: MIT
"""stint.aio against real servers."""
import asyncio
import socket
import time
from unittest import mock

import redis.asyncio
import stint
from redis_server import Server, reserve_port
from test_client import WithServer


class Aio(WithServer):
    async def use(self, target):
        async with stint.aio.Client(target, timeout=30) as c:
            ids = await asyncio.gather(*(c.queue_task("f", [n])
                                         for n in range(40)))
            left, waiter = (asyncio.ensure_future(c.wait(id)) for id in ids[:2])
            self.assertEqual({t["id"] async for t in c.search()}, set(ids))
            left.cancel()
            await c.stop_task(ids[1])
            self.assertEqual(await waiter, {ids[1]: "STOPPED"})
            self.assertTrue(left.cancelled())
            with self.assertRaises(stint.Refused):
                await c.queue_task("g", id=ids[0])

    def test_it_has_every_call(self):
        self.assertEqual(*({name for name in dir(kind) if name[0] != "_"}
                           for kind in (stint.Client, stint.aio.Client)))

    def test_url(self):
        with mock.patch("redis.Redis.execute_command", None):
            asyncio.run(self.use(self.server.url))

    def test_a_client_of_the_user(self):
        async def main():
            own = redis.asyncio.Redis(unix_socket_path=self.server.socket)
            await self.use(own)
            await own.connection_pool.disconnect()

        asyncio.run(main())

    def test_a_lost_reply(self):
        connection = redis.asyncio.connection.UnixDomainSocketConnection
        real, lost = connection.send_packed_command, []

        async def lossy(one, packed, **how):
            await real(one, packed, **how)
            for verb in b"stint_queue_task", b"stint_stop_task":
                if verb in b"".join(packed) and verb not in lost:
                    lost.append(verb)
                    await one.read_response()
                    raise ConnectionResetError

        c = stint.aio.Client(self.server.url)
        with mock.patch.object(connection, "send_packed_command", lossy):
            self.assertEqual(asyncio.run(c.queue_task("f", id="a")), "a")
            self.assertEqual(asyncio.run(c.stop_task("a")), "STOPPED")
        self.assertEqual((len(lost), len(list(self.client.list()))), (2, 1))

    def test_a_silent_server(self):
        with socket.create_server(("127.0.0.1", 0)) as s:
            c = stint.aio.Client("redis://%s:%d" % s.getsockname(), timeout=0.2)
            self.assertRaises(stint.Unreachable, asyncio.run, c.stats())

    def tcp(self, *options):
        port = str(reserve_port())
        server = Server("--port", port, *options)
        self.addCleanup(server.close)
        return server, port

    def test_cluster(self):
        server, port = self.tcp("--cluster-enabled", "yes",
                                "--cluster-port", reserve_port())
        server.redis.execute_command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        while b":ok" not in server.redis.execute_command("CLUSTER", "INFO"):
            time.sleep(0.1)
        asyncio.run(self.use("redis+cluster://127.0.0.1:" + port))

    def test_sentinel(self):
        (_, port), own = self.tcp(), reserve_port()
        sentinel = Server("--sentinel", settings=(
            f"port {own}\nsentinel monitor m 127.0.0.1 {port} 1"))
        self.addCleanup(sentinel.close)
        asyncio.run(self.use("redis+sentinel://127.0.0.1:%s/m" % own))
