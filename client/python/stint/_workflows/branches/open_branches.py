# SPDX-License-Identifier: MIT
"""Tells whether start_over would end another branch, which is an asyncio task
that has called a step or waits for children. Only the function knows if that
work may be dropped, so it has to say so, by a cancel, or by a race that a sleep
or a wait itself wins. The other winners may just have made room in a pool.

A branch that waits for signals can only lose a race, and only while it has read
none. So a listener fails in its first test, and not on an unlucky day."""
from __future__ import annotations

import asyncio
import inspect
from typing import Any

from ..._runs import outcome
from ..._runs.leftovers import has_died
from ..._runs.run import Run
from ..warn import warn
from .failed_gathers import futures_above, gathers_above, goes_on
from .lost_races import waiters
from .wait_task import WaitTask


def _ends_early(callback: Any) -> bool:
    """Is it that of an asyncio.wait which need not wait for all its tasks?"""
    if getattr(callback, "__qualname__", "") != "_wait.<locals>._on_completion":
        return False
    cells = dict(zip(callback.__code__.co_freevars, callback.__closure__))
    when, timer = (getattr(cells.get(name), "cell_contents", None)
                   for name in ("return_when", "timeout_handle"))
    return when == asyncio.FIRST_COMPLETED or timer is not None


def _race_of(task: object) -> object:
    return next((fn for one in futures_above(task) for fn, _ in waiters(one)
                 if _ends_early(fn)), None)


def _is_unbegun(task: Any) -> bool:
    """A mere sleep or wait does not count, because it has no work to lose."""
    work = isinstance(task, asyncio.Task) and task.get_coro()
    return (inspect.iscoroutine(work)
            and inspect.getcoroutinestate(work) == inspect.CORO_CREATED
            and (work.cr_code.co_name != "_do" or inspect.getcoroutinelocals(
                work).get("kind") in ("step", "call")))


class OpenBranches:
    def __init__(self, run: Run) -> None:
        self._run = run
        self._steps: dict[asyncio.Task[Any], str] = {}  # the last of each
        self._waits: dict[str, asyncio.Task[Any]] = {}  # for signals
        self._readers: dict[Any, str] = {}  # with the branches above them
        self._late: set[Any] = set()  # those that were given up by then
        self._raced: set[asyncio.Task[Any]] = set()
        self._live: list[asyncio.Task[Any]] = []
        self._race: object = None  # the last one
        self._racers: set[asyncio.Task[Any]] = set()  # those of the last race
        self._given_up: set[asyncio.Task[Any]] = set()
        self._has_wait_won = False  # the last race
        self._paused: set[Any] = set()  # the gathers that a pause has ended

    def __contains__(self, task: object) -> bool:
        return task in self._steps

    def begin(self, branch: asyncio.Task[Any], kind: str, name: str) -> None:
        if kind == "signal":
            self._waits[name] = branch
        if branch not in self._steps:
            self._live.append(branch)
            if _race_of(branch):
                self._raced.add(branch)
                self._racers.add(branch)
                if self._has_wait_won:
                    self._given_up.add(branch)
        self._steps[branch] = name

    def note_outcome(self, kind: str, name: str, value: object) -> None:
        task = asyncio.current_task()
        if value is not None and name in self._waits:
            above = futures_above(self._waits[name])
            self._readers.update(dict.fromkeys(above, name))
            if above <= self._given_up and not _race_of(task):
                self._late |= above
        is_wait = kind in ("sleep", "signal") and task not in self._steps
        if (race := _race_of(task)) and race is not self._race:
            self._race = race
            self._live = [one for one in self._live if not one.done()]
            self._racers = set(filter(_race_of, self._live))
            self._raced |= self._racers
        if race:
            self._given_up -= self._given_up & self._racers
            self._has_wait_won = False
        if is_wait:  # Outside a race, it wins its next one.
            self._given_up |= self._racers
            self._has_wait_won = True

    def rest(self) -> set[asyncio.Future[Any]]:
        """Returns what goes on of the gathers that have failed. A listener may
        never end."""
        gathers = {one for task in (one() for one in self._run._started.copy())
                   for one in gathers_above(task) if one.done()}
        if gathers and self._listener({self._run._main and self._run._main()}):
            return set()
        return {one for gather in gathers for one in gather._children
                if goes_on(one) and not isinstance(one, WaitTask)}

    def _listener(self, own: set[Any]) -> str | None:
        """Returns a wait whose branch start_over must not end."""
        idle = {task: name for name, task in self._waits.items()
                if task not in self._raced}
        return next((name for task, name in {**idle, **self._readers}.items()
                     if isinstance(task, asyncio.Task) and task not in own and (
                         not task.done() or task.cancelled() or has_died(task)
                         or task in self._late)), None)

    def refusal(self) -> str | None:
        """Returns why the calling branch cannot start over."""
        caller = asyncio._get_running_loop() and asyncio.current_task()
        own = futures_above(caller)
        if name := self._listener(own):
            return ("start_over could lose a signal, because step %s waits in "
                    "a branch of its own. Read all signals in one loop with "
                    "run.wait_any and its timeout, and start over there, as "
                    "the recipe for an account does" % name)
        if caller in self._raced or _race_of(caller):
            return ("start_over is called in a branch of a race. Let this "
                    "branch return, and start over behind the race")
        if any(_is_unbegun(task) and goes_on(task) for task in (
                one() for one in self._run._started.copy())):
            return ("start_over would end an asyncio task that has not begun. "
                    "Await or cancel it first. To queue a task that outlives "
                    "this round, write run.step(name, task.delay)")
        for task, name in self._steps.items():
            if task not in own and goes_on(task) and not any(
                    one in self._given_up or not (one.done() or goes_on(one))
                    for one in futures_above(task) - own):
                return ("start_over would end the branch of step %s. Await or "
                        "cancel it first" % name)
        return None

    def note_pause(self) -> None:
        self._paused |= gathers_above(asyncio.current_task())

    def report(self) -> None:
        """asyncio would log these errors later, perhaps in another run."""
        awaited = {one for gather in self._paused for one in gather._children}
        for task, name in list(self._steps.items()):
            error = has_died(task) and task.exception()
            if error and task not in awaited:
                frame = outcome.failed(error)
                warn(self._run, "the branch of step %s has failed, and nothing "
                     "has awaited it yet: %s" % (name, frame["error"]))
                self._run.log(frame.get("traceback", "").rstrip())
