# SPDX-License-Identifier: MIT
"""Reports each failed run to Sentry, once, and gives each run its own scope:

    sentry_sdk.init(dsn, integrations=[stint.sentry.StintIntegration()])"""
from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

import sentry_sdk
from sentry_sdk.integrations import Integration

from ._runs import hooks
from ._runs.run import Again, Cancelled, Run

__all__ = ["StintIntegration"]

_KEY = "stint.sentry"  # in the context of a task
_BAGGAGE_MAX = 2048  # characters; the context has little room


class StintIntegration(Integration):  # type: ignore[misc]
    """Reports each failed run to Sentry. Pass it to `sentry_sdk.init` in
    `integrations`. It needs sentry-sdk 2 or later."""

    identifier = "stint"

    @staticmethod
    def setup_once() -> None:
        hooks.arounds.add(_around, first=True)  # it sees other hooks fail
        hooks.queueings.add(_on_queue)
        hooks.stops.add(_flush, first=True)


def _is_on() -> bool:
    return sentry_sdk.get_client().get_integration(StintIntegration) is not None


def _flush() -> None:
    sentry_sdk.flush()


def _on_queue(_: Mapping[str, Any]) -> dict[str, Any] | None:
    """Lets the run's events join the trace of whoever queues the task."""
    trace = sentry_sdk.get_traceparent() if _is_on() else None
    if not trace:
        return None
    headers, baggage = {"sentry-trace": trace}, sentry_sdk.get_baggage()
    if baggage and len(baggage) <= _BAGGAGE_MAX:
        headers["baggage"] = baggage
    return {_KEY: headers}


def _is_failure(e: BaseException, run: Run) -> bool:
    if run.cancel_reason is not None:
        return run.cancel_reason == "timeout"
    if isinstance(e, SystemExit):
        return e.code not in (None, 0)
    return not isinstance(e, (Again, KeyboardInterrupt, GeneratorExit))


def _describe(run: Run) -> None:
    sentry_sdk.set_tag("stint.function", run.function)
    sentry_sdk.set_tag("stint.task_id", run.id)
    sentry_sdk.set_context("stint", {"id": run.id, "group": run.group,
                                     "attempt": run.attempt})


def _as_unhandled(event: dict[str, Any], _: object) -> dict[str, Any]:
    for value in event.get("exception", {}).get("values", [])[-1:]:
        value["mechanism"] = {**(value.get("mechanism") or {}),
                              "type": "stint", "handled": False}
    return event


def _capture(e: BaseException, run: Run) -> None:
    if _is_failure(e, run):
        _describe(run)
        with sentry_sdk.new_scope() as scope:
            scope.add_event_processor(_as_unhandled)
            sentry_sdk.capture_exception(e)


def _around(run: Run) -> Iterator[None]:
    if not _is_on():
        yield
        return
    with sentry_sdk.isolation_scope() as scope, sentry_sdk.new_scope() as inner:
        scope.clear_breadcrumbs()
        sentry_sdk.continue_trace(run.context.get(_KEY) or {})
        inner.set_transaction_name(run.function, source="task")
        _describe(run)
        error: BaseException | None = None
        try:
            yield
        except BaseException as e:
            error = e
            raise
        finally:
            if error is None and run.cancel_reason is not None:
                error = Cancelled(run.cancel_reason)  # the function ended well
            # Runs that were collected may have answered with their own.
            for one in run.runs or [run]:
                if one._error is not None:
                    _capture(one._error, one)
            if error is not None and run._error is None:
                _capture(error, run)
