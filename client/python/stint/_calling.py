# SPDX-License-Identifier: MIT
"""The decorator `task`. It returns a real function with more attributes, so
that pickle, inspect and other decorators treat it like the original."""
from __future__ import annotations

import contextlib
import functools
import inspect
import typing
from collections.abc import Callable, Coroutine, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Generic, Protocol, TypeVar, overload

from . import _run, _trace, aio
from ._client import Client
from ._declare import Declared
from ._default import default_client
from ._job import Job
from ._options import Options
from ._step_value import state_copy
from ._task import defaults_read
from ._text import id_make

if TYPE_CHECKING:
    from typing_extensions import ParamSpec, Unpack
    P = ParamSpec("P")
else:  # Python 3.9 has no ParamSpec
    P = getattr(typing, "ParamSpec", TypeVar)("P")
R = TypeVar("R", covariant=True)  # the result
C = TypeVar("C", covariant=True)  # of a plain call: R, or its coroutine
T = TypeVar("T")


class Call(Generic[P, R]):
    """A function's name with options for its tasks."""

    def __init__(self, name: str, options: Mapping[str, Any]) -> None:
        self.name = name
        self._options = options

    def options(self, **options: Unpack[Options]) -> Call[P, R]:
        """Returns a copy with these options, too. None drops a default."""
        return Call(self.name, {**self._options, **defaults_read(options)})

    def _queue(self, client: Client, args: Any, vars: Any) -> str:
        return client.queue_task(self.name, args, vars, **self._options)

    def _job(self, client: Client, id: str) -> Job[R]:
        return Job(id, group=self._options.get("group_name") or "main",
                   client=client)

    def delay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """Queues a task with the default client."""
        client = default_client()
        return self._job(client, self._queue(client, args, vars))

    async def adelay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """The same as `delay`, for asyncio."""
        client = default_client()
        id = await aio.call(client, lambda c: self._queue(c, args, vars))
        return self._job(client, id)

    def schedule(self, id: str, cronline: str, /, *args: P.args,
                 **vars: P.kwargs) -> Declared:
        """Declares a schedule as Client.schedule does, with these options."""
        return default_client().schedule(
            id, self.name, args, vars,
            **self.options(cronline=cronline)._options)


class TaskFunction(Protocol[P, C, R]):
    """A function under @task."""

    __name__: str
    name: str

    def __call__(self, /, *args: P.args, **vars: P.kwargs) -> C:
        """Runs the function here and now."""

    def delay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """Queues a task with the default client."""

    async def adelay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """The same as `delay`, for asyncio."""

    def schedule(self, id: str, cronline: str, /, *args: P.args,
                 **vars: P.kwargs) -> Declared:
        """Declares a schedule as Client.schedule does, with these options."""

    def options(self, **options: Unpack[Options]) -> Call[P, R]:
        """Adds options for a call of `delay`. None drops a default."""


class _Decorator(Protocol):
    @overload
    def __call__(
        self, fn: Callable[P, Coroutine[Any, Any, T]]
    ) -> TaskFunction[P, Coroutine[Any, Any, T], T]: ...
    @overload
    def __call__(self, fn: Callable[P, T]) -> TaskFunction[P, T, T]: ...


class _PlainRun(_run.Run):
    """The run of a plain call. Its progress and log go nowhere."""

    def save(self, state: Any) -> bool:
        state_copy(state)  # raises what a worker's run would
        return True


@contextlib.contextmanager
def _plain(call: Call[..., Any], args: Any, vars: Any) -> Iterator[None]:
    id = id_make()
    task = {"id": id, "function": call.name, "args": list(args), "vars": vars,
            "group_name": call._options.get("group_name") or "main"}
    token = _run.plain.set(
        _PlainRun({"run": id + "@0", "task": task}, lambda *_: None))
    try:
        yield
    finally:
        _run.plain.reset(token)


def _within(context: Callable[[Any, Any], Any], fn: Callable[..., Any]) -> Any:
    """Returns a function that runs fn within context(args, vars)."""

    def call(*args: Any, **vars: Any) -> Any:
        with context(args, vars):
            return fn(*args, **vars)

    async def acall(*args: Any, **vars: Any) -> Any:
        with context(args, vars):
            return await fn(*args, **vars)

    return functools.wraps(fn)(
        acall if inspect.iscoroutinefunction(fn) else call)


@overload
def task(
    fn: Callable[P, Coroutine[Any, Any, T]]
) -> TaskFunction[P, Coroutine[Any, Any, T], T]: ...
@overload
def task(fn: Callable[P, T]) -> TaskFunction[P, T, T]: ...
@overload
def task(*, name: str | None = None, cancel: str = "raise",
         collect: typing.Literal[False] = False,
         **options: Unpack[Options]) -> _Decorator: ...
@overload
def task(*, name: str | None = None, cancel: str = "raise", collect: bool,
         **options: Unpack[Options]
         ) -> Callable[[Callable[..., T]], TaskFunction[..., T, Any]]: ...
def task(fn: Any = None, *, name: str | None = None, cancel: str = "raise",
         collect: bool = False, **options: Any) -> Any:
    """Lets workers run the function, under its own name or `name`, and gives it
    `delay`, `adelay`, `schedule` and `options`. The options are their defaults.

    `cancel`: "raise" raises Cancelled in the function; with "poll" it asks
    `current_run().is_cancelled()`. With `collect` it gets a list of runs, and
    calls their `answer` or returns a list of answers."""
    register = _run.task(name=name, cancel=cancel, collect=collect)
    defaults = defaults_read(options)

    def decorate(fn: Any) -> Any:
        if not callable(fn):
            raise TypeError("@task takes a function; pass a name as name=")
        call: Call[..., Any] = Call(name or fn.__name__, defaults)
        register(_within(_trace.running, fn))
        made = _within(functools.partial(_plain, call), fn)
        made.name, made.options = call.name, call.options
        made.delay, made.adelay = call.delay, call.adelay
        made.schedule = call.schedule
        return made

    return decorate if fn is None else decorate(fn)
