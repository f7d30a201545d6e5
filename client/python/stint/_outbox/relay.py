# SPDX-License-Identifier: MIT
"""One pass of the relay, which sends the rows of the outbox to Redis.
lib/outbox/relay.js does the same in Node.js.

The rule that must not break: a row is deleted only if Redis still has its
receipt (lua/features/outbox/outbox.lua) AGAIN_MS after the row was sent. So a
pass may end anywhere, and Redis may lose its last writes."""
from __future__ import annotations

import contextlib
import hashlib
import logging
import re
import socket
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any, NamedTuple

from .._base.errors import Error, Refused
from .._client.client import Client
from .._connection import testing_switch
from .._queueing.encryption import keys_load
from .._queueing.record import Task
from .._runs.outcome import clean
from .adapters import Execute
from .rows import KeyMissing, task_read
from .statements import STATEMENTS

AGAIN_MS = 10000
PAGE = 500  # rows
PAGE_BYTES = 4 << 20  # that the relay reads at once, unless one row has more
_REFUSALS = ("INVALID", "EXISTS", "NOTFOUND", "STATE", "TOOBIG")


class Row(NamedTuple):
    id: int
    task: Task
    receipt: str
    was_sent: bool
    age_ms: int


def _values(row: Any) -> list[Any]:
    return list(row.values() if isinstance(row, Mapping) else row)


def _database_of(execute: Execute) -> str:
    """Asks the database what it is, so that no adapter has to know."""
    try:
        version, = _values(execute("select version()", [])[0])
    except Exception as why:
        if not isinstance(why, Error):  # which says that it does not answer
            with contextlib.suppress(Exception):
                execute("select sqlite_version()", [])
                return "sqlite"
        raise
    return "mysql" if version[:1].isdigit() else "postgresql"


def _by_bytes(page: list[list[Any]]) -> Iterator[list[int]]:
    """Divides the ids of a page, which has the id and the size of each row."""
    ids: list[int] = []
    n_bytes = 0
    for id, size in page:
        if ids and n_bytes + int(size) > PAGE_BYTES:
            yield ids
            ids, n_bytes = [], 0
        ids.append(int(id))
        n_bytes += int(size)
    if ids:
        yield ids


