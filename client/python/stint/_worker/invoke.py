# SPDX-License-Identifier: MIT
"""Calls a task's function within the around hooks, and the hooks of a process.
Workers' children and testing() share this. Each run needs a context of its own,
so that context variables do not leak into the next one."""
from __future__ import annotations

import asyncio
import contextlib
import contextvars
import inspect
import traceback
from collections.abc import Awaitable
from functools import partial
from typing import Any

from .._functions.registry import Handler
from .._functions.signature import Arguments, WrongCall
from .._runs import hooks, outcome, run as _run, tracing
from .._runs.outcome import Frame
from .._runs.local_variables import keep_from_sentry
from .._runs.run import Run
from .._workflows.values.generated_values import arguments_generate
from .._workflows.journal.journal import (AWAITING, BLOCKING, Manner, Trouble,
                                          finish)
from .._workflows.steps.blobs import with_handles
from .._workflows.steps.names import note_return
from .._workflows.undo import is_undoing, undo_async, undo_blocking
from .._workflows.values.step_values import (CHECKS_AGAIN, frame_of_child,
                                             frame_of_workflow)
from .._workflows.workflow import Workflow
from .cancel import Gate, Way, in_this_task
from .event_loop import Loop


def _arguments(run: Run, handler: Handler) -> Arguments:
    if handler.collects:
        return [list(run.runs or [run])], {}
    try:
        given = handler.signature.decode(run.args, run.vars)
    except WrongCall as why:
        if not _is_replay(run):
            raise
        raise WrongCall({field: "%s. %s" % (text, CHECKS_AGAIN)
                         for field, text in why.errors.items()}) from None
    handler.signature.refuse_method(given[0])  # It may be queued by name.
    if given[0] is not run.args:
        run._arguments = given
    return with_handles(given) if "caller" in run.task else given


def _is_replay(run: Run) -> bool:
    return run._has_steps and bool(
        run.task.get("workflow", {}).get("steps"))


async def _with_defaults(run: Run, manner: Manner) -> Any:
    flow = run._steps._flow
    try:
        await flow.journal.load(manner)
    except Trouble as why:
        raise why.error from None
    return flow.generated.arguments()


def _returned(value: Any, run: Run, handler: Handler) -> Frame:
    if "workflow" in run.task:
        note_return(run)
    if "caller" in run.task and not handler.collects:
        return frame_of_child(run, handler.signature.result, value)
    if run._flow is not None:
        return frame_of_workflow(run, handler.signature.result, value)
    return outcome.returned(value, run, handler)


async def _call_async(gate: Gate, handler: Handler) -> Frame:
    """Calls the function itself, inside all hooks."""
    run = gate.run
    with tracing.running():
        try:
            run._is_in_function = True
            if is_undoing(run):
                await undo_async(run)
                return {"type": "done"}
            try:
                args, vars = _arguments(run, handler)
                if _is_replay(run) and arguments_generate(run):
                    args, vars = await _with_defaults(run, AWAITING)
                value = await handler.fn(*args, **vars)
                while inspect.iscoroutine(value):  # of a decorator
                    value = await value
            except BaseException as e:
                if run._flow is not None:
                    await run._flow.end(AWAITING, e)
                raise
            if run._flow is not None:
                await run._flow.end(AWAITING, None)
        except asyncio.CancelledError as e:
            raise gate.own_error(e) from None
        finally:
            run._is_in_function = False
            gate.close()
    return _returned(value, run, handler)


def _swallowed(run: Run) -> Frame:
    """Returns the frame of a run whose exception a hook has not raised again.
    A workflow that has ended at a step must not count as completed."""
    if run._flow is not None:
        run._flow.enforce_pause(None)
    return {"type": "done"}


def _note_ending(run: Run, handler: Handler, _kind: object,
                 error: BaseException | None, _traceback: object) -> None:
    """Lets is_last_attempt tell the hooks whether an error ends the task."""
    if run._reason == "shutdown" or run._flow and run._flow.retrying:
        run.is_last_attempt = False
    elif isinstance(error, Exception) and not run._reason and (
            outcome.failed_in(run, error, handler).get("retry") == "never"):
        run.is_last_attempt = True


