# SPDX-License-Identifier: MIT
"""Lets a step lose again what it has lost in its first run. A stored step ends
at once, and would beat the timer of `asyncio.timeout` or `asyncio.wait`.

If the function stops waiting for a step, the step stores how long the run had
lasted by then, as `outlasted`. No timer of the run can have been longer. In a
replay, the step's turn waits until the function gives it up again, and at most
that long."""
from __future__ import annotations

import asyncio
import sys
import time
from collections.abc import Callable
from typing import Any

from .._runs.run import Run
from .journal import Journal, Step

#: The value of a step that asyncio has cancelled, without `outlasted`.
CANCELLED = {"error": "asyncio has cancelled it",
             "error_class": "CancelledError"}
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


def is_left_behind(run: Run, task: object) -> bool:
    """Tells whether the function goes on without waiting for the task."""
    return not waiters(task) and not (run._main and run._main() is task)


def is_cancelled(step: Step) -> bool:
    return "outlasted" in step and step.get("error") == CANCELLED["error"]


def is_after_timer() -> bool:
    """Tells whether the caller handles a timeout of asyncio."""
    error = sys.exc_info()[1]
    return (isinstance(error, asyncio.TimeoutError)
            and isinstance(error.__cause__, asyncio.CancelledError))


def holder(journal: Journal, step: Step) -> Callable[[], bool]:
    """Returns a function that tells whether the turn of a step with `outlasted`
    has to wait."""
    task = asyncio.current_task()
    before = waiters(task)
    until = time.monotonic() + step["outlasted"] / 1000 + _SLACK_S

    def holds() -> bool:
        journal.note_replayed(step["name"])  # The wait must not time out.
        return time.monotonic() < until and (
            is_cancelled(step) or bool(before)
            and not has_one_left(task, before))

    return holds
