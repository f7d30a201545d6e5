# SPDX-License-Identifier: MIT
"""Does the work of one run.step: calls its function and stores the outcome, or
else returns what is stored. workflow.py decides when that happens."""
from __future__ import annotations

import asyncio
import json
import operator
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextvars import ContextVar
from functools import partial
from types import CodeType, CoroutineType, FrameType
from typing import TYPE_CHECKING, Any

from .._base import stored_error
from .._base.errors import StepFailed
from .._connection import testing_switch
from .._functions.registry import handlers
from .._functions.typed_values import Codec
from .._runs import outcome
from .._runs.exits import exit_code
from . import failed_gathers, lost_races
from .journal import Leaves, Manner, Step, Waits, next_turn
from .open_transactions import has_transaction
from .orm_rows import is_loaded, is_unwritten, is_written
from .step_inputs import (Input, change_of, inputs_of, number_among,
                          stream_among, value_of)
from .step_names import StepNames
from .step_reach import CALLABLES, content_of, variables_of
from .step_retries import NONE, Rules, detail_of, raised_option, rules_of
from .step_values import codec_at, codec_of, decoded, stored_form
from .thread_waits import TO_THREAD, threaded_by, unless_leaving
from .warn import warn

if TYPE_CHECKING:
    from .workflow import Workflow

_BLOCKED_MS = 500  # as for the worker's event=stall
_GRACE_S = 5  # as a run has by default
# A function with one of these names knows that it gets a StepFailed.
_KNOWING = frozenset(("StepFailed", "cause", "__cause__", "error_class"))

# The step that this code belongs to: its workflow, name, rules and function.
inside: ContextVar[tuple[Workflow, str, Rules, object] | None] = ContextVar(
    "stint.step", default=None)


def may_be_cancelled() -> bool:
    """Has somebody cancelled the current task? Python 3.10 does not tell."""
    cancelling = getattr(asyncio.current_task(), "cancelling", None)
    return cancelling is None or cancelling() > 0


def try_of(flow: Workflow, name: str, rules: Rules) -> tuple[int, bool]:
    run = flow.run
    if not run._has_step_clock:  # Such a worker counts only for the task.
        return run._attempt, run._is_last
    n_failed = flow.journal.steps.get(name, {}).get("attempts", 0)
    retries = (run.task.get("retry_failed", 0) if rules.retries is None
               else rules.retries)
    return n_failed + 1, 0 <= retries <= n_failed


async def _call(flow: Workflow, manner: Manner, name: str, rules: Rules,
                fn: Callable[..., Any], args: Sequence[Any],
                vars: Mapping[str, Any]) -> Any:
    token = inside.set((flow, name, rules, fn))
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
        if manner.is_async and may_be_cancelled():
            raise
        raise RuntimeError("it has awaited something that was "
                           "cancelled") from e
    finally:
        inside.reset(token)


