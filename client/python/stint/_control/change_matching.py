# SPDX-License-Identifier: MIT
"""Changes all tasks that a search finds. Stopping, deleting or disabling a task
releases or fails those that wait for it, so these are doomed first: see
postpone_task.lua."""
from __future__ import annotations

import contextlib
import logging
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from .._base.errors import Error, NotFound, Refused, StateError
from .._connection.routing import Link
from .._queueing.parents import deliver
from .actions import ACTIONS
from .batches import POSTPONE_MS
from .requeue import dependents_find, order_of, requeue_all
from .requeue_children import children_left_out
from .search import search
from .status import ENDED, State

# They destroy nothing, as change_destroys in core/task/changes.h says.
_HARMLESS = ("requeue", "resume", "enable", "disable", "priority", "run-now")
_ASKS_MAX = 3  # questions whether another part needs a task


def _may_wait(st: State) -> bool:
    """For its parents, or for the slots of its limits."""
    return st.status == "QUEUED" and bool({"wait", "limits"} & st.rules.keys())


def _is_doomed(st: State) -> bool:
    """Has a bulk change, which may have died, postponed it at a limit?"""
    return (st.status == "QUEUED" and {"doomed", "limits"} <= st.rules.keys()
            and "wait" not in st.rules)


def _cuts_number(beginning: str, id: str) -> bool:
    """Does the filter's id end within a number, as order-1 in order-10?"""
    return beginning[-1:].isdigit() and id[len(beginning):][:1].isdigit()


def _postpone(link: Link, how: str, keys: Iterable[tuple[str, str]],
              *only: str) -> None:
    """Takes the group and id of each task. Does nothing if `how` is empty."""
    if not how:
        return
    until = link.now_ms() + POSTPONE_MS
    for group, id in keys:
        with contextlib.suppress(NotFound, StateError):
            link.call("postpone_task", link.route(group, id), id, until, how,
                      *only)


def _change_all(keys: list[tuple[str, str]],
                change: Callable[..., Any]) -> dict[str, int]:
    counts = {"matched": len(keys), "done": 0, "failed": 0}
    for group, id in keys:
        try:
            change(id, group=group)
            counts["done"] += 1
        except Error as why:
            if why.code not in ("NOTFOUND", "STATE", "EXISTS"):
                raise
            counts["failed"] += 1
    return counts


def _delete_unneeded(link: Link, part: str, id: str, *how: str) -> str:
    """Returns OK, NEEDED, LEFT, or FAILED if another client was quicker."""
    asks = 0
    while True:
        try:
            verdict = link.call("delete_task", part, id, *how)[1]
        except NotFound:  # by an earlier try of this call, or by the reaper
            return "OK"
        except StateError:
            return "FAILED"
        if verdict == "ASKED" and asks < _ASKS_MAX:
            asks += 1
            deliver(link, part)
        elif verdict != "MORE":
            return "NEEDED" if verdict == "ASKED" else str(verdict)


def _delete_spared(link: Link, keys: list[tuple[str, str]], is_dry: bool,
                   counts: dict[str, int], *only: str) -> dict[str, int]:
    """Deletes the tasks that nothing needs, and adds them to `counts`.
    The others get a second try, as what needed them may have gone meanwhile."""
    for how in ("dry",) if is_dry else ("unneeded", "unneeded"):
        verdicts = [_delete_unneeded(link, link.route(*key), key[1], how, *only)
                    for key in keys]
        keys = [key for key, verdict in zip(keys, verdicts)
                if verdict == "NEEDED"]
        counts["matched"] += len(verdicts) - len(keys) - verdicts.count("LEFT")
        if not is_dry:
            counts["done"] += verdicts.count("OK")
            counts["failed"] += verdicts.count("FAILED")
    return {**counts, "needed": len(keys)} if keys else counts


