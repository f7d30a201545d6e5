# SPDX-License-Identifier: MIT
"""Notes the limits that an application declares beside its tasks."""
from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from .._base.errors import Error
from .._base.ids import GROUP, is_limit
from .._base.time import Span, in_seconds
from .._control.limits import Setting, limit_words
from .._functions.registry import registry


def limit(name: str, *, running: Setting = None, rate: Setting = None,
          per: Span | None = None, burst: Setting = None,
          waiting: Setting = None, weight: Setting = None,
          group: str | Sequence[str] | None = None) -> None:
    """Declares a limit beside the tasks, with the settings of
    Client.set_limit. What an operator sets afterwards stays, until a
    declaration comes that Redis has not seen before.

    The limit belongs to `group`, or else to the first group in which a task
    needs it. Tasks of other groups wait. With a list, each of these groups gets
    the whole quota."""
    given = {"running": running, "rate": rate, "burst": burst,
             "per": in_seconds(per), "waiting": waiting, "weight": weight}
    settings = {key: value for key, value in given.items() if value is not None}
    if not is_limit(name):
        raise Error("a limit is NAME or NAME/KEY", "INVALID")
    if type(rate) is int and rate and not per:
        raise Error("a rate needs its period: set per, too", "INVALID")
    if settings:
        limit_words(settings)  # It checks them.
    groups = list(group) if isinstance(group, (list, tuple)) else [group]
    if group is not None and not (groups and all(
            isinstance(one, str) and GROUP.fullmatch(one)
            for one in groups)):
        raise Error("group must be the name of a group, or a list of them",
                    "INVALID")
    declare(name, settings if group is None else {**settings, "group": groups})


def declare(name: str, settings: dict[str, Any]) -> None:
    """A session and a limit with its name add up, in either order."""
    before = registry.limits.get(name, {})
    if ("session" in before) != ("session" in settings):
        if {before.get("running", 1), settings.get("running", 1)} != {1}:
            raise Error(f"{name} is a session, so its running is always 1",
                        "INVALID")
        if before.get("group") not in (None, (before | settings).get("group")):
            raise Error(f"the session {name} and its limit need the same group",
                        "INVALID")
        settings = before | settings
    registry.limits[name] = settings
