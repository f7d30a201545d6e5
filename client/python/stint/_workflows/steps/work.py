# SPDX-License-Identifier: MIT
"""Does the work of one run.step: calls its function and stores the outcome, or
else returns what is stored. workflow.py decides when that happens."""
from __future__ import annotations

import asyncio
import json
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextvars import ContextVar
from functools import partial
from types import CoroutineType
from typing import TYPE_CHECKING, Any

from ..._base import stored_error
from ..._base.errors import StepFailed
from ..._connection import testing_switch
from ..._functions.registry import handlers, uses_step_options
from ..._functions.typed_values import Codec
from ..._runs import outcome, tracing
from ..._runs.exits import exit_code
from ..branches import failed_gathers, lost_races
from ..branches.thread_waits import TO_THREAD, threaded_by, unless_leaving
from ..journal.journal import Leaves, Manner, Step, TooLarge, Waits, next_turn
from ..values.step_values import codec_at, codec_of, decoded, stored_form
from ..warn import warn
from . import blobs
from .retries import NONE, Rules, detail_of, raised_option, rules_of
from .slots import with_slots

if TYPE_CHECKING:
    from ..workflow import Workflow

_BLOCKED_MS = 500  # as for the worker's event=stall
_GRACE_S = 5  # as a run has by default

# The step that this code belongs to: its workflow, name and rules.
inside: ContextVar[tuple[Workflow, str, Rules] | None] = ContextVar(
    "stint.step", default=None)


def is_cancelled() -> bool:
    """Has somebody cancelled the current task?"""
    task = asyncio.current_task()
    return task is None or task.cancelling() > 0


def try_of(flow: Workflow, name: str, rules: Rules) -> tuple[int, bool]:
    run = flow.run
    if not run._has_steps:  # A plain call counts nothing.
        return run._attempt, run._is_last
    n_failed = flow.journal.steps.get(name, {}).get("attempts", 0)
    retries = (run.task.get("retry_failed", 0) if rules.retries is None
               else rules.retries)
    return n_failed + 1, 0 <= retries <= n_failed


async def _call(flow: Workflow, manner: Manner, name: str, rules: Rules,
                fn: Callable[..., Any], args: Sequence[Any],
                vars: Mapping[str, Any]) -> Any:
    token = inside.set((flow, name, rules))
    try:
        value = fn(*args, **vars)
        if type(value) is CoroutineType and value.cr_code is TO_THREAD:
            value = unless_leaving(flow.run, fn, value)
        while value is not None and issubclass(type(value), Awaitable):
            if not manner.is_async:
                getattr(value, "close", lambda: None)()
                raise outcome.final(TypeError(
                    "its function is async, so the workflow must be an "
                    "async def"))
            value = await value
        return value
    except SystemExit as e:  # it ends the step, not the workflow
        flow.journal.check()
        if (code := exit_code(e)) is None or code == 0:
            return None
        raise RuntimeError("it has called sys.exit(%r)" % (code,)) from e
    except asyncio.CancelledError as e:
        flow.journal.check()
        if manner.is_async and is_cancelled():
            raise
        raise RuntimeError("it has awaited something that was "
                           "cancelled") from e
    finally:
        inside.reset(token)


