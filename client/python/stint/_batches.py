# SPDX-License-Identifier: MIT
"""Batches, as client/lib/change/batches.c and batch_join.c have them."""
from __future__ import annotations

import contextlib
import json
import os
import time
from collections.abc import Iterator
from typing import Any

from ._errors import NotFound, StateError
from ._link import Link
from ._parents import deliver
from ._requeue import order_of, requeue_all
from ._script import Failed
from ._status import ENDED, State
from ._task import Task
from ._text import time_write
from ._verbs import Verb

HOME = "main"  # the group that keeps all batches
COUNTS = ("pending", "completed", "failed", "timeout", "stopped", "expired",
          "deleted")
STOP_PASSES = 3  # runs may add members until they are stopped
STOP_S = 10  # that delete waits for runs to end
POSTPONE_MS = 600000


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


class Batch:
    def __init__(self, link: Link, name: str) -> None:
        self.link, self.name = link, name
        self.parts: list[str] = []

    def _home(self, verb: Verb, *args: str) -> list[Any]:
        try:
            return self.link.caller.call(verb, HOME, self.name, *args)[1:]
        except Failed as why:
            if why.code == "NOTFOUND":
                raise NotFound("there is no batch %.64s" % self.name) from None
            raise why.as_error() from why.__cause__

    def _deliver(self) -> None:
        """Carries news to the home, then its questions and their answers."""
        for part in [*self.parts, HOME] * 2:
            deliver(self.link, part)

    def _read(self) -> dict[str, Any]:
        status, life, ended, *self.parts = self._home("batches")
        rows = [self.link.call("batches", part, self.name, life)
                for part in self.parts]
        *counts, per_day = (sum(int(row[i]) for row in rows)
                            for i in range(1, 9))
        pending, rate = counts[0], per_day / 86400
        if pending and status == "ended":  # requeued just now
            status = "closed"
        return {"batch": self.name, "status": status, "total": sum(counts),
                **dict(zip(COUNTS, counts)), "rate": rate,
                "remaining_s":
                    pending / rate if rate else None if pending else 0,
                "created": time_write(int(life) // 1000),
                "ended": time_write(int(ended)) if status == "ended" else None}

    def status(self) -> dict[str, Any]:
        got = self._read()
        if got["pending"] or got["status"] in ("open", "ended"):
            return got
        self._deliver()  # the last worker may have left
        return self._read()

    def change(self, action: str) -> None:
        self.parts = self._home("change_batch", action)
        self._deliver()

    def _search(self, part: str, states: str) -> Iterator[tuple[str, State]]:
        cursor = None
        while cursor != "":
            _, cursor, _, *found = self.link.call(
                "search", part, "200", cursor or "", states, *[""] * 7,
                '"%s"' % self.name.lower())
            for at in range(0, len(found), 6):
                id, record, task, due = found[at:at + 4]
                if json.loads(task.partition(" ")[2]).get("batch") == self.name:
                    yield id, State(record, due)

    def _members(self, states: str) -> list[tuple[str, str]]:
        """Returns part and id of each, as they were queued. The second search
        finds those that have moved during the first."""
        words = [states] + [states + " RECORDS"] * ("WAITING" not in states)
        found = {(part, id): order_of(st, id) for part in self.parts
                 for one in words for id, st in self._search(part, one)}
        return sorted(found, key=found.__getitem__)

    def _each(self, states: str, verb: Verb, *args: str) -> None:
        """Leaves out members that have changed meanwhile. Raises the first
        other refusal when all others are done."""
        refused = None
        for part, id in self._members(states):
            try:
                self.link.caller.call(verb, part, id, *args)
            except Failed as why:
                if why.code == "EXISTS":
                    refused = refused or why
                elif why.code not in ("NOTFOUND", "STATE"):
                    raise why.as_error() from why.__cause__
        if refused:
            raise refused.as_error()

    def _stop_members(self) -> bool:
        """Returns False if all had ended. Members that wait for others must
        not run or fail because these are stopped first."""
        if not self._read()["pending"]:
            return False
        self._each("QUEUED WAITING", "postpone_task",
                   str(self.link.now_ms() + POSTPONE_MS), "doom")
        self._each("QUEUED ASSIGNED RUNNING", "stop_task")
        self._deliver()
        return True

    def stop(self) -> None:
        self.change("stop")
        for _ in range(STOP_PASSES):
            self._stop_members()

    def requeue(self) -> None:
        self._read()
        refs = ("%s/%s" % ref for ref in self._members("FAILED TIMEOUT"))
        refusals = requeue_all(self.link, refs, False)
        self._deliver()
        for why in refusals:
            if why.code == "EXISTS":
                raise why.as_error()

    def delete(self) -> None:
        self.stop()
        until = time.monotonic() + STOP_S
        while self._stop_members():
            if time.monotonic() > until:
                raise StateError("tasks of batch %s are still being stopped: "
                                 "try again" % self.name)
            self.link.deadline.sleep(0.1)
        self._each(" ".join(["QUEUED", *ENDED]), "delete_task")
        with contextlib.suppress(NotFound):  # a repeated call
            self.change("delete")
