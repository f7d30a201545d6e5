# SPDX-License-Identifier: MIT
"""Lets a task that Stint has queued end as its successor does. The successor is
the task that takes over Celery's id, after `replace` or a retry elsewhere.

The first task is the *waiter*. Each message that has its id, or whose canvas
leads to that id, gets the property WAITER. The run that sends such a message
adds it to the waiter's hash before that run ends:
    GROUP/ID   SUCCESSOR, or EARLIER for a task that only leads to one
    AWAY       the queue of a message that has not gone to Stint
The waiter reads the statuses of these tasks after a signal, and after growing
pauses in case that signal is lost. Between these runs it is QUEUED.

A requeued waiter must not send the work again, because its successor may be
requeued, too. A requeue may drop the saved state, so a key of its own leads to
the hash until the waiter has completed."""
from __future__ import annotations

import contextlib
import json
from typing import Any, TypedDict

from .. import Client, Error, NotFound, Run
from .._control.change_matching import act
from .._control.status import ENDED, with_result
from . import _names
from ._broker import Broker
from ._message import Message

WAITER = "stint_waiter"
SUCCESSOR, EARLIER, AWAY = "successor", "earlier", "away"
KEPT_S = 14 * 86400  # after the hash was last used
ENDED_S = 3600       # The run that has read the outcome may yet be lost.
_DEPTH_MAX = 32


class Waiter(TypedDict):
    group: str
    id: str
    run: str  # the one that has sent the first message


def _leads_to(id: str, part: Any, room: int = _DEPTH_MAX) -> bool:
    """Tells if a message's body has a signature with this id."""
    if isinstance(part, dict):
        options = part.get("options")
        if isinstance(options, dict) and options.get("task_id") == id:
            return True
        part = list(part.values())
    return room > 0 and isinstance(part, (list, tuple)) and any(
        _leads_to(id, one, room - 1) for one in part)


def _key(broker: Broker, waiter: Waiter) -> str:
    return broker.key("successors", "%(group)s/%(run)s" % waiter)


def _running_max(client: Client, group: str, limit: str) -> Any:
    """A key without a setting has that of its name."""
    return next((row["running"] for name in (limit, limit.partition("/")[0])
                 for row in client.limits(name, group=group)
                 if row["limit"] == name and row["running"] is not None), None)


def wake(broker: Broker, waiter: Waiter) -> None:
    with contextlib.suppress(Error):  # It wakes after its pause in any case.
        broker.client.signal_task(waiter["id"], group=waiter["group"])


class Succession:
    """What a run of the waiter, or of a task that leads to its id, sends."""

    def __init__(self, broker: Broker, run: Run, waiter: Waiter) -> None:
        self._broker, self._run, self.waiter = broker, run, waiter
        self._unseen: dict[str, str] = {}  # the queue of each, by Celery's id
        self.has_handed_on = self.is_away = False

    def mark(self, id: str, body: Any, properties: dict[str, Any],
             queue: str) -> None:
        """Takes each message before it is serialized."""
        if id == self.waiter["id"] or _leads_to(self.waiter["id"], body):
            properties[WAITER] = self.waiter
            self._unseen[id] = queue

    def note_seen(self, message: Message) -> None:
        """The message has reached Stint's transport."""
        self._unseen.pop(message["headers"]["id"], None)

    def limits_for(self, group: str, limits: list[str]) -> list[str]:
        """The waiter keeps its place at a limit of one running task, so a task
        that it waits for would never start there. Those tasks take turns under
        a key of their own."""
        client, waiter = self._broker.client, self.waiter
        kept: list[str] = []
        if group == waiter["group"]:
            with contextlib.suppress(NotFound):
                kept = client.task_status(waiter["id"], group=group)["limits"]
        return ["%s/%s" % (limit.partition("/")[0],
                           _names.digest(waiter["run"] + limit))
                if limit in kept and _running_max(client, group, limit) == 1
                else limit for limit in limits]

    def _add(self, field: str, value: str) -> None:
        """The new task may have run, and handed on in turn, already."""
        key, run = _key(self._broker, self.waiter), self._run
        with self._broker.redis.pipeline() as pipe:
            if run.run_id != self.waiter["run"]:
                pipe.hset(key, "%s/%s" % (run.group, run.id), EARLIER)
            pipe.hsetnx(key, field, value).expire(key, KEPT_S).execute()
        self.has_handed_on = True

    def note_queued(self, message: Message, group: str, id: str) -> None:
        if WAITER in message["properties"]:
            is_heir = message["headers"]["id"] == self.waiter["id"]
            self._add("%s/%s" % (group, id), SUCCESSOR if is_heir else EARLIER)

    def note_away(self, queue: str) -> None:
        self._add(AWAY, queue)
        self.is_away = True

    def close(self) -> None:
        """Call this when the function has ended."""
        if self._unseen:
            self.note_away(next(iter(self._unseen.values())))


