# SPDX-License-Identifier: MIT
"""Runs one statement over the application's own driver, through its public
interface. Nothing here imports a driver that the application has not."""
from __future__ import annotations

import contextlib
import importlib
import inspect
import itertools
import re
import sys
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

# Takes a statement with a ? for each parameter, and the parameters. Returns the
# rows, or an awaitable of them.
Execute = Callable[[str, list[str]], Any]


def _packages(db: object) -> list[str]:
    return [one.__module__.partition(".")[0] for one in type(db).__mro__]


def is_django(db: object) -> bool:
    return "django" in _packages(db)


def _numbered(sql: str, prefix: str) -> str:
    numbers = itertools.count(1)
    return re.sub(r"\?", lambda _: "%s%d" % (prefix, next(numbers)), sql)


def _db_api(db: Any, sql: str, params: list[str]) -> Any:
    if not any(getattr(sys.modules.get(name), "paramstyle", "") == "qmark"
               for name in _packages(db)):
        sql = sql.replace("?", "%s")
    with contextlib.closing(db.cursor()) as cursor:
        cursor.execute(sql, params)
        return cursor.fetchall() if cursor.description else []


async def _async_psycopg(db: Any, sql: str, params: list[str]) -> Any:
    cursor = await db.execute(sql.replace("?", "%s"), params)
    return await cursor.fetchall() if cursor.description else []


async def _asyncpg(db: Any, sql: str, params: list[str]) -> Any:
    return await db.fetch(_numbered(sql, "$"), *params)


def _sqlalchemy(db: Any, sql: str, params: list[str]) -> Any:
    result = db.execute(sys.modules["sqlalchemy"].text(_numbered(sql, ":p")),
                        {"p%d" % i: one for i, one in enumerate(params, 1)})
    return result.all() if result.returns_rows else []


async def _async_sqlalchemy(db: Any, sql: str, params: list[str]) -> Any:
    return await db.run_sync(_sqlalchemy, sql, params)


def _unscoped(db: Any) -> Any:
    """Returns the session for which a scoped_session stands."""
    return db() if hasattr(db, "session_factory") else db


def adapter_of(db: Any) -> Execute:
    packages = _packages(db)
    if "sqlalchemy" in packages and hasattr(db, "execute"):
        db = _unscoped(db)
        return partial(_async_sqlalchemy if hasattr(db, "run_sync")
                       else _sqlalchemy, db)
    if "asyncpg" in packages and hasattr(db, "fetch"):
        return partial(_asyncpg, db)
    if hasattr(db, "cursor"):
        is_async = inspect.iscoroutinefunction(getattr(db, "execute", None))
        return partial(_async_psycopg if is_async else _db_api, db)
    if callable(db) and "sqlalchemy" not in packages:
        adapter: Execute = db
        return adapter
    raise TypeError("the outbox takes a connection, a session or an adapter, "
                    "not %s" % type(db).__name__)


def after_commit(db: Any, wake: Callable[[], None]) -> None:
    """Calls `wake` when the transaction has ended, if the driver tells that."""
    if is_django(db):
        if db.in_atomic_block or db.get_autocommit():
            db.on_commit(wake)
    elif "sqlalchemy" in _packages(db) and hasattr(db, "flush"):  # a session
        session = getattr(db := _unscoped(db), "sync_session", db)
        if "stint.wake" not in session.info:
            sys.modules["sqlalchemy"].event.listen(
                session, "after_transaction_end", _session_ended)
        session.info["stint.wake"] = wake


def _session_ended(session: Any, transaction: Any) -> None:
    if transaction.parent is None and (wake := session.info["stint.wake"]):
        session.info["stint.wake"] = None
        wake()


@contextlib.contextmanager
def _django_lent(db: Any) -> Iterator[Execute]:
    """Treats this thread's connection as Django does in a request. In a test,
    it has the test's transaction."""
    db = importlib.import_module("django.db").connections[db.alias]
    try:
        yield adapter_of(db)
    finally:
        if not db.in_atomic_block:
            db.close_if_unusable_or_obsolete()


def opener_of(connect: Any) -> Callable[[], Any]:
    """Returns the function that gives the relay its connection."""
    if is_django(connect):
        return partial(_django_lent, connect)
    if "sqlalchemy" in _packages(connect) and hasattr(connect, "dispose"):
        connect = connect.connect  # of an engine
    if not callable(connect) or hasattr(connect, "cursor"):
        raise TypeError("outbox takes a function that opens a connection, an "
                        "engine, or Django's connection, not %s"
                        % type(connect).__name__)
    opener: Callable[[], Any] = connect
    return opener
