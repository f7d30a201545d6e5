# SPDX-License-Identifier: MIT
"""Notes the asyncio tasks of a run that have awaited something which takes
another time in each replay, such as a request or a timer outside a step.

A workflow may fail because of such a note. So a task is noted only if that is
certain, and never for awaiting Stint, other tasks, a lock or a queue.

A task's `Way` also has the detours of the tasks that have started it, and of
those that it has started and awaits."""
from __future__ import annotations

import asyncio
import weakref
from dataclasses import dataclass
from typing import Any

#: The tasks that have made a detour.
made: weakref.WeakSet[asyncio.Task[Any]] = weakref.WeakSet()

_LOCKS = "asyncio.locks", "asyncio.queues"
_JOINS = "_wait", "wait_for", "_cancel_and_wait", "__aexit__", "_aexit"


@dataclass(eq=False, slots=True)
class Branch:
    """What is known of a task. It outlasts the task."""
    n_begun: int  # steps before its start
    parent: Branch | None
    starts_late: bool  # Its parent had made a detour by then.
    is_late: bool = False
    is_awaited: bool = False  # by its parent


#: A task and those above it, from the top. Each comes with whether it had made
#: a detour when it started the next.
Way = list[tuple[Branch, bool]]

_branches: weakref.WeakKeyDictionary[asyncio.Task[Any], Branch] = (
    weakref.WeakKeyDictionary())


def note_start(task: asyncio.Task[Any], n_begun: int) -> None:
    """Is told that the calling code has started a task."""
    caller = asyncio._get_running_loop() and asyncio.current_task()
    parent = _branches.get(caller) if caller else None
    _branches[task] = Branch(n_begun, parent, bool(parent and parent.is_late))


def way_of(task: asyncio.Task[Any]) -> Way:
    way, at = [], _branches.get(task)
    is_late = bool(at and at.is_late)
    while at:
        way.append((at, is_late))
        is_late, at = at.starts_late, at.parent
    return way[::-1]


def own_part(way: Way, other: Way) -> Way:
    """Returns the rest of a way from where it leaves the other. A detour before
    that delays both alike."""
    n = 0
    while n < min(len(way), len(other)) and way[n][0] is other[n][0]:
        n += 1
    if n == len(way) and n:  # It has started the other, and has gone on.
        return [(way[-1][0], way[-1][1] and not other[n - 1][1])]
    return way[n:]


def lags(way: Way, other: Way) -> bool:
    """Tells whether a detour has delayed one way, and not the other."""
    return any(is_late for _, is_late in own_part(way, other))


def _note_late(branch: Branch | None) -> None:
    while branch:
        branch.is_late = True
        branch = branch.parent if branch.is_awaited else None


def _note_join(task: asyncio.Task[Any], future: Any) -> None:
    for one in getattr(future, "_children", [future]):
        child = _branches.get(one)
        if child and child.parent is _branches.get(task):
            child.is_awaited = True
            if child.is_late:
                _note_late(child)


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
    elif _is_of_tasks(future):
        _note_join(task, future)
    elif place[1] not in _JOINS:
        made.add(task)
        _note_late(_branches.get(task))
