# SPDX-License-Identifier: MIT
"""Makes the schedules of an owner match a list. The rules are in Redis, and
lua/verbs/fleet/fleet_owner.lua lists the steps that this module takes."""
from __future__ import annotations

import contextlib
import hashlib
import os
import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from .._base.errors import Error, Refused, StateError
from .._connection.routing import Link
from .._connection.scripts import Failed
from .._queueing.parents import deliver
from .._queueing.record import Task
from . import audit
from .schedules import (declaration, declared, log, meaning_compare,
                        meaning_digest, namesakes_warn)

Change = dict[str, Any]

#: The name of the worker inside this process, while there is one.
own_worker = ""


class _Superseded(Exception):
    """Later schedules of the owner have replaced these."""


def _task_make(given: Mapping[str, Any]) -> Task:
    options = {k: v for k, v in given.items() if v is not None}
    if "id" not in options:
        raise Refused({"id": "a schedule needs one"})
    if "cronline" not in options and "period" not in options:
        raise Refused({"cronline": "a schedule needs one, or a period"})
    if "cronline" not in options and options.get("repeats") == 1:
        raise Refused({"repeats": "a schedule must repeat"})
    return declaration(options["id"],
                       {"repeats": 0, "on_failure": "next", **options})


def _tasks_make(schedules: Iterable[Mapping[str, Any]]) -> dict[str, Task]:
    """Returns the declarations by their ids, which are sorted."""
    tasks: dict[str, Task] = {}
    for index, given in enumerate(schedules):
        try:
            task = _task_make(given)
        except Refused as why:
            why.index = index
            raise
        if tasks.setdefault(task.id, task) is not task:
            raise Refused({"id": "two schedules have the id " + task.id},
                          index=index)
    return dict(sorted(tasks.items()))


def _digest(tasks: Iterable[Task]) -> str:
    """Leaves out the rule seal, so that a new encryption key does not make old
    schedules look new."""
    lines = (" ".join([t.id, t.group, t.stop, meaning_digest(t),
                       re.sub(r" ?seal=\d+", "", t.rules)]) for t in tasks)
    return hashlib.sha1("\n".join(lines).encode(),
                        usedforsecurity=False).hexdigest()


def _change(id: str, group: str, word: str) -> Change:
    return {"id": id, "group_name": group, "change": word, "from_group": None,
            "after_run": False, "error": None}


