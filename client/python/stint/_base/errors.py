# SPDX-License-Identifier: MIT
"""Errors of the client, and helpers for their texts."""
from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property
from typing import Any

from . import error_copy, stored_error
from .generated import SYNONYMS

_CAUSE = vars(BaseException)["__cause__"]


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

    _ids: tuple[str, ...] = ()  # of all tasks in the list, as they were sent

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
    """The task's status forbids the change. The message names the status."""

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


class StepFailed(Error):
    """A step of a workflow has raised, timed out or crashed, and has no retry
    left. Every later run of the workflow gets the same exception there. If the
    workflow does not catch it, its task ends without a retry."""

    def __init__(self, step: str, error: str, error_class: str | None = None,
                 status: str = "FAILED",
                 stored: dict[str, Any] | None = None) -> None:
        super().__init__("step %s failed: %s" % (step, error), "FAILED")
        #: The name of the step.
        self.step: str = step
        #: What its function has raised, as a string.
        self.error: str = error
        #: The full name of the class of that exception, or None.
        self.error_class: str | None = error_class
        #: TIMEOUT if its last try has timed out, and otherwise FAILED.
        self.status: str = status
        self._stored = stored

    @cached_property
    def cause(self) -> Exception | None:
        """A copy of what the step's function has raised, with its class, its
        text, its causes and its plain attributes. An attribute that is not
        stored can be printed, and testing it raises TypeError. It is None after
        a timeout or a crash. `__cause__` is the same."""
        stored = self._stored
        return None if stored is None else error_copy.built(stored)

    @property
    def __cause__(self) -> BaseException | None:
        given: BaseException | None = _CAUSE.__get__(self)
        return self.cause if given is None else given

    @__cause__.setter
    def __cause__(self, cause: BaseException | None) -> None:
        _CAUSE.__set__(self, cause)

    def __reduce__(self) -> tuple[Any, ...]:
        return StepFailed, (self.step, self.error, self.error_class,
                            self.status, self._stored)


class ChildFailed(StepFailed):
    """A task of `run.call` or `run.map` has not completed. A map raises it when
    all its tasks have ended. `id`, `status`, `error`, `error_class` and `cause`
    are those of the first task that has failed."""

    def __init__(self, step: str, failures: dict[int, dict[str, Any]],
                 results: list[Any],
                 stored: dict[str, Any] | None = None) -> None:
        first = next(iter(failures.values()))
        super().__init__(step, self._summary(list(failures.values()),
                                             len(results)),
                         first["error_class"])
        self.error = first["error"]
        if first["status"] == "FAILED" and self.error_class:
            self._stored = stored or stored_error.of_task(self.error_class,
                                                          self.error)
        #: The id of the task.
        self.id: str = first["id"]
        #: FAILED, TIMEOUT, STOPPED, EXPIRED, GONE if it has been deleted,
        #: REFUSED if it could not be queued, or UNFINISHED if it is detached or
        #: shared and has outlasted its map.
        self.status: str = first["status"]
        #: A result for each item. It is None where the task has failed.
        self.results: list[Any] = results
        #: By the index of the item: id, group, status, error and error_class.
        self.failures: dict[int, dict[str, Any]] = failures

    @staticmethod
    def _summary(failures: list[dict[str, Any]], n: int) -> str:
        text = "task %(id)s is %(status)s: %(error)s" % failures[0]
        return text if n == 1 else "%d of %d tasks did not complete; %s" % (
            len(failures), n, text)

    def __reduce__(self) -> tuple[Any, ...]:
        return ChildFailed, (self.step, self.failures, self.results,
                             self._stored)


def error(code: str, text: str) -> Error:
    """Makes an error of the class for the code."""
    if code in ("NOTFOUND", "STATE"):
        return NotFound(text) if code == "NOTFOUND" else StateError(text)
    if code in ("UNREACHABLE", "UNKNOWN", "LOADING", "READONLY", "BUSY"):
        return Unreachable(text, code)
    return Error(text, code)


def cut(text: str, n: int) -> str:
    """Returns at most so many bytes of UTF-8."""
    return text.encode()[:n].decode("utf-8", "ignore")


def _distance(a: str, b: str) -> int:
    """Counts the characters to add, drop or change to turn a into b."""
    row = list(range(len(b) + 1))
    for i, letter in enumerate(a, 1):
        corner, row[0] = row[0], i
        for k, other in enumerate(b, 1):
            corner, row[k] = row[k], min(row[k] + 1, row[k - 1] + 1,
                                         corner + (letter != other))
    return row[-1]


def _how_far(word: str, name: str) -> int:
    if f" {word}={name} ".replace("_", "").replace("-", "") in SYNONYMS:
        return -1
    is_begun = len(word) >= 3 and name.startswith(word)
    return 0 if is_begun else _distance(word, name)


def unknown_name(name: object, known: Iterable[str]) -> str:
    """Returns the sentence that refuses an unknown option.
    core/text/word_distance.h says which names are near."""
    word = str(name)[:32].lower()
    far = {one: _how_far(word, one) for one in known}
    near = [one for one in far
            if far[one] <= (min(len(word), len(one)) + 2) // 3]
    if near:
        nearest = min(near, key=far.__getitem__)
        return "unknown option; the nearest is " + nearest
    return "unknown option"
