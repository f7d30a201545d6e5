# SPDX-License-Identifier: MIT
"""Tells whether start_over would end another branch, which is an asyncio task
that has called a step. Only the function knows if that work may be dropped, so
it has to say so, by a race or a cancel. A branch with signals may never be.

This goes by the shape of the function, and not by what is under way at the
moment. So a workflow fails in its first test, and not on an unlucky day."""
from __future__ import annotations

import asyncio
import inspect
from typing import Any

from .._runs import outcome
from .._runs.run import Run
from .failed_gathers import futures_above, goes_on
from .lost_races import waiters
from .racing_waits import warn


def _ends_early(callback: Any) -> bool:
    """Is it that of an asyncio.wait which need not wait for all its tasks?"""
    if not getattr(callback, "__qualname__", "").startswith("_wait.<locals>"):
        return False
    cells = dict(zip(callback.__code__.co_freevars, callback.__closure__))
    return bool(cells["return_when"].cell_contents == asyncio.FIRST_COMPLETED
                or cells["timeout_handle"].cell_contents)


def _is_in_race(task: object) -> bool:
    return any(_ends_early(fn) for one in futures_above(task)
               for fn, _ in waiters(one))


def _is_unbegun(task: Any) -> bool:
    work = isinstance(task, asyncio.Task) and task.get_coro()
    return (inspect.iscoroutine(work) and work.cr_code.co_name != "_do"
            and inspect.getcoroutinestate(work) == inspect.CORO_CREATED)


def _has_died(task: asyncio.Task[Any]) -> bool:
    """Has it failed, without anybody having asked for its exception?"""
    return getattr(task, "_log_traceback", False) and isinstance(
        getattr(task, "_exception", None), Exception)


class OpenBranches:
    def __init__(self, run: Run) -> None:
        self._run = run
        # For each branch, its last step and its last wait for a signal.
        self._steps: dict[asyncio.Task[Any], str] = {}
        self._waits: dict[asyncio.Task[Any], str] = {}
        self._raced: set[asyncio.Task[Any]] = set()

    def begin(self, branch: asyncio.Task[Any], kind: str, name: str) -> None:
        if kind == "signal":
            self._waits[branch] = name
        if branch not in self._steps and _is_in_race(branch):
            self._raced.add(branch)
        self._steps[branch] = name

    def note_outcome(self) -> None:
        """A branch may have joined a race after its first step."""
        if not self._raced and _is_in_race(asyncio.current_task()):
            self._raced.update(one for one in self._steps
                               if not one.done() and _is_in_race(one))

    def refusal(self, *, has_failure: bool) -> str | None:
        """Returns why the calling branch cannot start over. has_failure: the
        function has got a StepFailed, which may have left branches behind."""
        caller = asyncio._get_running_loop() and asyncio.current_task()
        for task, name in self._waits.items():
            if task in self._raced or task is not caller and (
                    not task.done() or task.cancelled() or _has_died(task)):
                return ("start_over could lose a signal, because step %s waits "
                        "in a branch of its own. Read all signals in one loop "
                        "with run.wait_any and its timeout, and start over "
                        "there, as the recipe for an account does" % name)
        own = futures_above(caller)
        if caller in self._raced or _is_in_race(caller):
            return ("start_over is called in a branch of a race. Let this "
                    "branch return, and start over behind the race")
        others: dict[Any, str] = {
            task: "the branch of step " + name
            for task, name in self._steps.items() if not task.done()}
        others.update((task, "a task that has not begun") for task in (
            one() for one in self._run._started.copy()) if _is_unbegun(task))
        # What the function has given up may have started further tasks.
        if has_failure or any(task in self._raced or not goes_on(task)
                              for task in others):
            return None
        return next(("start_over would end %s. Await or cancel it first" % what
                     for task, what in others.items() if task not in own), None)

    def report(self) -> None:
        """asyncio would log these errors later, perhaps in another run."""
        for task, name in list(self._steps.items()):
            if _has_died(task) and (error := task.exception()):
                frame = outcome.failed(error)
                warn(self._run, "the branch of step %s has failed, and nothing "
                     "has awaited it: %s" % (name, frame["error"]))
                self._run.log(frame.get("traceback", "").rstrip())
