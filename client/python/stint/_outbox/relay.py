# SPDX-License-Identifier: MIT
"""One run of the relay, which sends the rows of the outbox to Redis.
lib/outbox/relay.js does the same in Node.js.

The rule that must not break: a row is deleted only if Redis still has its
receipt (lua/features/outbox.lua) AGAIN_MS after the row was sent. So a run may
end anywhere, and Redis may lose its last writes."""
from __future__ import annotations

import contextlib
import logging
import time
from collections.abc import Mapping
from typing import Any, NamedTuple

from .._base.errors import Error, Refused
from .._client.client import Client
from .._connection import testing_switch
from .._queueing.encryption import keys_load
from .._queueing.record import Task
from .._runs.outcome import clean
from .adapters import Execute
from .rows import task_read
from .statements import STATEMENTS

AGAIN_MS = 10000
PAGE = 500  # rows
TURN_S = 5  # after which a run leaves the rest to the next one
_REFUSALS = ("INVALID", "EXISTS", "NOTFOUND", "STATE", "TOOBIG")


class Row(NamedTuple):
    id: int
    task: Task
    receipt: str
    was_sent: bool
    age_ms: int


def _values(row: Any) -> list[Any]:
    return list(row.values() if isinstance(row, Mapping) else row)


def database_of(execute: Execute) -> str:
    """Asks the database what it is, so that no adapter has to know."""
    try:
        version, = _values(execute("select version()", [])[0])
    except Exception:
        with contextlib.suppress(Exception):
            execute("select sqlite_version()", [])
            return "sqlite"
        raise
    return "mysql" if version[:1].isdigit() else "postgresql"


class Relay:
    """`execute` has to commit each statement."""

    def __init__(self, client: Client, execute: Execute, database: str) -> None:
        self._client, self._link = client, client._link
        self._execute, self._statements = execute, STATEMENTS[database]
        # What the rows wait for that this run has left: limits, and their ids.
        self._held: set[tuple[str, ...] | str] = set()
        self._after = 0  # the last of those rows
        self._sent: list[int] = []
        self._safe: list[int] = []

    def _sql(self, name: str, *params: str, **numbers: object) -> Any:
        sql = self._statements[name].format(**numbers)
        return self._execute(sql, [*params])

    def _change(self, name: str, ids: list[int]) -> None:
        if ids:
            self._sql(name, ids=", ".join(map(str, ids)))

    def _refuse(self, id: int, why: Exception) -> None:
        text = clean(str(why), 1000)
        self._sql("refuse", text, ids=id)
        logging.getLogger("stint").warning(
            "row %d of the outbox is refused: %s", id, text)

    def _rows(self, page: list[Any]) -> list[Row]:
        rows, keys, test = [], keys_load(), testing_switch.active
        for id, token, text, sent_ms, age_ms in map(_values, page):
            age_ms = test._row_age_ms(token) if test else max(int(age_ms), 0)
            try:
                t = task_read(token, text, age_ms, keys)
            except Exception as why:  # Whatever a row has, it blocks no other.
                self._refuse(int(id), why)
            else:
                rows.append(Row(int(id), t, "%s@%s" % (t.id, token),
                                sent_ms is not None, age_ms))
        return rows

    def _unknown(self, rows: list[Row]) -> list[Row]:
        """Returns the rows whose receipts Redis lacks, and notes the others."""
        found = {}
        for group in {row.task.group for row in rows}:
            with self._link.deadline.call():
                found.update(self._link.look(group, [
                    row.receipt for row in rows if row.task.group == group]))
        for row in rows:
            if row.receipt in found:
                (self._safe if row.was_sent else self._sent).append(row.id)
        unknown = [row for row in rows if row.receipt not in found]
        # The old time must not count for the new receipt.
        self._change("unmark", [row.id for row in unknown if row.was_sent])
        return unknown

    @staticmethod
    def _limits(t: Task) -> tuple[str, ...]:
        return (t.group, *sorted(t.form.options.get("limits", ())))

    def _hold(self, row: Row) -> None:
        self._held.add(row.task.id)
        self._after = max(self._after, row.id)

    def _stays_behind(self, row: Row) -> bool:
        """Holds a row whose limits are full, or whose parent is held."""
        stays = bool(self._held) and not self._held.isdisjoint((
            self._limits(row.task),
            *(ref.rpartition("/")[2] for ref in row.task.depends)))
        if stays:
            self._hold(row)
        return stays

    def _queue(self, rows: list[Row]) -> Error | None:
        """Returns the error if Redis refuses one of the rows."""
        try:
            with self._link.deadline.call():
                self._client._queue_any([row.task for row in rows], None)
        except Error as why:
            if why.code not in _REFUSALS:
                raise
            return why
        self._sent += [row.id for row in rows]
        return None

    def _judge(self, row: Row, why: Error) -> None:
        options = why.errors if isinstance(why, Refused) else {}
        if why.code == "STATE" and "limits" in options:
            self._held.add(self._limits(row.task))
            self._hold(row)
        elif why.code == "NOTFOUND" and row.age_ms < 2 * AGAIN_MS:
            self._hold(row)  # A parent that Redis has lost comes again.
        elif why.code == "EXISTS" and "id" in options and (
                row.was_sent or row.task.made):
            self._safe.append(row.id)  # Its task has outlived its receipt.
        else:
            self._refuse(row.id, why)

    def _send(self, page: list[Any]) -> None:
        rows = [row for row in self._unknown(self._rows(page))
                if not self._stays_behind(row)]
        if rows and self._queue(rows):
            for row in rows:
                if not self._stays_behind(row) and (why := self._queue([row])):
                    self._judge(row, why)
        # The next test has another Redis, which must not get the rows again.
        self._change("delete" if testing_switch.active else "mark", self._sent)
        self._change("delete", self._safe)
        self._sent, self._safe = [], []

    def _report(self, group: str, relay: str) -> None:
        age_ms, refused = _values(self._sql("count")[0])
        with self._link.deadline.call():
            self._link.call("note_outbox", self._link.route(group, relay),
                            "" if age_ms is None else max(int(age_ms), 0),
                            int(refused))

    def run(self, group: str, relay: str) -> bool:
        """Returns True if it has left rows to the next run. `relay` is the id
        of the schedule."""
        until = time.monotonic() + TURN_S
        try:
            while True:
                # A row becomes visible at its commit, perhaps after later ones.
                # So each page begins at the first row that is not held.
                after = self._after
                page = self._sql("read", after=after, page=PAGE, again=AGAIN_MS)
                self._send(page)
                if len(page) < PAGE:
                    return False
                if time.monotonic() > until and self._after == after:
                    return True
        finally:
            self._report(group, relay)
