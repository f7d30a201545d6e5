# SPDX-License-Identifier: MIT
"""What a process of a worker does for one outbox: it asks for the lease of the
database (lua/features/outbox/relays.lua), and makes passes while it has that.
lib/outbox/duty.js does the same in Node.js."""
from __future__ import annotations

import _thread
import contextlib
import logging
import os
import threading
import time
from collections.abc import Callable
from typing import Any

from .._base.errors import Error
from .._base.ids import RELAY
from .._client.default_client import default_client
from .._control.wait import Watch
from .._runs.outcome import clean
from .connection import Connection, Wait
from .notices import note_relay
from .relay import Relay

TURN_S = 1  # from one call for the lease to the next
REST_S = 0.01  # between two passes, at least
RETRY_MAX_S = 5
START_S = 5  # for which a process that starts waits for its first pass
LEAVE_S = 2  # for which a process that ends lets its pass go on

_log = logging.getLogger("stint")


class _LeaseLost(Exception):
    """Another process relays the database, or the relay is paused."""


class Duty:
    def __init__(self, open: Callable[[], Any], wait: Wait, group: str,
                 period_s: float) -> None:
        self._open, self._wait = open, wait
        self._group, self._period_s = group, period_s
        self._holder, self._database = os.urandom(8).hex(), "unknown"
        self._connection: Connection | None = None
        self._names: set[str] = set()  # of the database
        self._threads: set[Connection] = set()
        self._relay = Relay(self._execute, self._renew)
        # By time.monotonic(): the last call for the lease, when the next pass
        # is due, and before when it must not begin.
        self._told = self._due = self._rested = 0.0
        self._is_migrated = self._is_sending = False
        self._is_leaving = self._has_left = False
        self._start_due = time.monotonic() + START_S
        self._has_begun = threading.Event()
        self._at_work = threading.Lock()
        self._at_work.acquire()
        _thread.start_new_thread(self._run, ())

    def _tell(self, step: str, *more: object) -> str:
        if self._has_left and step != "leave":
            raise _LeaseLost
        link, self._told = default_client()._link, time.monotonic()
        with link.deadline.call():
            link.register(self._group)
            return str(link.call("relay_outbox", self._group, self._database,
                                 self._holder, step, *more)[1])

    def _renew(self, at_once: bool) -> None:
        if self._is_sending and (
                at_once or time.monotonic() > self._told + TURN_S) and \
                self._tell("hold") != "YOURS":
            raise _LeaseLost

    def _execute(self, sql: str, params: list[str]) -> Any:
        assert self._connection is not None
        return self._connection.execute(sql, params)

    def _connect(self) -> None:
        """A new connection may lead to another server."""
        if self._connection is None:
            self._connection = Connection(self._open, self._wait, self._threads)
            self._database = self._relay.identify()
            self._names = {self._relay.name, self._connection.name}

    def _disconnect(self, has_failed: bool = False) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            connection.close(has_failed)

    def _migrate(self) -> bool:
        """Deletes the schedule in which 0.3.0 has relayed, and keeps its pause.
        Returns False while a lost worker still holds it."""
        client, group = default_client(), self._group
        with client._link.deadline.call():
            client._link.refresh(group)
            if "+" not in client._link.look(group, [RELAY]).get(RELAY, ()):
                return True
        old = client.task_status(RELAY, group=group)
        if old["disabled"]:
            with client._link.deadline.call():
                client._link.call("change_outbox", group, "pause")
        if old["status"] in ("ASSIGNED", "RUNNING"):
            return False
        client.delete_task(RELAY, group=group)
        return True

    def _pass(self) -> bool:
        """Returns False if a row needs a key that this process lacks. A relay
        that must not send still counts the rows."""
        self._connect()
        begun, busy_s, fault = time.monotonic(), 0.0, ""
        self._is_migrated = self._is_migrated or self._migrate()
        verdict = self._tell("hold")
        if verdict == "OTHER":
            raise _LeaseLost
        if verdict == "YOURS":
            self._is_sending = True
            try:
                busy_s, fault = self._relay.run(default_client())
            finally:
                self._is_sending = False
        age_ms, refused, keys = self._relay.count()
        self._tell("note", fault, age_ms, refused,
                   round(self._period_s * 1000), keys)
        # Passes that find nothing take at most half of the time.
        now = time.monotonic()
        self._rested = now + max(REST_S, now - begun - busy_s)
        self._due = begun + self._period_s
        return not fault

    def _turn(self) -> bool:
        """Returns True if this process has the lease."""
        if self._database == "unknown":
            self._connect()
        for name in self._names:
            note_relay(name)
        if time.monotonic() >= self._told + TURN_S and \
                self._tell("hold") == "OTHER":
            self._disconnect()
            self._due = self._told = 0
            return False
        stays = time.monotonic() < max(self._due, self._rested) or self._pass()
        if not stays:  # Another process may have the key.
            self._tell("leave")
            self._due = self._told = 0
        if self._connection is not None and self._connection.is_lent:
            self._disconnect()
        return stays

    def _await_commit(self) -> None:
        """Sleeps until the next turn, or until somebody wakes the relay."""
        link, now = default_client()._link, time.monotonic()
        if now < self._rested:
            time.sleep(min(self._rested - now, TURN_S))
            return
        seconds = max(0.002, min(self._due, self._told + TURN_S) - now)
        if not Watch(link).may_block():
            time.sleep(seconds)
            return
        key = "%s:inbox:outbox.%s" % (link.caller.key(self._group),
                                      self._database)
        with link.deadline.call():
            link.deadline.block_s = seconds = min(seconds, Watch(link)._block_s)
            try:
                if link.caller.command("BZPOPMIN", key, "%.3f" % seconds):
                    self._due = 0
            except Exception:  # The next call for the lease tells why.
                time.sleep(seconds)
            finally:
                link.deadline.block_s = 0

    def _fail(self, why: BaseException, last_text: str) -> str:
        """Gives up the lease: another process may reach the database."""
        text = clean(str(why).strip() or type(why).__name__, 1000)
        self._disconnect(has_failed=True)
        if text != last_text and not self._is_leaving:
            _log.warning("the relay of the outbox has failed: %s", text)
        with contextlib.suppress(Error, _LeaseLost):
            self._tell("fail", text)
        self._due = self._told = 0
        return text

    def _run(self) -> None:
        retry_s, text = TURN_S, ""
        while True:
            pause_s = 0.0
            try:
                pause_s = 0 if self._turn() else max(
                    TURN_S, self._rested - time.monotonic())
                retry_s, text = TURN_S, ""
            except _LeaseLost:
                self._told = 0
            except BaseException as why:  # A cancelled await is no Exception.
                text = self._fail(why, text)
                pause_s, retry_s = retry_s, min(2 * retry_s, RETRY_MAX_S)
            self._has_begun.set()
            self._at_work.release()
            if pause_s:
                time.sleep(pause_s)
            elif not self._is_leaving:
                self._await_commit()
            if self._is_leaving or not self._at_work.acquire(blocking=False):
                self._disconnect()
                return

    def begin(self) -> None:
        """Waits for the first pass, so that a worker that drains its groups
        finds the tasks of the rows."""
        self._has_begun.wait(self._start_due - time.monotonic())

    def leave(self) -> None:
        """Ends the duty, so that another process takes over at once. Even a
        process that lives for one task makes a pass."""
        self._is_leaving = True
        self._at_work.acquire(timeout=LEAVE_S)
        self._has_left = True
        if self._database != "unknown":
            with contextlib.suppress(Error):
                deadline = default_client()._link.deadline
                with deadline.call(max(0, deadline.timeout_s - TURN_S)):
                    self._tell("leave")
