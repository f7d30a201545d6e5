# SPDX-License-Identifier: MIT
"""A mock or a function that a test has put in the place of a @task stands for
that task. As a step or a child, it has the task's options."""
from __future__ import annotations

import copy
import inspect
import sys
from collections.abc import Callable
from typing import Any

from ..._connection import testing_switch
from ..._functions.registry import Handler, handlers
from ..._functions.typed_values import Codec
from ..values.tagged_values import RELATED_MAX, Tagger, is_mock


def task_replaced_by(mock: object) -> Handler | None:
    """Looks under the name of each task: first in its own module, and then in
    the other modules with tasks, which may have imported it. There a plain
    function may just have the same name, so only a real mock counts."""
    # With autospec, the mock of a function is a function that has a mock.
    is_real = is_mock(getattr(mock, "mock", mock) if inspect.isfunction(mock)
                      else mock)
    if not (is_real or testing_switch.active and callable(mock)
            and not hasattr(mock, "delay")):
        return None
    tasks = [(one, sys.modules.get(one.fn.__module__))
             for one in handlers.values() if one.fn is not mock]
    homes = {home for _, home in tasks} if is_real else ()
    places = tasks + [(one, home) for one, _ in tasks for home in homes]
    return next((one for one, home in places if home is not None and vars(
        home).get(getattr(one.fn, "__name__", "")) is mock), None)


def with_mock(handler: Handler, mock: Callable[..., Any]) -> Handler:
    """Returns the handler of a child that calls the mock. Its result has tags,
    as the value of a step has, because that may be another mock."""

    def result(value: Any) -> Any:
        return Tagger(RELATED_MAX).data_of(value, False)

    def call(*args: Any, **vars: Any) -> Any:
        return result(mock(*args, **vars))

    async def call_async(*args: Any, **vars: Any) -> Any:
        value = mock(*args, **vars)
        return result(await value if inspect.iscoroutine(value) else value)

    mocked = copy.copy(handler)
    mocked.signature = copy.copy(handler.signature)
    mocked.signature.result = Codec()
    mocked.fn = mocked.public = call_async if handler.is_async else call
    return mocked
