# SPDX-License-Identifier: MIT
"""Unwinds the function of a workflow that has to wait, or to try a step again.

Python lets a function catch every exception. So the run remembers that it has
to end: each later step raises the pause again, and whatever the function then
returns or raises does not count."""
from __future__ import annotations

import asyncio
import collections
import logging
import sys
import threading
from types import FrameType
from typing import Any, NoReturn

from .._base.errors import StepFailed
from .._runs.run import Again, Cancelled, Run
from .._runs.save_order import SETTLE_TURNS
from .warn import warn

CATCHES_MAX = 20  # then the pause is raised in the handler that catches it
_NOT_THE_USERS = ("stint", "asyncio", "threading", "concurrent")


class Paused(Again):
    """The workflow goes on in a later run. Do not catch this."""

    def __init__(self, name: str, ending: dict[str, Any] | None = None) -> None:
        BaseException.__init__(self, "the workflow pauses at step %s" % name)
        self.frame = {"type": "again", "workflow": True, **(ending or {})}


def _is_pause(e: BaseException | None) -> bool:
    return isinstance(e, Paused) or any(
        map(_is_pause, getattr(e, "exceptions", ())))


def _is_no_pause(record: logging.LogRecord) -> bool:
    """asyncio logs the exception of each future that nobody has awaited."""
    error = record.exc_info[1] if record.exc_info else None
    return not (_is_pause(error) or isinstance(error, Cancelled))


def _strand() -> object:
    """Returns the asyncio task or the thread of the caller."""
    return (asyncio._get_running_loop() and asyncio.current_task()
            or threading.current_thread())


class Pause:
    """The decision that a run ends at the step `name`."""

    def __init__(self, run: Run, name: str) -> None:
        self._run, self.name = run, name
        logging.getLogger("asyncio").addFilter(_is_no_pause)  # only once
        #: What the run fails with. None: it is CONTINUED.
        self.error: BaseException | None = None
        #: Further members of its frame "again", unless it waits.
        self.ending: dict[str, Any] = {}
        # For each strand that has got the pause, how often it has gone on.
        self._catches: collections.Counter[object] = collections.Counter()
        self._n_unwinding = 0
        self._has_warned = False
        self._tracers: list[Any] = []  # those that _break_out has replaced

    def exception(self) -> Paused:
        self._catches[_strand()] += 0
        self._note_unwinding()
        return Paused(self.name)

    def has_reached_caller(self) -> bool:
        return _strand() in self._catches or _is_pause(sys.exc_info()[1])

    def _note_unwinding(self) -> None:
        """For some turns of the loop, a branch may go on because of the pause
        itself: gather hands the pause on, or a lock gets free."""
        if asyncio._get_running_loop() is not None:
            self._n_unwinding += 1
            self._unwind(SETTLE_TURNS)

    def _unwind(self, turns: int) -> None:
        if turns:
            asyncio.get_running_loop().call_soon(self._unwind, turns - 1)
        else:
            self._n_unwinding -= 1

    def _warn(self) -> None:
        if self._has_warned:
            return
        self._has_warned = True
        text = ("went on after step %s had ended its run. What it did then "
                "does not count. Has it caught the pause? Catch Exception "
                "instead of everything. Or has it awaited something outside a "
                "step? Move that into a step." % self.name)
        if self._run._is_over:  # its output is closed
            logging.getLogger("stint").warning(
                "%s (task %s) %s", self._run.function, self._run.id, text)
        else:
            warn(self._run, "%s %s" % (self._run.function, text))

    def note_step(self) -> None:
        """Is told that the function begins another step. That is no fault in
        a `finally`, or in a handler that may raise the pause again."""
        strand = _strand()
        if strand in self._catches:
            self._catches[strand] += 1
            if "start_over" in self.ending and not self._has_warned:
                self._has_warned = True
                warn(self._run, "a step after start_over does not run, not "
                     "even in a finally. Call start_over after that block.")
            if not _is_pause(sys.exc_info()[1]):
                self._warn()
                if self._catches[strand] >= CATCHES_MAX:
                    self._break_out()
        elif self._n_unwinding:
            self._note_unwinding()
        elif not (self.error or self.ending or sys.exc_info()[1]):
            self._warn()  # the pause has not waited for this branch

    def _break_out(self) -> None:
        """Raises the pause, and raises it again at the next line of the user's
        code. That line is the `except`, which its own `try` does not cover."""

        def trace(_: FrameType, event: str, __: object) -> Any:
            if event == "line":
                raise Paused(self.name)
            return trace

        is_users = False
        frame: FrameType | None = sys._getframe()
        while frame is not None:
            package = str(frame.f_globals.get("__name__")).partition(".")[0]
            if package not in _NOT_THE_USERS:
                is_users, frame.f_trace = True, trace
            elif is_users:
                break
            frame = frame.f_back
        self._tracers.append(sys.gettrace())
        sys.settrace(lambda *_: None)  # without one, f_trace has no effect
        raise Paused(self.name)

    def enforce(self, raised: BaseException | None) -> NoReturn:
        """Raises what ends the run, after the function has ended so."""
        if self._tracers:
            sys.settrace(self._tracers[0])
        # gather passes on the failure of one step while another one pauses,
        # and Branches cancels a function that the pause does not reach.
        # asyncio.wait returns at the pause, although nobody has caught that.
        is_passed_on = self._n_unwinding and _strand() not in self._catches
        if not (_is_pause(raised) or is_passed_on or isinstance(
                raised, (StepFailed, asyncio.CancelledError))):
            self._warn()
        error = self.error or Paused(self.name, self.ending)
        context = error.__context__
        try:
            raise error
        finally:
            error.__context__ = context  # the pause is not part of its story
            del error  # With its traceback, it would keep the run in a cycle.
