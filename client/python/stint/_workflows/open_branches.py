# SPDX-License-Identifier: MIT
"""Tells whether start_over would end another branch, which is an asyncio task
that has called a step or waits for children. Only the function knows if that
work may be dropped, so it has to say so, by a cancel, or by a race that a sleep
or a wait wins. The other winners may just have made room in a pool.

A listener is refused even while it is idle, and even after a race or a cancel.
So such a workflow fails in its first test, and not on an unlucky day."""
from __future__ import annotations

import asyncio
import inspect
from typing import Any

from .._runs import outcome
from .._runs.leftovers import has_died
from .._runs.run import Run
from .failed_gathers import futures_above, goes_on
from .lost_races import waiters
from .racing_waits import warn


def _ends_early(callback: Any) -> bool:
    """Is it that of an asyncio.wait which need not wait for all its tasks?"""
    if getattr(callback, "__qualname__", "") != "_wait.<locals>._on_completion":
        return False
    cells = dict(zip(callback.__code__.co_freevars, callback.__closure__))
    when, timer = (getattr(cells.get(name), "cell_contents", None)
                   for name in ("return_when", "timeout_handle"))
    return when == asyncio.FIRST_COMPLETED or timer is not None


def _is_in_race(task: object) -> bool:
    return any(_ends_early(fn) for one in futures_above(task)
               for fn, _ in waiters(one))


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
        # For each branch, its last step and its last wait for a signal.
        self._steps: dict[asyncio.Task[Any], str] = {}
        self._waits: dict[asyncio.Task[Any], str] = {}
        self._raced: set[asyncio.Task[Any]] = set()
        self._unraced: list[asyncio.Task[Any]] = []
        self._is_asleep: dict[asyncio.Task[Any], bool] = {}
        self._has_wait_won = False  # the last race

    def begin(self, branch: asyncio.Task[Any], kind: str, name: str) -> None:
        if kind == "signal":
            self._waits[branch] = name
        if branch not in self._steps:
            self._sort(branch)
        self._steps[branch], self._is_asleep[branch] = name, kind == "sleep"

    def _sort(self, branch: asyncio.Task[Any]) -> None:
        if _is_in_race(branch):
            self._raced.add(branch)
        elif not branch.done():
            self._unraced.append(branch)

    def note_outcome(self, kind: str) -> None:
        task, is_wait = asyncio.current_task(), kind in ("sleep", "signal")
        if is_wait and task not in self._steps:  # It wins its next race.
            self._has_wait_won = True
        if _is_in_race(task):
            self._has_wait_won = is_wait
            # A branch may have joined the race after its first step.
            branches, self._unraced = self._unraced, []
            for branch in branches:
                self._sort(branch)

    def refusal(self) -> str | None:
        """Returns why the calling branch cannot start over."""
        caller = asyncio._get_running_loop() and asyncio.current_task()
        for task, name in self._waits.items():
            if task in self._raced or task is not caller and (
                    not task.done() or task.cancelled() or has_died(task)):
                return ("start_over could lose a signal, because step %s waits "
                        "in a branch of its own. Read all signals in one loop "
                        "with run.wait_any and its timeout, and start over "
                        "there, as the recipe for an account does" % name)
        own = futures_above(caller)
        if caller in self._raced or _is_in_race(caller):
            return ("start_over is called in a branch of a race. Let this "
                    "branch return, and start over behind the race")
        if any(_is_unbegun(task) and goes_on(task) for task in (
                one() for one in self._run._started.copy())):
            return ("start_over would end an asyncio task that has not begun. "
                    "Await or cancel it first. To queue a task that outlives "
                    "this round, write run.step(name, task.delay)")
        for task, name in self._steps.items():
            has_lost = (self._has_wait_won or self._is_asleep[task]) and (
                self._raced & futures_above(task))
            if task not in own and goes_on(task) and not has_lost:
                return ("start_over would end the branch of step %s. Await or "
                        "cancel it first" % name)
        return None

    def report(self) -> None:
        """asyncio would log these errors later, perhaps in another run."""
        for task, name in list(self._steps.items()):
            if has_died(task) and (error := task.exception()):
                frame = outcome.failed(error)
                warn(self._run, "the branch of step %s has failed, and nothing "
                     "has awaited it yet: %s" % (name, frame["error"]))
                self._run.log(frame.get("traceback", "").rstrip())
