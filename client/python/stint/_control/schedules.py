# SPDX-License-Identifier: MIT
"""Lists schedules. Redis decides which of them are in trouble."""
from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from .._connection.routing import Link
from .status import ENDED, State, _outcome, _time, status_dict

_TROUBLES = ["failing", "late", "overdue", None]
_ROW_LEN = 9


def _seconds(ms: str) -> float:
    return int(ms) // 1000 if int(ms) % 1000 == 0 else int(ms) / 1000


def _schedule(part: str, now_ms: int, row: list[str]) -> dict[str, Any]:
    id, record, text, usual, outcome, trouble, runs, owner, move = row
    st, error = State(record), _outcome(outcome)["error"]
    recent = [{"status": status, "duration": _seconds(ms), "retried": r == "1"}
              for status, ms, r in (run.split(":") for run in runs.split())]
    return {**status_dict(id, part, st, text, now_ms), "error": error,
            "trouble": trouble or None,
            "last_status": recent[0]["status"] if recent else None,
            "last_success_time": _time(st.rule("good")),
            "usual_duration": _seconds(usual) if usual else None,
            "recent_runs": recent, "owner": owner or None, "move": move or None}


def _part_read(link: Link, part: str, trouble: bool
               ) -> Iterator[dict[str, Any]]:
    cursor = None
    while cursor != "":
        with link.deadline.call():
            now, cursor, *rows = link.call("schedules", part, cursor or "",
                                           "1" if trouble else "0")
        for i in range(0, len(rows), _ROW_LEN):
            yield _schedule(part, int(now) // 1000, rows[i:i + _ROW_LEN])


def schedules_read(link: Link, group: str | None, trouble: bool
                   ) -> list[dict[str, Any]]:
    with link.deadline.call():
        parts = link.parts(link.groups_wanted(group))
    # A schedule that runs between two pages comes twice.
    found = {(one["group_name"], one["id"]): one
             for part in parts for one in _part_read(link, part, trouble)}
    return sorted(found.values(), key=lambda one: (
        _TROUBLES.index(one["trouble"]),
        not one["trouble"] and one["status"] in ENDED,
        one["group_name"], one["id"]))
