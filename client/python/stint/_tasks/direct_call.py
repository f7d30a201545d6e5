# SPDX-License-Identifier: MIT
"""Gives a function under @task a run when the program calls it directly,
without a worker."""
from __future__ import annotations

import contextlib
import functools
import inspect
from collections.abc import Callable, Iterator
from typing import Any

from .._base.ids import id_make
from .._control.state_and_signals import state_copy
from .._functions.untyped_values import without_models
from .._runs import run as _run
from .._workflows.direct_steps import PlainSteps, PlainWorkflow
from .delay import Call


class _PlainRun(_run.Run):
    """The run of a plain call. Its progress, log and values go nowhere."""

    _is_async = False  # its function is
    _goes_on = False  # A decorator has only returned a coroutine.

    def _steps_make(self, is_async: bool | None) -> PlainSteps:
        flow = vars(self).setdefault("_flow",
                                     PlainWorkflow(self, self._is_async))
        return PlainSteps(flow, is_async)

    def save(self, state: Any) -> bool:
        state_copy(without_models(state))  # raises what a worker's run would
        return True


def _n_steps(run: _run.Run | None) -> int:
    return run._flow.names.n_begun if run and run._flow else 0


@contextlib.contextmanager
def _plain(call: Call[..., Any], args: Any, vars: Any,
           is_async: bool = False) -> Iterator[_PlainRun]:
    outer = _run.owner()
    id = id_make()
    task = {"id": id, "function": call.name, "args": list(args), "vars": vars,
            "group_name": call._group, "is_last_attempt": True}
    run = _PlainRun({"run": id + "@0", "task": task, "emits": True},
                    lambda *_: None)
    run._is_async, run._outer = is_async, outer
    token, n_before = _run.plain.set(run), _n_steps(outer)
    try:
        yield run
        if outer and not run._goes_on and _n_steps(outer) == n_before:
            outer._note_effect(call.name, "calls")
    finally:
        _run.plain.reset(token)


def plainly(call: Call[..., Any], fn: Callable[..., Any]) -> Any:
    """Returns a function that gives fn the run of a plain call."""

    async def finish(coroutine: Any, args: Any, vars: Any) -> Any:
        with _plain(call, args, vars, is_async=True):
            return await coroutine

    def plain(*args: Any, **vars: Any) -> Any:
        with _plain(call, args, vars) as run:
            value = fn(*args, **vars)
            run._goes_on = inspect.iscoroutine(value)
        return finish(value, args, vars) if run._goes_on else value

    async def aplain(*args: Any, **vars: Any) -> Any:
        return await finish(fn(*args, **vars), args, vars)

    return functools.wraps(fn)(
        aplain if inspect.iscoroutinefunction(fn) else plain)
