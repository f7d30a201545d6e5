# SPDX-License-Identifier: MIT
"""Watches the waits of a workflow's run that overlap a wait for a signal. A
race of them cannot be told from a gather, so its loser stays open. Every replay
sees the same overlaps, so the output of the last run has the warnings, too."""
from __future__ import annotations

from .._connection import testing_switch
from .._runs.run import Run

ADVICE = "give run.wait_for a timeout, or use run.wait_any."
TIMER = "timer of "  # begins the name of a sleep that stands for a timer


def warn(run: Run, text: str) -> None:
    """A test shows nobody the output of a run."""
    run.log("stint: " + text)
    if testing_switch.active is not None:
        testing_switch.active._warn(run.function, text)


def _given(name: str) -> str:
    return name.partition("#")[0]


class Overlaps:
    def __init__(self, run: Run) -> None:
        self._run = run
        #: The kinds of the sleeps, calls and waits that have not ended.
        self.open: dict[str, str] = {}
        # Those for signals, each with a wait that has outrun it.
        self._signals: dict[str, str | None] = {}
        #: The losers whose signal a later wait wants. It asks first.
        self.yielding: set[str] = set()
        self._has_warned = False

    def begin(self, kind: str, name: str) -> None:
        others = list(self.open if kind == "signal" else self._signals)
        if others and not self._has_warned and not name.startswith(TIMER):
            self._has_warned = True
            warn(self._run,
                 "the steps %s and %s wait at the same time. If they race, the "
                 "loser stays open, and may take a later signal. Instead of a "
                 "race, %s" % (others[0], name, ADVICE))
        self.open[name] = kind
        if kind == "signal":
            self.yielding.update(
                loser for loser, winner in list(self._signals.items())
                if winner and _given(loser) == _given(name))
            self._signals[name] = None

    def newest(self) -> str | None:
        """Returns the open wait that has begun last, unless it is a sleep."""
        return next((name for name, kind in reversed(list(self.open.items()))
                     if kind != "sleep"), None)

    def forget(self, name: str) -> None:
        self.open.pop(name, None)
        self._signals.pop(name, None)

    def end(self, kind: str, name: str, value: object) -> None:
        """Is told that the function gets the outcome of a wait."""
        winner = self._signals.get(name)
        if winner and value is not None:
            warn(self._run,
                 "step %s has taken a signal after step %s had ended. If they "
                 "race, the workflow has not read that signal."
                 % (name, winner))
        self.forget(name)
        for other, first in list(self._signals.items()):
            if kind != "call" and _given(other) != _given(name):
                self._signals[other] = first or name
