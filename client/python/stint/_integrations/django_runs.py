# SPDX-License-Identifier: MIT
"""Runs one of Django's tasks in a worker, with its context and signals."""
from __future__ import annotations

import inspect
import logging
import os
import traceback
from collections.abc import Callable
from typing import Any

from asgiref.sync import sync_to_async
from django.utils import timezone

from .. import Again, Error, Run, check_result, current_run, default_client
from .._django_task import BACKEND, as_json
from .django_api import InvalidTask, Status, backends, base, signals
from .django_results import new_result, result_of, update

_log = logging.getLogger("stint.django")


def _has_listeners() -> bool:
    """Tells whether the signals of a run have receivers besides Django's log,
    which needs nothing from Redis."""
    logs = id(signals.log_task_started), id(signals.log_task_finished)
    return any(key not in logs for (key, _), *_ in (
        *signals.task_started.receivers, *signals.task_finished.receivers))


class _Attempt:
    """One run, from `task_started` to `task_finished`."""

    def __init__(self, declared: Any, run: Run) -> None:
        named = [tag.removeprefix(BACKEND) for tag in run.task.get("tags") or ()
                 if tag.startswith(BACKEND)]
        # A task that `stint queue-task` has queued names no backend.
        alias = next((one for one in (*named, "default") if one in backends
                      and hasattr(backends[one], "client")), declared.backend)
        self._run, self._declared = run, declared
        self._backend = backends[alias]
        self._result = new_result(declared, run.id, run.args, run.vars,
                                  backend=alias)

    def _read_history(self) -> str | None:
        """Reads the earlier runs from Redis. Returns the worker's name."""
        run, backend = self._run, self._backend
        try:
            client = getattr(backend, "client", None) or default_client()
            status = client.task_status(run.id, group=run.group_name,
                                        output=True, runs=True)
            status.update(status="RUNNING", args=run.args, vars=run.vars, runs=[
                one for one in status["runs"] if one["run_id"] != run.run_id])
            self._result = result_of(self._declared, backend.alias, status)
        except (Error, InvalidTask) as why:  # that is no failure of the task
            _log.warning("cannot read the earlier runs of task %s: %s",
                         run.id, why)
            return None
        return str(status["worker"])

    def start(self) -> list[Any]:
        """Returns the arguments that come before those of the task."""
        worker, takes_context = None, self._declared.takes_context
        if takes_context or _has_listeners():
            worker = self._read_history()
        result, now = self._result, timezone.now()
        forgotten = [""] * (self._run.attempt - 1 - len(result.worker_ids))
        update(result, status=Status.RUNNING, last_attempted_at=now,
               started_at=result.started_at or now, finished_at=None,
               worker_ids=[*forgotten, *result.worker_ids,
                           worker or os.environ.get("STINT_WORKER", "")])
        signals.task_started.send(type(self._backend), task_result=result)
        return [base.TaskContext(task_result=result)] if takes_context else []

    def _finish(self, status: Any, value: Any = None) -> None:
        update(self._result, status=status, finished_at=timezone.now(),
               _return_value=value)
        signals.task_finished.send_robust(type(self._backend),
                                          task_result=self._result)

    def succeed(self, value: Any) -> None:
        self._finish(Status.SUCCESSFUL, value)

    def fail(self, e: BaseException) -> None:
        """Call it while the exception is handled, for Django's log."""
        if isinstance(e, Again) or self._run.cancel_reason == "shutdown":
            return  # the task goes on in another run
        kind = type(e)
        self._result.errors.append(base.TaskError(
            exception_class_path="%s.%s" % (kind.__module__, kind.__qualname__),
            traceback="".join(
                traceback.format_exception(kind, e, e.__traceback__))))
        self._finish(Status.FAILED)
        if isinstance(e, SystemExit) and not e.code:
            e.code = "the task has called sys.exit"  # no success for Django


def function_for(find: Callable[[], Any]) -> Callable[..., Any]:
    """Returns a function for `stint.task`. `find` returns the Task that it
    runs."""

    def perform(*args: Any, **kwargs: Any) -> Any:
        declared = find()
        attempt = _Attempt(declared, current_run())
        try:
            value = as_json(declared.func(*attempt.start(), *args, **kwargs))
            check_result(value)
        except BaseException as e:
            attempt.fail(e)
            raise
        attempt.succeed(value)
        return value

    async def aperform(*args: Any, **kwargs: Any) -> Any:
        declared = find()
        attempt = _Attempt(declared, current_run())
        try:
            first = await sync_to_async(attempt.start)()
            value = as_json(await declared.func(*first, *args, **kwargs))
            check_result(value)
        except BaseException as e:
            await sync_to_async(attempt.fail)(e)
            raise
        await sync_to_async(attempt.succeed)(value)
        return value

    own = find().func
    function = aperform if inspect.iscoroutinefunction(own) else perform
    function.__module__ = own.__module__
    return function
