# SPDX-License-Identifier: MIT
"""Keeps the order of the calls that queue tasks of a group under asyncio. A
call takes a place when it is made, and prepares its tasks at once. It sends
them when the calls before it have sent theirs. Nobody waits for a reply,
because a lane (aio_lane.py) keeps the order of its commands.

A call that has failed has left its place. So calls also have rising numbers,
and none sends while one with a lower number is being repeated.

For the blocking client, the functions of this module do nothing."""
from __future__ import annotations

import asyncio
import bisect
import contextlib
import contextvars
import itertools
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, TypeVar

from . import aio_fiber

if TYPE_CHECKING:
    from .routing import Link

T = TypeVar("T")
_Key = tuple[asyncio.AbstractEventLoop, str]  # a group in an event loop
#: The last place of each group.
Places = dict[_Key, "Place"]
#: The calls of each group that are being repeated, sorted by their numbers.
#: The future is done when its call has ended.
Repeated = dict[_Key, list[tuple[int, "asyncio.Future[None]"]]]
next_number = itertools.count(1).__next__
_BLOCKING = contextlib.nullcontext()


async def behind_repeated(link: Link, keys: list[_Key], number: int) -> None:
    """Waits until no call with a lower number is being repeated."""
    for key in keys:
        while at := bisect.bisect_left(link.repeated.get(key, ()), (number,)):
            await asyncio.shield(link.repeated[key][at - 1][1])


class Place:
    """A fiber may make one. Only the loop's thread may call its methods."""

    def __init__(self, last: Places, loop: asyncio.AbstractEventLoop,
                 groups: Iterable[str]) -> None:
        self._last = last
        self.keys = [(loop, group) for group in set(groups)]
        self.number = next_number()
        #: The places of earlier calls that it may still have to wait for.
        self.before = [last[key] for key in self.keys if key in last]
        #: This call and all before it have left.
        self.gone: asyncio.Future[None] = loop.create_future()
        #: It, or a call before it, has more tasks than it can send at once.
        self.is_long = False
        last.update(dict.fromkeys(self.keys, self))

    async def turn(self) -> None:
        """Waits until the calls before this one have left."""
        for one in self.before:
            if not one.gone.done():
                await asyncio.shield(one.gone)
        self._move_up()

    def _move_up(self) -> None:
        self.is_long |= any(one.is_long for one in self.before)
        self.before = [one for one in self.before if not one.gone.done()]

    def leave(self) -> None:
        """Lets the next call send. Call it when the tasks are sent, or when
        that has failed."""
        self._move_up()
        if self.before:
            self.before[0].gone.add_done_callback(lambda _: self.leave())
        elif not self.gone.done():
            self.gone.set_result(None)
            for key in self.keys:
                if self._last.get(key) is self:
                    del self._last[key]


class Call:
    """What the order needs to know of the call in a fiber."""

    def __init__(self, link: Link, place: Place | None, number: int) -> None:
        self.link, self.place, self.number = link, place, number
        self.loop = asyncio.get_running_loop()
        self.is_sending = False  # its next script queues tasks
        self.is_last = False  # no other tasks follow those
        self.repeated_in: _Key | None = None

    def sent(self) -> None:
        if self.place is None:
            return
        if self.is_last:
            self.place.leave()
        else:
            self.place.is_long = True

    def end(self) -> None:
        if self.place is not None:
            self.place.leave()
        if self.repeated_in is not None:
            line = self.link.repeated[self.repeated_in]
            _, ended = line.pop(bisect.bisect_left(line, (self.number,)))
            ended.set_result(None)
            if not line:
                del self.link.repeated[self.repeated_in]


_call: contextvars.ContextVar[Call | None] = contextvars.ContextVar(
    "stint.order", default=None)


def _call_of(link: Link) -> Call | None:
    call = _call.get()
    return call if call is not None and call.link is link else None


def loop() -> asyncio.AbstractEventLoop:
    """Returns the event loop of this fiber."""
    call = _call.get()
    assert call is not None
    return call.loop


async def run(link: Link, fn: Callable[[], T], place: Place | None = None,
              number: int | None = None) -> T:
    """Returns fn(), which runs in a fiber and may queue tasks. A call that has
    begun earlier passes the place or the number that it has."""
    call = Call(link, place, place.number if place else number or next_number())

    def main() -> T:
        _call.set(call)
        return fn()

    try:
        return await aio_fiber.run(main)
    finally:
        if not call.loop.is_closed():
            call.end()


def enter(link: Link, groups: Iterable[str]) -> None:
    """Gives the call a place, unless it has one. Call it before the first
    command."""
    call = _call_of(link)
    if call is not None and call.place is None and call.repeated_in is None:
        names = set(groups)
        if link.gatherer is not None:
            link.gatherer.close(call.loop, names)
        call.place = Place(link.places, call.loop, names)
        call.number = call.place.number


def repeat(link: Link, group: str) -> None:
    """Lets later calls wait while this one is repeated. Parts keep no order,
    and one that is away must not hold up the others."""
    call = _call_of(link)
    if call and call.repeated_in is None and link.parts_of(group) <= 1:
        call.repeated_in = (call.loop, group)
        bisect.insort(link.repeated.setdefault(call.repeated_in, []),
                      (call.number, call.loop.create_future()))


def _turn(call: Call) -> None:
    """The time behind a long list does not count for the deadline."""
    if call.place is not None and call.place.before:
        call.link.redis.deadline.wait(call.place.turn())
        if call.place.is_long:
            call.link.deadline.restart()
    if call.link.repeated:
        keys = (call.place.keys if call.place else
                [call.repeated_in] if call.repeated_in else [])
        call.link.redis.deadline.wait(
            behind_repeated(call.link, keys, call.number))


def catch_up(link: Link) -> bool:
    """Waits until Redis has answered the earlier calls. Returns False for a
    blocking client, which has none."""
    call = _call_of(link)
    if call is not None:
        _turn(call)
        link.redis.drain()
    return call is not None


@contextlib.contextmanager
def _sending(call: Call, is_last: bool) -> Iterator[None]:
    _turn(call)
    call.is_sending, call.is_last = True, is_last
    try:
        yield
    finally:
        call.is_sending = False


def sending(link: Link,
            is_last: bool = True) -> contextlib.AbstractContextManager[None]:
    """Waits for the call's turn. The block then calls the script that queues
    tasks. is_last: the call has no further tasks."""
    call = _call_of(link)
    return _sending(call, is_last) if call else _BLOCKING


def sender() -> Call | None:
    """Returns the call of this fiber while it is within `sending`."""
    call = _call.get()
    return call if call is not None and call.is_sending else None
