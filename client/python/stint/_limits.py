# SPDX-License-Identifier: MIT
"""Sets and lists the limits of a group. Redis checks names and values."""
from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

from ._errors import Error
from ._link import Link

Limits = list[dict[str, Any]]

VALUES = ("running", "rate", "per", "burst", "waiting")


def limit_words(values: Mapping[str, float | None]) -> list[str]:
    """Returns the values that are given, as set_limit.lua takes them."""
    words = []
    for name, value in values.items():
        if value is None:
            continue
        is_time = name == "per"
        if type(value) not in (int, float) or not 0 <= value < math.inf or (
                value % 1 and not is_time):
            raise Error("%s must be a %snumber >= 0"
                        % (name, "" if is_time else "whole "), "INVALID")
        words += [name, "%d" % (value * 1000 + 0.5 if is_time else value)]
    if not words:
        raise Error("pass at least one of " + ", ".join(VALUES), "INVALID")
    return words


def limit_set(link: Link, group: str, limit: str, words: list[str]) -> None:
    """Without words it deletes all that is set."""
    with link.deadline.call():
        link.groups_wanted(group)
        link.register(group)
        link.call("set_limit", group, limit, *words)


def _row(limit: str, text: str, *counts: str) -> dict[str, Any]:
    row: dict[str, Any] = {"limit": limit, **dict.fromkeys(VALUES)}
    for name, value in (pair.split("=") for pair in text.split()):
        row[name] = int(value) / 1000 if name == "per" else int(value)
    slots, running, waiting, started = map(int, counts)
    return {**row, "tasks_running": running, "tasks_ready": slots - running,
            "tasks_waiting": waiting, "tasks_started": started}


def limits_list(link: Link, group: str, limit: str | None) -> Limits:
    link.groups_wanted(group)
    rows, cursor = {}, "0"  # pages may overlap
    while True:
        reply = link.call("limits", group, cursor,
                          *([] if limit is None else [limit]))
        for i in range(2, len(reply), 6):
            rows[reply[i]] = _row(*reply[i:i + 6])
        cursor = reply[1]
        if cursor == "0":
            return [rows[name] for name in sorted(rows)]
