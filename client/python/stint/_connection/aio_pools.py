# SPDX-License-Identifier: MIT
"""Sends commands over connections of redis.asyncio. It avoids that package's
clients: they repeat commands without telling, and older ones reuse a cancelled
connection, whose reply then answers the next command."""
from __future__ import annotations

import asyncio
import contextlib
import functools
import ssl
from collections import defaultdict
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence
from typing import Any

from .aio_lane import Lane
from .driver import is_frequent, pack
from .inbox import INBOXES_MAX
from .tls import tls_context, tls_files_check, tls_names
from .turns import CALLS_MAX
from .url import Url, password_read

Address = tuple[str, int]
Commands = Sequence[Sequence[Any]]
_Turn = contextlib.AbstractAsyncContextManager[None]


@functools.cache
def _version() -> tuple[int, ...]:
    import redis
    return tuple(map(int, redis.__version__.split(".")[:2]))


def _has_news(reader: Any) -> bool:
    """Tells whether an idle connection is closed, or has got something."""
    return bool(reader is None or reader._buffer or reader.at_eof()
                or reader.exception())


def _pool(url: Url, address: Address) -> Any:
    from redis import exceptions
    from redis.asyncio import connection

    own = {**url.own, "user": url.user, "password": url.password}
    who = "sentinel_" if url.kind == "sentinel" and address in url.nodes else ""
    tls_files_check(url)
    tls = {name: tls_context(url, name)
           for name in tls_names(url, address[0])} if url.is_tls else {}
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
            if not tls:
                await super()._connect()
                return
            refusal = ""
            for name, context in tls.items():
                self.ssl_context.context = context
                try:
                    await super()._connect()
                    return
                except ssl.SSLError as why:  # redis-py would show only a number
                    refusal = refusal or "TLS with %s: %s" % (name, why)
            raise exceptions.ConnectionError(refusal)

        async def connect(self) -> None:
            try:
                await super().connect()
            except asyncio.CancelledError:  # perhaps before AUTH or SELECT
                await self.disconnect()
                raise

    class Quick(connection.ConnectionPool):  # type: ignore[misc]
        """Keeps one connection at hand, as driver.py does."""

        _spare: Any = None

        async def get_connection(self, *args: Any) -> Any:
            one, self._spare = self._spare, None
            if one is not None:
                if not _has_news(one._reader):
                    return one
                await super().release(one)
            return await super().get_connection(*args)

        async def release(self, one: Any) -> None:
            if self._spare is None:
                self._spare = one
            else:
                await super().release(one)

    return Quick(
        connection_class=Own, max_connections=CALLS_MAX + INBOXES_MAX,
        db=0 if who else url.db, username=own.get(who + "user") or None,
        password=own.get(who + "password") or None, socket_timeout=None,
        **options)


@contextlib.asynccontextmanager
async def _borrowed(pool: Any, turn: _Turn,
                    is_single: bool) -> AsyncIterator[Any]:
    """Lends a connection when its turn has come. is_single: no reply is due
    after one with an error."""
    async with turn:
        one = await pool.get_connection(*["FCALL"] * (_version() < (5, 3)))
        try:
            era = getattr(pool, "stint_era", 0)
            if getattr(one, "stint_era", 0) < era:
                one.stint_era = era
                await one.disconnect()  # sending connects again
            yield one
        except BaseException as why:
            from redis.exceptions import ResponseError

            if not is_single or type(why) is not ResponseError:
                await one.disconnect()
            raise
        finally:
            await pool.release(one)


async def _exchange(pool: Any, turn: _Turn, commands: Commands) -> list[Any]:
    async with _borrowed(pool, turn, len(commands) == 1) as one:
        await one.send_packed_command(
            list(map(pack, commands)) if all(map(is_frequent, commands))
            else one.pack_commands(commands))
        return [await one.read_response() for _ in commands]


class Pools:
    """The connections of one event loop. source: a URL, or a user's pool."""

    def __init__(self, source: Any) -> None:
        self._source = source
        self._pools: dict[Address, Any] = {}
        self._lanes: dict[Address, Lane] = {}
        self._turns: dict[Any, asyncio.Semaphore] = defaultdict(  # by pool
            lambda: asyncio.Semaphore(CALLS_MAX))
        self.life = self._life()

    async def _life(self) -> AsyncGenerator[None]:
        """A loop closes its generators when it ends. It has no other hook."""
        try:
            yield
        finally:
            for pool in list(self._pools.values()):
                await pool.disconnect()

    def reconnect(self) -> None:
        """Lets each connection open anew before its next use."""
        for pool in (list(self._pools.values()) if isinstance(self._source, Url)
                     else [self._source]):
            pool.stint_era = getattr(pool, "stint_era", 0) + 1
        for lane in list(self._lanes.values()):
            lane.is_open = False

    def _pool_of(self, address: Address) -> Any:
        if isinstance(self._source, Url) and address not in self._pools:
            self._pools[address] = _pool(self._source, address)
        return self._pools.get(address, self._source)

    async def send_in_order(self, address: Address, commands: Commands,
                            seconds: float, on_sent: Callable[[], None]
                            ) -> list[Any]:
        """Sends commands behind the earlier ones of this method. Calls on_sent
        when no later one can overtake them."""
        lane = self._lanes.get(address)
        if lane is None or not lane.is_open:
            pool = self._pool_of(address)
            lane = self._lanes[address] = Lane(
                functools.partial(_borrowed, pool, self._turns[pool], False))
        replies = lane.send(list(map(pack, commands)), seconds)
        on_sent()
        try:
            return ([await replies[0]] if len(replies) == 1
                    else await asyncio.gather(*replies))
        except asyncio.CancelledError:
            lane.close_if_unwanted()
            raise

    async def drain(self) -> None:
        """Waits for the replies to what `send_in_order` has sent so far."""
        due = [one for lane in self._lanes.values()
               for one in lane.last_reply()]
        if due:
            await asyncio.wait(due)

    async def send(self, address: Address, commands: Commands,
                   seconds: float) -> list[Any]:
        pool = self._pool_of(address)
        # A command that blocks must not hold up the calls.
        turn: _Turn = (contextlib.nullcontext() if commands[0][0] == "BZPOPMIN"
                       else self._turns[pool])
        # Not wait_for: it would wait until the cancelled exchange has ended.
        task = asyncio.ensure_future(_exchange(pool, turn, commands))
        task.add_done_callback(lambda _: task.cancelled() or task.exception())
        try:
            await asyncio.wait([task], timeout=seconds)
        finally:
            task.cancel()
        if not task.done():
            raise TimeoutError("no reply in time")
        return task.result()
