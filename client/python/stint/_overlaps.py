# SPDX-License-Identifier: MIT
"""Watches the waits of a workflow's run that overlap a wait for a signal. A
race of them cannot be told from a gather, and its loser stays open. Every
replay sees the same overlaps, so the output of the last run has the warnings,
too."""
from __future__ import annotations

from . import _memory
from ._journal import Trouble
from ._run import Run

ADVICE = "give run.wait_for a timeout, or use run.wait_any."


def warn(run: Run, text: str) -> None:
    """A test shows nobody the output of a run."""
    run.log("stint: " + text)
    if _memory.active is not None:
        _memory.active._warn(run.function, text)


def _given(name: str) -> str:
    return name.partition("#")[0]


class Overlaps:
    def __init__(self, run: Run) -> None:
        self._run = run
        # The sleeps, calls and waits for signals that have not ended.
        self._open: dict[str, None] = {}
        # Those for signals, each with a wait that has outrun it.
        self._signals: dict[str, str | None] = {}
        self._has_warned = False

    def begin(self, kind: str, name: str) -> None:
        others = list(self._open if kind == "signal" else self._signals)
        if others and not self._has_warned:
            self._has_warned = True
            warn(self._run,
                 "the steps %s and %s wait at the same time. A wait that loses "
                 "a race stays open: it takes a later signal, and holds up "
                 "other waits. Instead of a race, %s"
                 % (others[0], name, ADVICE))
        self._open[name] = None
        if kind == "signal":
            self._signals[name] = None

    def check(self, name: str) -> None:
        """Refuses a new wait whose signal would go to the loser of a race."""
        for loser, winner in list(self._signals.items()):
            if winner and loser != name and _given(loser) == _given(name):
                raise Trouble(RuntimeError(
                    "step %s still waits although step %s has ended, and would "
                    "take the signal of step %s. Instead of a race, %s"
                    % (loser, winner, name, ADVICE)))

    def forget(self, name: str) -> None:
        self._open.pop(name, None)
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
