# SPDX-License-Identifier: MIT
"""Finds all tasks that one is connected with, as client/lib/look/graph.c
does."""
from __future__ import annotations

import json
from typing import Any

from .._base.errors import Error, NotFound
from .._connection.routing import Link
from .status import State
from .why import inquire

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
    cause = waits and inquire(link, part, id, "first")[0]
    for ref, node in nodes.items():  # Both ends may have named an edge.
        node.update(parents=list(dict.fromkeys(node["parents"])),
                    first_cause=ref == cause)
    return {"tasks": _parents_first(nodes)}
