# SPDX-License-Identifier: MIT
"""Makes Django's TaskResult out of the status of a task."""
from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import datetime
from typing import Any

from django.conf import settings

from .._django_task import DEFERRED
from .django_api import Status, base

_STATUSES = {"QUEUED": Status.READY, "ASSIGNED": Status.READY,
             "RUNNING": Status.RUNNING, "COMPLETED": Status.SUCCESSFUL}
# The class of an error that no exception has caused, by the run's status.
_CLASSES = {"FAILED": "stint.Error", "LOST": "stint.Error",
            "TIMEOUT": "builtins.TimeoutError", "STOPPED": "stint.Cancelled"}
# The error of a run that has gone back unrun: see lua/verbs/run/release.lua.
_UNRUN = "released: its worker could not start it, and logs why"
# The head of a traceback that is neither in a group nor later in a chain.
_TRACEBACK = re.compile(
    r"(?<!occurred:\n\n)(?<!exception:\n\n)(?<!\| )(?<!Group )"
    r"(  \+ Exception Group )?Traceback \(most recent call last\):")


def _time(text: str | None) -> datetime | None:
    if text is None:
        return None
    at = datetime.fromisoformat(text)
    return at if settings.USE_TZ else at.astimezone().replace(tzinfo=None)


def _error_of(run: Mapping[str, Any]) -> Any:
    # The run's own traceback ends its output. It may have logged others.
    output = run["output"] or ""
    starts = [found.start() for found in _TRACEBACK.finditer(output)]
    path = (run["evidence"] or {}).get("error_class")
    return base.TaskError(
        exception_class_path=path or _CLASSES[run["status"]],
        traceback=output[starts[-1]:] if path and starts
        else run["error"] or run["status"])


def new_result(task: Any, id: str, args: Any, kwargs: Any,
               **known: Any) -> Any:
    """Returns the result of a task that has not begun, but for `known`."""
    return base.TaskResult(**{
        "task": task, "id": id, "status": Status.READY, "args": args,
        "kwargs": kwargs, "backend": task.backend, "errors": [],
        "worker_ids": [], "enqueued_at": None, "started_at": None,
        "last_attempted_at": None, "finished_at": None, **known})


def result_of(declared: Any, alias: str, status: Mapping[str, Any]) -> Any:
    """`declared` is the Task as its module has it. The status must have the
    output and the runs."""
    state = _STATUSES.get(status["status"], Status.FAILED)
    runs = [run for run in status["runs"][::-1] if run["error"] != _UNRUN]
    begun = [run for run in runs if run["start_time"]]
    errors = [_error_of(run) for run in runs if run["status"] in _CLASSES]
    has_last_run = bool(runs) and runs[-1]["status"] == status["status"]
    finished = runs[-1]["stop_time"] if has_last_run else None
    if state == Status.FAILED and not has_last_run:
        if status["status"] == "EXPIRED":
            finished = status["stop_time"]
        errors.append(base.TaskError(
            exception_class_path=_CLASSES.get(status["status"], "stint.Error"),
            traceback=status["error"] or status["reason"]))
    task = declared.using(
        backend=alias, queue_name=status["group_name"],
        priority=status["priority"], run_after=_time(status["start_time"])
        if DEFERRED in (status["tags"] or ()) else None)
    result = new_result(
        task, status["id"], status["args"], status["vars"], status=state,
        errors=errors, worker_ids=[run["worker"] for run in begun],
        enqueued_at=_time(status["queued_time"]),
        started_at=_time(begun[0]["start_time"] if begun else None),
        last_attempted_at=_time(status["last_run_time"]),
        finished_at=_time(finished))
    update(result, _return_value=status["result"]
           if state == Status.SUCCESSFUL else None)
    return result


def update(result: Any, **values: Any) -> None:
    """Changes a TaskResult, which is frozen, as Django's backends do."""
    for name, value in values.items():
        object.__setattr__(result, name, value)
