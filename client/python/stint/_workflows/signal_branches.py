# SPDX-License-Identifier: MIT
"""Knows which steps act on a signal. That signal does not come again, so
start_over lets their branches go on to their next wait or child. The function
gets one outcome at a time, so a new step belongs to the branch of the last
outcome."""
from __future__ import annotations

from collections.abc import Container

from .._runs.run import Run
from .racing_waits import warn


class SignalBranches:
    def __init__(self) -> None:
        # The wait at which the current branch took its first signal, or "".
        self._root = ""
        # The open steps of such branches, each with that wait and its own kind.
        self._open: dict[str, tuple[str, str]] = {}
        self._starts_over = False
        #: The last step whose outcome has come after start_over, or "".
        self.late = ""

    def begin(self, kind: str, name: str) -> None:
        if self._root:
            self._open[name] = self._root, kind

    def end(self, name: str, *, is_signal: bool = False) -> None:
        self._root = self._open.pop(name, (name if is_signal else "", ""))[0]
        if self._starts_over and self._root:
            self.late = name

    def has(self, name: str) -> bool:
        return name in self._open

    def start_over(self, goes_on: Container[str]) -> None:
        """The current branch leaves its sleeps and children on purpose."""
        self._starts_over = True
        self._open = {name: (root, kind)
                      for name, (root, kind) in list(self._open.items())
                      if root != self._root
                      or kind == "step" and name in goes_on}

    def report(self, run: Run) -> None:
        """Is told that the run ends by starting over."""
        cut = [(name, root) for name, (root, kind) in list(self._open.items())
               if kind != "signal"]
        text = ("start_over ends the branch of step %s, which still acts on a "
                "signal that step %s has taken. That signal does not come "
                "again." % cut[0] if cut else self.late and
                "start_over has waited for step %s. Its arguments have what "
                "that branch has changed within them, but not what it has "
                "assigned to a variable." % self.late)
        if text:
            warn(run, text + " Await the branch first, or handle signals in "
                 "one loop with run.wait_any.")
