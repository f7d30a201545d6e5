# SPDX-License-Identifier: MIT
"""Carries the procedure of an action on many tasks: see
lua/acting/action.lua."""
from __future__ import annotations

import contextlib
import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from .._base.errors import Error, StateError, error
from .._base.ids import random_digits
from .._connection.routing import Link
from .._connection.scripts import Failed
from .._queueing.parents import deliver
from .audit import record
from .search import carry, request_of, task_if_fits

IDS_RECORDED = 6  # An entry of the audit log has room for so many.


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
            try:
                return ["1" if task_if_fits(filter, ask[1]) else "0"]
            except StateError:
                return ["locked"]
        if ask[0] == "ids":
            return (refs or ())[int(ask[1]):int(ask[1]) + int(ask[2])]
        with contextlib.suppress(Failed):  # Otherwise the reaper delivers.
            deliver(link, ask[1])
        return ()

    counts, n_recorded = {"matched": 0, "done": 0, "failed": 0}, 0

    def record_rest() -> None:
        nonlocal n_recorded
        before, n_recorded = n_recorded, counts["done"]
        # A batch, which passes `groups`, has an entry of its own.
        if (before == n_recorded or options.get("children")
                or groups is not None):
            return
        only = refs[0] if refs and len(refs) == 1 else ""
        part, slash, id = only.partition("/")
        # These two filters may hold what is encrypted in the tasks.
        record(link, action, "/tasks" + slash + id, part, n_recorded - before,
               continues=before > 0,
               ids=refs[:IDS_RECORDED] if refs and not only else None,
               filter={k: "(hidden)" if k in ("text", "error") else v
                       for k, v in filter.items()} or None)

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
            if counts["done"] and not n_recorded and refs is None:
                record_rest()  # The process may be killed before the end.
    finally:
        record_rest()
    return counts
