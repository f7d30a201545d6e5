# SPDX-License-Identifier: MIT
"""Knows which steps act on a signal. That signal does not come again, so
a branch with a later signal than the caller of start_over goes on to its next
wait or child. The function gets one outcome at a time, so a new step belongs to
the branch of the last outcome."""
from __future__ import annotations

from collections.abc import Container
from typing import NamedTuple

from .._runs.run import Run
from .racing_waits import warn


class _Branch(NamedTuple):
    root: str = ""  # the wait at which it took its first signal
    last: int = 0  # the number of its last signal


class SignalBranches:
    def __init__(self) -> None:
        self._current, self._n_signals = _Branch(), 0
        # The open steps of the branches with a signal, each with its kind.
        self._open: dict[str, tuple[_Branch, str]] = {}
        self._starter: _Branch | None = None  # It has called start_over.
        #: The last step whose outcome has come after start_over, or "".
        self.late = ""

    def begin(self, kind: str, name: str) -> None:
        if self._current.root:
            self._open[name] = self._current, kind

    def end(self, name: str, *, is_signal: bool = False) -> None:
        self._current = self._open.pop(name, (_Branch(), ""))[0]
        if is_signal:
            self._n_signals += 1
            self._current = _Branch(self._current.root or name, self._n_signals)
        if self._starter and self._current.root:
            self.late = name

    def overrules(self) -> bool:
        """Does the current branch act on a later signal than the one that
        starts over, such as a cancel? Then it decides how the run ends."""
        return bool(self._starter and self._current.last > self._starter.last)

    def goes_on(self, name: str) -> bool:
        """Tells the same of the branch of an open step."""
        return bool(self._starter and name in self._open
                    and self._open[name][0].last > self._starter.last)

    def start_over(self, working: Container[str]) -> None:
        """The current branch leaves its sleeps and children on purpose."""
        self._starter = self._current
        self._open = {name: (branch, kind)
                      for name, (branch, kind) in list(self._open.items())
                      if branch.root != self._current.root
                      or kind == "step" and name in working}

    def report(self, run: Run) -> None:
        """Is told that the run ends by starting over."""
        cut = [(name, branch.root)
               for name, (branch, kind) in list(self._open.items())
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
