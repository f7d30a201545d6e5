# SPDX-License-Identifier: MIT
"""Makes a call of the blocking client under asyncio, while the loop goes on."""
from __future__ import annotations

import asyncio
import importlib
import time
import weakref
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from .._base import check_mode
from .._base.errors import Error
from .._connection import call_order, open as _open, testing_switch
from .._connection.aio_wire import (ClusterWire, FiberDeadline, SentinelWire,
                                    Wire)
from .._queueing.encryption import keys_load
from .._queueing.record import Form, Task
from .._queueing.send import resume
from .._queueing.send_together import Gatherer
from .._runs import tracing
from .._runs.hooks import hooked
from .client import Client as _Sync, Duplicate, _ids_told

T = TypeVar("T")

_WIRES = {"sentinel": SentinelWire, "cluster": ClusterWire}
_twins: weakref.WeakKeyDictionary[_Sync, _Sync] = weakref.WeakKeyDictionary()


def _twin(client: _Sync) -> _Sync | None:
    """Returns a client for fibers with the same URL; None if it has no URL."""
    link, twin = client._link, _twins.get(client)
    if twin is None and link.url is not None:
        try:
            importlib.import_module("redis.asyncio")
        except ImportError:
            raise Error("asyncio needs redis-py 4.2", "SYSTEM") from None
        deadline = FiberDeadline(link.deadline.timeout_s)
        wire = _WIRES.get(link.url.kind, Wire)(link.url, deadline)
        twin = _twins[client] = _Sync(_open.Opened(
            wire, True, False, link.caller.namespace, link.url.shown, link.url,
            deadline))
        twin._link.caller.library = link.caller.library
        twin._link.is_cluster = link.is_cluster
    return twin


def _for_fibers(client: _Sync) -> _Sync | None:
    """Returns None if calls need a thread."""
    twin = client if isinstance(client._link.redis, Wire) else _twin(client)
    # A test runs tasks within the call.
    return None if testing_switch.active else twin


async def call(client: _Sync, fn: Callable[[_Sync], T]) -> T:
    """Calls fn with a client like this one, while the loop goes on. A blocking
    connection that a user passed in needs a thread."""
    twin = _for_fibers(client)
    if twin is None:
        return await asyncio.to_thread(fn, client)
    return await call_order.run(twin._link, lambda: fn(twin))


async def queue(client: _Sync, options: Mapping[str, Any],
                duplicate: Duplicate | None = None, form: Form | None = None,
                on_form: Callable[[Task], None] | None = None) -> str:
    """Queues one task. A simple one goes with others of the same moment. Pass
    the form of an earlier task as to Task. Without one, on_form may get the
    task that has a new form."""
    twin = _for_fibers(client)
    if twin is None:
        return await call(client, lambda c: c.queue_tasks(
            [options], duplicate=duplicate)[0])
    link, why, start = twin._link, None, time.monotonic()
    number = call_order.next_number()
    with tracing.sending([options]) as (traced,):
        whole, context = hooked(traced)
        t = Task(whole, 0, keys_load(), context,
                 form if whole is traced else None)
        t.has_additions = whole is not traced
        if form is None and on_form is not None:
            on_form(t)
        if t.is_simple and not check_mode.is_on:
            gatherer = link.gatherer = link.gatherer or Gatherer(link)
            why = await gatherer.send(t)
            if why is None:
                return t.id

        def alone() -> None:
            with link.deadline.call(time.monotonic() - start):
                if why is not None:
                    resume(link, t, why)
                twin._queue_any([t], None)

        await call_order.run(link, alone, number=number)
    return _ids_told([t], duplicate)[0]
