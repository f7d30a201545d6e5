# SPDX-License-Identifier: MIT
"""Finds a `gather` that has raised an error while its other branches go on. An
undo may then miss their work. asyncio has no public names for any of this, so
only a refusal or a bounded wait may depend on it."""
from __future__ import annotations

import asyncio
import traceback
from typing import Any

from ..._runs.leftovers import is_of_gather
from .lost_races import waiters


def _waiting_with(callback: Any) -> Any:
    """Returns the gather or the task that a callback wakes."""
    if is_of_gather(callback):
        cells = dict(zip(callback.__code__.co_freevars, callback.__closure__))
        return getattr(cells.get("outer"), "cell_contents", None)
    owner = getattr(callback, "__self__", None)
    return getattr(owner, "_parent_task", owner)  # that of a TaskGroup


def futures_above(task: Any) -> set[Any]:
    """Returns the task, and the gathers and tasks that wait for it."""
    found, left = {task}, [task]
    while left:
        for fn, _ in waiters(left.pop()):
            one = _waiting_with(fn)
            if asyncio.isfuture(one) and one not in found:
                found.add(one)
                left.append(one)
    return found


def gathers_above(task: Any) -> set[Any]:
    """Returns the gathers that an exception of the task may reach."""
    return {one for one in futures_above(task) if hasattr(one, "_children")}


def goes_on(branch: Any) -> bool:
    awaited = getattr(branch, "_fut_waiter", None)
    return not (branch.done() or getattr(branch, "_must_cancel", False)
                or awaited is not None and awaited.cancelled()
                or getattr(awaited, "_cancel_requested", False)  # a gather
                or isinstance(branch, asyncio.Task) and branch.cancelling())


def left_by(error: BaseException) -> list[Any]:
    """Returns what goes on of the gathers that have raised the error, or the
    one that it replaces."""
    errors = [one for one in (error, error.__context__) if one is not None]
    if not any("gather" in frame.f_code.co_names for one in errors
               for frame, _ in traceback.walk_tb(one.__traceback__)):
        return []  # It is slow to look at all tasks.
    return [task for task in asyncio.all_tasks() for fn, _ in waiters(task)
            if any(getattr(_waiting_with(fn), "_exception", None) is one
                   for one in errors)]
