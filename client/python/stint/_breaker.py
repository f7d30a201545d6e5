# SPDX-License-Identifier: MIT
"""Circuit breakers. Each part of a group has its own."""
from __future__ import annotations

from typing import Any

from ._link import Link
from ._text import part_name, time_write
from ._verbs import Verb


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