async def do_step(flow: Workflow, fn: Callable[..., Any], args: Sequence[Any],
                  vars: Mapping[str, Any], caller: FrameType,
                  shared: Sequence[Any], reached: list[tuple[str, Any]],
                  digest: int, manner: Manner, name: str) -> Any:
    """shared, reached, digest: what `variables_of`, `reached_by` and
    `digest_of_step` have returned when run.step was called."""
    journal, cause = flow.journal, None
    step = journal.steps.get(name)
    threaded = threaded_by(fn, args) if args or type(fn) is partial else None
    inner = fn if threaded is None else threaded
    inner = inner.func if type(inner) is partial else inner
    rules = (rules_of(inner)
             if hasattr(inner, "options") or testing_switch.active else NONE)
    if shared and manner.is_async:
        if any(map(operator.is_not, shared, variables_of(fn, caller))):
            flow.names.warn_once(
                "a step's function uses a variable that has changed since "
                "run.step, as in a loop, and so gets its later value. Pass it "
                "as an argument: run.step(name, function, value).")
    if step is None or step["status"] == "RETRYING":
        if step is not None and step.get("until"):
            await journal.ask(manner, "sleep", name, "retry")
            raise _retry_of(flow, name, step)
        if journal.begin(name, "begin", rules.detail, rules.timeout_ms,
                         manner.loop):
            await next_turn()
            journal.check()
        if rules.unused:
            _note_unused(flow, name, rules)
        start = time.monotonic()
        inputs, objects = (inputs_of(reached, caller, flow.run.function)
                           if reached else (None, None))
        rows = objects and list(filter(is_loaded, objects))
        n_ended = flow.n_ended
        task = asyncio.current_task(manner.loop) if manner.is_async else None
        waiters = task and lost_races.waiters(task)
        found: dict[str, Any] = {"digest": digest} if digest else {}
        turns: list[None] = []  # of the event loop, while the step is at work
        if is_shared := manner.is_async and (len(journal.open) > 1
                                             or flow.run._is_guest):
            asyncio.get_running_loop().call_soon(turns.append, None)
        try:
            returned = await _call(flow, manner, name, rules, fn, args, vars)
            text, value = "null", None
            if returned is not None:
                text, beside, value = stored_form(flow, fn, name, returned)
                found.update(beside)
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
        if cause is not None:
            _check_options(flow, name, vars, cause)
            if _leaves_writes(flow):
                flow.names.warn_once(
                    "step %s has failed, and has left writes in a session of "
                    "SQLAlchemy. A later step or try may commit them. Open the "
                    "session, or Flask's app context, within the step." % name)
            step = await _fail(flow, manner, name, str(ms), cause, rules,
                               outlasted)
            if inputs and not rows and n_ended == flow.n_ended and (
                    change := change_of(inputs, cause)):
                _note_change(flow, name, change[0])
        else:
            if inputs and rows:  # A replay loads them again.
                called = [inner, *(content_of(one) for _, one in reached
                                   if type(content_of(one)) in CALLABLES)]
                written = {id(row) for row in rows for one in called
                           if is_written(row, one)}
                inputs = [one for one in inputs
                          if id(value_of(one)) not in written]
            if objects:
                _check_objects(flow, name, objects)
            if _leaves_writes(flow):
                flow.note_transaction(name)
            if inputs:
                found.update(_check_inputs(flow, name, inputs, returned,
                                           n_ended))
            if outlasted:
                found["outlasted"] = outlasted
            if flow.run._reason and journal.may_have_cut():
                flow.names.warn_once(
                    "step %s has returned only after its cancel. Its value is "
                    "not stored, although it may have done its work." % name)
                journal.check()
            answer = await journal.complete(manner, name, ms, text, found)
            if "stored" in answer:
                return value
            step = journal.step_of(name, answer)
            if step["status"] == "COMPLETED" and "result" not in step:
                return value
    if step["status"] == "FAILED":
        failure = _failure_of(name, step)
        if option := raised_option(flow.run, rules, "timeout" in step):
            flow.names.warn_once(
                "this task keeps the %s that it was queued with, although its "
                "@task gives more. Options of a step's own @task also reach "
                "the workflows that are under way." % option)
        callers = codes_of(filter(None, (caller, caller.f_back)))  # a wrapper
        if all(_KNOWING.isdisjoint(one.co_names) for one in callers) and (
                "the result " not in failure.error):
            check_handlers(flow.names, failure, callers)
        if cause is not None:
            flow.raised.append((failure, cause))
        raise failure
    if step.get("digest", digest) != digest:
        flow.names.note_other_arguments(name)
    if "changed" in step:
        _note_change(flow, name, step["changed"])
    if n := step.get("outdated"):
        for one in inputs_of(reached, caller, flow.run.function)[0][n - 1:n]:
            flow.outdated = name, value_of(one)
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


def codes_of(frames: Iterable[FrameType]) -> list[CodeType]:
    """Returns the code of those frames that are not Stint's."""
    return [one.f_code for one in frames
            if one.f_globals.get("__name__", "").split(".")[0] != "stint"]


