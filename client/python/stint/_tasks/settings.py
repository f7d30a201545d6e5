# SPDX-License-Identifier: MIT
"""What @task sets for a function, and not for each of its tasks. The worker
gets these settings in the hello, and checks their ranges."""
from __future__ import annotations

import re
from typing import Any, TypedDict

from .._base.errors import Refused, unknown_name
from .._base.json import DICTS
from .._base.time import Span, in_seconds
from .._functions.registry import Errors
from .._queueing.option_types import Options
from .._queueing.options import defaults_read


class _Tasks(TypedDict):
    tasks: int


class Collect(_Tasks, total=False):
    """One call gets up to `tasks` tasks that come within `wait` seconds."""

    wait: Span


class Settings(Options, total=False):
    """What @task takes besides the options of a task."""

    #: Only these exceptions are retried. Retry and timeouts always are.
    retry_on: type[BaseException] | Errors | None
    #: The seconds from cancelling a run to killing its process.
    grace: Span | None
    #: The process is replaced after this many runs of the function.
    max_tasks: int | None
    #: The process is replaced if it uses more memory than this after a run.
    #: Pass bytes, or a string such as "512M".
    max_rss: int | str | None
    #: When the workflow pauses, its process keeps the function suspended for up
    #: to so many seconds, which saves the replay. `finally` and `with` then run
    #: when the function is dropped. A `def` needs --threads for this.
    keep_warm: Span | None


def _seconds(v: Any) -> float | None:
    v = in_seconds(v)
    return v if type(v) in (int, float) and 0 <= v < float("inf") else None


def _count(v: Any) -> int | None:
    return v if type(v) is int and v >= 1 else None


def _size(v: Any) -> int | str | None:
    if isinstance(v, str):
        return v if re.fullmatch(r"[0-9][0-9.]*[KMGTkmgt]?", v) else None
    return _count(v)


def _collect(v: Any) -> dict[str, Any] | None:
    if not isinstance(v, DICTS) or not set(v) <= {"tasks", "wait"}:
        return None
    read = {"tasks": _count(v.get("tasks")), "wait": _seconds(v.get("wait", 0))}
    return None if None in read.values() else read


_READERS = {
    "grace": (_seconds, "must be a number of seconds >= 0"),
    "keep_warm": (_seconds, "must be a number of seconds >= 0"),
    "max_tasks": (_count, "must be a whole number >= 1"),
    "max_rss": (_size, 'must be bytes, or a string such as "512M"'),
    "collect": (_collect, 'must be True, or a dict such as '
                          '{"tasks": 100, "wait": 0.2}'),
}


def settings_take(options: dict[str, Any], collect: Any) -> dict[str, Any]:
    """Takes the worker's settings out of the options. Raises Refused."""
    options["collect"] = None if collect in (True, False) else collect
    settings, errors = {}, {}
    for name, (read, text) in _READERS.items():
        given = options.pop(name, None)
        if given is not None:
            settings[name] = read(given)
            if settings[name] is None:
                errors[name] = text
    if errors:
        raise Refused(errors)
    return settings


def task_defaults_read(options: dict[str, Any]) -> dict[str, Any]:
    """Works like defaults_read, for the options that settings_take has left.
    An unknown one may be a misspelt setting."""
    try:
        return defaults_read(options)
    except Refused as why:
        known = [*Settings.__annotations__, "name", "cancel", "collect"]
        raise Refused({name: unknown_name(name, known)
                       if text.startswith("unknown option") else text
                       for name, text in why.errors.items()}) from None


def retry_on_read(given: Any) -> Errors | None:
    """Raises Refused."""
    if given is None:
        return None
    kinds = tuple(given) if isinstance(given, (tuple, list)) else (given,)
    if not all(isinstance(one, type) and issubclass(one, BaseException)
               for one in kinds):
        raise Refused({"retry_on": "must be classes of exceptions"})
    return kinds
