# SPDX-License-Identifier: MIT
"""Reads and changes batches, as client/lib/change/batches.c does."""
from __future__ import annotations

import contextlib
import json
import time
from collections.abc import Iterator
from typing import Any

from .._base.errors import NotFound, StateError
from .._base.time import time_write
from .._connection.routing import Link
from .._connection.scripts import Failed
from .._connection.verbs import Verb
from .._queueing.batch_join import HOME
from .._queueing.parents import deliver
from .requeue import order_of, requeue_all
from .status import ENDED, State

COUNTS = ("pending", "completed", "failed", "timeout", "stopped", "expired",
          "deleted")
STOP_PASSES = 3  # runs may add members until they are stopped
STOP_S = 10  # that delete waits for runs to end
POSTPONE_MS = 600000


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
