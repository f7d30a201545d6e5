# SPDX-License-Identifier: MIT
"""Repeats in each replay the order in which the steps have ended."""
from __future__ import annotations

import asyncio
import contextlib
import heapq
import itertools
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from typing import Any

from ..._base.errors import StepFailed
from ..._runs.run import own
from ..._runs.save_order import SETTLE_TURNS, open_save
from .journal import Awaiting, Step

_LOOK_S = 0.005
_OPEN = 10**15  # later than any step has ended, in ms


class Turns:
    """Hands the outcomes of steps to the branches of an async workflow one by
    one, in the order in which Redis has stored them. Each branch gets time to
    act before the next outcome comes, so a race of steps has the same winner in
    a replay.

    The line has the outcomes of earlier runs, then those of this run as they
    come, and then the waits that have yet to ask Redis."""

    def __init__(self, loop: asyncio.AbstractEventLoop, is_fresh: bool) -> None:
        """is_fresh: the first outcome need not wait, because no step is
        replayed or the run has only one branch."""
        self.loop, self._is_fresh = loop, is_fresh
        self.manner = Awaiting(is_async=True, loop=loop)
        self._waiting: list[tuple[float, int, int, asyncio.Future[None]]] = []
        # The turns that are put off for as long as their functions return True.
        self._put_off: dict[asyncio.Future[None], Callable[[], bool]] = {}
        self._numbers = itertools.count()
        self._is_giving = False
        self._n_holders = 0
        # The turns that `take_open` has asked for, with `until` and `index`.
        self._open: list[tuple[float, int, asyncio.Future[None]]] = []
        # So many calls look at their children. The turns in _open wait.
        self._n_looking = 0
        self._asking = asyncio.Lock()
        self._n_askers = 0
        self.last: object = None  # the asyncio task that had the last turn
        # A branch may have begun to save before the run's first step.
        if (run := own.get()) and (save := open_save(run)):
            stack = contextlib.ExitStack()
            stack.enter_context(self.held())
            save.add_done_callback(lambda _: stack.close())

    def is_mine(self) -> bool:
        """Tells whether the caller may go on without waiting for a turn."""
        task = asyncio.current_task(self.loop)
        if self._is_fresh:
            self._is_fresh, self.last = False, task
        return not (self._waiting or self._n_holders) and task is self.last

    async def take_last(self) -> None:
        """Waits until all stored steps have had their turns."""
        if not self.is_mine():
            await self._await(math.inf, next(self._numbers))

    async def give_new(self, work: Awaitable[Any]) -> Any:
        """Returns or raises the outcome of new work in its turn."""
        try:
            value = await work
        except StepFailed:
            await self.take_before_open()
            raise
        if not self.is_mine():
            await self.take_before_open()
        return value

    async def take_after(self, ended: Step,
                         holds: Callable[[], bool] | None = None) -> None:
        """Lets the other tasks go on, and waits for the turn of a step that an
        earlier run has `ended`. While `holds()`, this turn and the later ones
        wait."""
        await self._await(ended["stop"], ended["index"], holds)

    async def take_first(self) -> None:
        """Waits for the next turn, before all outcomes."""
        await self._await(-1, next(self._numbers))

    def skip(self) -> None:
        """Lets the next turn pass, so that others can ask for theirs."""
        heapq.heappush(self._waiting, (-1, next(self._numbers), 0,
                                       self.loop.create_future()))
        self._give_soon()

    async def take_before_open(self) -> None:
        """Waits only until the steps that have ended have had their turns."""
        if not self.is_mine():
            await self._await(_OPEN, next(self._numbers))

    async def take_open(self, until: float, index: int) -> None:
        """Waits for the turn of a WAITING step whose event has the time
        `until`. These follow the steps that have ended, in that order."""
        await self._await(_OPEN + until, index)

    def rival(self) -> tuple[float, int] | None:
        """Returns `until` and `index` of the next turn of `take_open`."""
        while self._open and self._open[0][2].done():
            heapq.heappop(self._open)
        return self._open[0][:2] if self._open else None

    @contextlib.contextmanager
    def looking(self, n: int = 1) -> Iterator[None]:
        """Puts off the turns of `take_open` until the caller knows the time of
        its own event. With -1, it stops doing that meanwhile."""
        self._n_looking += n
        self._give_soon()
        try:
            yield
        finally:
            self._n_looking -= n
            self._give_soon()

    @contextlib.contextmanager
    def held(self) -> Iterator[None]:
        """Lets the caller keep its turn while it asks Redis."""
        self._n_holders += 1
        try:
            yield
        finally:
            self._n_holders -= 1
            self._give_soon()

    @contextlib.asynccontextmanager
    async def one_by_one(self) -> AsyncIterator[None]:
        """Lets a new wait ask for its signal when the function has acted on
        those before it. So the loser of a race is cancelled without one."""
        self._n_askers += 1
        try:
            is_first = self._n_askers == 1
            async with self._asking:
                if not is_first:
                    await self._await(math.inf, next(self._numbers))
                yield
        finally:
            self._n_askers -= 1

    async def _await(self, time: float, index: int,
                     holds: Callable[[], bool] | None = None) -> None:
        turn = self.loop.create_future()
        if holds is not None:
            self._put_off[turn] = holds
        # The steps that were cancelled together have one time and one index.
        heapq.heappush(self._waiting, (time, index, next(self._numbers), turn))
        if _OPEN < time < math.inf:
            heapq.heappush(self._open, (time - _OPEN, index, turn))
        self._give_soon()
        await turn
        self.last = asyncio.current_task()

    def _give_soon(self) -> None:
        if self._waiting and not self._is_giving:
            self._is_giving = True
            self.loop.call_soon(self._give, SETTLE_TURNS)

    def _is_held(self) -> bool:
        return bool(self._n_holders or self._n_looking
                    and _OPEN < self._waiting[0][0] < math.inf)

    def _give(self, delay: int) -> None:
        if delay == 0 and not self._is_held():
            turn = self._waiting[0][-1]
            if turn in self._put_off:
                # Then the function gets time to act on its timer.
                if turn.cancelled() or not self._put_off[turn]():
                    del self._put_off[turn]
                self.loop.call_later(_LOOK_S, self._give, SETTLE_TURNS)
                return
            heapq.heappop(self._waiting)
            if not turn.cancelled():
                turn.set_result(None)
                self.last = None  # It must not overtake the task that wakes.
                delay = SETTLE_TURNS
        self._is_giving = bool(self._waiting) and not self._is_held()
        if self._is_giving:
            self.loop.call_soon(self._give, max(delay - 1, 0))
