# SPDX-License-Identifier: MIT
"""The client for asyncio: the calls of stint.Client, on redis.asyncio."""
from __future__ import annotations

import functools
from collections.abc import (AsyncIterator, Callable, Coroutine, Iterator,
                             Mapping, Sequence)
from typing import Any, Concatenate, ParamSpec, TypeVar

from ._base.time import Span, in_seconds
from ._client.aio_calls import _twins, call, queue
from ._client.client import Client as _Sync, Duplicate, _task_options
from ._connection import open as _open
from ._connection.aio_wire import FiberDeadline, Wire

P = ParamSpec("P")
T = TypeVar("T")

__all__ = ["Client"]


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
                 timeout: Span = 10, library: str | None = None) -> None:
        if hasattr(redis, "__aenter__"):
            pool = getattr(redis, "connection_pool", None)
            if pool is None or hasattr(pool, "get_master_address"):
                raise TypeError("pass the URL of a cluster or of sentinels")
            deadline = FiberDeadline(in_seconds(timeout))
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
    results = _awaited(_Sync.results)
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
    task_counts = _awaited(_Sync.task_counts)
    backlog = _awaited(_Sync.backlog)
    pause_group = _awaited(_Sync.pause_group)
    resume_group = _awaited(_Sync.resume_group)
    keep_events = _awaited(_Sync.keep_events)
    set_limit = _awaited(_Sync.set_limit)
    pause_limit = _awaited(_Sync.pause_limit)
    resume_limit = _awaited(_Sync.resume_limit)
    delete_limit = _awaited(_Sync.delete_limit)
    limits = _awaited(_Sync.limits)
    wait = _awaited(_Sync.wait)
    follow = _iterated(_Sync.follow)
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