class Relay:
    """`execute` has to commit each statement. `renew` is called before each,
    and raises if the pass must end. With True, it has to ask Redis."""

    _client: Client  # of the pass

    def __init__(self, execute: Execute, renew: Callable[[bool], None]) -> None:
        self._execute, self._renew = execute, renew
        self._database = ""
        self.name = ""  #: what the database calls itself
        self._held: set[str] = set()  # tasks that this pass has left
        # The pass has seen all rows that were committed before the present one.
        self._is_complete = True
        self._fault = ""
        self._sent: list[int] = []
        self._safe: list[int] = []

    def _sql(self, name: str, *params: str, **numbers: object
             ) -> list[list[Any]]:
        self._renew(name == "delete")
        sql = re.sub(r"{(\w+)}", lambda m: str(numbers[m[1]]),
                     STATEMENTS[self._database][name])
        rows = self._execute(sql, [*params])
        return [*map(_values, rows)] if sql.startswith("s") else []

    def identify(self) -> str:
        """Checks a new connection, and returns the name of its database."""
        self._database = self._database or _database_of(self._execute)
        if self._sql("dirty"):
            raise Error("the relay's connection has the isolation level READ "
                        "UNCOMMITTED, and would queue tasks that are rolled "
                        "back. Give it another", "INVALID")
        name, self.name = map(str, self._sql("identity")[0])
        if self._database == "sqlite":
            name += " " + socket.gethostname()
        return hashlib.sha256(name.encode()).hexdigest()[:16]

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
        for id, token, text, sent_ms, age_ms in page:
            age_ms = test._row_age_ms(token) if test else max(int(age_ms), 0)
            try:
                t = task_read(token, text, age_ms, keys)
            except KeyMissing as why:  # It may be the parent of a later row.
                self._fault, self._is_complete = str(why), False
            except Exception as why:  # Whatever a row has, it blocks no other.
                if isinstance(why, Error) and why.code == "SYSTEM":
                    raise  # The worker lacks a package.
                self._refuse(int(id), why)
            else:
                rows.append(Row(int(id), t, "%s@%s" % (t.id, token),
                                sent_ms is not None, age_ms))
        return rows

    def _unknown(self, rows: list[Row]) -> list[Row]:
        """Returns the rows whose receipts Redis lacks, and notes the others."""
        found, link = {}, self._client._link
        for group in {row.task.group for row in rows}:
            with link.deadline.call():
                found.update(link.look(group, [
                    row.receipt for row in rows if row.task.group == group]))
        for row in rows:
            if row.receipt in found:
                (self._safe if row.was_sent else self._sent).append(row.id)
        unknown = [row for row in rows if row.receipt not in found]
        # The old time must not count for the new receipt.
        self._change("unmark", [row.id for row in unknown if row.was_sent])
        return unknown

    def _stays_behind(self, row: Row) -> bool:
        """Holds a row whose parent is held."""
        stays = not self._held.isdisjoint(
            ref.rpartition("/")[2] for ref in row.task.depends)
        if stays:
            self._held.add(row.task.id)
        return stays

    def _queue(self, rows: list[Row]) -> Error | None:
        """Returns the error if Redis refuses one of the rows."""
        try:
            with self._client._link.deadline.call():
                self._client._queue_any([row.task for row in rows], None)
        except Error as why:
            if why.code not in _REFUSALS:
                raise
            return why
        self._sent += [row.id for row in rows]
        return None

    def _judge(self, row: Row, why: Error) -> None:
        options = why.errors if isinstance(why, Refused) else {}
        if why.code == "NOTFOUND" and (row.age_ms < 2 * AGAIN_MS
                                       or not self._is_complete):
            self._held.add(row.task.id)  # A parent that is lost comes again.
        elif why.code == "EXISTS" and "id" in options and (
                row.was_sent or row.task.made):
            self._safe.append(row.id)  # Its task has outlived its receipt.
        else:
            self._refuse(row.id, why)

    def _send(self, ids: list[int]) -> bool:
        """Returns True if it has marked or deleted a row."""
        self._sent, self._safe = [], []
        found = self._rows(self._sql("read", ids=", ".join(map(str, ids))))
        rows = [row for row in self._unknown(found)
                if not self._stays_behind(row)]
        if rows and self._queue(rows):
            for row in rows:
                self._renew(False)
                if not self._stays_behind(row) and (why := self._queue([row])):
                    self._judge(row, why)
        # The next test has another Redis, which must not get the rows again.
        self._change("delete" if testing_switch.active else "mark", self._sent)
        self._change("delete", self._safe)
        return bool(self._sent or self._safe)

    def run(self, client: Client) -> tuple[float, str]:
        """Makes a pass. Returns how many of its seconds went into rows that it
        has sent, and why it could not read others, if it could not."""
        self._client, self._held, self._fault = client, set(), ""
        # A row becomes visible at its commit, perhaps behind the pass. What is
        # inserted after that commit has an id above `last`, so it stays, too.
        last = int(self._sql("last")[0][0] or 0)
        after, busy_s, self._is_complete = 0, 0.0, True
        while after < last:
            page = self._sql("list", after=after, last=last, page=PAGE,
                             again=AGAIN_MS)
            for ids in _by_bytes(page):
                begun = time.monotonic()
                if self._send(ids):
                    busy_s += time.monotonic() - begun
            after = int(page[-1][0]) if len(page) == PAGE else last
            self._is_complete = False
        return busy_s, self._fault

    def count(self) -> tuple[int | str, int, str]:
        """Returns the age of the oldest unsent row or "", the number of refused
        rows, and the keys of all rows, as the verb relay_outbox takes them."""
        rows = self._sql("count")
        ages = [max(int(age), 0) for _, age, _ in rows if age is not None]
        keys = [key[:-1] for key, _, _ in rows
                if re.fullmatch(r"[0-9]+\.", key)]
        return (max(ages) if ages else "", sum(int(n) for _, _, n in rows),
                ",".join(keys[:100]))
