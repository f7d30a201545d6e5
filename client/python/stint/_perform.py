# SPDX-License-Identifier: MIT
"""Calls a task's function within the around hooks, and the hooks of a process.
Workers' children and testing() share this. Each run needs a context of its own,
so that context variables do not leak into the next one."""
from __future__ import annotations

import contextlib
import contextvars
import inspect
import traceback
from collections.abc import Awaitable, Iterator
from typing import Any

from . import _hooks, _outcome, _run, _trace
from ._gate import Gate, Way, in_this_task
from ._loop import Loop
from ._outcome import Frame
from ._registry import Handler
from ._run import Run


def _invoke(run: Run, handler: Handler) -> Any:
    if handler.collects:
        return handler.fn(list(run.runs or [run]))
    if run.runs:
        raise TypeError("the worker collects tasks of %s: it needs "
                        "@task(collect=True)" % run.function)
    args, vars = handler.signature.decode(run.args, run.vars)
    return handler.fn(*args, **vars)


@contextlib.contextmanager
def _function(gate: Gate) -> Iterator[None]:
    """Surrounds the function itself, inside all hooks."""
    with _trace.running():
        gate.run._is_in_function = True
        try:
            with gate.as_cancelled():
                yield
        finally:
            gate.run._is_in_function = False
            gate.close()


async def perform_async(gate: Gate, handler: Handler) -> Frame:
    """Does a run of an `async def` in the current asyncio task."""
    run, out = gate.run, {"type": "done"}
    _run.own.set(run)
    with gate.as_cancelled():
        async with contextlib.AsyncExitStack() as stack:
            try:
                gate.open(in_this_task())
                for hook in _hooks.arounds:
                    manager = _hooks.manager_of(hook, run)
                    if hasattr(manager, "__aenter__"):
                        await stack.enter_async_context(manager)
                    else:
                        stack.enter_context(manager)
                with _function(gate):
                    value = await _invoke(run, handler)
                    while inspect.iscoroutine(value):  # of a decorator
                        value = await value
            finally:
                gate.close()
            out = _outcome.returned(value, run, handler)
    return out


def _await(what: Awaitable[Any], gate: Gate, loop: Loop,
           context: contextvars.Context) -> Any:
    """Awaits for a `def` run. Meanwhile a cancel goes to the asyncio task."""

    async def interruptible() -> Any:
        try:
            with gate.as_cancelled():
                gate.open(way and in_this_task())
                return await what
        finally:
            gate.close()
            if inspect.iscoroutine(what):
                what.close()  # it may never have begun

    way = gate.close()
    value = loop.wait(interruptible(), context)
    gate.open(way)
    return value


def _enter_async(manager: Any, stack: contextlib.ExitStack, gate: Gate,
                 loop: Loop) -> None:
    """Enters an async hook for a `def` run, which gets the context variables
    that the hook has set."""
    context = contextvars.copy_context()

    async def enter() -> None:
        await manager.__aenter__()
        stack.push(lambda *error: loop.wait(manager.__aexit__(*error), context))

    _await(enter(), gate, loop, context)
    for variable, value in context.items():
        variable.set(value)


def perform(gate: Gate, handler: Handler, way: Way, loop: Loop) -> Frame:
    """Does a run of a `def` in this thread."""
    run, out = gate.run, {"type": "done"}
    _run.own.set(run)
    with contextlib.ExitStack() as stack:
        try:
            gate.open(way)
            for hook in _hooks.arounds:
                manager = _hooks.manager_of(hook, run)
                if hasattr(manager, "__enter__"):
                    stack.enter_context(manager)
                else:
                    _enter_async(manager, stack, gate, loop)
            with _function(gate):
                value = _invoke(run, handler)
                while inspect.isawaitable(value):  # of a decorator
                    value = _await(value, gate, loop,
                                   contextvars.copy_context())
        finally:
            gate.close()
        out = _outcome.returned(value, run, handler)
    return out


def _call(hook: Any, loop: Loop, context: contextvars.Context) -> None:
    value = context.run(hook)
    if inspect.isawaitable(value):
        loop.wait(value, context)


def start(loop: Loop, context: contextvars.Context) -> None:
    """Calls the start hooks. Raises what one of them raises."""
    for hook in _hooks.starts:
        _call(hook, loop, context)


def stop(loop: Loop, context: contextvars.Context) -> None:
    """Calls all stop hooks, also if one of them fails."""
    for hook in reversed(list(_hooks.stops)):
        try:
            _call(hook, loop, context)
        except Exception:
            traceback.print_exc()
