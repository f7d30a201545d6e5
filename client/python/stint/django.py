# SPDX-License-Identifier: MIT
"""The app for Django's INSTALLED_APPS. It names tasks by their modules, and
treats the database connections of a run as Django treats those of a request."""
from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Iterator
from typing import Any

from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django.db import connections, reset_queries

from . import _hooks, _memory, _preload
from ._registry import handlers, registry
from ._run import Run


def _open() -> list[Any]:
    return [one for one in connections.all(initialized_only=True)
            if one.connection is not None]


def _drop(connection: Any) -> None:
    with contextlib.suppress(Exception):  # it may be broken
        connection.close()
    if connection.in_atomic_block:  # it would refuse to connect again
        del connections[connection.alias]


def _close_broken() -> None:
    """The server may have dropped a connection that was kept since the last
    run. Django itself would notice that only by a query that fails."""
    reset_queries()
    for connection in _open():
        connection.close_if_unusable_or_obsolete()
        if connection.connection is not None and not connection.is_usable():
            _drop(connection)


def _close_old(run: Run) -> None:
    for connection in _open():
        # A cancel may have come in the middle of a query.
        if run.is_cancelled() or connection.in_atomic_block:
            _drop(connection)
        else:
            connection.close_if_unusable_or_obsolete()


def _close_all() -> None:
    for connection in _open():
        _drop(connection)


def _close_pools() -> None:
    for connection in connections.all(initialized_only=True):
        if connection.settings_dict.get("OPTIONS", {}).get("pool"):
            connection.close_pool()


@contextlib.contextmanager
def _around_def(run: Run) -> Iterator[None]:
    _close_broken()
    try:
        yield
    finally:
        _close_old(run)


@contextlib.asynccontextmanager
async def _around_async() -> AsyncIterator[None]:
    """Gives the run a thread of its own for the ORM, as a request has."""
    async with ThreadSensitiveContext():
        try:
            yield
        finally:
            await sync_to_async(_close_all)()


def _around(run: Run) -> Any:
    if _memory.active:  # the test owns the connection and its transaction
        return contextlib.nullcontext()
    if handlers[run.function].is_async:
        return _around_async()
    return _around_def(run)


_hooks.arounds.add(_around, first=True)
_preload.before_forks += [_close_all, _close_pools]
if registry.names is None:
    registry.rename("module")
