# SPDX-License-Identifier: MIT
"""Hands the outcomes of steps to the branches of an async workflow one by one,
in the order in which the steps have ended. Each branch gets time to act before
the next outcome comes, so a race of steps has the same winner in a replay."""
from __future__ import annotations

import asyncio
import heapq
import itertools
import math

from ._journal import Step

SETTLE_TURNS = 8  # of the loop, for an outcome to pass through gather and such


class Turns:
    """The branches that wait for their turn on one event loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop, is_fresh: bool) -> None:
        """is_fresh: no step is replayed, so the first outcome need not wait."""
        self._loop, self._is_fresh = loop, is_fresh
        self._waiting: list[tuple[float, int, asyncio.Future[None]]] = []
        self._numbers = itertools.count()
        self._last: object = None  # the asyncio task that had the last turn

    def is_mine(self) -> bool:
        """Tells whether the caller may go on without waiting for a turn."""
        task = asyncio.current_task(self._loop)
        if self._is_fresh:
            self._is_fresh, self._last = False, task
        return not self._waiting and task is self._last

    async def take(self, ended: Step | None) -> None:
        """Waits for the turn of a step that an earlier run has `ended`. With
        None, it waits until all those have had theirs."""
        if self.is_mine():
            return
        loop = self._loop
        if not self._waiting:
            loop.call_soon(self._give, SETTLE_TURNS)
        turn = loop.create_future()
        heapq.heappush(self._waiting, (
            (ended["stop"], ended["index"], turn) if ended
            else (math.inf, next(self._numbers), turn)))
        await turn
        self._last = asyncio.current_task()

    def _give(self, delay: int) -> None:
        if delay == 0:
            turn = heapq.heappop(self._waiting)[2]
            if not turn.cancelled():
                turn.set_result(None)
                delay = SETTLE_TURNS
        if self._waiting:
            self._loop.call_soon(self._give, max(delay - 1, 0))
