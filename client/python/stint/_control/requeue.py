# SPDX-License-Identifier: MIT
"""Requeues parents before their children, as client/lib/change/requeue.c
does."""
from __future__ import annotations

import contextlib
import json
import logging
import math
from collections.abc import Collection, Iterable

from .._base.errors import Error, NotFound
from .._base.ids import random_digits
from .._connection.routing import Link
from .._connection.scripts import Failed
from .._queueing.parents import deliver
from .status import State

DEPENDENTS_MAX = 10000


def order_of(st: State, id: str) -> tuple[int, int, float, str]:
    """Sorts tasks as they were queued: a limit may promise that order."""
    return (st.rule("begin") or st.next_ms, st.rule("turn"),
            int(st.fence) or math.inf, id)


def parents_read(link: Link, part: str, id: str) -> tuple[list[str], State]:
    """Returns PART/ID of the parents of a task, and its record. By the time
    of its end, requeue_task notices if the id is another task's by then."""
    record, text = link.call("task_status", part, "1", id)[1:3]
    if " parents=" not in record:
        return [], State(record)
    own = part.partition("~")[0]
    names = json.loads(text.partition(" ")[2] or "{}").get("depends_on", [])
    refs = [name.split("/") if "/" in name else [own, name] for name in names]
    for group in {ref[0] for ref in refs}:
        link.refresh(group)
    return (["%s/%s" % (link.route(*ref), ref[1]) for ref in refs],
            State(record))


def dependents_find(link: Link, refs: list[str]) -> tuple[list[str], list[str]]:
    """Finds the tasks that failed because of these. One that keeps no outcome
    counts if it failed without a run. Returns PART/ID of all tasks and of the
    dependents alone, both in the order in which they were queued."""
    found, seen, places = list(refs), set(refs), {}
    for ref in found:
        part, id = ref.split("/")
        blame = '{"error":"it depends on %s/%s,' % (part.partition("~")[0], id)
        record, _, due, children = link.call(
            "family", part, DEPENDENTS_MAX + 1, id)[1:5]
        places[ref] = order_of(State(record, due), id)
        if max(len(children), len(found) - len(refs)) > DEPENDENTS_MAX:
            raise Error("over %d dependents" % DEPENDENTS_MAX, "TOOBIG")
        for child in (child for child in children if child not in seen):
            part, id = child.split("/")
            record, _, _, outcome = link.call(
                "task_status", part, "outcomes", id)[1:5]
            if record.startswith("FAILED ") and (
                    record.split()[5] == "0" if " discard=" in record
                    else outcome.startswith(blame)):
                seen.add(child)
                found.append(child)
    return (sorted(found, key=places.__getitem__),
            sorted(found[len(refs):], key=places.__getitem__))


def _rule_send(link: Link, part: str, id: str, mark: str, rule: str) -> None:
    """Calls requeue_task with a rule that requeues nothing."""
    with contextlib.suppress(NotFound):
        link.call("requeue_task", part, id, "0", mark, rule)
    deliver(link, part)


def requeue_all(link: Link, refs: Iterable[str], reset: bool,
                dependents: Collection[str] = (), *,
                completed: Collection[str] = (),
                mark: str = "") -> list[Failed]:
    """Requeues each PART/ID, all with one mark. Returns the refusals. Any
    failed parent fails a dependent, and the child of a refused task. A task
    with after_batch is held until the others, perhaps members, are done.
    A COMPLETED task runs again only if it is in `completed`."""
    mark, strict = mark or random_digits(), set(dependents)
    refusals: dict[str, Failed] = {}
    held: list[list[str]] = []
    stack = [*refs, *dependents][::-1]
    left = set(stack)
    parents: dict[str, list[str]] = {}
    stops: dict[str, int] = {}
    n_kept = 0
    while stack:
        ref = stack.pop()
        part, id = ref.split("/")
        if ref not in parents:
            parents[ref], st = parents_read(link, part, id)
            stops[ref] = st.stop_ms
            stack += [ref, *(p for p in parents[ref]
                             if p in left and p not in parents)]
        elif ref in left:
            left.remove(ref)
            needs_all = ref in strict or refusals.keys() & parents[ref]
            try:
                reply = link.caller.call(
                    "requeue_task", part, id, "1" if reset else "0", mark,
                    "%s hold%s @%d" % (
                        "all" if needs_all else "requeued",
                        "" if ref in completed else " +incomplete", stops[ref]),
                    *parents[ref])
                more, n_kept = reply[2:3], n_kept + any(reply[3:4])
                if any(more):
                    deliver(link, part)
                if "HELD" in more:
                    held.append([part, id])
            except Failed as why:
                if why.code not in ("NOTFOUND", "STATE", "EXISTS"):
                    raise why.as_error() from why.__cause__
                refusals[ref] = why
                if why.code == "EXISTS":  # It may be a member of a batch.
                    _rule_send(link, part, id, mark, "requeued refused")
    for part, id in held:
        _rule_send(link, part, id, mark, "requeued release")
    if n_kept:
        logging.getLogger("stint").warning(
            "a failed step is not tried again in %d of the requeued tasks, "
            "because later steps may have undone the work", n_kept)
    return list(refusals.values())
