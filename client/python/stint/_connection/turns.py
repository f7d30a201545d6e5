# SPDX-License-Identifier: MIT
"""Bounds the connections of a client. A pool opens one for each thread that
calls at the same moment and keeps it, and a small hosted Redis allows 20.

Callers stand in one line, and the first three have their turn. No lock guards
the line, because the handler of a signal may make a call at any point. So each
change of the line must be a single operation of a list."""
from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Hashable, Sequence
from typing import Any

from .deadline import Deadline

# So many commands are under way to one server, and more wait for their turn.
# With one more connection for waits, four processes and a worker need 19.
CALLS_MAX = 3
LATE = "no reply to earlier calls in time"
_LOOK_S = 1.0  # An interrupted thread may have failed to wake the next one.


class Bell:
    """Wakes one thread. A threading.Event is slower, and would hang if the
    handler of a signal made a call."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._lock.acquire()

    def set(self) -> None:
        with contextlib.suppress(RuntimeError):  # it is set already
            self._lock.release()

    def wait(self, seconds: float) -> bool:
        return self._lock.acquire(True, min(max(0.01, seconds), 1e6))


class Turn:
    """A place in the line."""

    bell: Bell | None = None  # while its caller waits
    until = 0.0  # when it is overdue; the first who waits for it sets this


class Turns:
    def __init__(self, deadline: Deadline) -> None:
        self._deadline = deadline
        self._scope: Hashable = None
        #: The line as the last caller has found it.
        self.last_line: list[Turn] = []

    def line(self) -> list[Turn]:
        """Append a turn to it, and pass both to `leave` whatever happens."""
        scope = self._deadline.scope()
        if scope != self._scope:  # a fork lacks the threads that stood in it
            self.last_line, self._scope = [], scope
        return self.last_line

    def wait(self, line: list[Turn], turn: Turn) -> bool:
        """Returns False if the turn does not come in time."""
        until = time.monotonic() + max(0.01, self._deadline.left())
        bell = turn.bell = Bell()
        while turn not in (first := line[:CALLS_MAX]):
            now = time.monotonic()
            if now >= until:
                return False
            self._drop_overdue(line, first, now)
            bell.wait(min(until - now, _LOOK_S))
        turn.bell = None
        return True

    def _drop_overdue(self, line: list[Turn], first: list[Turn],
                      now: float) -> None:
        """A thread that was interrupted may never leave. No call takes longer
        than the timeout."""
        for one in first:
            if not one.until:
                one.until = now + self._deadline.timeout_s
            elif now > one.until:
                leave(line, one)

    def call(self, fn: Callable[..., Any], args: Sequence[Any]) -> Any:
        """Returns fn(*args). Raises TimeoutError if no turn comes in time."""
        line, turn = self.line(), Turn()
        try:
            line.append(turn)
            if len(line) > CALLS_MAX and not self.wait(line, turn):
                raise TimeoutError(LATE)
            return fn(*args)
        finally:
            leave(line, turn)


def leave(line: list[Turn], turn: Turn) -> None:
    """Takes the turn out of the line, if it is there, and wakes the next."""
    try:
        line.remove(turn)
    except ValueError:
        return
    for one in line[:CALLS_MAX]:
        bell = one.bell
        if bell is not None:
            bell.set()
