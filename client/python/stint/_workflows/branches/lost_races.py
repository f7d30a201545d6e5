# SPDX-License-Identifier: MIT
"""Lets a step lose again what it has lost in an earlier run. A stored step ends
at once, and would beat the timer of `asyncio.timeout` or `asyncio.wait`.

If the function stops waiting for a step that goes on, that step stores
`outlasted`: how long the run had lasted, and so any timer of the run. If
asyncio cancels a step, or the code between steps, a step of the name CANCEL
stores that time. In a replay, the step's turn then waits until the function
gives it up again, and at most that long.

Such a step has the names of the cancelled steps as its result, and as `before`
the first step in the handler of the timeout. One without `outlasted` annuls the
earlier ones."""
from __future__ import annotations

import asyncio
import json
import sys
import time
from collections.abc import Callable
from functools import cached_property
from itertools import takewhile
from typing import Any

from ..._runs.run import Run
from ..journal.journal import CANCEL, Journal, Manner, Step
from ..journal.turns import Turns
from ..steps.names import StepNames
from ..warn import warn

_SLACK_S = 1.0


def age_ms(run: Run) -> int:
    return 1 + int((time.monotonic() - run._began) * 1000)


def waiters(task: object) -> list[Any]:
    """Returns what waits for an asyncio task. asyncio has no public name for
    it, and without this one, only a cancel counts as giving up."""
    return getattr(task, "_callbacks", None) or []


def has_one_left(task: object, before: list[Any]) -> bool:
    """Tells whether one of the earlier `waiters` has stopped waiting."""
    now = waiters(task)
    return now != before and any(one not in now for one in before)


def is_left_behind(run: Run) -> bool:
    """Tells whether the function goes on without the current task."""
    task = asyncio.current_task()
    return not waiters(task) and not (run._main and run._main() is task)


def handled_timeout() -> BaseException | None:
    """Returns the timeout of asyncio that the caller is handling."""
    error = sys.exc_info()[1]
    return error if isinstance(error, asyncio.TimeoutError) and isinstance(
        error.__cause__, asyncio.CancelledError) else None


class LostRaces:
    def __init__(self, run: Run, journal: Journal, names: StepNames) -> None:
        self._run, self._journal, self._names = run, journal, names
        # What is still to be stored: the cancelled steps, and the first step
        # in the handler of a timeout.
        self._lost: list[str] = []
        self._follower: str | None = None
        self._timeout: BaseException | None = None
        self._n_stored = 0
        self._ends: dict[str, float] = {}  # of the patience, for each cause

    @cached_property
    def _cancels(self) -> list[Step]:
        """Those that earlier runs have stored, the latest first."""
        return list(takewhile(lambda one: "outlasted" in one,
                              reversed(self._journal.cancels)))

    @cached_property
    def _by_name(self) -> dict[str, Step]:
        return {name: one for one in self._cancels for name in one["result"]}

    @cached_property
    def _ahead(self) -> list[Step]:
        """Those whose handlers this run may still come to."""
        return [one for one in self._cancels if one["before"]]

    def _cancel_of(self, name: str) -> Step | None:
        """Returns the stored cancel that the step has to wait for. A timer that
        has fired between two steps has kept all new ones from beginning."""
        if name in self._by_name or name in self._journal.steps:
            return self._by_name.get(name)
        while self._ahead and self._names.has_begun(self._ahead[-1]["before"]):
            self._ahead.pop()
        return self._ahead[-1] if self._ahead else None

    def note_cancel(self, name: str) -> None:
        if self._cancel_of(name) is None:
            self._lost.append(name)

    def note_timeout(self, timeout: BaseException, follower: str) -> None:
        if timeout is not self._timeout:
            self._timeout, self._follower = timeout, follower

    async def _add(self, manner: Manner, value: dict[str, Any]) -> None:
        if not self._run._reason:
            self._n_stored += 1
            n = len(self._journal.cancels) + self._n_stored
            # It undoes nothing, so it must not make a requeue keep a failure.
            await self._journal.ask(
                manner, "complete", f"{CANCEL}#{n}", "0 seen=0",
                json.dumps(value, ensure_ascii=False))

    async def store(self, manner: Manner) -> None:
        """Call it when the function goes on to a new step. A stored step counts
        as progress, so without a new one the retries would never run out."""
        lost, before = self._lost, self._follower
        self._lost, self._follower = [], None
        if lost:
            self._run.log("stint: step %s was cancelled. Each replay waits "
                          "until it is cancelled again." % lost[0])
        if lost or before and before not in self._journal.steps:
            await self._add(manner, {"result": lost, "before": before,
                                     "outlasted": age_ms(self._run)})

    async def annul(self, manner: Manner) -> None:
        """Is told that the function has failed outside its steps. That may be
        because of a cancel, so its retry begins the cancelled steps again."""
        if self._n_stored or self._cancels:
            await self._add(manner, {"result": []})

    async def wait(self, turns: Turns, name: str) -> None:
        """Waits until the step has lost again, if it has lost before."""
        stored, task = self._journal.steps.get(name), asyncio.current_task()
        if cancel := self._cancel_of(name):
            await turns.take_after(cancel, self._patience(
                name, cancel, lambda: self._cancel_of(name) is cancel))
        elif stored and "outlasted" in stored and (before := waiters(task)):
            await turns.take_after(stored, self._patience(
                name, stored, lambda: not has_one_left(task, before)))

    def _patience(self, name: str, cause: Step,
                  holds: Callable[[], bool]) -> Callable[[], bool]:
        """Returns `holds`, with an end."""
        end = self._ends.setdefault(cause["name"], time.monotonic() + _SLACK_S
                                    + cause["outlasted"] / 1000)

        def still_holds() -> bool:
            self._journal.note_replayed(name)  # The wait must not time out.
            if holds() and time.monotonic() >= end:
                warn(self._run, "an earlier run has given up before step %s "
                     "had ended, and this one has not. So it may take another "
                     "branch." % name)
                return False
            return holds()

        return still_holds
