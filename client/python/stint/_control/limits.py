# SPDX-License-Identifier: MIT
"""Sets and lists the limits and the circuit breakers of a group. Redis checks
names and values. Each part of a group has its own breakers."""
from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any, Literal

from .._base.errors import Error
from .._base.ids import customer_of, is_limit, part_name, unique_stored
from .._base.time import time_write
from .._connection.routing import Link
from .._connection.verbs import Verb
from .fleet import settings_spread

Limits = list[dict[str, Any]]

VALUES = ("running", "rate", "per", "burst", "waiting", "weight")
#: A number, or "none" to lift the restriction.
Setting = int | Literal["none"] | None


def limit_words(values: Mapping[str, Any]) -> list[str]:
    """Returns the values that are given, as set_limit.lua takes them."""
    words = []
    for name, value in values.items():
        if value is None:
            continue
        is_time = name in ("per", "hold")
        if value == "none" and not is_time:
            words += [name, "0"]
            continue
        if type(value) not in (int, float) or not 0 <= value < math.inf or (
                value % 1 and not is_time):
            raise Error("%s must be a %snumber >= 0"
                        % (name, "" if is_time else "whole "), "INVALID")
        # To the script, 0 means no restriction.
        is_zero = value == 0 and not is_time and name != "burst"
        words += [name, "zero" if is_zero
                  else "%d" % (value * 1000 + 0.5 if is_time else value)]
    if not words:
        raise Error("pass at least one of " + ", ".join(VALUES), "INVALID")
    return words


def limit_route(link: Link, group: str, limit: str) -> str:
    """Returns the part that has the original settings of the limit."""
    customer = customer_of(limit) if is_limit(limit) else None
    return (group if customer is None
            else link.route(group, unique_stored(customer)))


def limit_set(link: Link, group: str, limit: str, words: list[str]) -> None:
    """Without words it deletes all that is set."""
    with link.deadline.call():
        link.groups_wanted(group)
        link.register(group)
        link.call("set_limit", limit_route(link, group, limit), limit, *words)
        if link.parts_of(group) == 1:
            return
        name, slash, _ = limit.partition("/")
        if slash:  # All parts must know the name, so that other keys may start.
            if " %s(" % name in link.call("set_parts", group, "settings")[8]:
                return
            link.call("set_limit", group, name, "hold", "")
        settings_spread(link, group)


def _row(limit: str, text: str, *counts: str) -> dict[str, Any]:
    row: dict[str, Any] = {"limit": limit, **dict.fromkeys(VALUES)}
    for name, value in (pair.split("=") for pair in text.split()):
        row[name] = (int(value) / 1000 if name in ("per", "held")
                     else 0 if value == "zero" else int(value) or "none")
    row.pop("own", None)
    if "paused" in row:
        row["paused"] = True
    slots, running, waiting, started = map(int, counts)
    return {**row, "tasks_running": running, "tasks_ready": slots - running,
            "tasks_waiting": waiting, "tasks_started": started}


def _part_list(link: Link, part: str, limit: str | None) -> Limits:
    rows, cursor = {}, "0"  # pages may overlap
    while True:
        reply = link.call("limits", part, cursor,
                          *([] if limit is None else [limit]))
        for i in range(2, len(reply), 6):
            rows[reply[i]] = _row(*reply[i:i + 6])
        cursor = reply[1]
        if cursor == "0":
            return list(rows.values())


def limits_list(link: Link, group: str, limit: str | None) -> Limits:
    """A name has the settings of part 0, and the counts of all parts."""
    link.groups_wanted(group)
    rows: dict[str, dict[str, Any]] = {}
    for part in ([limit_route(link, group, limit)]
                 if limit and "/" in str(limit) else link.parts([group])):
        for row in _part_list(link, part, limit):
            if (first := rows.setdefault(row["limit"], row)) is not row:
                first.update({count: first[count] + row[count] for count in row
                              if count.startswith("tasks_")})
    return [rows[name] for name in sorted(rows)]


def call_parts(link: Link, verb: Verb, group: str,
               *args: str) -> list[list[Any]]:
    link.groups_wanted(group)
    return [link.call(verb, part_name(group, k), *args)
            for k in range(link.parts_of(group))]


def breakers_read(replies: list[list[Any]]) -> dict[str, Any]:
    """Joins the replies of breakers.lua. A breaker is open if any part's is."""
    rows: dict[str, dict[str, Any]] = {}
    for reply in replies:
        for i in range(4, len(reply), 7):
            function, state, since, trial, held, digest, id = reply[i:i + 7]
            row = rows.setdefault(function,
                                  {"function": function, "tasks_held": 0})
            row["tasks_held"] += int(held)
            if row.get("state") not in ("open", state):
                row.update(state=state, since=time_write(int(since)),
                           digest=digest, task_id=id, next_trial=None)
                if state == "open":
                    row["next_trial"] = time_write(int(trial))
    return {"failures": int(replies[0][1]), "window": int(replies[0][2]) / 1000,
            "functions": list(rows.values())}
