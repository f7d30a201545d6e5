# SPDX-License-Identifier: MIT
"""Changes all tasks that a search finds. Stopping, deleting or disabling a task
releases or fails those that wait for it, so these are doomed first: see
postpone_task.lua."""
from __future__ import annotations

import contextlib
from collections.abc import Callable, Mapping
from typing import Any

from ._actions import ACTIONS
from ._batches import POSTPONE_MS
from ._errors import Error, NotFound, Refused, StateError
from ._link import Link
from ._requeue import dependents_find, order_of, requeue_all
from ._search import search
from ._status import State


def _may_wait(st: State) -> bool:
    """For its parents, or for the slots of its limits."""
    return st.status == "QUEUED" and bool({"wait", "limits"} & st.rules.keys())


def _is_doomed(st: State) -> bool:
    """Has a bulk change, which may have died, postponed it at a limit?"""
    return (st.status == "QUEUED" and {"doomed", "limits"} <= st.rules.keys()
            and "wait" not in st.rules)


def act(link: Link, action: str, filter: Mapping[str, Any],
        change: Callable[..., Any] | None, reset: bool,
        dependents: bool) -> dict[str, int]:
    """change None: only counts."""
    _, states, _, skips, postpones = ACTIONS[action]
    if not any(filter.values()):
        raise Refused({"filter": "is required"})
    for name, value in filter.items():
        if value is None or value is False or value == "":  # it matches all
            raise Refused({name: "has no value"})
    if dependents and action != "requeue":
        raise Refused({"dependents": "applies only to the action requeue"})
    filter = {**filter, "status": filter.get("status", ",".join(states))}
    found = {(t["group_name"], t["id"]): (order_of(st, t["id"]), _may_wait(st),
                                          (_is_doomed(st),
                                           "keeps" not in st.rules))
             for t, st in search(link, filter, sweeps=True)
             if st.status in states and "@" not in t["id"]
             and (all(t[field] != value for field, value in skips.items())
                  or action == "enable" and _is_doomed(st))}
    if action == "enable":
        # Those that keep their place come first, and doomed ones last. The
        # search finds the others in their order.
        keys = sorted(found, key=lambda key: found[key][2])
    else:
        keys = sorted(found, key=found.__getitem__)
    refs = ["%s/%s" % (link.route(group, id), id) for group, id in keys]
    refs, more = dependents_find(link, refs) if dependents else (refs, [])
    counts = {"matched": len(keys) + len(more), "done": 0, "failed": 0}
    if change is None:
        return counts
    if action == "requeue":
        failed = len(requeue_all(link, refs, reset, more))
        return {**counts, "done": counts["matched"] - failed, "failed": failed}
    if postpones:
        until = link.now_ms() + POSTPONE_MS
        for group, id in (key for key in keys if found[key][1]):
            with contextlib.suppress(NotFound, StateError):
                link.call("postpone_task", link.route(group, id), id, until,
                          postpones)
    for group, id in keys:
        try:
            change(id, group=group)
            counts["done"] += 1
        except Error as why:
            if why.code not in ("NOTFOUND", "STATE", "EXISTS"):
                raise
            counts["failed"] += 1
    return counts
