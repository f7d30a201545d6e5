# SPDX-License-Identifier: MIT
"""Inserts a task into the outbox, in the application's transaction."""
from __future__ import annotations

import contextlib
import importlib
import inspect
from collections.abc import Iterator, Mapping
from typing import Any

from .._base import check_mode
from .._client.job import Job
from .._connection import testing_switch
from .._runs import tracing
from . import adapters, notices, rows
from .outbox import outboxes_in_test, relayed_check, wake_all


@contextlib.contextmanager
def _inserting(db: Any, options: Mapping[str, Any]
               ) -> Iterator[tuple[Job[Any], Any]]:
    """Yields the job, and the result of the statement, which may be awaited."""
    if check_mode.is_on:
        t, token, _ = rows.row_write(options)
        yield Job._of_row(t.id, t.group, token), None
        return
    target, execute = adapters.inserter_of(db)
    if test := testing_switch.active:
        test._use_outboxes(outboxes_in_test(db, target))
    else:
        relayed_check(target)
    with tracing.sending((options,)) as (traced,):
        t, token, text = rows.row_write(traced)
        yield Job._of_row(t.id, t.group, token), execute(token, text)
    if test:
        test._note_row(token)
    else:
        notices.note_row(adapters.name_of(target))
    adapters.after_commit(db, wake_all)


def insert(db: Any, options: Mapping[str, Any], instead: str) -> Job[Any]:
    """`instead` names the call for a connection of asyncio."""
    with _inserting(db, options) as (job, result):
        if inspect.isawaitable(result):
            getattr(result, "close", bool)()
            raise TypeError("this connection is for asyncio: write "
                            "await %s(...)" % instead)
    return job


async def ainsert(db: Any, options: Mapping[str, Any]) -> Job[Any]:
    if adapters.is_django(db):  # Its thread has the request's connection.
        alias, all = db.alias, importlib.import_module("django.db").connections
        sync_to_async = importlib.import_module("asgiref.sync").sync_to_async
        job: Job[Any] = await sync_to_async(
            lambda: insert(all[alias], options, ""))()
        return job
    with _inserting(db, options) as (job, result):
        if inspect.isawaitable(result):
            await result
    return job
