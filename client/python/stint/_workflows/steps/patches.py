# SPDX-License-Identifier: MIT
"""Does run.patched, and keeps code that lacks a patch from taking the old way
beside the new one (worker/PROTOCOL.md, Patches).

A true answer is a step, the patch's *marker*. A false one leaves no trace, so
the replay is that of the old code: the step that has made it false stays."""
from __future__ import annotations

import asyncio
import time
from collections.abc import Container
from typing import Any

from ..._base import check_mode
from ..._runs.run import Run
from ..branches.outside_awaits import PATIENCE_S, POLL_S, Branches
from ..journal.journal import Journal, Leaves, Manner, Step
from ..warn import warn
from .names import StepNames

_PREFIX = "patched:"
_VOID = "#void"
_AFTER_S = 5  # for a worker of 0.5.0, which knows no "patch"


class Patch:
    def __init__(self, run: Run, journal: Journal, name: str,
                 before: str) -> None:
        """before: the name of the next such step, with its count."""
        self._run, self._journal, self._before = run, journal, before
        count = before.partition("#")[2]
        #: The name of its step. Each round of a loop has its own.
        self.step_name = _PREFIX + name + (" " + count if count else "")

    def is_passed(self, name: str, steps: Container[str]) -> bool:
        """name: step_name with its count."""
        return (self._before in steps and self.step_name not in steps
                or name + _VOID in steps)

    async def __call__(self, manner: Manner, name: str) -> bool:
        if name not in self._journal.steps:
            if self._run._must_leave and not check_mode.is_on:
                raise Leaves  # The new way could not begin.
            await self._journal.complete(manner, name, 0, "true",
                                         {"before": self._before})
        return True


def markers_in(steps: dict[str, Step]) -> dict[str, list[Step]]:
    """Returns the markers by the step that they name in `before`. It deletes
    the void ones from `steps`, because no run comes to them."""
    markers: dict[str, list[Step]] = {}
    for marker in [step for step in steps.values() if "before" in step]:
        if marker["name"] + _VOID in steps:
            del steps[marker["name"]]
        else:
            markers.setdefault(marker["before"], []).append(marker)
    return markers


class OldWay:
    """A step that stored markers name in `before`, and that is to begin."""

    def __init__(self, run: Run, journal: Journal, names: StepNames,
                 branches: Branches, markers: list[Step]) -> None:
        self._run, self._journal, self._names = run, journal, names
        self._branches, self._markers = branches, markers

    def _unasked(self) -> list[Step]:
        return [marker for marker in self._markers
                if not self._names.has_begun(marker["name"])]

    def _behind(self, marker: Step) -> list[str]:
        return [name for name, step in self._journal.steps.items()
                if step["index"] > marker["index"] and step["kind"] != "part"
                and not name.startswith(_PREFIX)]

    def _lacked(self) -> Step | None:
        """Returns a marker with steps behind it to which the run has not
        come."""
        return next((marker for marker in self._unasked() if not all(
            map(self._names.has_begun, self._behind(marker)))), None)

    async def _await_tasks(self) -> None:
        self._branches.waiting.add(task := asyncio.current_task())
        try:
            while self._lacked() and self._branches.may_go_on(
                    self._names.n_begun):
                await asyncio.sleep(POLL_S)
        finally:
            self._branches.waiting.discard(task)

    def _await_threads(self) -> None:
        left = self._run.time_left()
        end = time.monotonic() + (PATIENCE_S if left is None
                                  else min(PATIENCE_S, left / 2))
        while self._lacked() and time.monotonic() < end:
            self._journal.check()
            time.sleep(POLL_S)

    async def ending(self, manner: Manner) -> dict[str, Any] | None:
        """Returns the members of the frame "again" if the step must not
        begin."""
        # A slow branch may yet come to the stored steps.
        if manner.is_async:
            has_branches = not self._branches.is_alone(
                asyncio.get_running_loop())
            await self._await_tasks()
        elif has_branches := bool(self._run._started):
            self._await_threads()
        if marker := self._lacked():
            warn(self._run, "step %s does not begin, because this code lacks "
                 "the patch %s. The workflow waits for code that has it."
                 % (marker["before"], marker["name"].removeprefix(_PREFIX)))
            return {"workflow": False, "left": True, "after": _AFTER_S,
                    "patch": marker["index"]}
        # Code that has come to steps behind a marker has only lost the
        # condition, unless those steps may belong to another branch.
        for marker in self._unasked():
            if has_branches or not self._behind(marker):
                await self._journal.ask(manner, "part", marker["name"] + _VOID)
        return None
