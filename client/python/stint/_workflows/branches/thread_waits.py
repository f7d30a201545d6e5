# SPDX-License-Identifier: MIT
"""Keeps an async step from timing out while other steps or tasks occupy the
threads that it waits for, such as those of asyncio.to_thread. Their number
often bounds the connections to a database, so new ones only replace those whose
calls have timed out. The process then retires."""
from __future__ import annotations

import asyncio
import time
from asyncio.threads import to_thread  # A tracer may wrap asyncio.to_thread.
from collections.abc import Sequence
from concurrent.futures import Future
from functools import partial
from typing import TYPE_CHECKING, Any

from ..._runs.leftovers import THREADS_HANG, occupants, replace_threads
from ..._runs.run import Run
from ..journal.journal import Leaves
from ..steps.retries import Rules

if TYPE_CHECKING:
    from ..workflow import Workflow

_LOOK_S = 0.25
_BACKLOG = ("a step waits for a thread past its timeout or in a shutdown, "
            "because other work occupies its pool. If the step has begun, the "
            "end of a shutdown cuts it short, and it runs again. Begin fewer "
            "steps at once, or give the pool more threads.")
TO_THREAD = to_thread.__code__


def threaded_by(fn: Any, args: Sequence[Any]) -> Any:
    """Returns the function that a step passes on to a thread, or None."""
    if type(fn) is partial:
        fn, args = fn.func, (*fn.args, *args)
    if args and fn is asyncio.to_thread:
        return args[0]
    if len(args) > 1 and getattr(fn, "__name__", "") == "run_in_executor":
        return args[1]
    return None


def unless_leaving(run: Run, fn: object, call: Any) -> Any:
    """Gets the coroutine of asyncio.to_thread that a step's function has
    returned. If that is all its work, the step begins only in its thread, and
    so not after a shutdown has begun. A `def` may have done something."""
    fn = fn.func if type(fn) is partial else fn
    if getattr(fn, "__name__", "") not in ("to_thread", "<lambda>"):
        return call
    func, args, vars = map(call.cr_frame.f_locals.get,
                           TO_THREAD.co_varnames[:3])
    call.close()

    def work() -> Any:
        if run._must_leave:
            raise Leaves
        return func(*args, **vars)

    return to_thread(work)


def _time_left(run: Run, step: str | None) -> float:
    """Returns that of a step, or of a run that is no workflow. It is negative
    for all that is late, cancelled or over."""
    flow = run._flow
    if run._reason or run._is_over:
        return -1
    until = flow.journal.open.get(step or "") if flow else run._until
    return (until or 0) - time.monotonic()


class ThreadWait:
    """Watches the calls that one step has passed to pools of threads."""

    def __init__(self, flow: Workflow, name: str, rules: Rules) -> None:
        self._flow, self._name, self._rules = flow, name, rules
        self.calls: dict[Future[Any], object] = {}
        # The step has used up its timeout by then, without its waits.
        self._spent_at = self._due_at = flow.journal.open[name]
        self._look_later()

    def add(self, pool: object, call: Future[Any]) -> None:
        self.calls[call] = pool
        call.add_done_callback(self.calls.pop)

    def _look_later(self) -> None:
        asyncio.get_running_loop().call_later(_LOOK_S, self._look,
                                              time.monotonic())

    def _look(self, since: float) -> None:
        flow, rules, now = self._flow, self._rules, time.monotonic()
        left = _time_left(flow.run, self._name)
        own = self.calls.copy()  # Threads remove the calls that end.
        if own and not any(call.running() or call.done() for call in own):
            is_excused = any(_time_left(*one) > 0 for pool in set(own.values())
                             for one in occupants(pool))
            if is_excused and since < self._spent_at and left > 0:
                self._spent_at += now - since
                flow.journal.renew(self._name, rules.detail, rules.timeout_ms)
                if now > self._due_at or flow.run._must_leave:
                    flow.names.warn_once(_BACKLOG)
            elif not is_excused and left < 3 * _LOOK_S:
                flow.names.warn_once(
                    "a step spends the rest of its timeout waiting for a "
                    "thread of a pool, such as that of asyncio.to_thread. "
                    "Calls that hang, or that belong to no step or task, "
                    "occupy all of them. Give such calls a timeout of their "
                    "own, and restart the worker if they never end.")
            if not (is_excused or flow.run._is_guest) and left > 0:
                for pool in set(own.values()):
                    if replace_threads(pool):
                        flow.run._send(flow.run, dict(THREADS_HANG))
        if left > 0:
            self._look_later()
