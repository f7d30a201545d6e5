# SPDX-License-Identifier: MIT
"""Watches the waits of a workflow's run that overlap. The loser of a race stays
open, and may take a signal that nobody reads. That is reported if the function
has gone on without that wait, and does nothing when the wait ends. Every replay
sees the same, so the last run reports it, too."""
from __future__ import annotations

import asyncio

from ..._runs.run import Run
from ..warn import warn


def _given(name: str) -> str:
    return name.partition("#")[0]


def is_raced() -> bool:
    """Does asyncio.wait or as_completed wait for the caller's task?"""
    task = asyncio.current_task() if asyncio._get_running_loop() else None
    return any(getattr(fn, "__name__", "").endswith("_completion")
               for fn, _ in getattr(task, "_callbacks", None) or ())


def is_left_alone() -> bool:
    """Is the caller a wait in an asyncio task of its own that nobody awaits, as
    after asyncio.wait? asyncio has no public names for this."""
    task = asyncio.current_task() if asyncio._get_running_loop() else None
    frame = task and getattr(task.get_coro(), "cr_frame", None)
    return bool(frame and frame.f_code.co_name == "_do") and all(
        str(getattr(fn, "__module__", "")).startswith("stint.")
        for fn, _ in getattr(task, "_callbacks", None) or ())


class Overlaps:
    def __init__(self, run: Run) -> None:
        self._run = run
        #: The sleeps, calls and waits for signals that nothing has outrun.
        self.level: dict[str, None] = {}
        #: The waits for signals that have not ended.
        self.signals: set[str] = set()
        # Those that were outrun, each with what has ended.
        self._winners: dict[str, str] = {}
        # Those without which the function has gone on since.
        self._left: set[str] = set()
        # Those that have begun in a race. Any other one is a listener.
        self._raced: set[str] = set()
        #: A wait for a signal has been outrun in this run.
        self.has_lost = False
        # Unless the function acts, this wait has taken a signal for nothing. It
        # comes with the winner of its race, or with None if it is a listener.
        self._unread: tuple[str, str | None] | None = None
        self._heard: str | None = None  # the last such listener
        #: The losers whose signal a later wait wants. It asks first.
        self.yielding: set[str] = set()
        self._latest: dict[str, str] = {}  # for each signal, its last wait
        self._has_noted_sharing = False

    def begin(self, kind: str, name: str) -> None:
        self.level[name] = None
        if kind == "signal":
            self.yielding.update(loser for loser in list(self._winners)
                                 if _given(loser) == _given(name))
            self.signals.add(name)
            if is_raced():
                self._raced.add(name)
            self._note_sharing(name)

    def _note_sharing(self, name: str) -> None:
        for signal in _given(name).split("|"):
            other, self._latest[signal] = self._latest.get(signal, name), name
            if (other in self.level and _given(other) != _given(name)
                    and not self._has_noted_sharing):
                self._has_noted_sharing = True
                warn(self._run,
                     "steps %s and %s both wait for the signal %s, but a "
                     "signal ends only one wait. To end all branches, race "
                     "them against one run.wait_for." % (other, name, signal))

    def forget(self, name: str) -> None:
        self.level.pop(name, None)
        self.signals.discard(name)
        self._winners.pop(name, None)
        self._left.discard(name)
        self._raced.discard(name)

    def end(self, kind: str, name: str, value: object) -> None:
        """Is told that the function gets the outcome of a wait."""
        was_raced = name in self._raced
        if value is not None and (name in self._left
                                  or was_raced and is_left_alone()):
            self.has_lost = True
            self._unread = name, (
                self._winners.get(name, "a race") if was_raced else None)
        self.forget(name)
        for other in [] if kind == "call" else list(self.level):
            if other not in self.signals:
                self.level.pop(other, None)
            elif _given(other) != _given(name):
                self.level.pop(other, None)
                self._winners[other], self.has_lost = "step " + name, True

    def note_action(self) -> None:
        """Is told that the function begins a step, or ends."""
        self._unread, self._left = None, set(self._winners)

    def report(self) -> None:
        """Is told that the function has done all that it does with the last
        outcome."""
        unread, self._unread = self._unread, None
        if unread and unread[1] is None:
            self._heard = unread[0]
        elif unread:
            warn(self._run, "step %s has taken a signal after %s had ended. If "
                 "the workflow does not await it again, that signal is lost. "
                 "Instead of a race, give run.wait_for a timeout, or use "
                 "run.wait_any." % unread)

    def note_start_over(self) -> None:
        """Is told that the run ends by starting over."""
        if self._heard is not None:
            warn(self._run, "step %s has taken a signal in the background, and "
                 "start_over forgets it. Look at what it has set just before "
                 "you start over." % self._heard)
