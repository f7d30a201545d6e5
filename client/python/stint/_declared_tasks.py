# SPDX-License-Identifier: MIT
"""Finds the schedules that functions declare with @task(cronline=…)."""
from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ._default import default_client
from ._errors import Refused
from ._registry import Handler, registry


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
    return default_client().sync_schedules(
        owner, [*filter(None, found), *more], release=release,
        rollback=rollback, allow_empty=allow_empty, dry_run=dry_run)
