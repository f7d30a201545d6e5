# SPDX-License-Identifier: MIT
"""Knows which steps act on a signal, to warn if start_over ends their branch
halfway. The function gets one outcome at a time, so a new step belongs to the
branch of the last outcome."""
from __future__ import annotations

from .._runs.run import Run
from .racing_waits import warn


class SignalBranches:
    def __init__(self) -> None:
        # The wait at which the current branch took its first signal, or "".
        self._root = ""
        # The open steps of such branches, each with that wait and its own kind.
        self._open: dict[str, tuple[str, str]] = {}

    def begin(self, kind: str, name: str) -> None:
        if self._root:
            self._open[name] = self._root, kind

    def end(self, name: str, *, is_signal: bool = False) -> None:
        self._root = self._open.pop(name, (name if is_signal else "", ""))[0]

    def note_start_over(self, run: Run) -> None:
        for name, (root, kind) in list(self._open.items()):
            if root != self._root and kind != "signal":
                warn(run, "start_over ends the branch of step %s, which still "
                     "acts on a signal that step %s has taken. That signal "
                     "does not come again. Await the branch first, or handle "
                     "signals in one loop with run.wait_any." % (name, root))
                return
