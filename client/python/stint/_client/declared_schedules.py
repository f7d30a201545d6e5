# SPDX-License-Identifier: MIT
"""Finds the schedules that functions declare with @task(cronline=…)."""
from __future__ import annotations

import os
import threading
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any

from .._base.errors import Error, Refused
from .._control.declaring import log
from .._functions.registry import Handler, registry
from .default_client import default_client

# The options that belong to a function's schedule, and not to its other tasks.
OF_THE_SCHEDULE = frozenset({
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
    return {"id": handler.name.replace("/", "."), "function": handler.name,
            **options}


def not_of_one_run(handler: Handler, given: Collection[str]) -> frozenset[str]:
    """Returns the function's options that a task of `delay` does not get, so
    that it is one run and no copy of the function's schedule. `given` names the
    options that the caller has set."""
    own = {k: v for k, v in handler.defaults.items() if v is not None}
    is_run = {"cronline", "period", "repeats"}.isdisjoint(given) and (
        "cronline" in own or "period" in own and (
            own.get("repeats") == 0 or "id" in own and "repeats" not in own))
    return OF_THE_SCHEDULE.difference(given) if is_run else frozenset()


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
