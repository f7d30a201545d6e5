# SPDX-License-Identifier: MIT
"""The relay's connection to a database. Most drivers have no timeout, so the
statements run on a thread that the relay can abandon.

That thread is none of `threading`, because a run would wait for it."""
from __future__ import annotations

import _thread
import asyncio
import contextlib
import importlib
import inspect
import os
import queue
import socket
from collections.abc import Awaitable, Callable
from concurrent import futures
from functools import partial
from typing import Any

from .._base.errors import Error
from .adapters import adapter_of, is_django, is_sqlalchemy, name_of

STATEMENT_S = 5
THREADS_MAX = 4  # of one outbox, with those that still wait for an answer

# Awaits something on the loop of the application, from another thread.
Wait = Callable[[Awaitable[Any]], Any]


def opener_of(connect: Any) -> Callable[[], Any]:
    """Returns the function that gives the relay its connection."""
    if is_django(connect):
        mode = connect.settings_dict["OPTIONS"].get("transaction_mode")
        if connect.vendor == "sqlite" and \
                str(mode).upper() not in ("IMMEDIATE", "EXCLUSIVE"):
            raise ValueError(
                'with SQLite, the outbox needs "transaction_mode": "IMMEDIATE" '
                "in the OPTIONS of the database (Django 5.1). Without it, a "
                "transaction fails if the relay writes between its statements")
        return partial(importlib.import_module("django.db").connections
                       .__getitem__, connect.alias)
    if is_sqlalchemy(connect) and hasattr(connect, "dispose"):
        connect = connect.connect  # of an engine
    if not callable(connect) or hasattr(connect, "cursor"):
        raise TypeError("outbox takes a function that opens a connection, an "
                        "engine, or Django's connection, not %s"
                        % type(connect).__name__)
    opener: Callable[[], Any] = connect
    return opener


def _interrupt(db: Any) -> None:
    """Ends a statement that has no answer, if the driver allows that."""
    with contextlib.suppress(Exception):
        for name in ("connection", "dbapi_connection"):  # Django, SQLAlchemy
            db = getattr(db, name, db)
        with socket.socket(fileno=os.dup(db.fileno())) as line:
            with contextlib.suppress(Exception):
                db.cancel_safe(timeout=STATEMENT_S)
            line.shutdown(socket.SHUT_RDWR)


class Connection:
    """It opens at its first statement, and commits each. Without `threads`, the
    statements run on the caller's thread and have no deadline: a test of Django
    needs its own connection. `threads` gets this connection while its thread
    lives."""

    def __init__(self, open: Callable[[], Any], wait: Wait,
                 threads: set[Connection] | None) -> None:
        self._open, self._wait, self._threads = open, wait, threads
        self._db: Any = None
        self._release: Callable[[], Any] = lambda: None
        self._jobs: queue.SimpleQueue[Callable[[], None] | None] = \
            queue.SimpleQueue()
        #: It belongs to a pool of the application, which needs it back.
        self.is_lent = False
        #: The name by which it reaches its database. A pooler may change that.
        self.name = ""
        if threads is not None:
            if len(threads) >= THREADS_MAX:
                raise Error("the database answers none of %d connections"
                            % len(threads), "TIMEOUT")
            threads.add(self)
            _thread.start_new_thread(self._serve, (threads,))

    def _serve(self, threads: set[Connection]) -> None:
        while job := self._jobs.get():
            job()
        threads.discard(self)

    def _submit(self, fn: Callable[[], Any]) -> futures.Future[Any]:
        done: futures.Future[Any] = futures.Future()

        def job() -> None:
            try:
                done.set_result(fn())
            except BaseException as why:
                done.set_exception(why)

        if self._threads is None:
            job()
        else:
            self._jobs.put(job)
        return done

    def _value(self, value: Any) -> Any:
        async def in_time() -> Any:
            return await asyncio.wait_for(value, STATEMENT_S + 1)

        if not inspect.isawaitable(value):
            return value
        return self._wait(value if self._threads is None else in_time())

    def _enter(self) -> None:
        opened = self._open()
        if hasattr(opened, "__aenter__"):
            self._db, self.is_lent = self._value(opened.__aenter__()), True
            self._release = partial(opened.__aexit__, None, None, None)
        elif hasattr(opened, "__enter__") and not hasattr(opened, "close"):
            self._db, self.is_lent = opened.__enter__(), True
            self._release = partial(opened.__exit__, None, None, None)
        else:
            self._db = db = self._value(opened)
            self.is_lent = is_sqlalchemy(db) or is_django(db) and bool(
                db.settings_dict["OPTIONS"].get("pool"))
            if hasattr(db, "close") and not self._is_of_a_test():
                self._release = db.close

    def _is_of_a_test(self) -> bool:
        return is_django(self._db) and self._db.in_atomic_block

    def _execute(self, sql: str, params: list[str]) -> Any:
        if self._db is None:
            self._enter()
            self.name = name_of(self._db)
        rows = self._value(adapter_of(self._db)(sql, params))
        if hasattr(self._db, "commit") and not self._is_of_a_test():
            self._value(self._db.commit())
        return rows

    def execute(self, sql: str, params: list[str]) -> Any:
        done = self._submit(partial(self._execute, sql, params))
        if not futures.wait([done], STATEMENT_S).done:
            _thread.start_new_thread(_interrupt, (self._db,))
            raise Error("the database has not answered for %g seconds"
                        % STATEMENT_S, "TIMEOUT")
        return done.result()

    def _leave(self, has_failed: bool) -> None:
        db = self._db.connection if is_django(self._db) else self._db
        ends = [getattr(db, name)
                for name in ("invalidate", "terminate", "close")
                if has_failed and hasattr(db, name)]
        for end in (*ends[:1], self._release):
            with contextlib.suppress(Exception):
                self._value(end())

    def close(self, has_failed: bool = False) -> None:
        """A connection that has failed does not go back to its pool. It may
        lead to a server that has become a standby."""
        done = self._submit(partial(self._leave, has_failed))
        self._jobs.put(None)
        futures.wait([done], 0 if has_failed else STATEMENT_S)
