# SPDX-License-Identifier: MIT
"""Types of the methods of workflows. Only type checkers import this file."""
from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from datetime import datetime, timedelta
from typing import Any, ParamSpec, Protocol, TypeVar, overload

from .._base.time import Span
from .._client.job import Job
from .steps.blobs import Blob

P = ParamSpec("P")
A = TypeVar("A", contravariant=True)
R = TypeVar("R", covariant=True)
T = TypeVar("T")
Item = TypeVar("Item")


class Child(Protocol[P, R]):
    """A function under @task, or what its `options` returns."""

    def delay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]: ...


class WithOptions(Child[P, R], Protocol):
    """Only what `options` returns."""

    @property
    def _declared(self) -> object: ...


class ChildOfOne(Protocol[A, R]):
    """The same, for a function that can take one argument."""

    def delay(self, item: A, /) -> Job[R]: ...


class AwaitedSteps(Protocol):
    """What `run.aio` has."""

    @overload
    def step(self, name: str, fn: Callable[P, Job[Any] | Awaitable[Job[Any]]],
             /, *args: P.args,
             **vars: P.kwargs) -> Coroutine[Any, Any, str]: ...
    @overload
    def step(self, name: str, fn: Callable[P, Awaitable[T]], /, *args: P.args,
             **vars: P.kwargs) -> Coroutine[Any, Any, T]: ...
    @overload
    def step(self, name: str, fn: Callable[P, T], /, *args: P.args,
             **vars: P.kwargs) -> Coroutine[Any, Any, T]: ...
    @overload
    def step(self, name: str, fn: Child[P, T], /, *args: P.args,
             **vars: P.kwargs) -> Coroutine[Any, Any, T]: ...

    @overload
    def blob(self, name: str, fn: Callable[P, Awaitable[T]], /, *args: P.args,
             **vars: P.kwargs) -> Coroutine[Any, Any, Blob[T]]: ...
    @overload
    def blob(self, name: str, fn: Callable[P, T], /, *args: P.args,
             **vars: P.kwargs) -> Coroutine[Any, Any, Blob[T]]: ...

    async def patched(self, name: str, *, before: str) -> bool: ...

    async def sleep(self, name: str,
                    until: float | str | timedelta | datetime) -> None: ...

    async def wait_for(self, name: str,
                       timeout: Span | datetime | None = None,
                       *, step: str | None = None) -> Any: ...

    async def wait_any(self, *names: str | Iterable[str],
                       timeout: Span | datetime | None = None,
                       step: str | None = None) -> tuple[str, Any] | None: ...

    @overload
    async def call(self, name: str, task: Child[P, T], /, *args: P.args,
                   **vars: P.kwargs) -> T: ...
    @overload
    async def call(self, name: str, task: str | Mapping[str, Any], /,
                   *args: Any, **vars: Any) -> Any: ...

    @overload
    async def map(self, name: str, task: ChildOfOne[Item, T],
                  items: Iterable[Item], *, until: str | None = None,
                  timeout: float | str | timedelta | datetime | None = None
                  ) -> list[T]: ...
    @overload
    async def map(self, name: str, task: str | Mapping[str, Any],
                  items: Iterable[Any], *, until: str | None = None,
                  timeout: float | str | timedelta | datetime | None = None
                  ) -> list[Any]: ...

    def undo(self, name: str, task: Child[P, Any], /, *args: P.args,
             **vars: P.kwargs) -> Awaitable[None]: ...
