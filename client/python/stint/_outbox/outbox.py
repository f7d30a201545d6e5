# SPDX-License-Identifier: MIT
"""The databases that workers relay, and how a commit wakes their relays."""
from __future__ import annotations

import _thread
import contextlib
import os
import threading
import time
from typing import Any

from .._base import check_mode
from .._base.errors import Error
from .._base.time import Span, in_seconds
from .._client.default_client import default_client
from .._connection import testing_switch
from .._queueing.options import defaults_read
from .adapters import adapter_of, address_of, is_sqlalchemy
from .connection import Connection, Wait, opener_of
from .duty import Duty
from .relay import Relay

WAKE_S = 0.01  # from one call that wakes the relay to the next

outboxes: list[Outbox] = []
_bells: dict[tuple[int, str], threading.Event] = {}  # by process and group


def _ring(bell: threading.Event, group: str) -> None:
    while bell.wait():
        bell.clear()
        with contextlib.suppress(Error):  # The relay runs by itself, too.
            link = default_client()._link
            with link.deadline.call():
                link.call("change_outbox", group, "wake")
        time.sleep(WAKE_S)


class Outbox:
    """A database that workers relay. `outbox()` makes it."""

    def __init__(self, connect: Any, group: str, period: Span) -> None:
        defaults_read({"group": group, "period": period})
        self._connect, self._open = connect, opener_of(connect)
        self._group = group
        self._period_s = float(in_seconds(period))

    def wake(self) -> None:
        """Has the relay look for rows at once, without waiting for Redis. Call
        it after a commit. With Django and with a session of SQLAlchemy,
        `delay_in` does that for you."""
        if testing_switch.active:
            testing_switch.active._use_outboxes([self])
            testing_switch.active._queued()
            return
        new = threading.Event()
        bell = _bells.setdefault((os.getpid(), self._group), new)
        bell.set()
        if bell is new:  # A run would wait for a thread of `threading`.
            with contextlib.suppress(RuntimeError):  # The program is ending.
                _thread.start_new_thread(_ring, (bell, self._group))

    def _relay(self, wait: Wait) -> None:
        """Makes one pass on this thread, without a lease."""
        connection = Connection(self._open, wait, None)
        with contextlib.closing(connection):
            relay = Relay(connection.execute, lambda _: None)
            relay.identify()
            relay.run(default_client())


def wake_all() -> None:
    if testing_switch.active:  # It knows which of them the test has used.
        testing_switch.active._queued()
        return
    for one in outboxes:
        one.wake()


def relayed_check(db: Any) -> None:
    """Refuses a database that is none of the outboxes, if that can be known.
    Only names count, since a pooler gives a database a second address."""
    kind, name, _ = address_of(db)
    known = [address_of(one._connect)[:2] for one in outboxes]
    if kind and known and (kind, name) not in known and all(
            other == kind for other, _ in known):
        raise ValueError(
            "no worker relays the database %s, so its task would never run. "
            "Pass it to stint.outbox(), too" % name)


def _of_test_bind(bind: Any, is_shared: bool) -> Outbox:
    """A session may have joined a transaction that the test never commits."""
    made = Outbox(bind.engine, "main", 1)
    if is_shared and bind is not bind.engine:
        made._connect = bind
        made._open = lambda: (adapter_of(bind) if bind.in_transaction()
                              else bind.engine.connect())
    return made


def outboxes_in_test(db: Any, target: Any) -> list[Outbox]:
    """Returns what a test relays for a row that `db` inserts into `target`. A
    test of SQLAlchemy brings an engine or a connection of its own, and one of
    Django may use only some of the databases."""
    if outboxes and is_sqlalchemy(target) and not target.dialect.is_async:
        return [_of_test_bind(target, is_shared=db is not target)]
    relayed_check(target)
    address = address_of(target)
    return [one for one in outboxes if address[0] and
            address_of(one._connect) == address] or outboxes


def duties_start(wait: Wait) -> list[Duty]:
    """A process that is about to run tasks calls this."""
    return [Duty(one._open, wait, one._group, one._period_s)
            for one in outboxes if not check_mode.is_on]


def outbox(connect: Any, *, group: str = "main",
           period: Span = 1) -> Outbox:
    """Lets workers queue the tasks that `delay_in` inserts into a database.
    Call it in the module of the tasks, once for each database. One of the
    workers that load it relays the table every `period` seconds. `doctor` and
    the metrics show the outbox under `group`.

    `connect` is Django's `connection`, an engine of SQLAlchemy, or a function
    that returns a new connection, which the relay closes. That function may
    also return a context manager that lends one, as `pool.connection` and
    `pool.acquire` do."""
    made = Outbox(connect, group, period)
    outboxes[:] = [one for one in outboxes if one._connect != connect] + [made]
    return made
