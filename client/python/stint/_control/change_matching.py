# SPDX-License-Identifier: MIT
"""Carries the procedure of an action on many tasks: see
lua/acting/action.lua."""
from __future__ import annotations

import contextlib
import json
import logging
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from .._base.errors import Error, error
from .._base.ids import random_digits
from .._connection.routing import Link
from .._connection.scripts import Failed
from .._queueing.parents import deliver
from .audit import who
from .search import carry, request_of, task_if_fits


def record(link: Link, action: str, n_tasks: int, filter: Mapping[str, Any],
           ref: str | None) -> None:
    """Adds an entry to the audit log. `ref` is PART/ID of the only task. It
    raises nothing: the change is done, and not every user of Redis may write
    the log."""
    part, slash, id = (ref or "main").partition("/")
    details: dict[str, Any] = {"action": action}
    if part.partition("~")[0] != "main":
        details["group_name"] = part.partition("~")[0]
    if filter:  # These two may hold what is encrypted in the tasks.
        details["filter"] = {k: "(hidden)" if k in ("text", "error") else v
                             for k, v in filter.items()}
    method, user, address = who()
    with contextlib.suppress(Error):
        link.call("fleet_add_audit", None, json.dumps({
            "id": os.urandom(8).hex(), "user": user, "address": address,
            "method": method, "path": "/tasks" + slash + id, "details": details,
            "status": 200, "tasks": n_tasks, "continues": False},
            separators=(",", ":"), default=str))


def act(link: Link, action: str, filter: Mapping[str, Any],
        options: Mapping[str, Any], *, refs: Sequence[str] | None = None,
        groups: Iterable[str] | None = None,
        on_task: Callable[[str, Error | None, str], None] | None = None
        ) -> dict[str, int]:
    """Changes the tasks that fit the filter in `groups`, or else those whose
    PART/ID is in `refs`. `options` are those of the verb change_tasks.
    `on_task` gets the role, the refusal and the verb's word for each task that
    is told. Returns the counts."""
    part, words = request_of(link, filter, groups if refs is None else ())
    for name, value in {**options, "action": action, "token": random_digits(),
                        "ids": refs is not None}.items():
        if value is not None and value is not False:
            words += [name, "1" if value is True else str(value)]
    frees = options.get("dry_run") or action not in ("requeue", "resume")

    def answer(ask: list[Any], _: int) -> Sequence[str]:
        if ask[0] == "test":
            return ["1" if task_if_fits(filter, ask[1]) else "0"]
        if ask[0] == "ids":
            return (refs or ())[int(ask[1]):int(ask[1]) + int(ask[2])]
        with contextlib.suppress(Failed):  # Otherwise the reaper delivers.
            deliver(link, ask[1])
        return ()

    counts = {"matched": 0, "done": 0, "failed": 0}
    try:
        for told in carry(
                link, "change_tasks" if frees else "requeue_tasks",
                refs[0].partition("/")[0] if refs else part, words, answer):
            for kind, *row in told:
                if kind == "count" and row[0] != "scanned":
                    counts[row[0]] = counts.get(row[0], 0) + int(row[1])
                elif kind == "warning":
                    logging.getLogger("stint").warning("%s", row[0])
                elif kind == "task" and on_task:
                    on_task(row[3], error(row[4], row[5]) if row[4] else None,
                            row[5])
    finally:
        if counts["done"] and not options.get("children"):
            record(link, action, counts["done"], filter,
                   refs[0] if refs and len(refs) == 1 else None)
    return counts
