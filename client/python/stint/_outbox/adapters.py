# SPDX-License-Identifier: MIT
"""Runs one statement over the application's own driver, through its public
interface. Nothing here imports a driver that the application has not."""
from __future__ import annotations

import contextlib
import inspect
import itertools
import os
import re
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from .statements import INSERT

# Takes a statement with a ? for each parameter, and the parameters. Returns the
# rows, or an awaitable of them.
Execute = Callable[[str, list[str]], Any]


def _packages(db: object) -> list[str]:
    return [one.__module__.partition(".")[0] for one in type(db).__mro__]


def is_django(db: object) -> bool:
    return "django" in _packages(db)


def is_sqlalchemy(db: object) -> bool:
    return "sqlalchemy" in _packages(db)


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


def _bind_of(session: Any, statement: Any) -> Any:
    """Returns the engine or connection to which a session sends the statement.
    Raises ValueError if the session's data may go to another database."""
    sqlalchemy, binds = sys.modules["sqlalchemy"], []
    with contextlib.suppress(sqlalchemy.exc.UnboundExecutionError):
        binds.append(session.get_bind(clause=statement))
    # Before 2.1, SQLAlchemy does not show the binds of a session.
    binds += getattr(session, "binds", None) and session.binds.values() or \
        getattr(session, "_Session__binds", {}).values()
    if type(session).get_bind is not sqlalchemy.orm.Session.get_bind:
        binds += [session.get_bind(sqlalchemy.inspect(model), clause=statement)
                  for model in {type(one) for one in session}]
    if len({bind.engine for bind in binds}) != 1:
        raise ValueError(
            "this session has no single database, so the task might not commit "
            "with its data. Pass the connection of that data: "
            'session.connection(bind_arguments={"mapper": Order})')
    return binds[0]


def inserter_of(db: Any) -> tuple[Any, Callable[[str, str], Any]]:
    """Returns what leads to the database, and the function that inserts a token
    and a task. A session routes a statement by its kind, so it gets no text."""
    execute = adapter_of(db)
    if not is_sqlalchemy(db):
        return db, lambda *row: execute(INSERT, [*row])
    db, sqlalchemy = _unscoped(db), sys.modules["sqlalchemy"]
    statement = sqlalchemy.table("stint_outbox", sqlalchemy.column("token"),
                                 sqlalchemy.column("task")).insert()
    target, how = db, {}
    if hasattr(db, "flush"):
        target = _bind_of(getattr(db, "sync_session", db), statement)
        how = {"bind_arguments": {"bind": target}}
    return target, lambda token, task: db.execute(
        statement.values(token=token, task=task), **how)


def address_of(db: Any) -> tuple[str, str, str]:
    """Returns the package of a connection or an engine, and the name and the
    server of its database, as its settings have them. The name of a file is its
    path. All are empty if it does not tell."""
    if is_django(db):
        kind, is_file = "django", db.vendor == "sqlite"
        host, port, name = map(db.settings_dict.get, ("HOST", "PORT", "NAME"))
    elif is_sqlalchemy(db) and hasattr(db, "engine"):
        url = db.engine.url
        kind, is_file = "sqlalchemy", url.get_backend_name() == "sqlite"
        host, port, name = url.host, url.port, url.database
    else:
        return "", "", ""
    if not name:
        return "", "", ""
    return kind, os.path.abspath(name) if is_file else name, f"{host}:{port}"


def name_of(db: Any) -> str:
    """Returns the name of a connection's database, if its driver shows that
    without a statement, or else ""."""
    with contextlib.suppress(Exception):
        name = (address_of(db)[1]
                or getattr(getattr(db, "info", None), "dbname", None)  # psycopg
                or getattr(db, "db", ""))  # PyMySQL
        name = name.decode() if isinstance(name, bytes) else name
        if isinstance(name, str):
            return os.path.realpath(name) if os.path.isabs(name) else name
    return ""


def after_commit(db: Any, wake: Callable[[], None]) -> None:
    """Calls `wake` when the transaction has ended, if the driver tells that."""
    if is_django(db):
        if db.in_atomic_block or db.get_autocommit():
            db.on_commit(wake)
    elif is_sqlalchemy(db) and hasattr(db, "flush"):  # a session
        session = getattr(db := _unscoped(db), "sync_session", db)
        if "stint.wake" not in session.info:
            sys.modules["sqlalchemy"].event.listen(
                session, "after_transaction_end", _session_ended)
        session.info["stint.wake"] = wake


def _session_ended(session: Any, transaction: Any) -> None:
    if transaction.parent is None and (wake := session.info["stint.wake"]):
        session.info["stint.wake"] = None
        wake()
