# SPDX-License-Identifier: MIT
"""Follows the links between tasks: to the first cause of a wait, and to all
tasks that one is connected with. client/lib/look/first_cause.c and graph.c do
the same."""
from __future__ import annotations

import json
from typing import Any, NamedTuple

from .._base.errors import Error, NotFound
from .._connection.routing import Link
from .status import State

_LOOKS_MAX = 100

# PART/ID of each task on the way from the first one, and the batch of which it
# is a member.
_Way = list[tuple[str, str]]


class Cause(NamedTuple):
    #: GROUP/ID of the tasks from a parent to the cause. Empty if there is none.
    path: list[str]
    #: Its name in schema/reasons.toml. For a circle, that is a whole sentence.
    phrase: str
    #: The task or batch with which the last task closes a circle, if it does.
    awaited: str = ""
    #: The values of the phrase.
    function: str = ""
    detail: str = ""


def _shown(ref: str) -> str:
    part, _, id = ref.partition("/")
    return "%s/%s" % (part.partition("~")[0], id)


def first_cause(link: Link, part: str, id: str) -> Cause:
    found, heaviest = Cause([], ""), 0
    seen: set[str] = set()
    stack: list[tuple[str, _Way]] = [("%s/%s" % (part, id), [])]
    while stack and len(seen) <= _LOOKS_MAX:
        ref, before = stack.pop()
        if ref in seen:
            continue
        seen.add(ref)
        try:
            _, phrase, weight, parents, awaited, batch, *values = link.call(
                "why", *ref.split("/", 1), "cause")
        except Error:
            break  # each further call might wait as long
        way = [*before, (ref, batch)]
        path = [_shown(one) for one, _ in way[1:]]
        for earlier, its_batch in reversed(before):
            if earlier in parents:
                return Cause(path, "caused_by_circle", _shown(earlier))
            if awaited and awaited == its_batch:
                return Cause(path, "caused_by_batch_circle", awaited)
        if path and (heaviest == 0 or int(weight) > heaviest):
            found, heaviest = Cause(path, phrase, "", *values[:2]), int(weight)
        stack += [(parent, way) for parent in reversed(parents)]
    return found


Nodes = dict[str, dict[str, Any]]  # by GROUP/ID


def _parents_first(nodes: Nodes) -> list[dict[str, Any]]:
    """An id that was used again may close a ring."""
    seen: set[str] = set()
    done: Nodes = {}
    stack = list(reversed(nodes))
    while stack:
        ref = stack.pop()
        if ref in seen:
            done.setdefault(ref, nodes[ref])
        else:
            stack += [ref, *(one for one in reversed(nodes[ref]["parents"])
                             if one not in seen)]
        seen.add(ref)
    return list(done.values())


def graph_read(link: Link, part: str, id: str, limit: int) -> dict[str, Any]:
    nodes: Nodes = {}
    met: list[str] = []

    def meet(named: str) -> str:
        place, _, its_id = named.partition("/")
        group = place.partition("~")[0]
        ref = "%s/%s" % (group, its_id)
        if ref not in nodes:
            nodes[ref] = {"id": its_id, "group_name": group, "function": "",
                          "task_name": "", "status": "GONE", "parents": []}
            met.append(ref)
        if len(nodes) > limit:
            raise Error("the graph has over %d tasks" % limit, "TOOBIG")
        return ref

    root = nodes[meet("%s/%s" % (part, id))]
    link.group_names()  # learns their parts
    for ref in met:  # also those that it meets on the way
        node = nodes[ref]
        group = node["group_name"]
        _, record, text, _, children = link.call(
            "family", link.route(group, node["id"]), limit + 1, node["id"])[:5]
        if len(text) > 1:
            function, _, rest = text.partition(" ")
            task = json.loads(rest)
            node.update(function=function, status=State(record).status,
                        task_name=task.get("task_name", function))
            node["parents"] += [meet(one if "/" in one else group + "/" + one)
                                for one in task.get("depends_on", ())]
        for child in children:
            if "@" not in child:
                nodes[meet(child)]["parents"].append(ref)
    if root["status"] == "GONE":
        raise NotFound("there is no task %s" % id)
    waits = root["status"] == "QUEUED"
    path = first_cause(link, part, id).path if waits else []
    for ref, node in nodes.items():  # Both ends may have named an edge.
        node.update(parents=list(dict.fromkeys(node["parents"])),
                    first_cause=[ref] == path[-1:])
    return {"tasks": _parents_first(nodes)}
