# SPDX-License-Identifier: MIT
"""Lets the branches of a run go on from `asave` in the order of their calls,
and after the branches that do not save. A replay skips the request to Redis,
and must still count the steps of all branches as the first run did."""
from __future__ import annotations

import asyncio
import contextlib
import weakref
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

from . import detours

if TYPE_CHECKING:
    from .run import Run

SETTLE_TURNS = 8  # of the loop, for an outcome to pass through gather and such


def open_save(run: Run) -> asyncio.Future[None] | None:
    """Returns a future that is done when no branch on this loop saves."""
    last = run._last_save
    return last if last and not last.done() and (
        last.get_loop() is asyncio.get_running_loop()) else None


@contextlib.asynccontextmanager
async def in_order(run: Run) -> AsyncIterator[None]:
    task = asyncio.current_task()
    is_alone = not run._started and run._main and run._main() is task
    if is_alone or task is None or run._step_name() is not None:
        yield
        return
    before = open_save(run)
    own = run._last_save = task.get_loop().create_future()
    try:
        yield
        if before:
            await asyncio.shield(before)
        for _ in range(SETTLE_TURNS):
            await asyncio.sleep(0)
    finally:
        if before and not before.done():  # This branch was cancelled.
            before.add_done_callback(lambda _: own.set_result(None))
        else:
            own.set_result(None)
    if weakref.ref(task) in run._started:
        detours.follow(task)
