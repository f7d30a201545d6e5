# SPDX-License-Identifier: MIT
"""Threads for `def` runs that overlap. The worker bounds their number: it sends
no more runs than --threads. A suspended workflow keeps a further one. They are
daemons, since a run may never end."""
from __future__ import annotations

import contextlib
import math
import queue
import threading
from collections.abc import Callable

# Does a run, and returns the function that sends its answer.
Work = Callable[[], Callable[[], None]]

PREPARED_MAX = 256


class Threads:
    def __init__(self) -> None:
        self._work: queue.SimpleQueue[Work | None] = queue.SimpleQueue()
        self._idle: list[None] = []  # an item for each; only `start` takes one
        self._count = 0
        self._idle_max = math.inf

    def _add(self) -> None:
        threading.Thread(target=self._serve, daemon=True,
                         name="stint-%d" % (self._count + 1)).start()
        self._count += 1

    def prepare(self, n: int) -> None:
        """Starts threads before there is work, since each start would delay
        all runs behind it."""
        self._idle_max = n or math.inf
        with contextlib.suppress(RuntimeError):  # `start` will say so
            for _ in range(min(n, PREPARED_MAX)):
                self._add()
                self._idle.append(None)

    def start(self, work: Work) -> None:
        """Raises RuntimeError if the system has no more threads."""
        try:
            self._idle.pop()
        except IndexError:
            self._add()
        self._work.put(work)

    def _serve(self) -> None:
        while work := self._work.get():
            answer = work()
            if len(self._idle) >= self._idle_max:
                return answer()
            self._idle.append(None)  # first: the answer brings the next run
            answer()
            del work, answer  # they hold the arguments and the result

    def close(self) -> None:
        for _ in range(self._count):
            self._work.put(None)