async def do_step(flow: Workflow, fn: Callable[..., Any], args: Sequence[Any],
                  vars: Mapping[str, Any], manner: Manner, name: str,
                  rules: Rules | None = None, is_blob: bool = False,
                  notes: Mapping[str, Any] | None = None) -> Any:
    """`notes` are stored beside the step's result or error."""
    journal, cause = flow.journal, None
    step = journal.steps.get(name)
    threaded = threaded_by(fn, args) if args or type(fn) is partial else None
    inner = fn if threaded is None else threaded
    inner = inner.func if type(inner) is partial else inner
    may_be_task = hasattr(inner, "options") or testing_switch.active
    if rules is None:
        rules = rules_of(inner) if may_be_task and uses_step_options() else NONE
    if step is None or step["status"] == "RETRYING":
        if step is not None and step.get("until"):
            await journal.ask(manner, "sleep", name, "retry")
            raise _retry_of(flow, name, step)
        if rules.limits and rules.spent is None:
            return await with_slots(flow, manner, name, rules, partial(
                do_step, flow, fn, args, vars, manner, name, is_blob=is_blob,
                notes=notes))
        if journal.begin(name, "begin", rules.detail, rules.timeout_ms,
                         manner.loop):
            await next_turn()
            journal.check()
        if rules.unused:
            _note_unused(flow, name, rules)
        start = time.monotonic()
        task = asyncio.current_task(manner.loop) if manner.is_async else None
        waiters = task and lost_races.waiters(task)
        found: dict[str, Any] = {}
        turns: list[None] = []  # of the event loop, while the step is at work
        if is_shared := manner.is_async and (len(journal.open) > 1
                                             or flow.run._is_guest):
            asyncio.get_running_loop().call_soon(turns.append, None)
        try:
            with tracing.stepping(flow.run, name):
                returned = await _call(flow, manner, name, rules, fn, args,
                                       vars)
            text, value = "null", None
            if returned is not None:
                text, found, value = stored_form(flow, fn, name, returned)
                del returned  # It may be large.
        except Leaves:
            raise
        except Exception as e:
            cause = e
            if type(e) is RuntimeError and isinstance(  # A coroutine hides it.
                    e.__cause__, StopIteration) and "coroutine" in str(e):
                cause = e.__cause__
        if cause is not None and manner.is_async:
            await _await_rest(flow, name, rules, cause)
        ms = int((time.monotonic() - start) * 1000)
        if is_shared and not turns and ms >= _BLOCKED_MS:
            flow.names.warn_once(
                "a step has blocked the event loop. All other work on that "
                "loop stood still, and its timeouts went on. Pass a slow call "
                "to a thread: run.step(name, asyncio.to_thread, fn, ...).")
        outlasted = (lost_races.age_ms(flow.run) if waiters
                     and lost_races.has_one_left(task, waiters) else 0)
        if outlasted:
            notes = {**(notes or {}), "outlasted": outlasted}
        if cause is not None:
            _check_options(flow, name, vars, cause)
            step = await _fail(flow, manner, name, str(ms), cause, rules, notes)
        else:
            if notes:
                found = {**found, **notes}
            if is_blob:
                found = {**found, "blob": True}
            if flow.run._reason and journal.may_have_cut():
                flow.names.warn_once(
                    "step %s has returned only after its cancel. Its value is "
                    "not stored, although it may have done its work." % name)
                journal.check()
            try:
                answer = await journal.complete(manner, name, ms, text, found)
            except TooLarge as why:  # Another try would repeat its work.
                cause = outcome.final(why.error)
                answer = {"step": await _fail(flow, manner, name, str(ms),
                                              cause, rules, notes)}
            if "stored" in answer:
                return blobs.in_memory(name, text, value) if is_blob else value
            step = journal.step_of(name, answer)
            if step["status"] == "COMPLETED" and not (
                    is_blob or "result" in step or "large_result" in step):
                return value
    if step["status"] == "FAILED":
        failure = _failure_of(name, step)
        if option := raised_option(flow.run, rules, "timeout" in step):
            flow.names.warn_once(
                "this task keeps the %s that it was queued with, although its "
                "@task gives more. Options of a step's own @task also reach "
                "the workflows that are under way." % option)
        if cause is not None:
            flow.raised.append((failure, cause))
        raise failure
    if is_blob:
        return blobs.of_step(flow.run, name, step)
    if "large_result" in step and "result" not in step:
        await journal.load_value(manner, step)
    if threaded is not None and "typed" in step:
        fn = inner
    return decoded(flow, _codec_for(flow, fn, name, step), name,
                   step.get("result"), step)


def is_of_first_release(step: Step) -> bool:
    """Tells whether the first release with workflows has stored this failure of
    a run.step. It gave a failure to the function at once, and stored only its
    class and its text."""
    return (step.get("kind") == "step" and step["status"] == "FAILED"
            and "cause" not in step and bool(step.get("error_class")))


