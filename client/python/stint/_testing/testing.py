# SPDX-License-Identifier: MIT
"""Runs tasks inside an application's test (docs/guides/testing.md)."""
from __future__ import annotations

import asyncio
import atexit
import contextlib
import contextvars
import copy
import functools
import math
import re
import sys
import threading
import warnings
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta
from functools import cached_property
from typing import Any, TypeVar

from .._base.errors import Error, WaitTimeout
from .._base.time import EPOCH, TIME_MS_MAX
from .._client import default_client
from .._client.client import Client
from .._connection import testing_switch
from .._connection.scripts import Library
from .._functions.registry import Handler, handlers
from .._outbox.outbox import Outbox
from .._queueing.encryption import keys_load
from .._queueing.options import Wrong, _time
from .._runs import hooks, outcome, run as _run
from .._worker import invoke
from .._worker.cancel import Gate
from .._worker.event_loop import Loop
from .._workflows.branches import branch_order
from .fake_redis import Server
from .fake_worker import Held

T = TypeVar("T")

RUNS_MAX = 20000  # at one instant, as in <stint/testing.h>
# A wait without a timeout gives up after so many moves of the clock, and before
# a move of this length: tasks that wait for a signal are due in ten years. It
# does move on to a time that a workflow has named, as by the real clock.
JUMPS_MAX = 1000
DORMANT_MS = 5 * 365 * 86400000
TURN_S = 60  # for which a thread waits while another runs tasks
_SPAN = re.compile("[0-9.]+[a-z]+")  # such as 4d

_within: contextvars.ContextVar[Held | None] = contextvars.ContextVar(
    "stint.testing", default=None)


@functools.cache
def _lasting_loop() -> Loop:
    """Returns the loop of all tests: a module's pool outlives a test."""
    loop = Loop(asyncio.new_event_loop())
    atexit.register(loop.close)
    return loop


_has_stopped = threading.Event()
_CLOSED = re.compile(r"\b(closed|ended|end)\b")


def _stop_in(context: contextvars.Context) -> None:
    if hooks.stops:
        _has_stopped.set()
    _with_loop(lambda loop: invoke.stop(loop, context))


def _with_loop(fn: Callable[[Loop], T]) -> T:
    """Calls fn in a copy of this context, where it can turn a loop."""

    def call() -> T:
        lasting = _lasting_loop()
        if not lasting.open().is_running():
            before, lasting.owner = lasting.owner, threading.current_thread()
            try:
                return fn(lasting)
            finally:
                lasting.owner = before
        # An async task waits for this one.
        with contextlib.closing(Loop(asyncio.new_event_loop())) as loop:
            return fn(loop)

    context = contextvars.copy_context()
    if asyncio._get_running_loop() is None:
        return context.run(call)
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(context.run, call).result()


def _last_frame(handler: Handler, held: list[Held], set_up: contextvars.Context,
                loop: Loop) -> dict[str, Any]:
    """Calls a function as a child does."""
    run, before = held[0].run, _run._current
    if handler.collects:
        run = copy.copy(run)  # the call
        run.runs = [one.run for one in held]
    for variable, value in set_up.items():
        variable.set(value)
    _within.set(held[0])
    _run.set_current(run)
    gate = Gate(run, polls=True)  # `skip` raises Cancelled itself
    try:
        if handler.is_async:
            return loop.wait(invoke.perform_async(gate, handler),
                             contextvars.copy_context())
        return invoke.perform(gate, handler, None, loop)
    except (Exception, SystemExit, _run.Again, _run.Cancelled,
            asyncio.CancelledError) as e:  # Ctrl-C and pytest.fail end the test
        return outcome.raised(e, run, handler)
    finally:
        _run.set_current(before)


