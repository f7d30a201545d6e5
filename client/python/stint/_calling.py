# SPDX-License-Identifier: MIT
"""The decorator `task`. It returns a real function with more attributes, so
that pickle, inspect and other decorators treat it like the original."""
from __future__ import annotations

import contextlib
import contextvars
import copy
import functools
import importlib
import inspect
import time
import typing
from collections.abc import Callable, Coroutine, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Generic, Protocol, TypeVar, overload

from . import _order, _run, _unique, aio
from ._client import Client, _task_options
from ._declare import Declared
from ._declared_tasks import copies_schedule, single_run
from ._default import default_client
from ._job import Habit, Job, Origin
from ._options import Options
from ._plain_steps import PlainSteps, PlainWorkflow
from ._registry import Handler, registry
from ._settings import Collect, Settings, retry_on_read, settings_take
from ._signature import Arguments
from ._step_value import state_copy
from ._task import defaults_read
from ._text import id_make
from ._watch import Watch

if TYPE_CHECKING:
    from typing_extensions import ParamSpec, Unpack
    P = ParamSpec("P")
else:  # Python 3.9 has no ParamSpec
    P = getattr(typing, "ParamSpec", TypeVar)("P")
R = TypeVar("R", covariant=True)  # the result
C = TypeVar("C", covariant=True)  # of a plain call: R, or its coroutine
T = TypeVar("T")


class Call(Generic[P, R]):
    """A function with options for its tasks."""

    def __init__(self, handler: Handler, options: Mapping[str, Any],
                 given: frozenset[str] = frozenset()) -> None:
        self._handler = handler
        self._options = options
        self._given = given  # the names that were passed to `options`
        self._copies_schedule = copies_schedule(handler, given)
        self._habit = Habit()

    @property
    def name(self) -> str:
        return self._handler.name

    @property
    def _group(self) -> str:
        return self._options.get("group_name") or "main"

    def options(self, **options: Unpack[Options]) -> Call[P, R]:
        """Returns a copy with these options, too. None drops a default."""
        more = defaults_read(options)
        return Call(self._handler, {**self._options, **more},
                    self._given.union(more))

    def _needs_redis(self) -> bool:
        """Returns whether the task's options may depend on what Redis has."""
        return self._copies_schedule or _unique.has_default_key(self._options)

    def _queue(self, client: Client, call: Arguments) -> str:
        options = self._options
        _order.enter(client._link, [self._group])
        if self._copies_schedule:
            options = single_run(client._link, self._handler, options,
                                 self._given)
        if _unique.has_default_key(options):
            options = {**options, "unique": _unique.key_of(
                client._link, self._group, self.name, call,
                self._handler.signature.shortest(*call))}
        return client.queue_task(self.name, *call, **options)

    def _job(self, client: Client, id: str,
             watch: Watch | None = None) -> Job[R]:
        job: Job[R] = Job(id, group=self._group, client=client)
        is_new = self._options.keys().isdisjoint(("id", "unique", "unique_for"))
        job._origin = Origin(self.name, time.monotonic(), self._habit, is_new,
                             watch)
        return job

    def delay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """Queues a task with the default client."""
        call = self._handler.signature.encode(args, vars)
        client = default_client()
        # A program that has waited for the last job will wait for this one.
        is_awaited, self._habit.is_awaited = self._habit.is_awaited, False
        if is_awaited and not self._needs_redis():
            return self._job(client, *client._queue_awaited(
                _task_options(self.name, *call, self._options)))
        return self._job(client, self._queue(client, call))

    async def adelay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """The same as `delay`, for asyncio."""
        call = self._handler.signature.encode(args, vars)
        client = default_client()
        if self._needs_redis():
            id = await aio.call(client, lambda c: self._queue(c, call))
        else:
            id = await aio.queue(
                client, _task_options(self.name, *call, self._options))
        return self._job(client, id)

    def delay_on_commit(self, /, *args: P.args, **vars: P.kwargs) -> None:
        """Queues a task when Django's transaction commits, or now if there is
        none. The arguments are checked and copied now."""
        call = copy.deepcopy(self._handler.signature.encode(args, vars))
        context = contextvars.copy_context()  # for the on_queue hooks
        importlib.import_module("django.db.transaction").on_commit(
            lambda: context.run(self._queue, default_client(), call))

    def schedule(self, id: str, cronline: str, /, *args: P.args,
                 **vars: P.kwargs) -> Declared:
        """Declares a schedule as Client.schedule does, with these options."""
        return default_client().schedule(
            id, self.name, *self._handler.signature.encode(args, vars),
            **self.options(cronline=cronline)._options)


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

    def schedule(self, id: str, cronline: str, /, *args: P.args,
                 **vars: P.kwargs) -> Declared:
        """Declares a schedule as Client.schedule does, with these options."""

    def options(self, **options: Unpack[Options]) -> Call[P, R]:
        """Returns a copy of the function whose tasks also have these options.
        Call `delay` or `schedule` on it. None drops a default."""


