# SPDX-License-Identifier: MIT
"""Looks at the asyncio tasks of a workflow's run when that run is to pause.

A task is *outside* if it awaits anything but a step, another task of the run,
or a lock, an event or a queue. It will go on by itself, and may begin a step.
So the pause waits for it. The main task may also await a queue or the like that
the pause never reaches. Then it is cancelled."""
from __future__ import annotations

import asyncio
import gc
import time
import weakref
from collections.abc import Container
from types import FrameType
from typing import Any

from ..._runs.leftovers import is_watched
from ..._runs.run import Run
from ..warn import warn

PATIENCE_S = 5.0  # a task that is outside for longer may be a service
POLL_S = 0.02
_LAST_S = 1.0  # of the run's timeout, which no patience uses up

# Where a task waits for other tasks: whole modules, and single functions.
_MEETING_MODULES = ("asyncio.locks", "asyncio.queues", "asyncio.taskgroups")
_MEETING_FUNCTIONS = (("asyncio", "_wait"), ("asyncio", "wait_for"),
                      ("anyio", "__aexit__"))


def _waiter(task: asyncio.Task[Any]) -> Any:
    """Returns the future that a task awaits. asyncio has no public name for
    it."""
    return getattr(task, "_fut_waiter", None)


def _stops_its_loop(task: asyncio.Task[Any]) -> bool:
    """Does `asyncio.run` or `run_until_complete` wait for the task?"""
    return any("run_until_complete" in getattr(fn, "__qualname__", "")
               for fn, _ in getattr(task, "_callbacks", None) or ())


def _innermost(task: asyncio.Task[Any]) -> FrameType | None:
    frame = None
    at: Any = task.get_coro()
    while True:
        if type(at).__name__ == "async_generator_asend":  # of `async for`
            at = gc.get_referents(at)[0]
        inner = (getattr(at, "cr_frame", None) or getattr(at, "gi_frame", None)
                 or getattr(at, "ag_frame", None))
        if inner is None:
            return frame
        frame = inner
        at = (getattr(at, "cr_await", None) or getattr(at, "gi_yieldfrom", None)
              or getattr(at, "ag_await", None))


def _is_among(future: Any, tasks: set[asyncio.Task[Any]]) -> bool:
    """Is it one of the tasks, or a gather of them?"""
    return future in tasks or hasattr(future, "_children") and all(
        one.done() or _is_among(one, tasks) for one in future._children)


def _is_outside(task: asyncio.Task[Any], tasks: set[asyncio.Task[Any]]) -> bool:
    future = _waiter(task)
    if future is None or future.done():
        return True
    if _is_among(future, tasks):
        return False
    frame = _innermost(task)
    module = str(frame and frame.f_globals.get("__name__"))
    return module not in _MEETING_MODULES and (
        module.partition(".")[0], frame and frame.f_code.co_name
    ) not in _MEETING_FUNCTIONS


class Branches:
    def __init__(self, run: Run) -> None:
        self._run = run
        #: The tasks that stand at a step which cannot end in this run.
        self.waiting: set[object] = set()
        #: The tasks that steps have started. They are no branches.
        self.of_steps: weakref.WeakSet[object] = weakref.WeakSet()
        self._n_steps = -1  # that had begun when the patience began
        self._patient_until = self._next_look = 0.0
        self._is_watching = False

    def _main(self) -> asyncio.Task[Any] | None:
        """Returns the task that awaits the function. If a `def` turns the loop
        itself, that is the task whose end stops the loop."""
        task = None if self._run._main is None else self._run._main()
        if (task is not None and not task.done()
                and task.get_loop() is asyncio.get_running_loop()):
            return task
        return next(filter(_stops_its_loop, asyncio.all_tasks()), None)

    def _tasks(self, main: asyncio.Task[Any] | None) -> set[asyncio.Task[Any]]:
        started = ([one() for one in self._run._started.copy()]
                   if is_watched(asyncio.get_running_loop())
                   else asyncio.all_tasks())
        return {one for one in (main, *started)
                if isinstance(one, asyncio.Task) and not one.done()
                and one not in self.of_steps}

    def is_alone(self, loop: asyncio.AbstractEventLoop) -> bool:
        """Tells whether the run has surely started no asyncio task."""
        return not self._run._started and is_watched(loop)

    def _outside(self, main: asyncio.Task[Any] | None
                 ) -> asyncio.Task[Any] | None:
        tasks = self._tasks(main)
        return next((one for one in tasks - self.waiting
                     if _is_outside(one, tasks)), None)

    def tasks(self) -> set[asyncio.Task[Any]]:
        return self._tasks(self._main())

    def outside_beside(self, ignored: Container[asyncio.Task[Any]]
                       ) -> list[asyncio.Task[Any]]:
        """Returns the tasks that will go on by themselves in this run."""
        tasks = self.tasks()
        return [one for one in tasks - self.waiting
                if one not in ignored and _is_outside(one, tasks)]

    def may_go_on(self, n_steps: int) -> bool:
        """Tells if the pause has to wait. So many steps have begun so far."""
        now, main = time.monotonic(), self._main()
        if now < self._next_look:
            return True
        outside = self._outside(main)
        if outside is None:
            return False
        if n_steps != self._n_steps:
            self._n_steps, self._patient_until = n_steps, now + PATIENCE_S
        left = self._run.time_left()
        if now < self._patient_until and (left is None or left > _LAST_S):
            self._next_look = now + POLL_S / 2
            return True
        warn(self._run,
             "%s pauses although %s still awaits something outside a step. "
             "Move that into a step." % (
                 self._run.function, "it" if outside is main
                 else getattr(outside.get_coro(), "__qualname__", "a task")))
        return False

    def _fail_gathers(self, tasks: set[asyncio.Task[Any]],
                      pause: BaseException) -> None:
        """With return_exceptions, a gather would return the pause among its
        results, and the function would take it for a failure."""
        paused = {asyncio.current_task(), *self.waiting}

        def awaits_pause(future: Any) -> bool:
            return future is not None and (future in paused or any(
                map(awaits_pause, getattr(future, "_children", None)
                    or [_waiter(future)])))

        gathers = {one for one in map(_waiter, tasks)
                   if hasattr(one, "_children") and not one.done()
                   and awaits_pause(one)}
        for one in gathers:
            one.set_exception(pause)

    def note_pause(self, pause: BaseException) -> None:
        """Is told that the current task gets the pause."""
        main, task = self._main(), asyncio.current_task()
        if main is None or task is None or task is main:
            return
        # Nobody may await it, and asyncio would log the pause as an error.
        task.add_done_callback(lambda _: task.cancelled() or task.exception())
        if not self._is_watching:
            self._is_watching = True
            self._fail_gathers(self._tasks(main), pause)
            self._watch(main, _waiter(main), time.monotonic() + PATIENCE_S)

    def _watch(self, main: asyncio.Task[Any], first: Any, until: float) -> None:
        """If `main` no longer awaits `first`, it may be cleaning up."""

        def look() -> None:
            run, now = self._run, time.monotonic()
            if main.done() or not run._is_in_function or run._reason:
                return
            flow = run._flow
            is_due = flow and flow.is_idle() and (now >= until or (
                _waiter(main) is first and not self.waiting
                and self._outside(main) is None))
            if is_due and flow and not flow.has_ended():
                main.cancel()
            self._watch(main, first, now + PATIENCE_S if is_due else until)

        main.get_loop().call_later(POLL_S, look)