async def _around_async(gate: Gate, handler: Handler) -> Frame:
    async with contextlib.AsyncExitStack() as stack:
        try:
            for hook in hooks.arounds:
                manager = hooks.manager_of(hook, gate.run)
                if hasattr(manager, "__aenter__"):
                    await stack.enter_async_context(manager)
                else:
                    stack.enter_context(manager)
            stack.push(partial(_note_ending, gate.run, handler))
            return await _call_async(gate, handler)
        except asyncio.CancelledError as e:
            raise gate.own_error(e) from None
        finally:
            gate.close()
    return _swallowed(gate.run)


def _begin(run: Run) -> None:
    _run.own.set(run)
    for one in run.runs or (run,):
        if "encrypted" in one.task:
            keep_from_sentry()


async def perform_async(gate: Gate, handler: Handler) -> Frame:
    """Does a run of an `async def` in the current asyncio task."""
    _begin(gate.run)
    try:
        gate.open(in_this_task(gate.run))
        return await (_around_async if hooks.arounds else _call_async)(
            gate, handler)
    finally:
        gate.close()


def _await(what: Awaitable[Any], gate: Gate, loop: Loop,
           context: contextvars.Context) -> Any:
    """Awaits for a `def` run. Meanwhile a cancel goes to the asyncio task."""

    async def interruptible() -> Any:
        try:
            here = in_this_task(gate.run)
            gate.open(way and here)
            return await what
        except asyncio.CancelledError as e:
            raise gate.own_error(e) from None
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


def _end_workflow(flow: Workflow, raised: BaseException | None, gate: Gate,
                  loop: Loop) -> None:
    if flow.is_idle():
        finish(flow.end(BLOCKING, raised))
    else:  # its steps may be tasks on the loop
        _await(flow.end(AWAITING, raised), gate, loop,
               contextvars.copy_context())


def _undo(gate: Gate, loop: Loop) -> Frame:
    with tracing.running():
        try:
            gate.run._is_in_function = True
            undo_blocking(gate.run, lambda work: _await(
                work, gate, loop, contextvars.copy_context()))
        finally:
            gate.run._is_in_function = False
            gate.close()
    return {"type": "done"}


def _call(gate: Gate, handler: Handler, loop: Loop) -> Frame:
    """Calls the function itself, inside all hooks."""
    run = gate.run
    if is_undoing(run):
        return _undo(gate, loop)
    with tracing.running():
        try:
            run._is_in_function = True
            args, vars = _arguments(run, handler)
            if _is_replay(run) and arguments_generate(run):
                args, vars = finish(_with_defaults(run, BLOCKING))
            value = handler.fn(*args, **vars)
            # The test for a class costs each fork of --preload several pages.
            while value is not None and issubclass(type(value), Awaitable):
                value = _await(value, gate, loop, contextvars.copy_context())
        except BaseException as e:
            if run._flow is not None:
                _end_workflow(run._flow, e, gate, loop)
            raise
        else:
            if run._flow is not None:
                _end_workflow(run._flow, None, gate, loop)
        finally:
            run._is_in_function = False
            gate.close()
    return _returned(value, run, handler)


def _around(gate: Gate, handler: Handler, loop: Loop) -> Frame:
    with contextlib.ExitStack() as stack:
        try:
            for hook in hooks.arounds:
                manager = hooks.manager_of(hook, gate.run)
                if hasattr(manager, "__enter__"):
                    stack.enter_context(manager)
                else:
                    _enter_async(manager, stack, gate, loop)
            stack.push(partial(_note_ending, gate.run, handler))
            return _call(gate, handler, loop)
        finally:
            gate.close()
    return _swallowed(gate.run)


def perform(gate: Gate, handler: Handler, way: Way, loop: Loop) -> Frame:
    """Does a run of a `def` in this thread. If the function returns a
    coroutine, as a plain decorator around `async def` does, the loop runs it.
    """
    _begin(gate.run)
    try:
        gate.open(way)
        return (_around if hooks.arounds else _call)(gate, handler, loop)
    finally:
        gate.close()


def _call_hook(hook: Any, loop: Loop, context: contextvars.Context) -> None:
    value = context.run(hook)
    if inspect.isawaitable(value):
        loop.wait(value, context)


def start(loop: Loop, context: contextvars.Context) -> None:
    """Calls the start hooks. Raises what one of them raises."""
    for hook in hooks.starts:
        _call_hook(hook, loop, context)


def stop(loop: Loop, context: contextvars.Context) -> None:
    """Calls all stop hooks, also if one of them fails."""
    for hook in reversed(list(hooks.stops)):
        try:
            _call_hook(hook, loop, context)
        except Exception:
            traceback.print_exc()
