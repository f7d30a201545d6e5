# SPDX-License-Identifier: MIT
"""Sleeps until Redis says that a task has ended:
lua/features/observing/watch.lua. A wake-up is a hint, and the caller looks at
its tasks after each. So nothing here fails: if Redis cannot wake us, the sleep
is a short pause."""
from __future__ import annotations

import time
from collections.abc import Callable

from .._connection import testing_switch
from .._connection.inbox import Inboxes, Sleeper
from .._connection.routing import Link
from .._connection.scripts import Failed, text_of

IDS_MAX = 100  # as in watch.lua
RENEW_S = 20.0  # the longest sleep
PAUSE_S = 0.25  # the longest pause
FEW_TASKS = 8  # With more, a reader takes many wake-ups in one round trip.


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
    """For one call that waits. All watches that exist at the same time share
    their inboxes. A later one gets new inboxes, without old wake-ups."""

    def __init__(self, link: Link) -> None:
        self._link = link
        self._nap = link.deadline.sleep
        self._block_s = _block_s(link)
        self._pause_s = 0.005
        self._n_ended = 0  # times in a row that it came too late to sleep
        self._join()

    def _join(self) -> None:
        shared, self._scope = self._link.inboxes, self._link.deadline.scope()
        self._inboxes = (shared.get(self._scope)
                         or shared.setdefault(self._scope, Inboxes()))
        self._n_missed = self._inboxes.n_missed
        self.name = self._inboxes.name

    def may_block(self) -> bool:
        return (self._link.may_watch and self._block_s > 0
                and not testing_switch.active)

    def _call(self, part: str, ids: list[str]) -> bool:
        """Returns False if one has ended."""
        reply = self._link.caller.once("watch", part, self.name, "end", *ids)
        self._n_ended = 0 if reply[1] == "OK" else self._n_ended + 1
        return self._n_ended == 0

    def _pass_on(self, part: str, member: object, score: str) -> None:
        id, *told = str(text_of(member)).split("\n", 2)
        self._inboxes.wake(part, id, told)
        if float(score) == 1:  # other processes still sleep
            self._call(part, [id])

    def _read(self, sleeper: Sleeper) -> None:
        """Waits for wake-ups, and passes them on."""
        caller, part = self._link.caller, sleeper.part
        key = "%s:inbox:%s" % (caller.key(part), self.name)
        seconds = max(0.002, min(sleeper.seconds_left(), self._block_s))
        try:
            caller.deadline.block_s = seconds
            reply = caller.command("BZPOPMIN", key, "%.3f" % seconds)
            caller.deadline.block_s = 0
            if reply:
                self._pass_on(part, *reply[1:])
            if reply and self._inboxes.n_awaited(part) > FEW_TASKS:
                more = caller.command("ZPOPMIN", key, IDS_MAX)
                if more and not isinstance(more[0], (list, tuple)):  # RESP2
                    more = zip(more[::2], more[1::2])
                for member, score in more:
                    self._pass_on(part, member, score)
        except BaseException:
            caller.deadline.block_s = 0
            self._inboxes.cut_off(part)
            raise

    def _await(self, sleeper: Sleeper) -> bool:
        """Returns False if a wake-up may have been lost."""
        while self._inboxes.await_turn(sleeper, self._link.deadline.bell):
            self._read(sleeper)
        return sleeper.told is not None or not sleeper.is_cut_off

    def _pause(self, until: float) -> None:
        self._nap(max(0, min(self._pause_s, until - time.monotonic())))
        self._pause_s = min(self._pause_s * 1.5, PAUSE_S)

    def _block(self, sleeper: Sleeper, is_known: bool) -> bool:
        """Returns False if the caller has to pause instead."""
        if self._scope != self._link.deadline.scope():  # as after a fork
            self._join()
            is_known = False
        inboxes = self._inboxes
        try:
            if not inboxes.enter(sleeper):
                return False
            # Another reader may have taken the wake-up before this sleep began.
            is_known = is_known and inboxes.n_missed == self._n_missed
            if not (is_known or self._call(sleeper.part, list(sleeper.ids))):
                return self._n_ended <= 2  # a damaged task seems so for ever
            return self._await(sleeper)
        finally:
            inboxes.leave(sleeper)

    def sleep(self, part: str, ids: list[str], until: float,
              is_known: bool = False) -> list[str]:
        """Returns [record, outcome] if the wake-up has them. Believe them only
        if the id is new: the inbox may hold the wake-up of an earlier task with
        that id. is_known: queue_task has noted the watch."""
        sleeper = Sleeper(part, ids, min(until, time.monotonic() + RENEW_S))
        try:
            if self.may_block() and self._block(sleeper, is_known):
                return sleeper.told or []
        except Failed as why:
            if why.code == "NOAUTH":
                self._link.may_watch = False
        self._pause(until)
        return []

    def sleep_after(self, part: str, id: str, until: float,
                    look: Callable[[str], bool]) -> None:
        """Calls `look` with the name that it has to give to Redis as a waiter,
        or with "". Sleeps if it returns True."""
        sleeper = Sleeper(part, [id], min(until, time.monotonic() + RENEW_S))
        if self._scope != self._link.deadline.scope():
            self._join()
        try:
            blocks = self.may_block() and self._inboxes.enter(sleeper)
            if not look(self.name if blocks else ""):
                return
            try:
                if blocks and self._await(sleeper):
                    return
            except Failed as why:
                self._link.may_watch &= why.code != "NOAUTH"
        finally:
            self._inboxes.leave(sleeper)
        self._pause(until)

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
