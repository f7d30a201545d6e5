# SPDX-License-Identifier: MIT
"""The decorator `task`. It returns a real function with more attributes, so
that pickle, inspect and other decorators treat it like the original."""
from __future__ import annotations

import typing
from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar, Unpack, overload

from .._client.job import Job
from .._control.declaring import Declared
from .._functions.registry import Handler, registry
from .._queueing import inheritance
from .._queueing.option_types import Options
from .._runs import run
from .delay import Call, P, R
from .direct_call import plainly
from .settings import (
    Collect,
    Settings,
    retry_on_read,
    settings_take,
    task_defaults_read,
)

C = TypeVar("C", covariant=True)  # of a plain call: R, or its coroutine
T = TypeVar("T")


class TaskFunction(Protocol[P, C, R]):
    """A function under @task. You can still call it directly, and it has these
    methods to queue tasks."""

    __name__: str
    name: str

    def __call__(self, /, *args: P.args, **vars: P.kwargs) -> C:
        """Runs the function here and now."""

    def delay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """Queues a task with these arguments, and returns its Job. It uses the
        default client."""

    async def adelay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """The same as `delay`, for asyncio."""

    def delay_on_commit(self, /, *args: P.args, **vars: P.kwargs) -> None:
        """Queues a task when Django's transaction commits, or at once if there
        is none. It checks the arguments at once."""

    def delay_in(self, db: Any, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """Inserts a task into the outbox, in the transaction of `db`. It is
        queued if that transaction commits: see `outbox`. `db` is a connection
        of DB-API or of Django, a session or connection of SQLAlchemy, or an
        adapter. This call needs no Redis."""

    async def adelay_in(self, db: Any, /, *args: P.args,
                        **vars: P.kwargs) -> Job[R]:
        """The same as `delay_in`, for asyncpg, for the async classes of
        SQLAlchemy and psycopg, and for an async view of Django."""

    def schedule(self, id: str, cronline: str, /, *args: P.args,
                 **vars: P.kwargs) -> Declared:
        """Declares a schedule as Client.schedule does, with these options."""

    def options(self, **options: Unpack[Options]) -> Call[P, R]:
        """Returns a copy of the function whose tasks also have these options.
        Call `delay` or `schedule` on it. None counts as not given."""


class _Decorator(Protocol):
    @overload
    def __call__(
        self, fn: Callable[P, Coroutine[Any, Any, T]]
    ) -> TaskFunction[P, Coroutine[Any, Any, T], T]: ...
    @overload
    def __call__(self, fn: Callable[P, T]) -> TaskFunction[P, T, T]: ...


@overload
def task(
    fn: Callable[P, Coroutine[Any, Any, T]]
) -> TaskFunction[P, Coroutine[Any, Any, T], T]: ...


@overload
def task(fn: Callable[P, T]) -> TaskFunction[P, T, T]: ...


@overload
def task(*, name: str | None = None, cancel: str = "raise",
         collect: typing.Literal[False] = False,
         **options: Unpack[Settings]) -> _Decorator: ...


@overload
def task(*, name: str | None = None, cancel: str = "raise",
         collect: bool | Collect, **options: Unpack[Settings]
         ) -> Callable[[Callable[..., T]], TaskFunction[..., T, Any]]: ...


def task(fn: Any = None, *, name: str | None = None, cancel: str = "raise",
         collect: bool | Collect = False, **options: Any) -> Any:
    """Lets workers run the function, under its own name or under `name`, and
    makes it a TaskFunction. The options are the defaults of its tasks, or else
    the `Settings` of the function. Its timeout, retries, retention, limits and
    `unique` also hold for tasks that are queued by its name.

    `cancel` says how a run learns that it has to end. With "raise", Cancelled
    is raised in the function. With "poll", the function asks
    `current_run().is_cancelled()`.

    With `collect`, one call gets a list of runs. The function calls `answer` on
    each, or returns a list of answers."""
    if cancel not in ("raise", "poll"):
        raise ValueError('cancel must be "raise" or "poll"')
    retry_on = retry_on_read(options.pop("retry_on", None))
    settings = settings_take(options, collect)
    keep_warm = settings.pop("keep_warm", 0)  # The worker does not read it.
    defaults = task_defaults_read(options)
    settings.update(inheritance.of_function(defaults))

    def decorate(fn: Any) -> Any:
        if not callable(fn):
            raise TypeError("@task takes a function; pass a name as name=")
        handler = Handler(fn, name=name, polls=cancel == "poll",
                          collects=bool(collect), retry_on=retry_on,
                          settings=settings)
        handler.defaults, handler.keep_warm = dict(defaults), keep_warm
        registry.add(handler)
        run.tag_log_records()
        call: Call[..., Any] = Call(handler, defaults)
        made = handler.public = plainly(call, fn)
        made.name, made.options = call.name, call.options
        made.delay, made.adelay = call.delay, call.adelay
        made.delay_on_commit = call.delay_on_commit
        made.delay_in, made.adelay_in = call.delay_in, call.adelay_in
        made.schedule = call.schedule
        return made

    return decorate if fn is None else decorate(fn)