def _failure(why: str) -> dict[str, Any]:
    return {"status": "FAILED", "error": why}


def _heirs(fields: dict[str, str]) -> list[str]:
    return [name for name, role in fields.items() if role == SUCCESSOR]


def _outcome(broker: Broker, fields: dict[str, str]) -> dict[str, Any] | None:
    if AWAY in fields:
        return _failure("it goes on in the queue %s, which Stint does not "
                        "serve, so its outcome is unknown" % fields[AWAY])
    heirs = _heirs(fields)
    found = _failure("its successor is gone, or was never sent; to do all the "
                     "work again, queue a new task")
    for name in heirs or fields:
        try:
            task = broker.client.task_status(name, output=True)
        except NotFound:
            continue
        if task["status"] not in ENDED:
            return None
        if task["status"] != "COMPLETED":
            found = {"status": task["status"], "error": "%s (in %s)" % (
                task["error"] or task["reason"], name)}
        elif heirs:
            found = with_result(broker.client._link, task)
    return found


def _fields(broker: Broker, waiter: Waiter) -> dict[str, str]:
    key = _key(broker, waiter)
    fields, _ = broker.redis.pipeline().hgetall(key).expire(
        key, KEPT_S).execute()
    return {name.decode(): role.decode() for name, role in fields.items()}


def _waiter_key(broker: Broker, run: Run) -> str:
    """It differs for a new task with the same id, for the next round of a
    schedule, and after an edit of the call."""
    call = [run.task.get(name) for name in (
        "queued_time", "scheduled_time", "function", "args", "vars")]
    return broker.key("waiter", "%s/%s/%s" % (
        run.group, run.id, _names.digest(json.dumps(call, sort_keys=True))))


def outcome_for(broker: Broker, run: Run,
                waiter: Waiter) -> dict[str, Any] | None:
    """Returns the `status` with its `result` or `error`, or None while the work
    goes on. If a chain or chord ends before it has sent the successor, the task
    that has failed there decides."""
    key = _waiter_key(broker, run)
    broker.redis.set(key, json.dumps(waiter), ex=KEPT_S)
    fields = _fields(broker, waiter)
    found = _outcome(broker, fields)
    # A task may have handed on and ended since the first read.
    if found is None or (AWAY not in fields
                         and _fields(broker, waiter) != fields):
        return None
    if found["status"] == "COMPLETED":
        broker.redis.pipeline().delete(key).expire(
            _key(broker, waiter), ENDED_S).execute()
    return found


def resume(broker: Broker, run: Run) -> Waiter | None:
    """Returns None unless an earlier run of the task has handed its work on.
    Then it requeues those tasks that have ended without completing."""
    text = broker.redis.get(_waiter_key(broker, run))
    if text is None:
        return None
    waiter: Waiter = json.loads(text)
    fields, client = _fields(broker, waiter), broker.client
    if AWAY not in fields and (
            refs := client._refs(None, _heirs(fields) or fields)):
        # As for a workflow's children, Redis leaves a completed one alone.
        act(client._link, "requeue", {}, {"children": True}, refs=refs)
    return waiter
