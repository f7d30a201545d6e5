# SPDX-License-Identifier: MIT
"""Lets workers relay a database: declares the relay as a schedule, opens the
connection for each of its runs, and makes it due after a commit.

Its threads are not those of `threading`, because a run would wait for these."""
from __future__ import annotations

import _thread
import asyncio
import contextlib
import inspect
import logging
import os
import threading
import time
from collections.abc import Awaitable
from datetime import timedelta
from typing import Any

from .._base.errors import Error, StateError
from .._base.ids import RELAY
from .._base.own_threads import to_own_thread
from .._client.default_client import default_client
from .._connection import testing_switch
from .._functions.registry import Handler, registry
from .._queueing.options import defaults_read
from .._runs.run import current_run
from .adapters import Execute, adapter_of, opener_of
from .relay import Relay, database_of

CHECK_S = 10  # how often a worker looks whether Redis still has the schedule
WAKE_S = 0.01  # from one try to wake the relay to the next
WAKE_TRIES = 10
# The relay goes before all other tasks, and no failure ends it.
_SCHEDULE: dict[str, Any] = {
    "repeats": 0, "priority": 100, "immediate": True, "retry_failed": -1,
    "retry_delay": 1, "retry_backoff": 2, "retry_max_delay": 10,
    "max_crashes": -1}

_log = logging.getLogger("stint")
outboxes: dict[str, Outbox] = {}  # by their groups


async def _awaited(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value


def _commit(db: Any) -> Any:
    return db.commit() if hasattr(db, "commit") else None


class Outbox:
    """A database that workers relay. `outbox()` makes it."""

    def __init__(self, connect: Any, group: str, period: float | timedelta
                 ) -> None:
        self._options = defaults_read({"group": group, "period": period})
        self._open, self._group = opener_of(connect), group
        self._database: str | None = None
        self._bells: dict[int, threading.Event] = {}  # by process

    def wake(self) -> None:
        """Tries to run the relay at once, without waiting for Redis. Call it
        after a commit. With Django and with a session of SQLAlchemy, `delay_in`
        does that for you."""
        if testing_switch.active:
            testing_switch.active._rows_committed()
            return
        new = threading.Event()
        bell = self._bells.setdefault(os.getpid(), new)
        bell.set()
        if bell is new:
            with contextlib.suppress(RuntimeError):  # The program is ending.
                _thread.start_new_thread(self._ring, (bell,))

    def _ring(self, bell: threading.Event) -> None:
        while bell.wait():
            for _ in range(WAKE_TRIES):
                bell.clear()
                is_busy = self._make_due()
                time.sleep(WAKE_S)
                if not is_busy:
                    break

    def _make_due(self) -> bool:
        """Returns True if a run goes on, which may have missed the commit."""
        try:
            link = default_client()._link
            with link.deadline.call():
                link.call("run_now", link.route(self._group, RELAY), RELAY)
        except Error as why:  # The relay runs by itself, too.
            return isinstance(why, StateError) and "RUNNING" in str(why)
        return False

    def _declare(self, is_known: bool) -> None:
        client = default_client()
        with client._link.deadline.call():
            client._link.refresh(self._group)
            if is_known and "+" in client._link.look(
                    self._group, [RELAY]).get(RELAY, ()):
                return
        client.schedule(RELAY, RELAY, **_SCHEDULE, **self._options)

    def _keep_declared(self) -> None:
        is_known = False
        while True:
            try:
                self._declare(is_known)
                is_known = True
            except Error as why:
                if not is_known:
                    _log.warning(
                        "the relay of the outbox is declared later: %s", why)
            time.sleep(CHECK_S)
            if not registry.is_served:
                return

    def _send(self, execute: Execute) -> None:
        self._database = self._database or database_of(execute)
        relay = Relay(default_client(), execute, self._database)
        while relay.run(self._group, RELAY):
            if not testing_switch.active:
                self.wake()
                return

    def _relay(self) -> Awaitable[None] | None:
        """Does one run. With a driver for asyncio, the caller awaits that."""
        opened = self._open()
        if inspect.isawaitable(opened) or hasattr(opened, "__aenter__") or \
                inspect.iscoroutinefunction(opened):
            return self._relay_async(opened)
        if hasattr(opened, "close"):
            opened = contextlib.closing(opened)
        elif not hasattr(opened, "__enter__"):
            opened = contextlib.nullcontext(opened)
        with opened as db:
            adapter = adapter_of(db)

            def execute(sql: str, params: list[str]) -> Any:
                rows = adapter(sql, params)
                _commit(db)
                return rows

            self._send(execute)
        return None

    async def _relay_async(self, opened: Any) -> None:
        """The statements run on this loop, to which the connection belongs."""
        async with contextlib.AsyncExitStack() as stack:
            if hasattr(opened, "__aenter__"):
                db = await stack.enter_async_context(opened)
            elif hasattr(db := await _awaited(opened), "close"):
                stack.push_async_callback(lambda: _awaited(db.close()))
            adapter, loop = adapter_of(db), asyncio.get_running_loop()

            async def execute(sql: str, params: list[str]) -> Any:
                rows = await _awaited(adapter(sql, params))
                await _awaited(_commit(db))
                return rows

            await to_own_thread(self._send, lambda *statement: (
                asyncio.run_coroutine_threadsafe(execute(*statement), loop)
                .result()))


def _run() -> Any:
    group = current_run().group
    if group not in outboxes:
        raise LookupError("this worker has no outbox for the group " + group)
    return outboxes[group]._relay()


def wake_all() -> None:
    for one in outboxes.values():
        one.wake()


def declare_all() -> None:
    """A process that is about to run tasks calls this."""
    for one in outboxes.values() if RELAY in registry.handlers else ():
        _thread.start_new_thread(one._keep_declared, ())


def outbox(connect: Any, *, group: str = "main",
           period: float | timedelta = 1) -> Outbox:
    """Lets workers queue the tasks that `delay_in` inserts into a database.
    Call it in the module of the tasks. The workers of `group` then relay the
    table every `period` seconds. A group has one outbox.

    `connect` is Django's `connection`, an engine of SQLAlchemy, or a function
    that returns a new connection, which the relay closes. That function may
    also return a context manager that lends one, as `pool.connection` and
    `pool.acquire` do."""
    made = Outbox(connect, group, period)
    if group in outboxes and "STINT_WORKER" in os.environ:
        _log.warning("outbox() is called twice for the group %s, and only the "
                     "last call counts. Give each database a group", group)
    outboxes[group] = made
    if RELAY not in registry.handlers:
        handler = Handler(_run, name=RELAY, polls=False, collects=False,
                          retry_on=None, settings={"module": RELAY})
        handler.public, handler.origin.file = _run, None
        registry.add(handler)
    return made
