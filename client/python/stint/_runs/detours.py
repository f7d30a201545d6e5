# SPDX-License-Identifier: MIT
"""Notes the asyncio tasks of a run that have awaited something which takes
another time in each replay, such as a request or a timer outside a step.

A workflow may fail because of such a note. So a task is noted only if that is
certain, and never for awaiting Stint, other tasks, a lock or a queue."""
from __future__ import annotations

import asyncio
import weakref
from typing import Any

#: The tasks that have made a detour.
made: weakref.WeakSet[asyncio.Task[Any]] = weakref.WeakSet()

_LOCKS = "asyncio.locks", "asyncio.queues"
_JOINS = "_wait", "wait_for", "_cancel_and_wait", "__aexit__", "_aexit"


def follow(task: asyncio.Task[Any]) -> None:
    """Looks at what the task awaits next. Call it when the task is new, and
    when it gets the outcome of a step."""
    loop = task.get_loop()
    if not loop.is_closed():
        loop.call_soon(_look, task)


def _place(task: asyncio.Task[Any]) -> tuple[str, str] | None:
    """Returns the module and the function that await the task's future. Returns
    None if that is within Stint, or within an object that hides its frames."""
    place = None
    at: Any = task.get_coro()
    while frame := getattr(at, "cr_frame", getattr(at, "gi_frame", None)):
        place = str(frame.f_globals.get("__name__")), frame.f_code.co_name
        if place[0].startswith("stint."):
            return None
        at = getattr(at, "cr_await", getattr(at, "gi_yieldfrom", None))
    return place if at is None or type(at).__name__ == "FutureIter" else None


def _is_of_tasks(future: Any) -> bool:
    """Tells if the future is a task, or comes from gather or shield."""
    return isinstance(future, asyncio.Task) or hasattr(
        future, "_children") or any(
            getattr(fn, "__qualname__", "").startswith("shield.")
            for fn, _ in getattr(future, "_callbacks", None) or ())


def is_away(task: asyncio.Task[Any]) -> bool:
    """Tells whether the task makes a detour just now."""
    future, place = getattr(task, "_fut_waiter", None), _place(task)
    return bool(future and place and place[0] not in _LOCKS
                and place[1] not in _JOINS and not _is_of_tasks(future))


def is_locked_out(task: asyncio.Task[Any]) -> bool:
    """Tells whether the task waits for a lock or a semaphore."""
    return _place(task) == ("asyncio.locks", "acquire")


def _look(task: asyncio.Task[Any]) -> None:
    if task.done() or task in made or (place := _place(task)) is None:
        return
    future = getattr(task, "_fut_waiter", None)
    if future is None:  # It has only yielded to the loop.
        follow(task)
    elif place[0] in _LOCKS:
        future.add_done_callback(lambda _: _look(task))
    elif place[1] not in _JOINS and not _is_of_tasks(future):
        made.add(task)
