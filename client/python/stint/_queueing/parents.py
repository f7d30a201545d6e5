# SPDX-License-Identifier: MIT
"""Puts tasks behind their parents, as client/lib/queue/queue_order.c does.

The script queue_task finds parents in its own call and part of the group. The
client does the rest: a list may need many calls, and no script sees the keys of
another group."""
from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from functools import cache

from .._base.errors import Refused
from .._base.generated import CHUNK_TASKS_MAX
from .._connection.routing import Link
from .record import Task

Parents = dict[Task, list[Task]]  # that are queued with it

DELIVER_MAX = 1000  # rounds; the reaper does the rest


def _refuse(t: Task, text: str, code: str = "INVALID") -> Refused:
    return Refused({"depends_on": text}, code, t.index)


def _group_find(t: Task, id: str, has_id: Callable[[str, str], bool],
                group_names: Callable[[], list[str]]) -> str:
    """Returns the group of a parent that is in Redis and named by its id."""
    if has_id(t.group, id):
        return t.group
    found = [name for name in group_names() if has_id(name, id)]
    if not found:
        raise _refuse(t, "there is no task %s" % id, "NOTFOUND")
    if len(found) > 1:
        raise _refuse(t, "groups %s and %s have a task %s: say GROUP/ID"
                      % (found[0], found[1], id))
    return found[0]


def _parents_find(link: Link, tasks: list[Task]) -> Parents:
    """Makes all names of parents GROUP/ID."""
    known: dict[str, Task] = {}  # by ID and GROUP/ID, the first of equal ones
    for t in tasks:
        known.setdefault(t.id, t)
        known.setdefault("%s/%s" % (t.group, t.id), t)
    parents: Parents = defaultdict(list)
    has_id, group_names = cache(link.has_id), cache(link.group_names)
    for t in tasks:
        refs = []
        for ref in t.depends:
            group, slash, id = ref.rpartition("/")
            parent = known.get(ref) if slash else known.get(
                "%s/%s" % (t.group, id), known.get(id))
            if parent is not None:
                group = parent.group
                parents[t].append(parent)
            elif not slash:
                group = _group_find(t, id, has_id, group_names)
            elif link.route(group, id) != link.route(t.group, t.id) and \
                    not has_id(group, id):
                raise _refuse(t, "there is no task %s" % ref, "NOTFOUND")
            refs.append("%s/%s" % (group, id))
        if refs:
            t.depend_on(refs)
    return parents


def _generations_set(tasks: list[Task], parents: Parents) -> None:
    """Sets the generation of each task above those of its parents."""
    children: Parents = defaultdict(list)
    waits = {t: len(parents[t]) for t in tasks}
    for t in tasks:
        for parent in parents[t]:
            children[parent].append(t)
    ready = [t for t in tasks if waits[t] == 0]
    for t in ready:  # it grows
        for child in children[t]:
            child.generation = max(child.generation, t.generation + 1)
            waits[child] -= 1
            if waits[child] == 0:
                ready.append(child)
    if len(ready) == len(tasks):
        return
    t = next(t for t in tasks if waits[t])
    way: dict[Task, int] = {}
    while t not in way:  # from child to parent
        way[t] = len(way)
        t = next(parent for parent in parents[t] if waits[parent])
    cycle = list(way)[way[t]:]
    raise _refuse(cycle[-1], "a cycle: %s"
                  % " -> ".join(one.id for one in [*cycle, t]))


def parents_order(link: Link, tasks: list[Task]) -> list[Task]:
    """Returns parents before children, otherwise as given. Raises Refused."""
    groups = {t.group for t in tasks if t.depends}
    if not groups:
        return tasks
    for group in groups:
        link.refresh(group)  # its parts may have changed
    _generations_set(tasks, _parents_find(link, tasks))
    return sorted(tasks, key=lambda t: t.generation)


def deliver(link: Link, part: str, answers: bool = True) -> None:
    """Carries the messages of a part to other parts, and their answers.
    Stops at an interruption: Redis may be back with older data, and must
    get no receipt for a message that it has forgotten."""
    once, losses = link.caller.once, link.deadline.losses
    told: list[str] = []
    for _ in range(DELIVER_MAX):
        if link.deadline.losses != losses:
            return
        told = once("messages", part, "100", *told)[1:]
        if not told:
            return
        for message in told:
            kind, to, *rest = message.split(" ")
            once("deliver", to, kind, *rest)
            if answers and kind in ("link", "needed", "wanted"):  # questions
                deliver(link, to, False)


def is_far(link: Link, t: Task) -> bool:
    """Has the task a parent in another part or group, or very many? These
    hear of it by messages."""
    own = link.route(t.group, t.id)
    return len(t.depends) > CHUNK_TASKS_MAX or any(
        link.route(*ref.split("/")) != own for ref in t.depends)
