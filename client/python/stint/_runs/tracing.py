# SPDX-License-Identifier: MIT
"""Spans of OpenTelemetry. A program that has not imported it pays nothing."""
from __future__ import annotations

import contextlib
import sys
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from . import run as _run

_NO_SPAN = contextlib.nullcontext()

Tasks = Iterable[Mapping[str, Any]]


def _attributes(operation: str, group: str) -> dict[str, Any]:
    return {"messaging.system": "stint", "messaging.operation.type": operation,
            "messaging.destination.name": group}


def sending(tasks: Tasks) -> contextlib.AbstractContextManager[Tasks]:
    """Yields the tasks with the traceparent of a new span, or their own."""
    trace = sys.modules.get("opentelemetry.trace")
    return _sending(trace, tasks) if trace else contextlib.nullcontext(tasks)


@contextlib.contextmanager
def _sending(trace: Any, tasks: Tasks) -> Iterator[Tasks]:
    tasks = [dict(t) for t in tasks]  # a generator may reuse its dict
    first = tasks[0] if len(tasks) == 1 else {}
    groups = {str(t.get("group", t.get("group_name", "main"))) for t in tasks}
    with trace.get_tracer("stint").start_as_current_span(
            "queue %s" % first.get("function", "tasks"),
            kind=trace.SpanKind.PRODUCER, attributes=_attributes(
                "send", groups.pop() if len(groups) == 1 else "")) as span:
        at = span.get_span_context()
        own = "00-%032x-%016x-%02x" % (at.trace_id, at.span_id, at.trace_flags)
        if at.is_valid:
            tasks = [{"traceparent": own, **t} for t in tasks]
        yield tasks


def running() -> Any:
    """Returns the context for the function of the current run."""
    trace = sys.modules.get("opentelemetry.trace")
    return _span(trace) if trace else _NO_SPAN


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
    with trace.get_tracer("stint").start_as_current_span(
            "run " + run.function, trace.set_span_in_context(parent),
            trace.SpanKind.CONSUMER, links=list(map(trace.Link, senders)),
            attributes={**_attributes("process", run.group),
                        "messaging.message.id": run.id,
                        "stint.attempt": run.attempt}) as own:
        try:
            yield
        finally:
            if run.cancel_reason:
                own.set_status(trace.StatusCode.ERROR, run.cancel_reason)
