# SPDX-License-Identifier: MIT
"""Sends commands over connections of redis.asyncio. It avoids that package's
clients: they repeat commands without telling, and older ones reuse a cancelled
connection, whose reply then answers the next command."""
from __future__ import annotations

import asyncio
import os
import ssl
from collections.abc import AsyncGenerator, Sequence
from typing import Any

from ._script import Failed
from ._url import Url, password_read

CALLS_MAX = 32  # commands under way; more wait for their turn
SLEEPERS_MAX = 200  # connections that block; more waiters poll

Address = tuple[str, int]
Commands = Sequence[Sequence[Any]]


def _version() -> tuple[int, ...]:
    import redis
    return tuple(map(int, redis.__version__.split(".")[:2]))


def _tls(own: dict[str, str]) -> ssl.SSLContext:
    class Named(ssl.SSLContext):
        def wrap_bio(self, *args: Any, **named: Any) -> Any:
            if own.get("tls_name"):
                named["server_hostname"] = own["tls_name"]
            return super().wrap_bio(*args, **named)

    context, ca = Named(ssl.PROTOCOL_TLS_CLIENT), own.get("tls_ca")
    if not ca:
        context.load_default_certs()
    elif os.path.isdir(ca):
        context.load_verify_locations(capath=ca)
    else:
        context.load_verify_locations(ca)
    if own.get("tls_cert"):
        context.load_cert_chain(own["tls_cert"], own.get("tls_key"))
    return context


def _pool(url: Url, address: Address) -> Any:
    from redis.asyncio import connection

    own = {**url.own, "user": url.user, "password": url.password}
    who = "sentinel_" if url.kind == "sentinel" and address in url.nodes else ""
    tls = _tls(own) if url.is_tls else None
    kind: Any = connection.SSLConnection if tls else connection.Connection
    options: dict[str, Any] = {"host": address[0], "port": address[1]}
    if url.kind == "unix":
        kind = connection.UnixDomainSocketConnection
        options = {"path": url.path}
    if _version() >= (5,):
        options["protocol"] = 2  # 3 needs more rights

    class Own(kind):  # type: ignore[misc]
        async def _connect(self) -> None:
            if own.get(who + "password_file"):
                self.password = password_read(own[who + "password_file"])
            if tls:
                self.ssl_context.context = tls
            await super()._connect()

        async def connect(self) -> None:
            try:
                await super().connect()
            except asyncio.CancelledError:  # perhaps before AUTH or SELECT
                await self.disconnect()
                raise

    return connection.ConnectionPool(
        connection_class=Own, max_connections=CALLS_MAX + SLEEPERS_MAX,
        db=0 if who else url.db, username=own.get(who + "user") or None,
        password=own.get(who + "password") or None, socket_timeout=None,
        **options)


async def _exchange(pool: Any, commands: Commands) -> list[Any]:
    from redis.exceptions import ResponseError

    one = await pool.get_connection(*["FCALL"] if _version() < (5, 3) else [])
    try:
        await one.send_packed_command(one.pack_commands(commands))
        return [await one.read_response() for _ in commands]
    except BaseException as why:
        if len(commands) > 1 or type(why) is not ResponseError:
            await one.disconnect()
        raise
    finally:
        await pool.release(one)


class Pools:
    """The connections of one event loop. source: a URL, or a user's pool."""

    def __init__(self, source: Any) -> None:
        self._source = source
        self._pools: dict[Address, Any] = {}
        self._calls = asyncio.Semaphore(CALLS_MAX)
        self._sleepers = asyncio.Semaphore(SLEEPERS_MAX)
        self.life = self._life()

    async def _life(self) -> AsyncGenerator[None, None]:
        """A loop closes its generators when it ends. It has no other hook."""
        try:
            yield
        finally:
            for pool in list(self._pools.values()):
                await pool.disconnect()

    async def send(self, address: Address, commands: Commands,
                   seconds: float) -> list[Any]:
        if isinstance(self._source, Url) and address not in self._pools:
            self._pools[address] = _pool(self._source, address)
        blocks = commands[0][0] == "BZPOPMIN"
        if blocks and self._sleepers.locked():
            raise Failed("BUSY", "too many connections block")

        async def in_turn() -> list[Any]:
            async with self._sleepers if blocks else self._calls:
                return await _exchange(self._pools.get(address, self._source),
                                       commands)

        # Not wait_for: before Python 3.12 it can swallow a cancellation.
        task = asyncio.ensure_future(in_turn())
        task.add_done_callback(lambda _: task.cancelled() or task.exception())
        try:
            await asyncio.wait([task], timeout=seconds)
        finally:
            task.cancel()
        if not task.done():
            raise TimeoutError("no reply in time")
        return task.result()
