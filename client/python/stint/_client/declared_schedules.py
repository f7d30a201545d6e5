# SPDX-License-Identifier: MIT
"""Finds the schedules that functions declare with @task(cronline=…)."""
from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from .._base.errors import Error, Refused
from .._connection.routing import Link
from .._control.schedules import log
from .._functions.registry import Handler, registry
from .default_client import default_client

# The options that belong to a function's schedule, and not to its other tasks.
_OF_THE_SCHEDULE = frozenset({
    "id", "cronline", "timezone", "missed", "repeats", "prevent_drift",
    "on_failure", "start_time", "stop_time"})

_FULL_AGAIN_S = 10

# Repeats the last synchronization of each owner.
_synced: dict[str, Callable[[], object]] = {}


def _is_schedule(name: str, options: Mapping[str, Any]) -> bool:
    if "cronline" in options:
        return True
    if "period" not in options or options.get("repeats", 0) != 0:
        return False
    if (options.get("retry_failed")
            and not options.keys() & {"repeats", "retry_delay"}):
        raise Refused({"period": "in %s it may mean a schedule or the pause "
                       "before a retry: add repeats=0, or write retry_delay"
                       % name})
    return True


def _schedule_of(handler: Handler) -> dict[str, Any] | None:
    options = {k: v for k, v in handler.defaults.items() if v is not None}
    if not _is_schedule(handler.name, options):
        return None
    try:
        handler.signature.encode((), {})
    except (TypeError, Refused) as why:
        raise Refused({"args": "%s is a schedule, and so must work without "
                       "arguments: %s" % (handler.name, why)}) from None
    return {"id": _id_of(handler), "function": handler.name, **options}


def _id_of(handler: Handler) -> str:
    return str(handler.defaults.get("id") or handler.name.replace("/", "."))


def copies_schedule(handler: Handler, given: frozenset[str]) -> bool:
    """Returns whether a task with the function's defaults would be a copy of
    its schedule. `given` names the options that the caller has set."""
    own = {k: v for k, v in handler.defaults.items() if v is not None}
    return not given & {"cronline", "period", "repeats"} and (
        "cronline" in own or "period" in own and (
            own.get("repeats") == 0 or "id" in own and "repeats" not in own))


def single_run(link: Link, handler: Handler, options: Mapping[str, Any],
               given: frozenset[str]) -> Mapping[str, Any]:
    """Returns the options for a call that `copies_schedule`. If the schedule
    has been synchronized, they queue one run. Otherwise they stay, because the
    call is then how the program creates its schedule."""
    group, id = handler.defaults.get("group_name") or "main", _id_of(handler)
    with link.deadline.call():
        link.refresh(group)
        record = link.call("task_status", link.route(group, id), "1", id)[1]
    if " owner=" in record:
        return {k: v for k, v in options.items()
                if k in given or k not in _OF_THE_SCHEDULE}
    if options.get("id") is None:
        log.warning("%s has not been synchronized, so this call creates one "
                    "more schedule. For a single run, call sync_schedules() "
                    "first", handler.name)
    return options


def sync_schedules(owner: str, more: Iterable[Mapping[str, Any]] = (), *,
                   release: str | None = None, rollback: bool = False,
                   allow_empty: bool = False, dry_run: bool = False
                   ) -> dict[str, Any]:
    """Makes the schedules of `owner` match the functions that have a cronline
    or a period in their @task. Import all modules with tasks first. The id of
    such a schedule is the name of its function, or else its option `id`.

    `more` has further schedules as dicts, such as those with arguments. For
    these, the other parameters and the result, see Client.sync_schedules."""
    found = map(_schedule_of, dict.fromkeys(registry.handlers.values()))
    schedules = [*filter(None, found), *more]

    def sync() -> dict[str, Any]:
        try:
            result = default_client().sync_schedules(
                owner, schedules, release=release, rollback=rollback,
                allow_empty=allow_empty, dry_run=dry_run)
        except Error as why:
            # A worker has to start, because only workers drain a full Redis.
            if why.code != "OOM" or dry_run or "STINT_WORKER" not in os.environ:
                raise
            log.warning("the schedules of %s are synchronized later: %s",
                        owner, why)
            timer = threading.Timer(_FULL_AGAIN_S, sync)
            timer.daemon = True
            timer.start()
            return {"superseded": False, "changes": []}
        if not dry_run:
            _synced[owner] = lambda: default_client().sync_schedules(
                owner, schedules, release=release, allow_empty=allow_empty)
        return result

    return sync()


def sync_again() -> None:
    """Repeats this process's sync_schedules, when its worker asks for that."""
    for owner, repeat in list(_synced.items()):
        try:
            repeat()
        except Error as why:
            log.error("the schedules of %s could not be declared again: %s",
                      owner, why)
