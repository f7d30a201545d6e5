# SPDX-License-Identifier: MIT
"""Reads the stream of a task: lua/features/observing/streams.lua."""
from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Any

from .._base.errors import Error, WaitTimeout
from .._connection.routing import Link
from .status import _object
from .wait import Watch

Entry = dict[str, Any]


class Follower:
    def __init__(self, link: Link, part: str, id: str,
                 after: int | str) -> None:
        self._link, self._part, self._id = link, part, id
        self._after = after
        self._watch = Watch(link)
        self._texts: list[str] = []
        self._next = "call"
        self.status = ""  # of the task, at the last look
        self._read("")  # It raises NotFound, and works without writes.

    def _read(self, waiter: str) -> bool:
        """Returns True if there is nothing new."""
        with self._link.deadline.call():
            reply = self._link.call(
                "watch_stream" if waiter else "read_stream", self._part,
                self._id, self._after, *[waiter] * bool(waiter))
        self._next, self.status, self._texts = reply[1], reply[2], reply[3:]
        return self._next == "wait" and not self._texts

    def entries(self, until: float) -> Iterator[Entry]:
        """Yields entries until the task has ended. Raises WaitTimeout."""
        is_late = False
        while True:
            for text in self._texts:
                entry = _object(text)
                if "locked" in entry:
                    raise Error("task %s: %s" % (self._id, entry["locked"]),
                                "NOAUTH")
                entry.pop("sealed", None)
                self._after = entry["id"]
                yield entry
            if self._next == "end":
                return
            if is_late and self._next == "wait":
                raise WaitTimeout("task %s has not ended" % self._id,
                                  [self._id])
            if is_late := time.monotonic() >= until:
                self._read("")
            else:
                self._watch.sleep_after(self._part, self._id, until, self._read)
