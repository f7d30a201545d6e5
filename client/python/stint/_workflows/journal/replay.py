# SPDX-License-Identifier: MIT
"""Follows a replay up to the place where the workflow has stopped, and holds
back an old progress and an old state until then."""
from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from ..._runs.run import Run
from ..warn import warn
from .journal import Step

_ENDED = "COMPLETED", "FAILED"


def _last_of(steps: Mapping[str, Step]) -> str:
    """Returns the name of the step that earlier runs have dealt with last."""
    return max(((step["stop"] or step["start"], step["index"], name)
                for name, step in steps.items()
                if step.get("kind", "part") != "part"), default=(0, 0, ""))[2]


def _ended_of(steps: Mapping[str, Step]) -> set[str]:
    return {name for name, step in steps.items()
            if step.get("kind", "part") != "part" and step["status"] in _ENDED}


class Replay:
    """Keeps a replay from reporting an old progress, and from saving an old
    state.

    Code that stands before a stored step has run before. So while a run
    replays, the last progress and state of its code between steps are held
    back. They are dropped if a stored step follows, and sent if the function
    returns, or begins a new step behind the place where it has stopped. A
    function that has read its state goes on from there, so its saves count."""

    def __init__(self, run: Run, is_in_step: Callable[[], bool]) -> None:
        self._run, self._is_in_step = run, is_in_step
        self.goes_on = bool(run.task.get("workflow", {}).get("steps"))
        self._held: dict[str, dict[str, Any]] = {}  # frames, by their type
        #: The step that earlier runs have dealt with last.
        self.last: str | None = None
        self._ahead: set[str] = set()  # ended steps that have had no turn
        self._is_past = False  # It has come to `last`, or to an open step.
        self._repeated: str | None = None  # a new step that has run twice
        self._has_noted_state = self._has_noted_pass = False
        self._has_saved = False  # outside a step
        self._delayed: set[str] = set()  # warnings, since the last step

    def holds(self, frame: dict[str, Any]) -> bool:
        """Takes a frame "progress" or "save", unless it is certainly new."""
        is_built_on = frame["type"] == "save" and self.has_read_state()
        self._has_saved |= frame["type"] == "save" and not self._is_in_step()
        if not self.goes_on or self._is_in_step() or is_built_on:
            self._held.pop(frame["type"], None)
            return False
        self._held[frame["type"]] = frame
        return True

    def catch_up(self, new: list[Step]) -> None:
        """Is told of the steps that a warm function has missed."""
        steps = {step["name"]: step for step in new}
        if last := _last_of(steps):
            self.goes_on, self.last, self._is_past = True, last, False
            self._ahead |= _ended_of(steps)

    def note_effect(self, warning: str) -> None:
        if self.goes_on and not self._is_in_step():
            self._delayed.add(warning)

    def note_step(self, name: str, steps: Mapping[str, Step]) -> None:
        """Is told that a step has its turn."""
        if self.last is None:
            self.last = _last_of(steps)
            self._is_past = not self.last
            self._ahead = _ended_of(steps)
        if name in steps and self._repeated:
            warn(self._run, "step %s is new, and runs once for each round that "
                 "its loop has passed. To spare the workflows under way, "
                 "deploy the function under another name." % self._repeated)
            self._repeated = None
        if name in steps:
            self._ahead.discard(name)
            if name == self.last or steps[name]["status"] not in _ENDED:
                self._is_past = True
            if self._has_saved:
                self._note_old_save()
            self._held.clear()
            while self._delayed:
                warn(self._run, self._delayed.pop())
        elif not self._is_past:
            self._note_pass(name, steps[self.last])
            if name.endswith("#2") and name[:-2] not in steps:
                self._repeated = name[:-2]
        if self.has_read_state():  # It may skip stored steps on purpose.
            is_over = self._is_past or name not in steps
        else:
            is_over = self._is_past and not (self._ahead and name in steps)
        if is_over:
            self.end()

    def _note_pass(self, name: str, last: Step) -> None:
        if (self._run.task.get("times_failed") and not self._has_noted_pass
                and (last["kind"], last["status"]) == ("step", "COMPLETED")):
            self._has_noted_pass = True
            warn(self._run,
                 "step %s begins, although this run has not come to step %s, "
                 "which ran last. If that step has undone work after an error "
                 "outside the steps, the workflow now relies on that work. "
                 "Undo work only after StepFailed." % (name, self.last))

    def is_at_passed_place(self) -> bool:
        """Call it when the stored outcomes have had their turns."""
        return bool(self._ahead) and not (self._is_past
                                          or self.has_read_state())

    def has_read_state(self) -> bool:
        return self._run._has_read_state

    def _note_old_save(self) -> None:
        if not self._has_noted_state and self.has_read_state():
            self._has_noted_state = True
            warn(self._run,
                 "this replay has read run.state, and then repeats code that "
                 "has saved. The state has those changes already, so they may "
                 "count twice. Build the state from the arguments and the "
                 "steps alone.")

    def end(self) -> None:
        self.goes_on = False
        self._delayed.clear()
        while self._held:
            frame = self._held.popitem()[1]
            self._run._n_unawaited += frame["type"] == "save"
            self._run._send(self._run, frame)
