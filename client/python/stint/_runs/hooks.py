# SPDX-License-Identifier: MIT
"""The application's hooks: at the start and the end of a process that runs
tasks, around each run, and when a task is queued."""
from __future__ import annotations

import contextlib
import inspect
import operator
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, TypeVar

from .._base.generated import TAGS_MAX
from .._base.module_key import without_module
from .._functions.registry import Origin, registry
from .._functions.signature import signature_of

if TYPE_CHECKING:
    from .run import Run

Simple = TypeVar("Simple", bound=Callable[[], Any])
Around = TypeVar("Around", bound="Callable[[Run], Any]")
OnQueue = TypeVar("OnQueue", bound="Callable[[NewTask], "
                                   "Mapping[str, Any] | None]")

_FUNCTION = operator.itemgetter(1)


class Hooks:
    """Functions in the order in which they were added."""

    def __init__(self, *parameters: str) -> None:
        self._parameters = parameters
        self._all: list[tuple[Origin, Callable[..., Any]]] = []

    def __iter__(self) -> Iterator[Callable[..., Any]]:
        return map(_FUNCTION, self._all)

    def __len__(self) -> int:
        return len(self._all)

    @contextlib.contextmanager
    def suspended(self) -> Iterator[None]:
        kept, self._all = self._all, []
        try:
            yield
        finally:
            self._all = kept

    def add(self, fn: Callable[..., Any], *, first: bool = False) -> None:
        """A module that is loaded twice adds its hooks once."""
        try:
            with contextlib.suppress(ValueError):  # a builtin may not tell
                signature_of(fn, follow_wrapped=False).bind(*self._parameters)
        except TypeError:
            raise TypeError("this hook must be a function of (%s), not %r"
                            % (", ".join(self._parameters), fn)) from None
        origin = Origin(fn)
        for i, (known, _) in enumerate(self._all):
            if origin.repeats(known):
                if not registry.is_served:
                    self._all[i] = origin, fn
                return
        self._all.insert(0 if first else len(self._all), (origin, fn))


class NewTask(Mapping[str, Any]):
    """What an on_queue hook gets: the function, args, vars and options of a
    task."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        self._options = {"args": [], "vars": {}, **options}
        self._added: dict[str, list[str]] = {}

    def __getitem__(self, name: str) -> Any:
        return self._options[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._options)

    def __len__(self) -> int:
        return len(self._options)

    def add(self, *, tags: Sequence[str] = (),
            limits: Sequence[str] = ()) -> None:
        """Adds as many tags as fit, and the limits whose NAME the task does not
        name yet."""
        if isinstance(tags, str) or isinstance(limits, str):
            raise TypeError("tags and limits are lists")
        own = self.get("tags") or []
        if tags and isinstance(own, (list, tuple)):  # Others are refused later.
            self._added["tags"] = [*own, *(
                tag for tag in dict.fromkeys(tags) if tag not in own)
            ][:max(TAGS_MAX, len(own))]
        own = self.get("limits") or []
        if limits and isinstance(own, (list, tuple)):
            names = {str(limit).partition("/")[0] for limit in own}
            self._added["limits"] = [*own, *(
                limit for limit in limits
                if str(limit).partition("/")[0] not in names)]
        self._options.update(self._added)


starts, stops = Hooks(), Hooks()
arounds, queueings = Hooks("run"), Hooks("task")


def on_start(fn: Simple) -> Simple:
    """Calls the function once in each process that runs tasks, before its first
    run. It may be `async def`. If it raises, the process takes no tasks."""
    if registry.is_served and not any(
            Origin(fn).repeats(Origin(one)) for one in starts):
        raise RuntimeError("this on_start hook comes after the start: import "
                           "%s with the tasks" % Origin(fn).module)
    starts.add(fn)
    return fn


def on_stop(fn: Simple) -> Simple:
    """Calls the function once in each process that runs tasks, after its last
    run. It may be `async def`. The hook that was added last comes first."""
    stops.add(fn)
    return fn


def around(fn: Around) -> Around:
    """Wraps every run. The function takes the run and yields once, as for
    contextlib.contextmanager, or it returns a context manager. It may be
    `async def`. The hook that was added first is the outermost."""
    if inspect.iscoroutinefunction(fn):
        raise TypeError("an around hook must yield, where the run takes place")
    arounds.add(fn)
    return fn


def on_queue(fn: OnQueue) -> OnQueue:
    """Calls the function for each task that this process queues, with its
    function, args, vars and options. The dict that it returns travels with the
    task, and the run has it as `context`. With `task.add(tags=[…], limits=[…])`
    it adds to those of the task."""
    if inspect.iscoroutinefunction(fn):
        raise TypeError("an on_queue hook cannot be async def")
    queueings.add(fn)
    return fn


def manager_of(hook: Callable[..., Any], run: Run) -> Any:
    """Returns the context manager of an around hook; it may be an async one."""
    made = hook(run)
    if inspect.isgenerator(made):
        return contextlib.contextmanager(lambda: made)()
    if inspect.isasyncgen(made):
        return contextlib.asynccontextmanager(lambda: made)()
    if not hasattr(made, "__enter__") and not hasattr(made, "__aenter__"):
        raise TypeError("the around hook %s must yield, or return a context "
                        "manager" % getattr(hook, "__name__", hook))
    return made


def hooked(options: Mapping[str, Any]
           ) -> tuple[Mapping[str, Any], dict[str, Any]]:
    """Calls the on_queue hooks. Returns the task's options and its context. The
    options are the same object unless a hook has added to them."""
    context: dict[str, Any] = {}
    if not queueings:
        return options, context
    task = NewTask(without_module(options))
    for hook in queueings:
        values = hook(task)
        if not isinstance(values, (Mapping, type(None))):
            raise TypeError("the on_queue hook %s must return a dict or None"
                            % getattr(hook, "__name__", hook))
        context.update(values or {})
    return {**options, **task._added} if task._added else options, context
