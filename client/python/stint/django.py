# SPDX-License-Identifier: MIT
"""The app for Django's INSTALLED_APPS. It names tasks by their modules, and
treats the database connections of a run as Django treats those of a request.
`Backend` is the backend for the setting TASKS."""
from __future__ import annotations

import contextlib
import functools
import importlib
import threading
from collections.abc import AsyncIterator, Iterator
from typing import Any

from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django import VERSION, conf
from django.apps import AppConfig
from django.db import connections, reset_queries

from ._connection import testing_switch
from ._django_settings import backends_of_stint
from ._functions.registry import handlers, registry
from ._runs import hooks
from ._runs.run import Run, tag_log_records
from ._worker import preload
from ._workflows.journal.journal import Manner


class StintConfig(AppConfig):  # type: ignore[misc]
    """For INSTALLED_APPS, if another app's name ends with "django", too."""

    name = "stint.django"
    label = "stint"


def __getattr__(name: str) -> Any:
    """Loads the backend at its first use, because Django 5 has no tasks."""
    if name != "Backend":
        raise AttributeError("module %r has no attribute %r" % (__name__, name))
    from ._integrations.django_backend import Backend
    return Backend


def _open() -> list[Any]:
    return [one for one in connections.all(initialized_only=True)
            if one.connection is not None]


def _drop(connection: Any) -> None:
    with contextlib.suppress(Exception):  # it may be broken
        connection.close()
    if connection.in_atomic_block:  # it would refuse to connect again
        del connections[connection.alias]


def _close_if_old(connection: Any) -> None:
    try:
        connection.close_if_unusable_or_obsolete()
    except Exception:  # that is no failure of the run
        _drop(connection)


def _close_broken() -> None:
    """The server may have dropped a connection that was kept since the last
    run. Django itself would notice that only by a query that fails."""
    reset_queries()
    for connection in _open():
        _close_if_old(connection)
        if connection.connection is not None and not connection.is_usable():
            _drop(connection)


def _close_old(run: Run) -> None:
    for connection in _open():
        # A cancel may have come in the middle of a query.
        if run.is_cancelled() or connection.in_atomic_block:
            _drop(connection)
        else:
            _close_if_old(connection)


def _close_all() -> None:
    for connection in _open():
        _drop(connection)


def _close_pools() -> None:
    for connection in connections.all(initialized_only=True):
        if connection.settings_dict.get("OPTIONS", {}).get("pool"):
            connection.close_pool()


def _check_pooled(pool: Any, connection: Any) -> None:
    try:
        pool.check_connection(connection)
    except Exception:
        pool.check()  # all at once: the pool pauses after each that it finds
        raise


def _guard_pools() -> None:
    """Has each of psycopg's pools test a connection before it hands that out.
    CONN_HEALTH_CHECKS would not reach a pool that exists already."""
    for alias, settings in connections.settings.items():
        if settings.get("OPTIONS", {}).get("pool"):
            pool = connections[alias].pool
            if hasattr(pool, "check_connection"):
                pool._check = functools.partial(_check_pooled, pool)


def _close_for_pause() -> bool:
    """Returns False within a transaction, which the pause has to end."""
    if not any(one.in_atomic_block for one in _open()):
        _close_all()
    return not _open()


async def _pause_def(thread: int, own: list[Any], _: Manner) -> bool:
    """Only the function's own thread can close its connections."""
    return all(one.connection is None for one in own) or (
        threading.get_ident() == thread and _close_for_pause())


async def _pause_async(manner: Manner) -> bool:
    return manner.is_async and await sync_to_async(_close_for_pause)()


@contextlib.contextmanager
def _around_def(run: Run) -> Iterator[None]:
    _close_broken()
    if run._warm is not None:
        run._warm.on_pause.append(functools.partial(
            _pause_def, threading.get_ident(), connections.all()))
    try:
        yield
    finally:
        _close_old(run)


@contextlib.asynccontextmanager
async def _around_async(run: Run) -> AsyncIterator[None]:
    """Gives the run a thread of its own for the ORM, as a request has."""
    if run._warm is not None:
        run._warm.on_pause.append(_pause_async)
    async with ThreadSensitiveContext():
        try:
            yield
        finally:
            await sync_to_async(_close_all)()


# ---- Within testing(), runs share the connections of the test ---------------

_of_the_test: list[Any] = []


def _note_test() -> None:
    _of_the_test[:] = connections.all() if testing_switch.active else []


def _adopt(lent: list[Any]) -> None:
    for connection in lent:
        connections[connection.alias] = connection


@contextlib.asynccontextmanager
async def _around_async_in_test() -> AsyncIterator[None]:
    """Lets the ORM's thread see the transaction of the test."""
    async with ThreadSensitiveContext():
        with contextlib.ExitStack() as stack:
            for connection in _of_the_test:
                connection.inc_thread_sharing()
                stack.callback(connection.dec_thread_sharing)
            await sync_to_async(_adopt)(_of_the_test)
            yield


def _around(run: Run) -> Any:
    is_async = handlers[run.function].is_async
    if testing_switch.active:
        return _around_async_in_test() if is_async else contextlib.nullcontext()
    _guard_pools()
    return _around_async(run) if is_async else _around_def(run)


if VERSION >= (6,) and conf.settings.configured and backends_of_stint():
    # That registers the checks.
    importlib.import_module("stint._integrations.django_api")
tag_log_records()  # LOGGING may name the fields before a task is imported
hooks.starts.add(_note_test, first=True)
hooks.arounds.add(_around, first=True)
preload.before_forks += [_close_all, _close_pools]
if registry.names is None:
    registry.rename("module")
