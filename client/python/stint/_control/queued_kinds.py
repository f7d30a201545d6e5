# SPDX-License-Identifier: MIT
# Generated from schema/ by tools/generate. Do not edit.
"""The kinds of a QUEUED task."""
from collections.abc import Mapping

KINDS = (
    "due",
    "later",
    "waiting",
    "paused",
    "retrying",
    "schedule",
    "disabled",
)


def kind_of(rules: Mapping[str, str], next_ms: int, now_ms: int) -> str:
    """`rules` are the fields of its record."""
    def field(key: str, absent: int = 0) -> float:
        return float(rules.get(key, absent))

    if field("disabled") > 0:
        return "disabled"
    if field("cron") > 0 or field("repeats", 1) != 1:
        return "schedule"
    if field("failed") > field("past"):
        return "retrying"
    if field("awaits") > 0 or field("steps") > 0 or field("saved") > 0:
        return "paused"
    if field("wait") > 0:
        return "waiting"
    if next_ms > now_ms:
        return "later"
    return "due"
