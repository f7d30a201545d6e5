# SPDX-License-Identifier: MIT
"""Sleeps until Redis says that a task has ended: lua/features/watch.lua. A
wake-up is a hint, and the caller looks at its tasks after each. So nothing here
fails: if Redis cannot wake us, the sleep is a short pause."""
from __future__ import annotations

import secrets
import time

from . import _memory
from ._link import Link
from ._script import Failed, text_of

IDS_MAX = 100  # as in watch.lua
RENEW_S = 20.0  # the longest sleep
PAUSE_S = 0.25  # the longest pause


def _block_s(link: Link) -> float:
    """Returns how long a command may block. A client that was passed in has its
    own time-out, and perhaps one connection for all threads."""
    if link.is_made:
        return RENEW_S
    if getattr(link.redis, "connection", None) is not None:
        return 0
    limit = getattr(link.pool, "connection_kwargs", {}).get("socket_timeout", 5)
    return RENEW_S if limit is None else min(RENEW_S, float(limit) / 2 - 0.1)


class Watch:
    def __init__(self, link: Link) -> None:
        self.name = "%020d" % secrets.randbits(64)
        self._link = link
        self._nap = link.deadline.sleep
        self._block_s = _block_s(link)
        self._pause_s = 0.005
        self._n_ended = 0  # times in a row that it came too late to sleep

    def may_block(self) -> bool:
        return self._link.may_watch and self._block_s > 0 and not _memory.active

    def _call(self, part: str, ids: list[str]) -> bool:
        """Returns False if one has ended."""
        reply = self._link.caller.once("watch", part, self.name, "end", *ids)
        self._n_ended = 0 if reply[1] == "OK" else self._n_ended + 1
        return self._n_ended == 0

    def _pop(self, part: str, ids: list[str], until: float) -> list[str]:
        caller = self._link.caller
        key = "%s:inbox:%s" % (caller.key(part), self.name)
        while time.monotonic() < until:
            seconds = max(0.002, min(until - time.monotonic(), self._block_s))
            caller.deadline.block_s = seconds
            try:
                reply = caller.command("BZPOPMIN", key, "%.3f" % seconds)
            finally:
                caller.deadline.block_s = 0
            if not reply:
                continue
            id, *told = str(text_of(reply[1])).split("\n", 2)
            if float(reply[2]) == 1:  # others still sleep
                self._call(part, [id])
            if id in ids:
                return told
        return []

    def sleep(self, part: str, ids: list[str], until: float,
              is_known: bool = False) -> list[str]:
        """Returns [record, outcome] if the wake-up has them. is_known:
        queue_task has noted the watch."""
        until = min(until, time.monotonic() + RENEW_S)
        try:
            if self.may_block():
                if is_known or self._call(part, ids):
                    return self._pop(part, ids, until)
                if self._n_ended <= 2:  # a damaged task seems so for ever
                    return []
        except Failed as why:
            if why.code == "NOAUTH":
                self._link.may_watch = False
        self._nap(max(0, min(self._pause_s, until - time.monotonic())))
        self._pause_s = min(self._pause_s * 1.5, PAUSE_S)
        return []

    def sleep_for_all(self, groups: dict[str, str], until: float) -> None:
        """groups: of each open task. Watches the last ones, which mostly end
        last. Many tasks share a look, as it costs more."""
        if len(groups) >= 8:
            self._nap(max(0, min(len(groups) / 8000, PAUSE_S,
                                 until - time.monotonic())))
        ids = list(groups)[-IDS_MAX:]
        parts = {id: self._link.route(groups[id], id) for id in ids}
        part = parts[ids[-1]]
        self.sleep(part, [id for id in ids if parts[id] == part], until)
