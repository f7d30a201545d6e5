# SPDX-License-Identifier: MIT
"""Declares and lists schedules. queue_task with the rule `declare` creates the
task of an id, or changes it if it differs. Redis decides which schedules are in
trouble."""
from __future__ import annotations

import contextlib
import json
import logging
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Literal

from .._base.errors import Error, Refused
from .._connection.routing import Link
from .._connection.scripts import Failed
from .._queueing.encryption import keys_load, unseal
from .._queueing.record import Task, unique_key
from .status import ENDED, State, _outcome, _time, status_dict

Declared = Literal["created", "changed", "unchanged", "restarted"]
log = logging.getLogger("stint")
_TIES = ("depends_on", "batch", "after_batch", "unique", "unique_for")
_MEANING_DIGITS = 20


def declaration(id: str, options: Mapping[str, Any]) -> Task:
    """Raises Refused."""
    errors = {name: "has no meaning for a declared task" for name in _TIES
              if options.get(name)}
    if errors:
        raise Refused(errors)
    task = Task({**options, "id": id}, 0, keys_load())
    task.rules = ("declare=%s %s" % (task.start, task.rules)).rstrip()
    task.may_share = False
    return task


def _whole(text: str) -> float:
    """1.0 is 1: JavaScript writes both as 1."""
    return int(float(text)) if float(text).is_integer() else float(text)


def _meaning(text: str) -> tuple[str, dict[str, Any]] | None:
    """Returns the function and the options, which are equal for equal tasks;
    None: the task cannot be read."""
    function, _, rest = text.partition(" ")
    try:
        o = dict(json.loads(rest))
    except (TypeError, ValueError):
        return None
    if "sealed" in o:
        o.update(unseal(str(o.pop("sealed")), function))
    if "locked" in o:
        return None
    for name in ("traceparent", "limits"):  # the rules compare the limits
        o.pop(name, None)
    return function, json.loads(json.dumps(o), parse_float=_whole)


def _are_equal(a: object, b: object) -> bool:
    """Compares as JSON, in which True is not 1."""
    return json.dumps(a, sort_keys=True) == json.dumps(b, sort_keys=True)


def _work(function: str, options: Mapping[str, Any]) -> list[Any]:
    return [function, options.get("args"), options.get("vars")]


def _digest(meaning: tuple[str, dict[str, Any]]) -> str:
    return unique_key(meaning[0], json.dumps([meaning[1]]), "{}",
                      keys_load(), as_spelled=True)[:_MEANING_DIGITS]


def meaning_digest(task: Task) -> str:
    """Returns a digest of the task's JSON that no encryption key changes."""
    meaning = _meaning(task.text.decode())
    return _digest(meaning) if meaning else ""


def meaning_compare(link: Link, task: Task) -> None:
    """Tells Redis what the task means, and how it compares with the stored one,
    as queue_declared.c of the C library does."""
    link.refresh(task.group)
    record, text = link.call("task_status", link.route(task.group, task.id),
                             "1", task.id)[1:3]
    own, stored = _meaning(task.text.decode()), _meaning(text)
    if own is None:  # its key has gone since: Redis compares the bytes
        return
    task.rules += " meaning=" + _digest(own)
    if _are_equal(own, stored):
        task.rules += " same=%d" % State(record).rule("edited")
    elif stored is None or not _are_equal(_work(*own), _work(*stored)):
        task.rules += " anew=1"


def declared(task: Task) -> Declared:
    """Returns what became of a declaration that is queued. Logs a warning if
    the schedule stays stopped."""
    if task.duplicate is None:
        return "created"
    if task.note == "restarted":
        return "restarted"
    if task.note == "stopped":
        log.warning("the schedule %s is stopped, and stays so; to let it go "
                    "on: stint resume-task %s --group %s", task.id, task.id,
                    task.group)
    return "unchanged" if task.duplicate[0] == "KEPT" else "changed"


def namesakes_warn(link: Link, tasks: Sequence[Task],
                   are_owned: bool = False) -> None:
    """Logs a warning for each task of another group that has the id of one of
    these and will run. Two owners may use one id on purpose. Raises nothing."""
    excuse = " owner=" if are_owned else " leaves="
    with contextlib.suppress(Error, Failed), link.deadline.call():
        for group in link.groups_wanted(None) if tasks else ():
            ids = [task.id for task in tasks if task.group != group]
            for id, (record, mark) in link.look(group, ids).items():
                if mark == "+" and not State(record).has_ended() \
                        and excuse not in record:
                    log.warning("%s is also a task of the group %s, and both "
                                "will run; to remove that one: stint "
                                "delete-task %s --group %s", id, group, id,
                                group)


_TROUBLES = ["failing", "late", "overdue", None]
_ROW_LEN = 9


def _seconds(ms: str) -> float:
    return int(ms) // 1000 if int(ms) % 1000 == 0 else int(ms) / 1000


def _schedule(part: str, now_ms: int, row: list[str]) -> dict[str, Any]:
    id, record, text, usual, outcome, trouble, runs, owner, move = row
    st, error = State(record), _outcome(outcome)["error"]
    recent = [{"status": status, "duration": _seconds(ms), "retried": r == "1"}
              for status, ms, r in (run.split(":") for run in runs.split())]
    return {**status_dict(id, part, st, text, now_ms), "error": error,
            "trouble": trouble or None,
            "last_status": recent[0]["status"] if recent else None,
            "last_success_time": _time(st.rule("good")),
            "usual_duration": _seconds(usual) if usual else None,
            "recent_runs": recent, "owner": owner or None, "move": move or None}


def _part_read(link: Link, part: str, trouble: bool
               ) -> Iterator[dict[str, Any]]:
    cursor = None
    while cursor != "":
        with link.deadline.call():
            now, cursor, *rows = link.call("schedules", part, cursor or "",
                                           "1" if trouble else "0")
        for i in range(0, len(rows), _ROW_LEN):
            yield _schedule(part, int(now) // 1000, rows[i:i + _ROW_LEN])


def schedules_read(link: Link, group: str | None, trouble: bool
                   ) -> list[dict[str, Any]]:
    with link.deadline.call():
        parts = link.parts(link.groups_wanted(group))
    # A schedule that runs between two pages comes twice.
    found = {(one["group_name"], one["id"]): one
             for part in parts for one in _part_read(link, part, trouble)}
    return sorted(found.values(), key=lambda one: (
        _TROUBLES.index(one["trouble"]),
        not one["trouble"] and one["status"] in ENDED,
        one["group_name"], one["id"]))
