# SPDX-License-Identifier: MIT
"""Does run.patched, and keeps code that lacks a patch from taking the old way
beside the new one (worker/PROTOCOL.md, Patches).

A true answer is a step, the patch's *marker*. A false one leaves no trace, so
the replay is that of the old code: the step that has made it false stays."""
from __future__ import annotations

import asyncio
import threading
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


def is_to_begin(step: Step | None) -> bool:
    return step is None or step["status"] == "RETRYING"


def is_void(step: Step) -> bool:
    return step["kind"] == "part" and bool(step["name"].endswith(_VOID))


class OldWay:
    """Holds back the new steps of a run that has come to the old way of a
    patch. One of them decides for all."""

    def __init__(self, run: Run, journal: Journal, names: StepNames,
                 branches: Branches) -> None:
        """It deletes the void markers from the journal, because no run comes to
        them."""
        self._run, self._journal, self._names = run, journal, names
        self._branches, steps = branches, journal.steps
        #: Those that may yet hold a step back, in their order.
        self.markers: list[Step] = []
        for marker in [step for step in steps.values() if "before" in step]:
            if marker["name"] + _VOID in steps:
                del steps[marker["name"]]
            elif is_to_begin(steps.get(marker["before"])):
                self.markers.append(marker)
        # The steps that may be behind a marker, up to the last one to which the
        # run has not come.
        self._ahead = [step for name, step in steps.items()
                       if step["kind"] != "part"
                       and not name.startswith(_PREFIX)] if self.markers else []
        self._last = self._ahead[-1]["index"] if self._ahead else -1
        self._deciding, self._looking = threading.Lock(), threading.Lock()
        self._ending: dict[str, Any] | None = None

    def _unasked(self, markers: list[Step]) -> list[Step]:
        return [marker for marker in markers
                if not self._names.has_begun(marker["name"])]

    def _met(self) -> list[Step]:
        """Returns the markers to whose `before` the run has come instead."""
        return self._unasked([marker for marker in self.markers
                              if self._names.has_begun(marker["before"])])

    def lacked(self, markers: list[Step]) -> Step | None:
        """Returns an unasked marker with steps behind it to which the run has
        not come."""
        with self._looking:
            while self._ahead and self._names.has_begun(
                    self._ahead[-1]["name"]):
                self._ahead.pop()
            index = self._ahead[-1]["index"] if self._ahead else -1
        return next((marker for marker in markers if marker["index"] < index
                     and not self._names.has_begun(marker["name"])), None)

    async def _await_tasks(self) -> None:
        while self.lacked(self._met()) and self._branches.may_go_on(
                self._names.n_begun):
            await asyncio.sleep(POLL_S)

    def _await_threads(self) -> None:
        left = self._run.time_left()
        end = time.monotonic() + (PATIENCE_S if left is None
                                  else min(PATIENCE_S, left / 2))
        while self.lacked(self._met()) and time.monotonic() < end:
            self._journal.check()
            time.sleep(POLL_S)

    async def _decide(self, manner: Manner) -> None:
        if self._ending is not None:  # Another thread has just decided.
            return
        # A slow branch may yet come to the stored steps.
        if manner.is_async:
            has_branches = not self._branches.is_alone(
                asyncio.get_running_loop())
            await self._await_tasks()
        elif has_branches := bool(self._run._started):
            self._await_threads()
        if marker := self.lacked(met := self._met()):
            warn(self._run, "step %s does not begin, because this code lacks "
                 "the patch %s. The workflow waits for code that has it."
                 % (marker["before"],
                    marker["name"].removeprefix(_PREFIX).partition("#")[0]))
            self._ending = {"workflow": False, "left": True, "after": _AFTER_S,
                            "patch": marker["index"]}
            return
        # Code that has come to steps behind a marker has only lost the
        # condition, unless those steps may belong to another branch.
        for marker in met:
            if has_branches or marker["index"] > self._last:
                await self._journal.ask(manner, "part", marker["name"] + _VOID)
        passed = {marker["name"] for marker in met}
        self.markers = [marker for marker in self.markers
                        if marker["name"] not in passed]

    async def ending(self, manner: Manner) -> dict[str, Any] | None:
        """Is told that a step is to begin. Returns the members of the frame
        "again" if it must not."""
        self.markers = self._unasked(self.markers)
        task = asyncio.current_task() if manner.is_async else None
        while self._ending is None and self._met():
            self._journal.check()
            is_mine = self._deciding.acquire(blocking=False)
            if task:
                self._branches.waiting.add(task)
            try:
                await (self._decide(manner) if is_mine
                       else manner.sleep(POLL_S))
            finally:
                self._branches.waiting.discard(task)
                if is_mine:
                    self._deciding.release()
        return self._ending
