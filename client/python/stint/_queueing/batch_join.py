# SPDX-License-Identifier: MIT
"""Joins new tasks to their batches, and refuses a member that would wait for
its own batch, by whatever way. batch_join.c and queue_cycle.c in client/lib do
the same. A node is GROUP/ID, or main/@NAME for a batch."""
from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator

from .._base.errors import Refused
from .._base.generated import CYCLE_NODES_MAX
from .._connection.routing import Link
from .parents import deliver
from .record import Task

HOME = "main"  # the group that keeps all batches


def batches_join(link: Link, part: str, tasks: list[Task]) -> str:
    """Returns the tickets that queue_task wants for these tasks of a part."""
    named = {rule for rules in {t.rules for t in tasks}
             for rule in rules.split()
             if rule.startswith(("batch=", "behind="))}
    if not named:
        return ""
    link.register(HOME, again_s=1)  # Redis may have lost writes
    args = [part, "1" if os.environ.get("STINT_WORKER") else "0", *named]
    _, tickets, *parts = link.call("join_batch", HOME, *args)
    link.register(HOME, again_s=1)  # the call may have waited for Redis
    for other in parts:
        deliver(link, other)
    return str(link.call("join_batch", HOME, *args)[1] if parts else tickets)


def _batch(t: Task, rule: str) -> list[str]:
    """Returns the node of the batch that the rule names, if the task has it."""
    return ["main/@" + name
            for name in re.findall("(?:^| )%s=(\\S+)" % rule, t.rules)]


def _node(one: Task | str) -> str:
    if isinstance(one, Task):
        return "%s/%s" % (one.group, one.id)
    return re.sub("~[0-9]+/", "/", one)


class _Walk:
    """Goes from a batch to those that wait for it, depth first. It meets tasks
    of the call as such, and all else as PART/ID."""

    def __init__(self, link: Link, tasks: list[Task]) -> None:
        self.link, self.n_asked = link, 0
        self.own = {_node(t) for t in tasks}
        self.is_on_way: dict[str, bool] = {}
        self.waiters: dict[str, list[Task | str]] = defaultdict(list)
        for t in tasks:
            for node in (*t.depends, *_batch(t, "behind")):
                self.waiters[node].append(t)

    def _next(self, one: Task | str, before: str) -> list[Task | str] | None:
        """Returns its waiters. None: it does not wait for `before`."""
        own = self.waiters[_node(one)]
        if isinstance(one, Task):
            return [*own, *_batch(one, "batch")]
        self.n_asked += 1
        if self.n_asked > CYCLE_NODES_MAX:
            return own
        _, word, *refs = self.link.call("waiters", *one.split("/"), before)
        return [*own, *refs] if word == "OK" else None

    def run(self, batch: str) -> None:
        way: list[Task | str] = []
        left: list[Iterator[Task | str]] = [iter([batch])]
        while left:
            one = next(left[-1], None)
            if one is None:
                left.pop()
                if way:
                    self.is_on_way[_node(way.pop())] = False
                continue
            node = _node(one)
            if isinstance(one, str) and node in self.own:
                continue  # the call says what that task waits for
            if self.is_on_way.get(node):
                _refuse([*way[[*map(_node, way)].index(node):], one])
            elif node not in self.is_on_way:
                before = way[-1] if way and isinstance(way[-1], str) else ""
                waiters = self._next(one, before)
                if waiters is not None:
                    self.is_on_way[node] = True
                    way.append(one)
                    left.append(iter(waiters))


def _refuse(cycle: list[Task | str]) -> None:
    """A cycle without a task of the call is not the call's fault."""
    for i in reversed(range(len(cycle) - 1)):
        t, batch = cycle[i], _node(cycle[i + 1]).partition("@")[2]
        if isinstance(t, Task) and batch:
            raise Refused(
                {"depends_on" if t.depends else "after_batch":
                 "a cycle: it would wait for its own batch " + batch},
                "INVALID", t.index)


def cycle_check(link: Link, tasks: list[Task]) -> None:
    """The names of parents must be complete. Raises Refused."""
    batches = [node for t in tasks if t.depends or "behind=" in t.rules
               for node in _batch(t, "batch")]
    if batches:
        walk = _Walk(link, tasks)
        for batch in dict.fromkeys(batches):
            walk.run(batch)
