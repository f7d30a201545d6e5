# SPDX-License-Identifier: MIT
"""Errors of the client."""
from __future__ import annotations

from typing import Any


class Error(Exception):
    """A call has failed. `code` is a word such as "EXISTS" or "TIMEOUT".
    STINT_CODES in the reference of C lists them all."""

    def __init__(self, text: str, code: str = "ERR") -> None:
        super().__init__(text)
        self.code = code


class Refused(Error, ValueError):
    """A task is wrong and was not queued. `errors` has a sentence for each
    wrong option. After `queue_tasks`, `index` is the task's place in the list,
    and `done` says how many others are queued."""

    def __init__(self, errors: dict[str, str], code: str = "INVALID",
                 index: int = 0) -> None:
        super().__init__("; ".join("%s: %s" % item for item in errors.items()),
                         code)
        self.errors = errors
        self.index = index
        self.done = 0


class NotFound(Error, LookupError):
    """There is no such task."""

    def __init__(self, text: str) -> None:
        super().__init__(text, "NOTFOUND")


class StateError(Error):
    """The task's status forbids the change. The text names the status."""

    def __init__(self, text: str) -> None:
        super().__init__(text, "STATE")


class Unreachable(Error, ConnectionError):
    """Redis did not answer in time. The call may have succeeded, and can be
    repeated: with the same id a task is not queued twice."""


class WaitTimeout(Error, TimeoutError):
    """Some tasks did not end in time; `left` has their ids."""

    def __init__(self, text: str, left: list[str] | None = None) -> None:
        super().__init__(text, "TIMEOUT")
        self.left = left or []


class TaskFailed(Error):
    """A task has ended with another `status` than COMPLETED. `error` says why.
    `traceback` is that of its last run, and `error_class` the full name of the
    exception's class; both may be None. `task` is what `task_status` returns
    for it."""

    def __init__(self, task: dict[str, Any]) -> None:
        self.task = task
        self.id: str = task["id"]
        self.status: str = task["status"]
        self.error: str = task["error"] or task["reason"]
        self.error_class: str | None = task.get("error_class")
        _, head, rest = (task["output"] or "").partition(
            "Traceback (most recent call last):")
        self.traceback: str | None = head + rest or None
        super().__init__(("task %s (%s) ended %s: %s\n\n%s" % (
            self.id, task["function"], self.status, self.error,
            head + rest)).rstrip())

    def __reduce__(self) -> tuple[Any, ...]:
        return TaskFailed, (self.task,)


def error(code: str, text: str) -> Error:
    """Makes an error of the class for the code."""
    if code in ("NOTFOUND", "STATE"):
        return NotFound(text) if code == "NOTFOUND" else StateError(text)
    if code in ("UNREACHABLE", "UNKNOWN", "LOADING", "READONLY", "BUSY"):
        return Unreachable(text, code)
    return Error(text, code)
