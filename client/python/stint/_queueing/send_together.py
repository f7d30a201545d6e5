# SPDX-License-Identifier: MIT
"""Sends simple tasks that an event loop queues in one turn in one call. That
call is tried once. Unless it succeeds, each caller goes on by itself, with its
own deadline, so that one task's fault never becomes another's.

A task that follows a lone one is sent at once, if no other is on its way. That
saves a program which awaits each task the turns of the loop that gather."""
from __future__ import annotations

import asyncio
import contextvars
import time
from collections.abc import Callable
from typing import Any

from .._base.errors import Error
from .._base.generated import CHUNK_BYTES_MAX, CHUNK_TASKS_MAX
from .._connection import aio_fiber, call_order
from .._connection.aio_wire import Wire
from .._connection.deadline import REPLY_S
from .._connection.routing import Link
from .._connection.scripts import Failed, classify
from .record import Task
from .send import call_words, send_once, simple_outcome

Outcome = Failed | None  # None: Redis has the task
_Key = tuple[asyncio.AbstractEventLoop, str]  # with the part of the group


class _Call:
    flight: asyncio.Task[None]

    def __init__(self, group: str, parts: int, place: call_order.Place) -> None:
        self.group, self.place = group, place
        self.parts = parts  # of the group, as the callers believed
        self.waiters: dict[Task, asyncio.Future[Outcome]] = {}
        self.size = 0


class Gatherer:
    """link: that of a client for fibers."""

    def __init__(self, link: Link) -> None:
        self._link = link
        self._open: dict[_Key, _Call] = {}
        self._calls: set[_Call] = set()  # a loop holds its tasks only weakly
        self._was_alone = False  # the last task, which has got its answer

    async def send(self, t: Task) -> Outcome:
        link, was_alone, self._was_alone = self._link, self._was_alone, False
        part = link.route(t.group, t.id)
        if (was_alone and not (link.places or link.repeated)
                and link.is_registered(t.group) and
                (command := self._plain(part, link.parts_of(t.group), [t]))):
            outcome = await self._command(command, 0, lambda: None)
            self._was_alone = outcome is None and not self._calls
            return outcome
        loop, size = asyncio.get_running_loop(), t.size()
        key = loop, part
        call = self._open.get(key)
        if call is None or len(call.waiters) == CHUNK_TASKS_MAX or \
                call.size + size > CHUNK_BYTES_MAX:
            call = self._start(key, t.group)
        call.size += size
        waiter: asyncio.Future[Outcome] = loop.create_future()
        call.waiters[t] = waiter
        try:
            return await waiter
        except asyncio.CancelledError:
            del call.waiters[t]
            if not call.waiters:
                self._close(key, call)
                call.flight.cancel()
            raise

    def _start(self, key: _Key, group: str) -> _Call:
        call = self._open[key] = _Call(
            group, self._link.parts_of(group),
            call_order.Place(self._link.places, key[0], [group]))
        self._calls.add(call)
        # The call belongs to no caller. A run would cancel it when it ends.
        call.flight = contextvars.Context().run(
            key[0].create_task, self._fly(key, call, group))
        call.flight.add_done_callback(lambda _: self._after_flight(key, call))
        return call

    def close(self, loop: asyncio.AbstractEventLoop, groups: set[str]) -> None:
        """Lets no further task join the calls for these groups."""
        for key, call in list(self._open.items()):
            if key[0] is loop and call.group in groups:
                self._close(key, call)

    def _close(self, key: _Key, call: _Call) -> None:
        if self._open.get(key) is call:
            del self._open[key]

    async def _fly(self, key: _Key, call: _Call, group: str) -> None:
        """Answering here saves the callers a turn of the loop."""
        self._answer(key, call, await self._try(key, call, group))

    async def _try(self, key: _Key, call: _Call, group: str) -> Outcome:
        link, part, start = self._link, key[1], time.monotonic()
        if not call.waiters:  # the loop starts its tasks eagerly
            await asyncio.sleep(0)
        self._close(key, call)
        try:
            if not link.is_registered(group):
                await aio_fiber.run(lambda: link.register(group))
            await call.place.turn()
            if call.place.is_long:
                start = time.monotonic()
            await call_order.behind_repeated(link, call.place.keys,
                                             call.place.number)
            tasks = [t for t, waiter in call.waiters.items()
                     if not waiter.cancelled()]
            if not tasks or link.parts_of(group) != call.parts:
                return Failed("PARTS", "the group has other parts")
            spent_s = time.monotonic() - start
            if command := self._plain(part, call.parts, tasks):
                return await self._command(command, spent_s, call.place.leave)
            return await call_order.run(
                link, lambda: self._in_fiber(part, call.parts, tasks, spent_s),
                call.place)
        except Failed as why:
            return why
        except Error as why:
            return Failed(why.code, str(why))
        except Exception as why:  # each caller meets it again, and raises it
            return Failed("ERR", str(why))

    def _plain(self, part: str, parts: int,
               tasks: list[Task]) -> tuple[Any, ...] | None:
        """Returns the command if it needs no fiber, which may cost a thread."""
        link = self._link
        return link.caller.plain_command(
            "queue_task", part, call_words(link, tasks, link.repeats, parts)
        ) if type(link.redis) is Wire else None

    def _in_fiber(self, part: str, parts: int, tasks: list[Task],
                  spent_s: float) -> Outcome:
        with self._link.deadline.call(spent_s):
            return simple_outcome(send_once(self._link, part, parts, tasks))

    async def _command(self, command: tuple[Any, ...], spent_s: float,
                       on_sent: Callable[[], None]) -> Outcome:
        link, shown = self._link, self._link.caller.shown
        seconds = max(0.01, min(REPLY_S, link.deadline.timeout_s - spent_s))
        try:
            replies = await link.redis.send_in_order(
                link.redis.master_address, [command], seconds, on_sent)
            return simple_outcome(replies[0])
        except Exception as e:
            why = classify(e)
        if shown and why.may_retry():
            why.text = "Redis at %s: %s" % (shown, why.text)
        return why

    def _after_flight(self, key: _Key, call: _Call) -> None:
        if call.flight.cancelled() or call.flight.exception():
            self._answer(key, call, Failed("UNKNOWN", "the call was cancelled"))

    def _answer(self, key: _Key, call: _Call, outcome: Outcome) -> None:
        self._close(key, call)
        self._calls.discard(call)
        self._was_alone = (outcome is None and len(call.waiters) == 1
                           and not self._calls)
        call.place.leave()
        for waiter in call.waiters.values():
            if not waiter.done():
                waiter.set_result(outcome)
