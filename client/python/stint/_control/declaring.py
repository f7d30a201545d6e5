# SPDX-License-Identifier: MIT
"""Declares a task, or synchronizes the schedules of an owner. The procedures
`declare` and `sync_schedules` decide all steps. This module encodes the tasks,
and answers what only a client knows."""
from __future__ import annotations

import contextlib
import json
import logging
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Literal, cast

from .._base import check_mode
from .._base.errors import Error, Refused
from .._connection import procedure, testing_switch
from .._connection.routing import Link
from .._connection.scripts import Failed
from .._connection.verbs import Verb
from .._queueing.durability import durability_check, durability_wait
from .._queueing.encryption import keys_load, unseal
from .._queueing.parents import deliver
from .._queueing.record import Task, unique_keys
from . import audit

Declared = Literal["created", "changed", "unchanged", "restarted"]
log = logging.getLogger("stint")
_TIES = ("depends_on", "batch", "after_batch", "unique", "unique_for")
_DIGITS = 20

#: The name of the worker inside this process, while there is one.
own_worker = ""
# The programs that a task starts inherit STINT_WORKER, but not STINT_CHILD_FD.
_is_child = "STINT_CHILD_FD" in os.environ


def declaration(options: Mapping[str, Any], index: int = 0) -> Task:
    """Raises Refused."""
    errors = {name: "has no meaning for a declared task" for name in _TIES
              if options.get(name)}
    if options.get("id") is None:
        errors["id"] = "a schedule needs one"
    if errors:
        raise Refused(errors, index=index)
    task = Task({k: v for k, v in options.items() if v is not None}, index,
                keys_load())
    task.rules = ("declare=%s %s" % (task.start, task.rules)).rstrip()
    return task


def _opened(payload: str) -> dict[str, Any]:
    """Returns the JSON of a payload, decrypted."""
    function, _, rest = payload.partition(" ")
    o = dict(json.loads(rest))
    if "sealed" in o:
        o.update(unseal(str(o.pop("sealed")), function))
    return o


def _digests(payload: str) -> list[str]:
    """Returns the digests of what a payload means, and of its function and
    arguments. No encryption key changes them. Both are empty if the payload
    cannot be read."""
    function = payload.partition(" ")[0]
    try:
        o = _opened(payload)
    except (TypeError, ValueError):
        return ["", ""]
    for name in ("traceparent", "limits"):  # the rules compare the limits
        o.pop(name, None)
    return ["" if "locked" in o else
            unique_keys(function, one, {}, keys_load())[0][:_DIGITS]
            for one in ([o], [o.get("args"), o.get("vars")])]


def _words(t: Task) -> list[str]:
    payload = t.text.decode()
    return [t.id, t.function, t.start, t.stop, t.rules, payload,
            ",".join(t.form.options), *_digests(payload)]


def _head(t: Task) -> str:
    id, _, _, stop, rules, _, named, meaning, _ = _words(t)
    return f"{id} {t.group} {len(t.text)} {named} {meaning} {stop} {rules}"


def _run(link: Link, verb: Verb, part: str, tasks: Sequence[Task],
         *request: str) -> Iterator[list[str]]:
    """Yields the rows that the procedure tells, and logs their warnings."""
    def answer(ask: list[str], now_us: int) -> Sequence[str]:
        question, word, *more = ask
        if question == "digests":
            return _digests(word)
        if question == "heads":
            return [_head(t) for t in tasks[int(word):int(more[0])]]
        if question == "deliver":
            with contextlib.suppress(Error, Failed), link.deadline.call():
                deliver(link, word)  # or else the reaper does it
            return ()
        if question == "timed":
            tasks[int(word)].cron_start(now_us // 1000)
        return _words(tasks[int(word)])

    replicas = max((t.replicas for t in tasks), default=0)
    durability_check(link, max((t.level for t in tasks), default=1), replicas)
    for told in procedure.run(link, verb, part, (*audit.who(), *request),
                              answer):
        for row in told:
            if row[6]:
                log.warning(row[6])
            yield row
    if tasks:
        durability_wait(link, replicas, tasks[0].group)
    if testing_switch.active:
        testing_switch.active._queued()


def declare(link: Link, t: Task) -> Declared:
    (*_, error, _, declared, code), = _run(
        link, "declare", link.route(t.group, t.id), [t], t.group, *_words(t))
    if error:
        field, _, why = error.partition(": ")
        raise Refused({field: why}, code)
    return cast(Declared, declared)


def synchronize(link: Link, owner: str, schedules: Iterable[Mapping[str, Any]],
                release: str | None, flags: str) -> dict[str, Any]:
    """`flags` are those of the verb fleet_owner."""
    tasks = sorted((declaration(one, i) for i, one in enumerate(schedules)),
                   key=lambda t: t.id)
    if check_mode.is_on:
        if "dry" not in flags.split():
            check_mode.schedules[owner] = [
                {"args": [], "vars": {}, "id": t.id, "group_name": t.group,
                 "function": t.function, **_opened(t.text.decode())}
                for t in tasks]
        return {"superseded": False, "changes": []}
    if release is None:
        release = os.environ.get("STINT_RELEASE", "")
    worker = own_worker or (os.environ.get("STINT_WORKER", "") if _is_child
                            else "")
    try:
        changes = [
            {"id": id, "group_name": group, "change": change,
             "from_group": old or None, "after_run": bool(after_run),
             "error": error or None}
            for id, group, change, old, after_run, error, *_ in _run(
                link, "sync_schedules", "", tasks, owner, release, flags,
                worker, str(len(tasks)))]
    except Error as why:
        if why.code != "INVALID" or isinstance(why, Refused):
            raise
        raise Refused({"schedules": str(why)}) from None
    return {"superseded": any(c["change"] == "superseded" for c in changes),
            "changes": [c for c in changes if c["id"]]}
