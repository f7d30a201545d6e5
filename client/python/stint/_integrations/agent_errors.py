# SPDX-License-Identifier: MIT
"""The errors of a Pydantic AI agent: which of them Stint retries, and how the
framework and the task's function get them after the last try."""
from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from pydantic_ai import capabilities, durable_exec, exceptions

from .._base.error_copy import Unstored
from .._base.errors import StepFailed
from .._runs import outcome
from .._runs.run import Retry
from .._workflows.steps.retries import delayed

_HOLD_S = 5  # after a 429 that names no time
_DELAY_MAX_S = 3600
_PASSING = (408, 409)  # the errors of a client that a retry can fix
_FAILURE = "_stint_failure"


def _status(error: Exception) -> int:
    return (int(error.status_code)
            if isinstance(error, exceptions.ModelHTTPError) else 0)


def _is_of_quota(error: Exception) -> bool:
    return isinstance(error, exceptions.ModelQuotaExceededError) or (
        _status(error) == 429 and "insufficient_quota" in str(error))


def _is_of_rate(error: Exception) -> bool:
    return not _is_of_quota(error) and (
        _status(error) == 429
        or isinstance(error, exceptions.ModelRateLimitError))


def _is_final(error: Exception) -> bool:
    if _is_of_rate(error):
        return "Request too large" in str(error)  # for OpenAI's whole rate
    return not _is_of_quota(error) and (
        durable_exec.is_non_retryable(error)
        or 400 <= _status(error) < 500 and _status(error) not in _PASSING)


def _of_each_model(error: Exception) -> list[Exception]:
    if isinstance(error, exceptions.FallbackExceptionGroup):
        return [one for part in error.exceptions
                for one in _of_each_model(part)]
    return [error]


def advised(error: Exception, limits: Sequence[str]) -> Exception:
    """Returns the error that says whether and when to try a step again. Of the
    models of a FallbackModel, those decide that may answer another time."""
    passing = [one for one in _of_each_model(error) if not _is_final(one)]
    if not passing:
        return outcome.final(error)
    afters = [0 if _is_of_quota(one) else durable_exec.model_error_retry_after(
        one, maximum=_DELAY_MAX_S) or 0 for one in passing]
    if all(map(_is_of_rate, passing)):
        retry = Retry(str(error), after=min(one or _HOLD_S for one in afters),
                      limit=limits[0] if limits else None)
        retry.__cause__ = error
        return retry
    return delayed(error, min(afters)) if all(afters) else error


def _with_own_class(copy: Any) -> Any:
    """An HTTP error with a category has a class that no name leads to. So its
    stored copy passes `isinstance`, but not each `except`."""
    if not isinstance(copy, exceptions.ModelAPIError):
        return copy
    kind: Any = next(one for one in type(copy).__mro__
                     if "_stint_copy" not in vars(one))
    # What the framework has attached is no plain data, and is not stored whole.
    fields = {name: value for name, value in vars(copy).items()
              if not name.startswith("_pydantic_ai_") or type(value) is dict}
    if "status_code" in fields and not issubclass(
            kind, exceptions.ModelHTTPError):
        try:
            kind = type(exceptions.ModelHTTPError.for_category(
                kind, status_code=0, model_name=""))
        except TypeError:
            return copy
    if fields.get("headers") is not None:
        fields["headers"] = {name: value
                             for name, value in fields["headers"].items()
                             if not isinstance(value, Unstored)}
    error = kind.__new__(kind)
    vars(error).update(fields)
    error.args, error.__cause__ = copy.args, copy.__cause__
    return error


def cause_of(failure: StepFailed) -> Exception:
    """Returns what the framework would have got without Stint."""
    cause: Any = failure.cause
    if cause is None:  # a timeout or a crash
        return failure
    if isinstance(cause, Retry) and isinstance(cause.__cause__, (
            exceptions.ModelAPIError, exceptions.FallbackExceptionGroup)):
        cause = cause.__cause__
    error: Exception = _with_own_class(cause)
    vars(error)[_FAILURE] = failure
    return error


def _failure_of(error: BaseException) -> StepFailed | None:
    if isinstance(error, exceptions.FallbackExceptionGroup):
        for one in reversed(error.exceptions):
            if failure := _failure_of(one):
                return failure
    return vars(error).get(_FAILURE)


class Exit(capabilities.AbstractCapability):  # type: ignore[misc]
    """Stands outside all hooks, and turns an error that `cause_of` has made
    back into its StepFailed. Only that ends the task at once, and starts its
    undos."""

    @classmethod
    def get_serialization_name(cls) -> None:
        return None

    def get_ordering(self) -> Any:
        return capabilities.CapabilityOrdering(position="outermost")

    async def on_run_error(self, ctx: Any, *, error: BaseException) -> Any:
        raise _failure_of(error) or error