class Sync:
    """One synchronization. `queue` sends a declaration to Redis, and `flags`
    are those of the verb fleet_owner."""

    def __init__(self, link: Link, queue: Callable[[Task], None], owner: str,
                 flags: list[str]) -> None:
        self._link, self._queue = link, queue
        self._owner, self._flags = owner, flags
        self._is_dry = "dry" in flags
        self._token = ""
        self._gone: list[str] = []  # the places that are empty now
        self._changes: list[Change] = []

    def run(self, schedules: Iterable[Mapping[str, Any]],
            release: str | None) -> dict[str, Any]:
        tasks = _tasks_make(schedules)
        if release is None:
            release = os.environ.get("STINT_RELEASE", "")
        try:
            self._apply(tasks, self._begin(tasks, release))
        except _Superseded:
            log.warning("later schedules of %s have replaced these. If "
                        "workers have declared them, they stay until the last "
                        "of those has gone. To go back at once, first run: "
                        "stint schedules forget --owner %s",
                        self._owner, self._owner)
            return {"superseded": True, "changes": self._changes}
        refused = ["%(id)s: %(error)s" % c for c in self._changes if c["error"]]
        if refused:
            raise StateError("%d of the changes were refused: %s"
                             % (len(refused), "; ".join(refused[:5])))
        return {"superseded": False, "changes": self._changes}

    def _step(self, step: str, *args: str) -> list[str]:
        with self._link.deadline.call():
            _, verdict, *rest = self._link.call("fleet_owner", None, step,
                                                self._owner, *args)
        if verdict == "SUPERSEDED":
            raise _Superseded
        return rest

    def _begin(self, tasks: dict[str, Task], release: str
               ) -> dict[str, list[str]]:
        """Returns for each id the groups in which it is not wanted."""
        wanted = " ".join("%s/%s" % (t.id, t.group) for t in tasks.values())
        try:
            self._token, *places = self._step(
                "begin", _digest(tasks.values()), release,
                " ".join(self._flags), wanted,
                own_worker or os.environ.get("STINT_WORKER", ""))
        except Error as why:
            if why.code != "INVALID":
                raise
            raise Refused({"schedules": str(why)}) from None
        unwanted: dict[str, list[str]] = {}
        for place in places:
            id, _, group = place.partition("/")
            unwanted.setdefault(id, []).append(group)
        return unwanted

    def _apply(self, tasks: dict[str, Task],
               unwanted: dict[str, list[str]]) -> None:
        for t in tasks.values():
            self._attempt(self._place, _change(t.id, t.group, ""), t,
                          unwanted.pop(t.id, []))
        for id, groups in unwanted.items():
            for group in groups:
                self._attempt(self._remove, _change(id, group, ""))
        if not self._is_dry:
            self._step("end", self._token, " ".join(self._gone))
            namesakes_warn(self._link, [tasks[c["id"]] for c in self._changes
                                        if c["change"] == "created"], True)

    def _attempt(self, act: Callable[..., None], change: Change,
                 *args: Any) -> None:
        """Calls act, which fills in the change. A refusal concerns only this
        schedule, so the synchronization goes on after it."""
        try:
            with self._link.deadline.call():
                act(change, *args)
        except Error as why:
            if why.code not in ("STATE", "INVALID"):
                raise
            change.update(change="refused", error=str(why))
        if change["change"]:
            self._changes.append(change)

    def _place(self, change: Change, t: Task, old_groups: list[str]) -> None:
        t.rules += " owner=%s sync=%s" % (self._owner, self._token)
        if old_groups:
            t.rules += " arrives=" + ",".join(old_groups)
        old = self._options_now(t.group, t.id)
        meaning_compare(self._link, t)
        (self._try if self._is_dry else self._queue)(t)
        if t.note == "superseded":
            raise _Superseded
        word = declared(t)
        change["change"] = "stopped" if t.note == "stopped" else word
        for group in old_groups:
            old = self._options_now(group, t.id) or old
            if self._retire(change, group, self._link.route(t.group, t.id)):
                change.update(change="moved", from_group=group)
        self._record(change, old)

    def _options_now(self, group: str, id: str) -> audit.Options:
        return {} if self._is_dry else audit.options_now(self._link, group, id)

    def _record(self, change: Change, old: audit.Options) -> None:
        word = change["change"]
        if not self._is_dry and word not in ("unchanged", "stopped"):
            action = {"moved": "sync-move", "removed": "sync-remove"}
            audit.record(self._link, action.get(word, "sync"),
                         change["group_name"], change["id"], old)

    def _try(self, t: Task) -> None:
        """Asks what the declaration would do. The usual way of queueing would
        register the task's group."""
        t.cron_start(self._link.now_ms())
        _, *reply = self._link.call(
            "queue_task", self._link.route(t.group, t.id),
            "0 %d" % self._link.parts_of(t.group), t.id, t.function, t.start,
            t.stop, t.rules + " dry=1", t.text)
        if reply and reply[1] not in ("KEPT", "REPLACED"):
            raise Refused({reply[2]: reply[3]}, reply[1])
        if reply:
            t.duplicate, t.note = (reply[1], reply[3]), reply[2]

    def _remove(self, change: Change) -> None:
        old = self._options_now(change["group_name"], change["id"])
        if self._retire(change, change["group_name"], ""):
            change["change"] = "removed"
            self._record(change, old)

    def _retire(self, change: Change, group: str, to: str) -> bool:
        """Takes the schedule out of the group, and returns whether it was
        there. `to` is the part to which it moves, or ""."""
        link, id = self._link, change["id"]
        link.refresh(group)
        part = link.route(group, id)
        verdict = link.call("retire_schedule", part, id, self._owner,
                            self._token, to, "1" if self._is_dry else "0")[1]
        if verdict == "SUPERSEDED":
            raise _Superseded
        if verdict == "LEAVING":
            change["after_run"] = True
        else:
            self._gone.append("%s/%s" % (id, group))
        if to and not self._is_dry:
            with contextlib.suppress(Error, Failed):  # the reaper does it then
                deliver(link, part)
        return bool(verdict != "ABSENT")