def check_handlers(names: StepNames, failure: StepFailed,
                   functions: list[CodeType]) -> None:
    """Warns if one of the functions names a class of the step's own error, as
    in `except CardDeclined`."""
    classes = {path.rpartition(".")[2] for path in (
        failure._stored or {}).get("classes", ())} - {"Exception"}
    if any(not classes.isdisjoint(code.co_names) for code in functions):
        names.warn_once(
            "a workflow gets the error of a step only as StepFailed. To handle "
            "%s, catch StepFailed and test its cause." % failure.error_class)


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


def _leaves_writes(flow: Workflow) -> bool:
    """While another step is under way, that one may still commit them."""
    return bool(flow.sessions and len(flow.journal.open) <= 1
                and flow.sessions.have_writes())


def _check_objects(flow: Workflow, name: str, objects: Sequence[Any]) -> None:
    """Warns of what cannot outlast the run."""
    if has_transaction(objects):
        flow.note_transaction(name)
    if (stream := stream_among(objects)) is not None:
        if stream is flow.stream:
            flow.names.warn_once(
                "several steps share a %s. After a pause, a retry or a "
                "deployment, it lacks what the earlier ones have read or "
                "written. Use it within one step." % type(stream).__name__)
        flow.stream = stream


def _check_inputs(flow: Workflow, name: str, inputs: list[Input],
                  returned: object, n_ended: int) -> dict[str, Any]:
    """Warns of what a replay will lack. Returns what the step stores for the
    warnings of a replay: its change, or the number of the input that it has
    changed and returned."""
    if flow.outdated and number_among(flow.outdated[1], inputs):
        flow.names.warn_once(
            "step %s has changed and returned its input, and a later step "
            "gets that input. In a replay it lacks the change. Go on with "
            "the value of the step." % flow.outdated[0].partition("#")[0])
    # The code behind another step may have made the change.
    found = n_ended == flow.n_ended and change_of(inputs, returned)
    if not found:
        return {}
    change, is_returned = found
    if is_returned:
        flow.outdated = name, returned
        if is_unwritten(returned):
            flow.names.warn_once(
                "step %s has changed a stored row that belongs to no session, "
                "so no commit has written it. Pass its id, and load it in the "
                "step." % name.partition("#")[0])
        return {"outdated": number_among(returned, inputs)}
    _note_change(flow, name, change)
    return {"changed": change}


def _note_change(flow: Workflow, name: str, change: str) -> None:
    flow.names.warn_once(
        "step %s has changed %s. A replay does not call the step, and so "
        "lacks that change. Let the step return it, and go on with its value."
        % (name.partition("#")[0], change))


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
    return outcome.failed(error, rules.retry_on if rules.retry_on is not None
                          else handler.retry_on if handler else None,
                          try_of(flow, name, rules)[1])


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
                "goes on, perhaps behind an undo. Bound a thread by the step's "
                "own timeout. For a gather, use a TaskGroup or "
                "return_exceptions=True." % name.partition("#")[0])


async def _fail(flow: Workflow, manner: Manner, name: str, took: str,
                e: Exception, rules: Rules, outlasted: int) -> Step:
    flow.journal.check()  # the cancel may have caused the error
    frame = _frame_of(flow, name, rules, e)
    value = {"error": frame["error"], "error_class": frame["error_class"],
             "cause": stored_error.stored(e),
             **({"outlasted": outlasted} if outlasted else {})}
    step = await flow.journal.ask(
        manner, "fail", name,
        took + (" never" if frame.get("retry") == "never"
                else detail_of(rules, e) if flow.run._has_step_clock
                else ""),
        json.dumps(value, ensure_ascii=False, separators=(",", ":")))
    if step["status"] == "RETRYING":
        raise _retry_of(flow, name, step, e)
    return step if "error" in step else {**value, **step}
