# SPDX-License-Identifier: MIT
"""Notes the limits that an application declares beside its tasks."""
from __future__ import annotations

from datetime import timedelta

from .._base.errors import Error
from .._base.ids import is_limit
from .._control.limits import Setting, limit_words
from .._functions.registry import registry


def limit(name: str, *, running: Setting = None, rate: Setting = None,
          per: float | timedelta | None = None, burst: Setting = None,
          waiting: Setting = None, weight: Setting = None) -> None:
    """Declares a limit beside the tasks, with the settings of
    Client.set_limit. Each worker that loads them sets it for its groups. What
    an operator sets afterwards stays, until this declaration changes."""
    given = {"running": running, "rate": rate, "burst": burst,
             "per": per.total_seconds() if isinstance(per, timedelta) else per,
             "waiting": waiting, "weight": weight}
    settings = {key: value for key, value in given.items() if value is not None}
    if not is_limit(name):
        raise Error("a limit is NAME or NAME/KEY", "INVALID")
    if type(rate) is int and rate and not per:
        raise Error("a rate needs its period: set per, too", "INVALID")
    if settings:
        limit_words(settings)  # It checks them.
    registry.limits[name] = settings
