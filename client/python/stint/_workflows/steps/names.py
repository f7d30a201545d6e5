# SPDX-License-Identifier: MIT
"""Counts the names of a run's steps, and refuses a count that depends on which
branch is faster. Where a count only may give a step the value of another, it
warns: a deployment may move a step, and a replay cannot tell that from a step
that has taken another's name.
"""
from __future__ import annotations

import asyncio
import re
import weakref
from collections.abc import Container, Mapping
from contextvars import ContextVar
from typing import Any

from ..._base.errors import Error
from ..._runs import detours
from ..._runs.run import Run
from ..journal.journal import Step, Trouble
from ..journal.replay import Replay
from ..warn import warn

_STRAYS_MIN = 3
_ROUND = re.compile("[#0-9]")

# The key of a run, and the last stored wait that this branch has passed in it.
_passed: ContextVar[tuple[object, Step] | None] = ContextVar(
    "stint.passed", default=None)


def counted(given: str, count: int) -> str:
    return given if count == 1 else f"{given}#{count}"


def note_return(run: Run) -> None:
    """Is told that the function has returned, and that its task is a
    workflow. One that has read its state may skip its steps on purpose."""
    if (run.task["workflow"].get("steps") and not run._has_read_state
            and not (run._flow and run._flow.names.n_begun)):
        warn(run, "this run has returned before its first step, and the rest "
             "of the workflow does not run. If the function checks something "
             "that its steps change, let a step read that.")


class StepNames:
    def __init__(self, run: Run) -> None:
        self._run, self._key = run, object()
        #: How many steps have begun with each name.
        self.counts: dict[str, int] = {}
        self.n_begun = 0
        # The last asyncio task with each name, n_begun at that step, and
        # whether the task had made a detour.
        self._branches: dict[str, tuple[Any, int, bool]] = {}
        #: The steps whose counts depend on which branch is faster.
        self.racing: set[str] = set()
        self._has_stored_race = False
        self._warnings: set[str] = set()
        self._has_noted_order = False

    def warn_once(self, text: str) -> None:
        """Warns once for all rounds of a loop."""
        if (plain := _ROUND.sub("", text)) not in self._warnings:
            self._warnings.add(plain)
            warn(self._run, text)

    def count(self, given: str, working: Container[str],
              branch: asyncio.Task[Any] | None) -> str:
        """Returns the name with its count. `working` has the names of the
        steps that are under way."""
        self.n_begun += 1
        count = self.counts[given] = self.counts.get(given, 0) + 1
        other, at, was_late = self._branches.get(given, (None, 0, False))
        is_late = branch is not None and branch in detours.made
        self._branches[given] = branch, self.n_begun, is_late
        if count == 1:
            return given
        is_other = other is not None and other is not branch
        was_there = branch is not None and is_other and self._run._started.get(
            weakref.ref(branch), at) < at
        if was_there and (is_late or was_late):
            self.racing.add(counted(given, count))
        if (was_there or is_other and not other.done()
                or working and counted(given, count - 1) in working):
            self.warn_once(
                "branches that run at the same time share the step name %s. If "
                "they are threads or await anything but steps, a replay can "
                "swap their values. Give each step a name of its own." % given)
        return counted(given, count)

    def uncount(self, name: str) -> None:
        """Forgets a call that has turned out to be no step."""
        given = name.partition("#")[0]
        self.counts[given] -= 1
        if not self.counts[given]:
            del self.counts[given]

    def follow_branch(self) -> None:
        """Is told that the current asyncio task gets the outcome of a step."""
        loop = asyncio._get_running_loop()
        task = asyncio.current_task(loop) if loop else None
        if task is not None and weakref.ref(task) in self._run._started:
            detours.follow(task)

    def check_race(self, name: str, is_stored: bool) -> None:
        """Refuses a new step that is `racing`. A workflow that has stored such
        a step goes on, because new names would repeat its work."""
        if name not in self.racing:
            return
        self._has_stored_race |= is_stored
        if not self._has_stored_race:
            raise Trouble(Error(
                "branches share the step name %s, and await something that is "
                "no step, so a replay could swap their values. Put the item's "
                "id into the name, or await only steps"
                % name.partition("#")[0], "INVALID"))

    def next_of(self, given: str) -> str:
        return counted(given, self.counts.get(given, 0) + 1)

    def has_begun(self, name: str) -> bool:
        given, _, count = name.partition("#")
        return self.counts.get(given, 0) >= int(count or 1)

    def work_ahead(self, steps: Mapping[str, Step]) -> str | None:
        """Returns the first step that has done work or read a signal, among
        those that are stored behind all to which the run has come. If the
        workflow has stood in a later round, only new steps follow that."""
        found, rounds = None, {_ROUND.sub("", one) for one in self.counts}
        for name, step in steps.items():
            kind = step.get("kind", "part")
            if kind != "part" and self.has_begun(name):
                found = None
            elif (found and step.get("status") in ("WAITING", "RETRYING")
                  and _ROUND.sub("", name) in rounds):
                break
            elif (kind == "call" or kind == "signal" and "result" in step
                  or kind == "step" and step["status"] == "COMPLETED"):
                found = found or name
        return found

    def note_stored(self, step: Step) -> None:
        """Is told that the calling branch has come to a stored step. Warns if
        that was stored before a wait that the branch has passed."""
        key, wait = _passed.get() or (None, step)
        if key is not self._key or wait["index"] <= step["index"]:
            if step["kind"] != "step":
                _passed.set((self._key, step))
        elif not self._has_noted_order:
            self._has_noted_order = True
            warn(self._run,
                 "step %s was stored before step %s, and now comes after it. "
                 "It returns what is stored. If a deployment has removed an "
                 "earlier step with that name, this one has been skipped."
                 % (step["name"], wait["name"]))

    def note_end(self, steps: Mapping[str, Step], replay: Replay,
                 is_over: bool) -> None:
        """Warns of the stored steps to which the run has not come. With
        is_over, no later run will come to them."""
        names = [name for name, step in steps.items()
                 if step.get("kind", "part") != "part"]
        strays = [name for name in names if not self.has_begun(name)]
        has_new = sum(self.counts.values()) > len(names) - len(strays)
        if replay.has_read_state():  # It may skip steps because of that.
            strays = [name for name in strays
                      if name.partition("#")[0] in self.counts]
        if len(strays) >= _STRAYS_MIN and has_new:
            warn(self._run,
                 "this run has begun a new step, and has not come to %d "
                 "stored steps, such as %s. Does a name differ from run to "
                 "run? Does the function read the clock or other data outside "
                 "a step? Otherwise a deployment has sent it into another "
                 "branch. It may rely on work that those steps have undone."
                 % (len(strays), strays[-1]))
        elif has_new and replay.last in strays and not is_over:
            warn(self._run,
                 "this run ends at a new step, before the stored step %s. A "
                 "new step or branch also acts on the workflows that have "
                 "passed its place. The progress and the saved state stay as "
                 "they were." % strays[0])
        elif strays and (is_over or has_new):
            warn(self._run,
                 "this run has not come to the stored step %s. It may have "
                 "repeated, undone or skipped work if the function reads data "
                 "outside a step, or if a deployment has added a wait or a "
                 "branch before that step, renamed it, or removed another with "
                 "its name. Removing just that step is harmless." % strays[0])
