# SPDX-License-Identifier: MIT
"""Adds up the late tasks of a group's parts, as client/lib/fleet/backlog.c."""
from __future__ import annotations

from typing import Any

from ._link import Link

_REASONS = ("worker", "paused", "function", "breaker", "limit", "parent")


def backlog_read(link: Link, group: str) -> list[dict[str, Any]]:
    rows: dict[tuple[str, str], dict[str, Any]] = {}
    for part in link.parts([group]):
        reply = link.call("backlog", part)
        for i in range(1, len(reply), 6):
            reason, name, tasks, wait, age, complete = reply[i:i + 6]
            row = rows.setdefault((reason, name), {
                "group_name": group, "reason": reason, "name": name or None,
                "tasks": 0, "wait_s": 0, "age_s": 0, "complete": True})
            row["tasks"] += int(tasks)
            row["wait_s"] = max(row["wait_s"], int(wait) / 1000)
            row["age_s"] = max(row["age_s"], int(age) / 1000)
            row["complete"] &= complete == "1"
    return sorted(
        (row for row in rows.values() if row["reason"] in _REASONS),
        key=lambda row: (_REASONS.index(row["reason"]), bool(row["name"]),
                         -row["tasks"], row["name"]))
