# SPDX-License-Identifier: MIT
"""Keeps a replay from reporting an old progress, and from saving an old state.

Code that stands before a stored step has run before. So while a run replays,
its last progress and state are held back. They are dropped if a stored step
follows, and sent if something new does."""
from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ._journal import Step
from ._run import Run


def _last_of(steps: Mapping[str, Step]) -> str:
    """Returns the name of the step that earlier runs have dealt with last."""
    return max(((step["stop"] or step["start"], step["index"], name)
                for name, step in steps.items()
                if step.get("kind", "part") != "part"), default=(0, 0, ""))[2]


class Replay:
    def __init__(self, run: Run) -> None:
        self._run = run
        self.goes_on = bool(run.task.get("workflow", {}).get("steps"))
        self._held: dict[str, dict[str, Any]] = {}  # frames, by their type
        self._last: str | None = None

    def holds(self, frame: dict[str, Any]) -> bool:
        """Takes a frame "progress" or "save", unless the replay is over."""
        if self.goes_on:
            self._held[frame["type"]] = frame
        return self.goes_on

    def note_step(self, name: str, steps: Mapping[str, Step]) -> None:
        """Is told that a step has its turn."""
        self._last = self._last or _last_of(steps)
        if name in steps:
            self._held.clear()
        if name == self._last or steps.get(name, {}).get("status") not in (
                "COMPLETED", "FAILED"):
            self.end()

    def end(self) -> None:
        self.goes_on = False
        while self._held:
            frame = self._held.popitem()[1]
            self._run._n_unawaited += frame["type"] == "save"
            self._run._send(self._run, frame)
