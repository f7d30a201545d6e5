# SPDX-License-Identifier: MIT
"""Spans of OpenTelemetry. A program that has not imported it pays nothing."""
from __future__ import annotations

import contextlib
import importlib
import sys
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from .._base.json import DICTS
from .._queueing.record import CARRIED
from . import run as _run

_NO_SPAN = contextlib.nullcontext()
_is_rehearsal = False

Tasks = Iterable[Mapping[str, Any]]


def _attributes(name: str, kind: str, group: str) -> dict[str, Any]:
    return {"messaging.system": "stint", "messaging.operation.name": name,
            "messaging.operation.type": kind,
            "messaging.destination.name": group}


@contextlib.contextmanager
def _started(trace: Any, *args: Any, **options: Any) -> Iterator[Any]:
    """Yields a new current span, which notes the class of an exception."""
    with trace.get_tracer("stint").start_as_current_span(
            *args, **options) as span:
        try:
            yield span
        except Exception as e:
            span.set_attribute("error.type", (
                "%s.%s" % (type(e).__module__, type(e).__qualname__)
            ).removeprefix("builtins."))
            raise


@contextlib.contextmanager
def _cancellable(trace: Any, run: _run.Run, *args: Any,
                 **options: Any) -> Iterator[None]:
    """Starts a span that fails if the run has been cancelled."""
    with _started(trace, *args, **options) as span:
        try:
            yield
        finally:
            if run.cancel_reason:
                span.set_status(trace.StatusCode.ERROR, run.cancel_reason)
                span.set_attribute("error.type", run.cancel_reason)


def sending(tasks: Tasks) -> contextlib.AbstractContextManager[Tasks]:
    """Yields the tasks with the traceparent of a new span, or their own."""
    trace = sys.modules.get("opentelemetry.trace")
    return _sending(trace, tasks) if trace else contextlib.nullcontext(tasks)


@contextlib.contextmanager
def _sending(trace: Any, tasks: Tasks) -> Iterator[Tasks]:
    tasks = [dict(t) for t in tasks]  # a generator may reuse its dict
    first = tasks[0] if len(tasks) == 1 else {}
    groups = {str(t.get("group", t.get("group_name", "main"))) for t in tasks}
    group = groups.pop() if len(groups) == 1 else ""
    with _started(trace, "queue %s" % first.get("function", "tasks"),
                  kind=trace.SpanKind.PRODUCER,
                  attributes=_attributes("queue", "send", group)) as span:
        at = span.get_span_context()
        own = "00-%032x-%016x-%02x" % (at.trace_id, at.span_id, at.trace_flags)
        headers: dict[str, str] = {}
        importlib.import_module("opentelemetry.propagate").inject(headers)
        for t in tasks:
            _carry(t, headers)
        if at.is_valid:
            tasks = [{"traceparent": own, **t} for t in tasks]
        yield tasks


def _carry(task: dict[str, Any], headers: dict[str, str]) -> None:
    """Puts the rest of the trace into the context, which is encrypted. A task
    with its own traceparent is in another trace, which has another state."""
    names = ["baggage"] + ["tracestate"] * ("traceparent" not in task)
    carried = {name: text for name in names
               if (text := headers.get(name)) and text.isprintable()}
    context = task.get("context") or {}
    if carried and isinstance(context, DICTS):
        task["context"] = {**context, CARRIED: carried}


@contextlib.contextmanager
def rehearsal() -> Iterator[None]:
    """The runs within are no tasks, so they get no span."""
    global _is_rehearsal
    _is_rehearsal = True
    try:
        yield
    finally:
        _is_rehearsal = False


def running() -> Any:
    """Returns the context for the function of the current run."""
    trace = sys.modules.get("opentelemetry.trace")
    return _span(trace) if trace and not _is_rehearsal else _NO_SPAN


def stepping(run: _run.Run, name: str) -> Any:
    """Returns the context for the function of a step."""
    trace = sys.modules.get("opentelemetry.trace")
    return _NO_SPAN if not trace else _cancellable(
        trace, run, "step " + name.partition("#")[0],
        attributes={"messaging.message.id": run.id, "stint.step": name})


@contextlib.contextmanager
def _span(trace: Any) -> Iterator[None]:
    run, senders = _run.current_run(), []
    for one in run.runs or [run]:
        if one.task.get("traceparent"):
            _, id, span, flags = (
                int(n, 16) for n in one.task["traceparent"].split("-"))
            senders.append(
                trace.SpanContext(id, span, True, trace.TraceFlags(flags)))
    parent = (trace.NonRecordingSpan(senders[0]) if len(senders) == 1
              else trace.INVALID_SPAN)
    context = trace.set_span_in_context(parent)
    carried = (run.task.get("context") or {}).get(CARRIED)
    with contextlib.ExitStack() as stack:
        if isinstance(carried, dict) and not run.runs:
            headers = {"traceparent": run.task.get("traceparent"), **carried}
            context = importlib.import_module(
                "opentelemetry.propagate").extract(
                    {name: text for name, text in headers.items()
                     if isinstance(text, str)}, context)
            contexts = sys.modules["opentelemetry.context"]
            stack.callback(contexts.detach, contexts.attach(context))
        with _cancellable(
                trace, run, "run " + run.function, context,
                trace.SpanKind.CONSUMER, links=list(map(trace.Link, senders)),
                attributes={**_attributes("run", "process", run.group),
                            "messaging.message.id": run.id,
                            "stint.attempt": run.attempt}):
            yield
