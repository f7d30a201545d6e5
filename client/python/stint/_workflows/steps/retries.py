# SPDX-License-Identifier: MIT
"""The timeout, retries and limits that a step has of its own, because its
function is under @task."""
from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from ..._base.generated import ASKED_RETRIES_MAX, TEN_YEARS_S
from ..._functions.registry import Errors, Handler, handlers
from ..._queueing.options import each_read
from ..._runs.run import Retry, Run
from ..children.mocked_tasks import task_replaced_by

_RETRY_OPTIONS = ("retry_failed", "retry_delay", "retry_backoff",
                  "retry_max_delay")
_DELAY = "_stint_delay"


class Rules(NamedTuple):
    timeout_ms: int | None = None
    retries: int | None = None
    retry_on: Errors | None = None
    detail: str = " retry=,,,"  # follows in the detail of a failure
    unused: tuple[str, ...] = ()  # the options that only a task can have
    limits: tuple[str, ...] = ()
    costs: dict[str, int] | None = None
    spent: dict[str, int] | None = None  # once the step has its slots


NONE = Rules()


def _ms(seconds: float | None) -> int | None:
    return None if seconds is None else math.ceil(round(seconds * 1000, 3))


def _detail(*values: float | None) -> str:
    return " retry=" + ",".join("" if v is None else "%.15g" % min(v, 10**14)
                                for v in values)


def rules_of(fn: Callable[..., Any]) -> Rules:
    call = getattr(getattr(fn, "options", None), "__self__", None)
    handler = getattr(call, "_handler", None)
    if not isinstance(handler, Handler):  # a mock has any attribute
        handler = task_replaced_by(fn)
    return NONE if handler is None else rules_from(handler, handler.defaults)


def rules_from(handler: Handler, options: Mapping[str, Any]) -> Rules:
    given = {k: v for k, v in options.items() if v is not None}
    own = each_read(given, {})  # @task has checked them
    retries, delay, backoff, max_delay = map(own.get, _RETRY_OPTIONS)
    return Rules(_ms(own.get("timeout", handler.settings.get("timeout"))),
                 retries, handler.retry_on,
                 _detail(retries, _ms(delay), backoff, _ms(max_delay)),
                 tuple(sorted(given.keys() - {"timeout", "limits", "costs",
                                              *_RETRY_OPTIONS})),
                 tuple(own.get("limits") or ()), own.get("costs"))


def raised_option(run: Run, rules: Rules, is_timeout: bool) -> str:
    """Returns the option, with its value, that has ended a step although the
    workflow's @task gives more. Returns "" if there is none."""
    handler = handlers.get(run.function)
    now = rules_of(handler.public) if handler else NONE
    if is_timeout and rules.timeout_ms is None and (
            (now.timeout_ms or 0) > (_ms(run._timeout_s) or math.inf)):
        return "timeout=%g" % run._timeout_s
    retries = run.task.get("retry_failed", 0)
    if rules.retries is None and now.retries and retries >= 0 and (
            not 0 <= now.retries <= retries):
        return "retry_failed=%d" % retries
    return ""


def delayed(error: Exception, seconds: float) -> Exception:
    """Sets the delay before the retry of an error, if its step has one left."""
    setattr(error, _DELAY, seconds)
    return error


def detail_of(run: Run, rules: Rules, error: Exception) -> str:
    """Returns the detail of a failure. A Retry chooses the delay."""
    if isinstance(error, Retry):
        has_none = rules.retries is None and "retry_failed" not in run.task
        return (" holds" if error.limit else "") + _detail(
            ASKED_RETRIES_MAX if has_none else rules.retries,
            _ms(min(error.after, TEN_YEARS_S)), 1, 0)
    if _DELAY in vars(error):
        return _detail(rules.retries, _ms(vars(error)[_DELAY]), 1, 0)
    return rules.detail
