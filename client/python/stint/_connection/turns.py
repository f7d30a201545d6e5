# SPDX-License-Identifier: MIT
"""Bounds the connections of a client. A pool opens one for each thread that
calls at the same moment and keeps it, and a small hosted Redis allows 20."""
from __future__ import annotations

import itertools
import threading
from collections.abc import Callable, Hashable
from typing import Any

from .deadline import Deadline

# So many commands are under way to one server, and more wait for their turn.
# With one more connection for waits, four processes and a worker need 19.
CALLS_MAX = 3


class Turns:
    """It has a lock for each turn. A semaphore is slower, and would hang if the
    handler of a signal made a call."""

    def __init__(self, deadline: Deadline) -> None:
        self._deadline = deadline
        self._scope: Hashable = None
        self._locks: list[Any] = []
        self._next = itertools.cycle(range(CALLS_MAX)).__next__

    def call(self, fn: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """Returns fn(*args). Raises TimeoutError if no turn comes in time."""
        scope = self._deadline.scope()
        if scope != self._scope:  # a fork lacks the threads that held them
            self._locks = [threading.Lock() for _ in range(CALLS_MAX)]
            self._scope = scope
        locks = self._locks
        for lock in locks:
            if lock.acquire(False):
                break
        else:
            at = self._next()
            lock = locks[at]
            seconds = min(max(0.01, self._deadline.left()), 3600)
            if not lock.acquire(True, seconds):
                # A thread that was interrupted may never release it.
                locks[at] = threading.Lock()
                raise TimeoutError("no reply to earlier calls in time")
        try:
            return fn(*args)
        finally:
            lock.release()