def _failure_of(name: str, step: Step) -> StepFailed:
    return StepFailed(name, step["error"], step.get("error_class"),
                      "TIMEOUT" if step.get("timeout") else "FAILED",
                      stored_error.of_task(step["error_class"], step["error"])
                      if is_of_first_release(step) else step.get("cause"))


def _codec_for(flow: Workflow, fn: Callable[..., Any], name: str,
               step: Step) -> Codec:
    """A deployment may have put the annotated function into a lambda."""
    codec = codec_of(fn)
    if codec.is_plain and "typed" in step:
        codec = codec_at(step["typed"])
        if codec.is_plain:
            flow.names.warn_once(
                "step %s was stored by the annotation of %s. Its function has "
                "none now, so the workflow gets plain JSON. Annotate it."
                % (name.partition("#")[0], step["typed"]))
    return codec


def _check_options(flow: Workflow, name: str, vars: Mapping[str, Any],
                   error: Exception) -> None:
    """Other queues take the options of a step as keyword arguments."""
    for key in vars if type(error) is TypeError else ():
        if key.startswith(("timeout", "retr")) and repr(key) in str(error):
            warn(flow.run, "run.step passes %s to the function of step %s. "
                 "For options of the step, put that function under "
                 "@task(timeout=..., retry_failed=...)." % (key, name))


def _note_unused(flow: Workflow, name: str, rules: Rules) -> None:
    flow.names.warn_once(
        "step %s runs within its workflow, and so without its options %s. "
        "Use run.call to queue it as a task."
        % (name.partition("#")[0], ", ".join(rules.unused)))


def _retry_of(flow: Workflow, name: str, step: Step,
              error: Exception | None = None) -> Waits:
    flow.retrying[name] = error
    flow.journal.note_retry(step.get("until", 0))
    return Waits()


def _frame_of(flow: Workflow, name: str, rules: Rules,
              error: Exception) -> dict[str, Any]:
    handler = handlers.get(flow.run.function)
    attempt, is_last = try_of(flow, name, rules)
    why_last = outcome.why_no_try(attempt, is_last, rules.retries is not None
                                  or "retry_failed" in flow.run.task)
    return outcome.failed(error, rules.retry_on if rules.retry_on is not None
                          else handler.retry_on if handler else None, why_last)


async def _await_rest(flow: Workflow, name: str, rules: Rules,
                      error: Exception) -> None:
    """Lets the rest of a step's gather, and its calls in threads, end before
    the workflow can undo it. Before a retry, the end of the run ends them."""
    if (left := failed_gathers.left_by(error) + flow.calls_of(name)) and (
            try_of(flow, name, rules)[1]
            or _frame_of(flow, name, rules, error).get("retry") == "never"):
        seconds = flow.journal.open.get(name, 0) - time.monotonic()
        rest = asyncio.gather(*map(asyncio.wrap_future, left),
                              return_exceptions=True)
        if (await asyncio.wait([rest], timeout=min(_GRACE_S, seconds / 2)))[1]:
            flow.names.warn_once(
                "step %s has failed while a thread or the rest of its gather "
                "goes on, perhaps even after a compensation. Bound a thread "
                "by the step's own timeout. For a gather, use a TaskGroup or "
                "return_exceptions=True." % name.partition("#")[0])


async def _fail(flow: Workflow, manner: Manner, name: str, took: str,
                e: Exception, rules: Rules, notes: Mapping[str, Any] | None
                ) -> Step:
    flow.journal.check()  # the cancel may have caused the error
    frame = _frame_of(flow, name, rules, e)
    value = {"error": frame["error"], "error_class": frame["error_class"],
             "cause": stored_error.stored(e), **(notes or {})}
    step = await flow.journal.ask(
        manner, "fail", name,
        took + (" never" if frame.get("retry") == "never"
                else detail_of(flow.run, rules, e) if flow.run._has_steps
                else ""),
        json.dumps(value, ensure_ascii=False, separators=(",", ":")))
    if step["status"] == "RETRYING":
        raise _retry_of(flow, name, step, e)
    return step if "error" in step else {**value, **step}
