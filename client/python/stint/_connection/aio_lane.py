# SPDX-License-Identifier: MIT
"""Sends commands over one connection of redis.asyncio, so that they keep their
order. It writes later commands while it waits for the replies to earlier ones.
When the last reply has come, or anything fails, the lane is over. A command is
not late while Redis answers those before it."""
from __future__ import annotations

import asyncio
import contextvars
from collections import deque
from collections.abc import Callable, Coroutine
from contextlib import AbstractAsyncContextManager
from typing import Any

_TICK_S = 0.05


def _task(work: Coroutine[Any, Any, None],
          is_eager: bool = False) -> asyncio.Task[None]:
    """The task belongs to no caller. A run would cancel it when it ends."""
    return asyncio.Task(work, loop=asyncio.get_running_loop(),
                        context=contextvars.Context(), eager_start=is_eager)


class Lane:
    """borrow() lends a connection, and closes it after an exception."""

    def __init__(self, borrow: Callable[[], AbstractAsyncContextManager[Any]]
                 ) -> None:
        self.is_open = True  # it takes more commands
        self.flight: asyncio.Task[None] | None = None
        self._borrow = borrow
        self._unsent: list[bytes] = []
        self._due: deque[tuple[asyncio.Future[Any], float]] = deque()
        self._patience_s = float("inf")  # for the next reply
        self._timer: asyncio.Handle | None = None
        self._connection: Any = None  # from the first write on
        self._writer: asyncio.Task[None] | None = None

    def send(self, commands: list[bytes],
             seconds: float) -> list[asyncio.Future[Any]]:
        """Returns the replies. If Redis is silent for so many seconds, all
        commands that are due fail."""
        loop = asyncio.get_running_loop()
        self._unsent += commands
        replies = [loop.create_future() for _ in commands]
        self._due += [(reply, seconds) for reply in replies]
        self._patience_s = min(self._patience_s, seconds)
        if self.flight is None:
            self._watch(loop, loop.time())
            self.flight = _task(self._fly(), is_eager=True)
            self.flight.add_done_callback(lambda _: self._fail(
                ConnectionError("the call was cancelled")))
        else:
            self._write_more()
        return replies

    def close_if_unwanted(self) -> None:
        """Ends the lane if all its callers have been cancelled."""
        if self._due and all(reply.done() for reply, _ in reversed(self._due)):
            self._fail(ConnectionError("the call was cancelled"))

    def last_reply(self) -> list[asyncio.Future[Any]]:
        """Returns the last reply that a caller waits for, if there is one."""
        return [reply for reply, _ in self._due if not reply.done()][-1:]

    def _watch(self, loop: asyncio.AbstractEventLoop, since: float) -> None:
        """Counts in ticks, so that a stalled loop is no silence of Redis."""
        now = loop.time()
        self._patience_s -= min(now - since, 2 * _TICK_S)
        if self._patience_s <= 0:
            self._fail(TimeoutError("no reply in time"))
        else:
            self._timer = loop.call_later(min(self._patience_s, _TICK_S),
                                          self._watch, loop, now)

    def _answer(self, value: Any, why: Exception | None = None) -> None:
        reply, _ = self._due.popleft()
        if self._due:  # The tick under way began before this reply.
            self._patience_s = self._due[0][1] + 2 * _TICK_S
        elif self._timer is not None:
            self._timer.cancel()
        if not reply.done():
            reply.set_exception(why) if why else reply.set_result(value)

    def _fail(self, why: Exception) -> None:
        self.is_open = False
        if self._due and self.flight is not None:
            self.flight.cancel()
        while self._due:
            self._answer(None, why)

    def _write_more(self) -> None:
        if self._connection is not None and self._unsent and (
                self._writer is None or self._writer.done()):
            self._writer = _task(self._write())

    async def _write(self) -> None:
        try:
            while self._unsent:
                data, self._unsent = b"".join(self._unsent), []
                # A check would read a reply that is not its own.
                await self._connection.send_packed_command(
                    [data], check_health=False)
        except Exception as why:
            self._fail(ConnectionError(str(why)))

    async def _read(self) -> bool:
        """Returns False if an error has made the connection doubtful."""
        from redis.exceptions import ResponseError

        is_sound = True
        while self._due:
            try:
                self._answer(await self._connection.read_response())
            except ResponseError as why:
                self._answer(None, why)
                if type(why) is not ResponseError:
                    self.is_open = is_sound = False
        self.is_open = False
        return is_sound

    async def _fly(self) -> None:
        try:
            async with self._borrow() as one:
                data, self._unsent = b"".join(self._unsent), []
                await one.send_packed_command([data])
                self._connection = one
                self._write_more()
                try:
                    is_sound = await self._read()
                finally:
                    self.is_open = False
                    if self._writer is not None and not self._writer.done():
                        self._writer.cancel()
                        await asyncio.wait([self._writer])
                if not is_sound:
                    await one.disconnect()
        except Exception as why:
            self.is_open, others = False, why
            if self._connection is not None:  # Redis may have done the others
                others = ConnectionError(str(why))
            if self._due:
                self._answer(None, why)
            while self._due:
                self._answer(None, others)