def act_on_ids(link: Link, action: str, ids: Iterable[Any],
               change: Callable[..., Any],
               locate: Callable[[str | None, str], str],
               group: str | None) -> dict[str, int]:
    """`locate(group, id)` returns the part in which a task is."""
    if isinstance(ids, str):
        raise Refused({"ids": "must be a list of ids"})
    unique, keys = dict.fromkeys(ids), []
    if group is not None:
        link.refresh(group)
    for ref in unique:
        named, _, id = ref.rpartition("/")  # GROUP/ID, or ID
        with contextlib.suppress(NotFound):
            keys.append((locate(named or group, id).partition("~")[0], id))
    _postpone(link, ACTIONS[action].postpones, keys)
    done = _change_all(keys, change)["done"]
    return {"matched": len(unique), "done": done, "failed": len(unique) - done}


def act(link: Link, action: str, filter: Mapping[str, Any],
        change: Callable[..., Any] | None, reset: bool,
        dependents: bool, skips_lone: bool) -> dict[str, int]:
    """change None: only counts."""
    _, states, _, skips, postpones, busy = ACTIONS[action]
    if change is not None:  # Redis refuses these tasks, so they count as failed
        states += busy
    if not filter and action not in _HARMLESS:
        raise Refused({"filter": "is empty, and would match every task"})
    empty = [name for name, value in filter.items()
             if value is None or value is False or value == ""]
    if empty and (action not in _HARMLESS or len(empty) == len(filter)):
        raise Refused({empty[0]: "has no value, and would match every task"})
    for name in empty:
        logging.getLogger("stint").warning(
            "the filter %s has no value, so it matches every task", name)
    filter = {name: filter[name] for name in filter if name not in empty}
    if dependents and action != "requeue":
        raise Refused({"dependents": "applies only to the action requeue"})
    spares = action == "delete" and "status" in filter
    filter = {**filter, "status": filter.get("status", ",".join(states))}
    found = {(t["group_name"], t["id"]): (order_of(st, t["id"]), _may_wait(st),
                                          (_is_doomed(st),
                                           "keeps" not in st.rules),
                                          spares and st.status in ENDED,
                                          st if "caller" in st.rules else None,
                                          st.status == "COMPLETED")
             for t, st in search(link, filter, sweeps=True)
             if st.status in states and "@" not in t["id"]
             and (all(t[field] != value for field, value in skips.items())
                  or action == "enable" and _is_doomed(st))}
    left = [key for key in found
            if _cuts_number(str(filter.get("id", "")), key[1])]
    for key in left:
        del found[key]
    counts = {"matched": 0, "done": 0, "failed": 0}
    if left:
        counts["left_by_number"] = len(left)
        logging.getLogger("stint").warning(
            "the filter id ends within a number of %d ids, as order-1 does in "
            "order-10, so these tasks are left out", len(left))
    n_lone = 0
    if action == "requeue":
        left_out, n_lone = children_left_out(
            link, {key: row[4] for key, row in found.items()},
            {key for key, row in found.items() if row[5]}, reset, skips_lone)
        for key in left_out:
            del found[key]
    if action == "enable":
        # Those that keep their place come first, and doomed ones last. The
        # search finds the others in their order.
        keys = sorted(found, key=lambda key: found[key][2])
    else:
        keys = sorted(found, key=found.__getitem__)
    if action == "delete" and "kind" in filter:
        if change is not None:
            _postpone(link, postpones, (key for key in keys if found[key][1]),
                      "unneeded")
        return _delete_spared(link, keys, change is None, counts, "queued")
    ended = [key for key in keys if found[key][3]]
    keys = [key for key in keys if not found[key][3]]
    refs = ["%s/%s" % (link.route(group, id), id) for group, id in keys]
    completed = {ref for ref, key in zip(refs, keys) if found[key][5]}
    refs, more = dependents_find(link, refs) if dependents else (refs, [])
    counts["matched"] = len(keys) + len(more)
    if n_lone:
        counts["lone_children"] = n_lone
    if change is None:
        return _delete_spared(link, ended, True, counts)
    if action == "requeue":
        failed = len(requeue_all(link, refs, reset, more, completed=completed))
        return {**counts, "done": counts["matched"] - failed, "failed": failed}
    _postpone(link, postpones, (key for key in keys if found[key][1]))
    return _delete_spared(link, ended, False,
                          {**counts, **_change_all(keys, change)})
