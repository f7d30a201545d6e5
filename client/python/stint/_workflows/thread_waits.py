# SPDX-License-Identifier: MIT
"""Keeps an async step from timing out while other steps occupy the threads that
it waits for, such as those of asyncio.to_thread. More threads are no remedy,
because their number often also bounds the connections to a database."""
from __future__ import annotations

import asyncio
import time
import weakref
from concurrent.futures import Future
from itertools import islice
from typing import TYPE_CHECKING, Any

from .step_retries import Rules

if TYPE_CHECKING:
    from .workflow import Workflow

_LOOK_S = 0.25
_SEEN_MAX = 64  # of the oldest calls in a pool, which are the ones that run

Calls = dict["Future[Any]", "ThreadWait"]
# The calls of steps that each pool has not finished, in order.
_calls: weakref.WeakKeyDictionary[object, Calls] = weakref.WeakKeyDictionary()


def _oldest(calls: Calls) -> list[Future[Any]]:
    try:
        return list(islice(calls, _SEEN_MAX))
    except RuntimeError:  # A thread has removed one. The next look will do.
        return []


class ThreadWait:
    """Watches the calls that one step has passed to pools of threads."""

    def __init__(self, flow: Workflow, name: str, rules: Rules) -> None:
        self._flow, self._name, self._rules = flow, name, rules
        self._own: dict[Future[Any], Calls] = {}
        # The step has used up its timeout by then, without its waits.
        self._spent_at = flow.journal.open[name]
        self._look_later()

    def add(self, pool: object, call: Future[Any]) -> None:
        calls = self._own[call] = _calls.setdefault(pool, {})
        calls[call] = self
        call.add_done_callback(lambda done: self._own.pop(done).pop(done))

    def time_left(self) -> float:
        """It is negative once the step is late, cancelled or over."""
        if self._flow.run.is_cancelled():
            return -1
        return self._flow.journal.open.get(self._name, 0) - time.monotonic()

    def _look_later(self) -> None:
        asyncio.get_running_loop().call_later(_LOOK_S, self._look,
                                              time.monotonic())

    def _look(self, since: float) -> None:
        flow, rules, now = self._flow, self._rules, time.monotonic()
        own = self._own.copy()  # Threads remove the calls that end.
        if own and not any(call.running() or call.done() for call in own):
            calls = next(iter(own.values()))
            is_excused = any(
                call.running() and calls.get(call, self).time_left() > 0
                for call in _oldest(calls))
            if is_excused and since < self._spent_at and self.time_left() > 0:
                self._spent_at += now - since
                flow.journal.renew(self._name, rules.detail, rules.timeout_ms)
            elif not is_excused and self.time_left() < 3 * _LOOK_S:
                flow.names.warn_once(
                    "a step spends the rest of its timeout waiting for a "
                    "thread. All runs of a process share the few threads of "
                    "asyncio.to_thread. Lower --concurrency, or give the event "
                    "loop a larger default executor.")
        if self.time_left() > 0:
            self._look_later()