class Testing:
    """An empty queue in memory, with a worker and a clock. `testing()` makes
    it."""

    __test__ = False  # pytest collects by name

    def __init__(self, now: datetime | str, eager: bool,
                 replay: bool = False) -> None:
        self._server = Server(Library(None))
        self._is_eager, self._replays = eager, replay
        self._held: list[Held] = []
        self._turn = threading.Lock()
        self._groups: dict[object, Any] = {}  # what each Link knows here
        self._set_up: contextvars.Context | None = None  # by the start hooks
        self._warnings: set[tuple[str, str]] = set()
        self._mocks: dict[int, object] = {}  # that steps have returned
        self._mocked_children: dict[str, Handler] = {}  # by their ids
        self._replayed: str | None = None  # the function whose run has left
        self._far_ms = 0  # the latest time that a workflow has named
        self._outboxes: dict[int, Outbox] = {}  # that the test has used
        self._inserted_ms: dict[str, int] = {}  # by the token of each row
        branch_order.install()
        self.skip(now)

    @cached_property
    def client(self) -> Client:
        """A client in the namespace of $STINT_URL."""
        return Client()

    @property
    def now(self) -> datetime:
        """The test's clock, in UTC."""
        return EPOCH + timedelta(milliseconds=self._now_ms())

    def run(self) -> int:
        """Runs the tasks that are due, and those that they queue. Returns the
        number of runs."""
        return self.advance(0)

    def advance(self, to: float | timedelta | datetime | str) -> int:
        """Moves the clock by a number of seconds, by a span such as "4d", or
        to a time, and runs each task when it is due. Returns the number of
        runs."""
        return self._work(self._ms(to))

    def skip(self, to: float | timedelta | datetime | str) -> None:
        """Moves the clock and runs nothing. A task may call it to time out."""
        self._command("CLOCK", self._ms(to))
        own = _within.get()
        if own and own.run.cancel_reason and \
                not handlers[own.run.function].polls:
            raise _run.Cancelled(own.run.cancel_reason)

    def _now_ms(self) -> int:
        return int(self._server.call("CLOCK"))

    def _ms(self, to: float | timedelta | datetime | str) -> int:
        now_ms, ms = self._now_ms(), math.nan
        if isinstance(to, timedelta):
            to = to.total_seconds()
        if isinstance(to, (int, float)):
            ms = now_ms + to * 1000
        else:
            with contextlib.suppress(Wrong):
                is_span = isinstance(to, str) and _SPAN.fullmatch(to)
                text = _time(f"+{to}" if is_span else to)
                ms = int(text) + (now_ms if text[0] in "+-" else 0)
        if not now_ms <= ms <= TIME_MS_MAX:
            raise ValueError("the clock takes seconds, or a time with a zone, "
                             "and cannot go back: %r" % (to,))
        return round(ms)

    # ---- The worker ---------------------------------------------------------

    def _start(self) -> contextvars.Context:
        """Calls the start hooks, once."""
        if self._set_up is None:
            context = contextvars.Context()
            _with_loop(lambda loop: invoke.start(loop, context))
            self._set_up = context
        return self._set_up

    def _stop(self) -> None:
        """Calls the stop hooks. Without a start hook, nothing could open again
        for the next test what they close. So they then wait for the end of the
        process."""
        if self._set_up is not None and hooks.starts:
            _stop_in(self._set_up)
        elif self._set_up is not None:
            atexit.unregister(_stop_in)
            atexit.register(_stop_in, self._set_up)

    def _do(self, taken: list[list[str]]) -> None:
        handler = self._mocked_children.get(taken[0][2], handlers[taken[0][4]])
        held = [Held(self._server, one, not handler.collects, self._replays)
                for one in taken]
        before = self._held
        self._held = before + held
        try:
            frame = _with_loop(functools.partial(_last_frame, handler, held,
                                                 self._start()))
        finally:
            self._held = before
        if _has_stopped.is_set() and _CLOSED.search(frame.get("error", "")):
            print("stint: %s: the stop hooks have run after an earlier test. "
                  "If they have closed what this task needs, make it anew in "
                  "a start hook." % frame["error"], file=sys.stderr)
        for one in held:
            one.end(frame)
            self._far_ms = max(self._far_ms, one.far_ms)
        self._replayed = held[0].run.function if held[0].has_left else None

    def _take(self) -> Any:
        """A replay goes before other functions, as its run would have."""
        keys, first, self._replayed = keys_load(), self._replayed, None
        found = self._server.call(
            "TAKE", first or " ".join(handlers),
            " ".join(name for name, h in handlers.items() if h.collects),
            " ".join(keys.secrets if keys else ()))
        return self._take() if first and not found[0] else found

    def _relay(self) -> None:
        """Does what the relays of the workers would."""

        def relay(loop: Loop) -> None:
            for outbox in [*self._outboxes.values()]:
                outbox._relay(
                    lambda what: loop.wait(what, contextvars.copy_context()))

        if self._outboxes:
            was_eager, self._is_eager = self._is_eager, False
            try:
                self._start()  # A hook may open the pool.
                _with_loop(relay)
            finally:
                self._is_eager = was_eager

    @contextlib.contextmanager
    def _alone(self) -> Iterator[None]:
        """One thread runs tasks at a time. A task may wait for others."""
        if testing_switch.active is not self:
            raise Error("this test has ended", "STATE")
        with contextlib.ExitStack() as stack:
            if _within.get() not in self._held:
                if not self._turn.acquire(timeout=TURN_S):
                    raise Error("another thread still runs a task", "STATE")
                stack.callback(self._turn.release)
            yield

    def _work(self, until_ms: float,
              goes_on: Callable[[], bool] = lambda: True) -> int:
        n = n_before = n_jumps = 0
        with self._alone():
            while goes_on():
                if n - n_before > RUNS_MAX:
                    raise Error("over %d runs at one instant: does a task "
                                "repeat without a pause?" % RUNS_MAX, "TOOBIG")
                self._relay()
                taken, due_ms = self._take()
                if taken:
                    self._do(taken)
                    n += len(taken)
                    continue
                to_ms = min(due_ms or math.inf, until_ms)
                by_ms = to_ms - self._now_ms()
                if by_ms <= 0 or not goes_on() or (until_ms == math.inf and (
                        n_jumps == JUMPS_MAX
                        or by_ms > DORMANT_MS and to_ms > self._far_ms)):
                    break
                self._command("CLOCK", math.ceil(to_ms))
                n_before, n_jumps = n, n_jumps + 1
        return n

    # ---- What clients call --------------------------------------------------

    def _command(self, *words: object) -> Any:
        reply = self._server.call(*words)
        for one in self._held:
            one.check()
        return reply

    def _functions(self) -> str:
        """Tells `why` what the test's worker knows, which has no record."""
        self._server.call("BEAT")
        return ",".join(handlers)

    def _warn(self, function: str, text: str) -> None:
        """Shows a warning once. A filter must not turn it into an exception,
        because the function would see that."""
        if (function, text) not in self._warnings:
            self._warnings.add((function, text))
            warnings.showwarning(RuntimeWarning(text), RuntimeWarning,
                                 function, 0)

    def _keep(self, mock: object) -> int:
        self._mocks[id(mock)] = mock
        return id(mock)

    def _note_row(self, token: str) -> None:
        self._inserted_ms[token] = self._now_ms()

    def _row_age_ms(self, token: str) -> int:
        """Counts on the test's clock, which the database does not have."""
        now_ms = self._now_ms()
        return now_ms - self._inserted_ms.get(token, now_ms)

    def _use_outboxes(self, used: list[Outbox]) -> None:
        self._outboxes.update((id(one._connect), one) for one in used)

    def _queued(self) -> None:
        if self._is_eager and not self._held:
            self.run()

    def _wait(self, client: Client, ids: list[str], group: str | None,
              timeout: float | None) -> None:
        """Works until the tasks have ended. Raises WaitTimeout."""
        left = list(ids)

        def is_open(id: str) -> bool:
            return bool(self._server.call("OPEN", group or "", id))

        def goes_on() -> bool:
            while left and not is_open(left[-1]):
                left.pop()
            return bool(left)

        self._work(math.inf if timeout is None
                   else self._now_ms() + timeout * 1000, goes_on)
        if goes_on():
            task = client.task_status(left[-1], group=group)
            raise WaitTimeout(
                "task %s has not ended on the test's clock, which is at %s "
                "(testing(now=...) sets its start. A wait without a timeout "
                "moves it at most %d times. time.time() does not follow it, so "
                "let a loop count its rounds): %s"
                % (left[-1], self.now.isoformat(), JUMPS_MAX,
                   task["reason"] or task["status"]),
                list(filter(is_open, left)))


@contextlib.contextmanager
def testing(*, now: datetime | str = "2000-01-01T00:00:00Z",
            eager: bool = False, replay: bool = False) -> Iterator[Testing]:
    """Gives all clients of the process an empty queue in memory instead of
    Redis. `now` sets its clock. With `eager`, queueing runs what is due. With
    `replay`, a workflow runs again from its start after each of its first 100
    steps."""
    t = Testing(now, eager, replay)
    before, testing_switch.active = testing_switch.active, t
    chosen = default_client._chosen
    try:
        own = t.client  # made now, it never reaches Redis
        default_client.set_default_client(chosen or own)
        try:
            yield t
        finally:
            t._stop()
    finally:
        testing_switch.active = before
        default_client.set_default_client(chosen)


testing.__test__ = False  # type: ignore[attr-defined]
