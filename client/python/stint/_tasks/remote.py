# SPDX-License-Identifier: MIT
"""A function that another service runs. It is in no registry, so no worker of
this program serves it."""
from __future__ import annotations

import inspect
from collections.abc import Callable, Coroutine
from functools import cached_property
from typing import Any, TypeVar, Unpack, overload

from .._functions.registry import Handler
from .._functions.signature import Signature
from .._queueing.option_types import Options
from .delay import Call, P

T = TypeVar("T")


class _Elsewhere(Handler):
    """`stub` only has the parameters and the annotations."""

    def __init__(self, name: str, stub: Callable[..., Any] | None) -> None:
        super().__init__(lambda: None, name=name, polls=False, collects=False,
                         retry_on=None, settings={"module": ""})
        self.name = self.name_in("bare")
        self._stub = stub

    @cached_property
    def signature(self) -> Signature:
        return Signature(self._stub)


class Remote(Call[..., Any]):
    """What `remote` returns."""

    @overload
    def __call__(self, stub: Callable[P, Coroutine[Any, Any, T]]
                 ) -> Call[P, T]: ...
    @overload
    def __call__(self, stub: Callable[P, T]) -> Call[P, T]: ...

    def __call__(self, stub: Any = None, *args: Any, **vars: Any) -> Any:
        if args or vars or not inspect.isfunction(stub):
            raise TypeError("%s runs in another service: use delay() or "
                            "run.call()" % self.name)
        return Call(_Elsewhere(self.name, stub), self._declared, self._given)


def remote(name: str, **options: Unpack[Options]) -> Remote:
    """Names a function that another service runs, in any language. It has
    `delay`, `options` and the other ways to queue a task, and `run.call` takes
    it. No worker of this program serves it. The options are the defaults of
    its tasks.

    To give it types, use it as the decorator of a function whose body is `...`.
    Arguments and the result are then checked and converted as under @task."""
    if not isinstance(name, str):
        raise TypeError('pass the name of the function: @remote("name")')
    call: Call[..., Any] = Call(_Elsewhere(name, None), {}).options(**options)
    return Remote(call._handler, call._declared, call._given)
