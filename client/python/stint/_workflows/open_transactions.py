# SPDX-License-Identifier: MIT
"""Finds a transaction that a step leaves open. Its writes are lost when the run
ends, or another step commits them. Only warnings depend on this."""
from __future__ import annotations

import contextlib
import importlib
import re
import sys
from collections.abc import Sequence
from functools import cache
from typing import Any
from weakref import WeakKeyDictionary, WeakSet, ref

from .._runs.run import owner

_WRITE = re.compile(r"\s*(insert|update|delete)\b", re.IGNORECASE)


def has_transaction(objects: Sequence[Any]) -> bool:
    """Tells whether the workflow shares a connection or a session with the step
    that has an open transaction, as those of SQLAlchemy and sqlite3 tell."""
    for shared in objects:
        if hasattr(type(shared), "in_transaction"):
            with contextlib.suppress(Exception):  # It may be closed.
                is_open = shared.in_transaction
                if (is_open() if callable(is_open) else is_open) is True:
                    return True
    return False


class Sessions:
    """The sessions of SQLAlchemy that a run has used, wherever it has them
    from. A global one stays in a transaction after each query, so only writes
    count."""

    def __init__(self) -> None:
        self.used: WeakSet[Any] = WeakSet()
        #: For each of their connections, a reference to its transaction.
        self.begun: WeakKeyDictionary[Any, ref[Any]] = WeakKeyDictionary()
        self.written: WeakSet[Any] = WeakSet()  # among those transactions

    def have_writes(self) -> bool:
        """Tells whether any has changes that it has not committed."""
        try:
            return (any(one.is_active for one in self.written) or any(
                one.new or one.dirty or one.deleted for one in self.used))
        except RuntimeError:  # Another thread changes them.
            return False


def _note_use(session: Any, *_: Any) -> Sessions | None:
    flow = (run := owner()) and run._flow
    if not flow:
        return None
    sessions = flow.sessions = flow.sessions or Sessions()
    sessions.used.add(session)
    return sessions


def _note_flush(session: Any, *_: Any) -> None:
    """Its transaction may have begun before the workflow's first step."""
    if sessions := _note_use(session):
        sessions.written.add(session.get_transaction())


def _note_statement(connection: Any, _cursor: Any, text: str, *_: Any) -> None:
    sessions = (run := owner()) and run._flow and run._flow.sessions
    begun = sessions and _WRITE.match(text) and sessions.begun.get(connection)
    if sessions and begun and (transaction := begun()):
        sessions.written.add(transaction)


def _note_begin(session: Any, _transaction: Any, connection: Any) -> None:
    """Listens to this connection alone, so that other code stays as fast."""
    if sessions := _note_use(session):
        sessions.begun[connection] = ref(session.get_transaction())
        event = sys.modules["sqlalchemy.event"]
        listener = connection, "after_cursor_execute", _note_statement
        if not event.contains(*listener):
            event.listen(*listener)


@cache
def _listen() -> None:
    kind = importlib.import_module("sqlalchemy.orm").Session
    if hasattr(kind, "get_transaction"):  # from version 1.4 on
        event = sys.modules["sqlalchemy.event"]
        event.listen(kind, "after_attach", _note_use)
        event.listen(kind, "after_begin", _note_begin)
        event.listen(kind, "after_flush", _note_flush)


def watch_sessions() -> None:
    """Lets each workflow get its `sessions`, if the program uses SQLAlchemy."""
    if "sqlalchemy.orm" in sys.modules:
        _listen()