class _Decorator(Protocol):
    @overload
    def __call__(
        self, fn: Callable[P, Coroutine[Any, Any, T]]
    ) -> TaskFunction[P, Coroutine[Any, Any, T], T]: ...
    @overload
    def __call__(self, fn: Callable[P, T]) -> TaskFunction[P, T, T]: ...


class _PlainRun(_run.Run):
    """The run of a plain call. Its progress and log go nowhere."""

    _is_async = False  # its function is

    def _steps_make(self, is_async: bool | None) -> PlainSteps:
        flow = vars(self).setdefault("_flow",
                                     PlainWorkflow(self, self._is_async))
        return PlainSteps(flow, is_async)

    def save(self, state: Any) -> bool:
        state_copy(state)  # raises what a worker's run would
        return True


@contextlib.contextmanager
def _plain(call: Call[..., Any], args: Any, vars: Any,
           is_async: bool = False) -> Iterator[None]:
    id = id_make()
    task = {"id": id, "function": call.name, "args": list(args), "vars": vars,
            "group_name": call._group, "is_last_attempt": True}
    run = _PlainRun({"run": id + "@0", "task": task}, lambda *_: None)
    run._is_async = is_async
    token = _run.plain.set(run)
    try:
        yield
    finally:
        _run.plain.reset(token)


def _plainly(call: Call[..., Any], fn: Callable[..., Any]) -> Any:
    """Returns a function that gives fn the run of a plain call."""

    async def finish(coroutine: Any, args: Any, vars: Any) -> Any:
        with _plain(call, args, vars, is_async=True):
            return await coroutine

    def plain(*args: Any, **vars: Any) -> Any:
        with _plain(call, args, vars):
            value = fn(*args, **vars)
        is_begun = inspect.iscoroutine(value)  # by a decorator
        return finish(value, args, vars) if is_begun else value

    async def aplain(*args: Any, **vars: Any) -> Any:
        return await finish(fn(*args, **vars), args, vars)

    return functools.wraps(fn)(
        aplain if inspect.iscoroutinefunction(fn) else plain)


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
    the `Settings` of the function.

    `cancel` says how a run learns that it has to end. With "raise", Cancelled
    is raised in the function. With "poll", the function asks
    `current_run().is_cancelled()`.

    With `collect`, one call gets a list of runs. The function calls `answer` on
    each, or returns a list of answers."""
    if cancel not in ("raise", "poll"):
        raise ValueError('cancel must be "raise" or "poll"')
    retry_on = retry_on_read(options.pop("retry_on", None))
    settings = settings_take(options, collect)
    defaults = defaults_read(options)

    def decorate(fn: Any) -> Any:
        if not callable(fn):
            raise TypeError("@task takes a function; pass a name as name=")
        handler = Handler(fn, name=name, polls=cancel == "poll",
                          collects=bool(collect), retry_on=retry_on,
                          settings=settings)
        handler.defaults = dict(defaults)
        registry.add(handler)
        _run.tag_log_records()
        call: Call[..., Any] = Call(handler, defaults)
        made = handler.public = _plainly(call, fn)
        made.name, made.options = call.name, call.options
        made.delay, made.adelay = call.delay, call.adelay
        made.delay_on_commit = call.delay_on_commit
        made.schedule = call.schedule
        return made

    return decorate if fn is None else decorate(fn)
