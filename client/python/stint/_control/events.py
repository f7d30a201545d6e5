# SPDX-License-Identifier: MIT
"""Reads events, with the order and the cursors of client/lib/events/events.c. A
round merges what all streams had before it began, so that no later event
belongs between two that it has yielded."""
from __future__ import annotations

import heapq
import re
from collections.abc import Iterator
from typing import Any

from .._base.errors import Error, Unreachable
from .._base.generated import CHUNK_TASKS_MAX
from .._base.time import time_write
from .._connection import testing_switch
from .._connection.routing import Link
from .status import ENDED

LOOK_S = 0.25
_CURSOR = re.compile(r"(\d{1,19})(?:-(\d{1,19})\.(\d{1,10})(?:@([\w.~-]+))?)?",
                     re.ASCII)

Event = dict[str, Any]
# An entry's ms and number, its part, and the event's index in it.
Position = tuple[int, int, str, int]


def _entry(part: str, entry: str, verb: str,
           text: str) -> Iterator[tuple[Position, Event]]:
    ms, seq = map(int, entry.split("-"))
    rows = [(*words[:4], id) for words in map(str.split, text.split("\n"))
            for id in words[4:]]
    for n, (status, worker, fence, function, id) in enumerate(rows):
        yield (ms, seq, part, n), {
            "cursor": "%s.%d" % (entry, n), "at": time_write(ms), "verb": verb,
            "group_name": part.partition("~")[0], "id": id, "status": status,
            "function": function, "worker": "" if worker == "-" else worker,
            "fence": int(fence)}


def _task_of(e: Event) -> str:
    return str(e["id"].partition("@")[0])


def _functions_fill(link: Link, part: str, page: list[Event]) -> None:
    known = {_task_of(e): e["function"] for e in page if e["function"] != "*"}
    ids = list(set(map(_task_of, page)) - set(known))
    while ids:
        names = link.call("event_functions", part, *ids[:CHUNK_TASKS_MAX])[1:]
        known.update(zip(ids, names))
        ids = ids[len(names):]
    for e in page:
        if e["function"] == "*":
            e["function"] = known[_task_of(e)]


class Events:
    def __init__(self, link: Link, group: str | None, id: str | None,
                 ended: bool, after: str) -> None:
        self._link, self._group, self._id, self._ended = link, group, id, ended
        m = _CURSOR.fullmatch(str(link.now_ms()) if after == "$" else after)
        if not m:
            raise Error("this is not a valid cursor of events", "INVALID")
        self._at: Position = (int(m[1]), int(m[2] or -1), m[4] or "",
                              int(m[3] or 0))

    def _wants(self, e: Event) -> bool:
        if e["status"].startswith("BREAKER_"):
            return self._id is None and not self._ended
        return self._id in (None, _task_of(e)) and (
            not self._ended or (e["status"] in ENDED and "@" not in e["id"]))

    def _stream(self, part: str, end: Position
                ) -> Iterator[tuple[Position, Event]]:
        start = str(self._at[0])
        while True:
            _, _, last, *rows = self._link.call("events", part, start, 250,
                                                self._id or "")
            page = [(at, e) for i in range(0, len(rows), 3)
                    for at, e in _entry(part, *rows[i:i + 3])
                    if self._at < at < end and self._wants(e)]
            _functions_fill(self._link, part, [e for _, e in page])
            yield from page
            if not last or int(last.partition("-")[0]) >= end[0]:
                return
            start = "(" + last

    def _round(self) -> Iterator[Event]:
        link = self._link
        groups = link.groups_wanted(self._group)
        parts = ([link.route(group, self._id) for group in groups] if self._id
                 else link.parts(groups))
        if not parts:
            return
        ms, seq, part, n = self._at
        if not part:  # such a cursor names only a time in several streams
            self._at = ms, -1 if parts[1:] else seq, parts[0], n
        link.deadline.sleep(0.001)  # the caller's last change is past then
        now = min(int(link.call("events", p, "$", 1, "")[0]) for p in parts)
        past = now // 1000, -1, "", 0
        # A test's clock stands still, so its present millisecond counts.
        end = (past[0] + 1, -1, "", 0) if testing_switch.active else past
        for at, e in heapq.merge(*(self._stream(p, end) for p in parts)):
            self._at = at
            e["cursor"] += "@" + at[2] if parts[1:] else ""
            yield e
        self._at = max(self._at, past)

    def read(self, follow: bool) -> Iterator[Event]:
        yield from self._round()
        while follow:
            self._link.deadline.sleep(LOOK_S)
            try:
                yield from self._round()
            except Unreachable:
                continue
