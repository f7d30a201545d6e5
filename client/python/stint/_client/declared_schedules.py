# SPDX-License-Identifier: MIT
"""Finds the schedules that functions declare with @task(cronline=…)."""
from __future__ import annotations

import os
import re
import sys
import threading
from collections.abc import Collection, Iterable, Mapping
from typing import Any, NamedTuple

from .._base.errors import Error, Refused
from .._control.declaring import log, synchronize
from .._functions.registry import Handler, registry
from .default_client import default_client

# The options that belong to a function's schedule, and not to its other tasks.
OF_THE_SCHEDULE = frozenset({
    "id", "cronline", "timezone", "missed", "repeats", "prevent_drift",
    "on_failure", "start_time", "stop_time"})

_FULL_AGAIN_S = 10


class _Request(NamedTuple):
    """What the calls of sync_schedules for one owner have asked for."""

    more: dict[str, list[Mapping[str, Any]]]  # by the module that has called
    release: str | None
    flags: tuple[str, ...]


_requests: dict[str, _Request] = {}  # by owner
# True in a worker's process, until it has imported all its modules.
_is_loading = "STINT_CHILD_FD" in os.environ
# The modules of `python3 -m stint`. They tell kinds of workers apart.
started_with: list[str] = []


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


def without_uniqueness(options: Mapping[str, Any],
                       given: Collection[str] = ()) -> dict[str, Any]:
    """A schedule exists once by its id, so it ignores the uniqueness of its
    function. `given` names the options that the caller has set."""
    return {name: value for name, value in options.items() if name in given
            or name not in ("unique", "unique_for", "on_duplicate")}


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
            **without_uniqueness(options)}


def unsynchronized(handler: Handler) -> dict[str, str]:
    """Returns the setting `schedule` of the frame hello, if it applies."""
    options = handler.defaults
    if _requests or not options.get("cronline"):
        return {}
    return {"schedule": "%s/%s" % (
        options.get("id") or handler.name.replace("/", "."),
        options.get("group_name") or "main")}


def not_of_one_run(handler: Handler, given: Collection[str]) -> frozenset[str]:
    """Returns the function's options that a task of `delay` does not get, so
    that it is one run and no copy of the function's schedule. `given` names the
    options that the caller has set."""
    own = {k: v for k, v in handler.defaults.items() if v is not None}
    is_run = {"cronline", "period", "repeats"}.isdisjoint(given) and (
        "cronline" in own or "period" in own and (
            own.get("repeats") == 0 or "id" in own and "repeats" not in own))
    return OF_THE_SCHEDULE.difference(given) if is_run else frozenset()


def _joined(modules: Iterable[str]) -> str:
    return ",".join(re.sub(r"[\s,;]", "_", name) for name in modules)


def _sync(owner: str, request: _Request) -> dict[str, Any]:
    found = map(_schedule_of, dict.fromkeys(registry.handlers.values()))
    more: list[Mapping[str, Any]] = []
    for later in request.more.values():
        ids = [one.get("id") for one in later]
        more = [*(one for one in more if one.get("id") not in ids), *later]
    starts = started_with or [os.path.basename(sys.argv[0])]
    kind = "from=%s;%s" % (_joined(request.more), _joined(starts))
    return synchronize(
        default_client()._link, owner, [*filter(None, found), *more],
        request.release, " ".join([*request.flags, kind]))


def _sync_or_postpone(owner: str) -> dict[str, Any]:
    try:
        return _sync(owner, _requests[owner])
    except Error as why:
        # A worker has to start, because only workers drain a full Redis.
        if why.code != "OOM" or "STINT_WORKER" not in os.environ:
            raise
        log.warning("the schedules of %s are synchronized later: %s",
                    owner, why)
        timer = threading.Timer(_FULL_AGAIN_S, _sync_or_postpone, [owner])
        timer.daemon = True
        timer.start()
        return {"superseded": False, "changes": []}


def sync_schedules(owner: str, more: Iterable[Mapping[str, Any]] = (), *,
                   release: str | None = None, rollback: bool = False,
                   allow_empty: bool = False, dry_run: bool = False
                   ) -> dict[str, Any]:
    """Makes the schedules of `owner` match the functions that have a cronline
    or a period in their @task. The id of such a schedule is the name of its
    function, or else its option `id`. A worker does that once, when it has
    imported all its modules, so a call during the import returns no changes.

    `more` has further schedules as dicts, such as those with arguments. For
    these, the other parameters and the result, see Client.sync_schedules."""
    module = sys._getframe(1).f_globals.get("__name__", "__main__")
    before = _requests[owner].more if owner in _requests else {}
    flags = {"rollback": rollback, "empty": allow_empty, "dry": dry_run}
    request = _Request({**before, module: list(more)}, release,
                       tuple(name for name, is_set in flags.items() if is_set))
    if dry_run:
        return _sync(owner, request)
    _requests[owner] = request
    if _is_loading:
        return {"superseded": False, "changes": []}
    return _sync_or_postpone(owner)


def sync_loaded() -> None:
    """Does what the modules of a worker have asked for during their import."""
    global _is_loading
    _is_loading = False
    for owner in list(_requests):
        _sync_or_postpone(owner)


def sync_again() -> None:
    """Repeats this process's sync_schedules, when its worker asks for that."""
    for owner, request in list(_requests.items()):
        try:
            _sync(owner, request._replace(flags=tuple(
                flag for flag in request.flags if flag != "rollback")))
        except Error as why:
            log.error("the schedules of %s could not be declared again: %s",
                      owner, why)
