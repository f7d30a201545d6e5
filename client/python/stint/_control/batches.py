# SPDX-License-Identifier: MIT
"""Reads and changes batches, as client/lib/change/batches.c does."""
from __future__ import annotations

import contextlib
import time
from typing import Any

from .._base.errors import Error, NotFound, StateError
from .._base.time import time_write
from .._connection.routing import Link
from .._connection.scripts import Failed
from .._connection.verbs import Verb
from .._queueing.batch_join import HOME
from .._queueing.parents import deliver
from .change_matching import act

COUNTS = ("pending", "completed", "failed", "timeout", "stopped", "expired",
          "deleted")
STOP_PASSES = 3  # runs may add members until they are stopped
STOP_S = 10  # that delete waits for runs to end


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

    def _act(self, action: str) -> None:
        """Changes all members. It leaves out those that have changed meanwhile,
        and raises the first other refusal when all others are done."""
        groups = {part.partition("~")[0] for part in self.parts}
        refused: list[Error] = []

        def on_task(role: str, why: Error | None, word: str) -> None:
            if why and why.code == "EXISTS" and not refused:
                refused.append(why)

        for group in groups:
            self.link.refresh(group)
        act(self.link, action, {"batch": self.name}, {}, groups=groups,
            on_task=on_task)
        self._deliver()
        if refused:
            raise refused[0]

    def _stop_members(self) -> bool:
        """Returns False if all had ended."""
        if not self._read()["pending"]:
            return False
        self._act("stop")
        return True

    def stop(self) -> None:
        self.change("stop")
        for _ in range(STOP_PASSES):
            self._stop_members()

    def requeue(self) -> None:
        self._read()
        self._act("requeue")

    def delete(self) -> None:
        self.stop()
        until = time.monotonic() + STOP_S
        while self._stop_members():
            if time.monotonic() > until:
                raise StateError("tasks of batch %s are still being stopped: "
                                 "try again" % self.name)
            self.link.deadline.sleep(0.1)
        self._act("delete")
        with contextlib.suppress(NotFound):  # a repeated call
            self.change("delete")
