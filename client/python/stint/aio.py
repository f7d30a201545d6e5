# SPDX-License-Identifier: MIT
"""The client for asyncio: the calls of stint.Client, on redis.asyncio."""
from __future__ import annotations

import asyncio
import functools
import importlib
import time
import weakref
from collections.abc import (AsyncIterator, Callable, Coroutine, Iterator,
                             Mapping, Sequence)
from typing import TYPE_CHECKING, Any, TypeVar

from . import _memory, _open, _order, _trace
from ._aio_wire import ClusterWire, FiberDeadline, SentinelWire, Wire
from ._client import Client as _Sync
from ._client import Duplicate, _ids_told, _task_options
from ._errors import Error
from ._flight import resume_simple
from ._gather import Gatherer
from ._hooks import context_of
from ._seal import keys_load
from ._task import Task

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec
    P = ParamSpec("P")
T = TypeVar("T")

__all__ = ["Client"]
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
    return None if _memory.active else twin  # a test runs tasks within the call


async def call(client: _Sync, fn: Callable[[_Sync], T]) -> T:
    """Calls fn with a client like this one, while the loop goes on. A blocking
    connection that a user passed in needs a thread."""
    twin = _for_fibers(client)
    if twin is None:
        return await asyncio.to_thread(fn, client)
    return await _order.run(twin._link, lambda: fn(twin))


async def queue(client: _Sync, options: Mapping[str, Any],
                duplicate: Duplicate | None = None) -> str:
    """Queues one task. A simple one goes with others of the same moment."""
    twin = _for_fibers(client)
    if twin is None:
        return await call(client, lambda c: c.queue_tasks(
            [options], duplicate=duplicate)[0])
    link, why, start = twin._link, None, time.monotonic()
    number = _order.next_number()
    with _trace.sending([options]) as (traced,):
        t = Task(traced, 0, keys_load(), context_of(traced))
        if t.is_simple:
            gatherer = link.gatherer = link.gatherer or Gatherer(link)
            why = await gatherer.send(t)
            if why is None:
                return t.id

        def alone() -> None:
            with link.deadline.call(time.monotonic() - start):
                if why is not None:
                    resume_simple(link, t, why)
                twin._queue_any([t], None)

        await _order.run(link, alone, number=number)
    return _ids_told([t], duplicate)[0]


def _awaited(method: Callable[Concatenate[_Sync, P], T]
             ) -> Callable[Concatenate[Client, P], Coroutine[Any, Any, T]]:
    @functools.wraps(method)
    async def made(self: Client, /, *args: P.args, **named: P.kwargs) -> T:
        return await call(self._sync, lambda c: method(c, *args, **named))

    return made


def _iterated(method: Callable[Concatenate[_Sync, P], Iterator[T]]
              ) -> Callable[Concatenate[Client, P], AsyncIterator[T]]:
    @functools.wraps(method)
    async def made(self: Client, /, *args: P.args,
                   **named: P.kwargs) -> AsyncIterator[T]:
        rows = await call(self._sync, lambda c: method(c, *args, **named))
        while row := await call(self._sync, lambda _: next(rows, None)):
            yield row

    return made


class Client:
    """The client for asyncio. It has all methods of stint.Client: await them,
    or use `async for` with those that yield. It takes the same arguments, or a
    redis.asyncio.Redis. A call that you cancel may have succeeded."""

    def __init__(self, redis: Any = None, *, namespace: str | None = None,
                 timeout: float = 10, library: str | None = None) -> None:
        if hasattr(redis, "__aenter__"):
            pool = getattr(redis, "connection_pool", None)
            if pool is None or hasattr(pool, "get_master_address"):
                raise TypeError("pass the URL of a cluster or of sentinels")
            deadline = FiberDeadline(timeout)
            redis = _open.Opened(Wire(pool, deadline), False, False, None, "",
                                 None, deadline)
        self._sync = _Sync(redis, namespace=namespace, timeout=timeout,
                           library=library)

    async def close(self) -> None:
        """Closes this loop's connections, unless they were passed in."""
        if self._sync in _twins:
            await _twins[self._sync]._link.redis.aclose()

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def queue_task(self, /, function: str, args: Sequence[Any] = (),
                         vars: Mapping[str, Any] | None = None, *,
                         duplicate: Duplicate | None = None,
                         **options: Any) -> str:
        """The same as stint.Client.queue_task. Calls of the same moment go to
        Redis together and in their order, and each succeeds or fails alone."""
        return await queue(self._sync, _task_options(
            function, args, vars, options), duplicate)

    queue_tasks = _awaited(_Sync.queue_tasks)
    schedule = _awaited(_Sync.schedule)
    sync_schedules = _awaited(_Sync.sync_schedules)
    forget_owner = _awaited(_Sync.forget_owner)
    schedules = _awaited(_Sync.schedules)
    task_status = _awaited(_Sync.task_status)
    task_steps = _awaited(_Sync.task_steps)
    list = _iterated(_Sync.list)
    search = _iterated(_Sync.search)
    why = _awaited(_Sync.why)
    graph = _awaited(_Sync.graph)
    events = _iterated(_Sync.events)
    workers = _awaited(_Sync.workers)
    releases = _awaited(_Sync.releases)
    command = _awaited(_Sync.command)
    stats = _awaited(_Sync.stats)
    backlog = _awaited(_Sync.backlog)
    pause_group = _awaited(_Sync.pause_group)
    resume_group = _awaited(_Sync.resume_group)
    keep_events = _awaited(_Sync.keep_events)
    set_limit = _awaited(_Sync.set_limit)
    delete_limit = _awaited(_Sync.delete_limit)
    limits = _awaited(_Sync.limits)
    wait = _awaited(_Sync.wait)
    queue_and_wait = _awaited(_Sync.queue_and_wait)
    set_breaker = _awaited(_Sync.set_breaker)
    close_breaker = _awaited(_Sync.close_breaker)
    breakers = _awaited(_Sync.breakers)
    batch = _awaited(_Sync.batch)
    close_batch = _awaited(_Sync.close_batch)
    stop_batch = _awaited(_Sync.stop_batch)
    requeue_batch = _awaited(_Sync.requeue_batch)
    delete_batch = _awaited(_Sync.delete_batch)
    signal_task = _awaited(_Sync.signal_task)
    act = _awaited(_Sync.act)
    # begin generated: actions (schema/actions.toml)
    stop_task = _awaited(_Sync.stop_task)
    stop_run = _awaited(_Sync.stop_run)
    requeue_task = _awaited(_Sync.requeue_task)
    resume_task = _awaited(_Sync.resume_task)
    delete_task = _awaited(_Sync.delete_task)
    enable_task = _awaited(_Sync.enable_task)
    disable_task = _awaited(_Sync.disable_task)
    set_priority = _awaited(_Sync.set_priority)
    run_now = _awaited(_Sync.run_now)
    # end generated: actions
