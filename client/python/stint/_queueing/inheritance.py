# SPDX-License-Identifier: MIT
"""The options that a task has from its function, however it is queued. Workers
declare them, and lua/features/fleet/functions.lua gives them to tasks."""
from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .._base.generated import DECLINED, INHERITED
from .options import each_read
from .record import rules_write


def of_function(defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Takes the checked options of @task, and returns what the worker gets to
    know of them."""
    own = each_read({name: value for name, value in defaults.items()
                     if value is not None}, {})
    if not own.get("retry_failed"):
        own.pop("period", None)  # It counts only as the delay of a retry.
    if not own.get("unique") and not own.get("unique_for"):
        own.pop("on_duplicate", None)
    return {name: own[name] for name in ("timeout", *INHERITED) if name in own}


def rules_of(defaults: Mapping[str, Any]) -> str:
    """Returns the options of a function as a worker declares them to Redis."""
    own = {name: value for name, value in of_function(defaults).items()
           if name not in DECLINED or value}
    if "retry_delay" in own:
        own.pop("period", None)
    if own.get("unique") is True or "unique_for" in own and "unique" not in own:
        own.pop("unique", None)
        return "unique= " + rules_write(own)
    return rules_write(own)


def _limit_name(limit: object) -> str:
    return str(limit).partition("/")[0]


def over(defaults: Mapping[str, Any], own: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options `own` of a task whose function has `defaults`. Its
    limits are added to the function's."""
    options, inherited = dict(own), of_function(defaults)
    if (limits := own.get("limits")) and isinstance(limits, (list, tuple)):
        names = set(map(_limit_name, limits))
        options["limits"] = [*(one for one in inherited.get("limits", ())
                               if _limit_name(one) not in names), *limits]
    return options
