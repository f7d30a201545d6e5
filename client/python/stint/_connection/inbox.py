# SPDX-License-Identifier: MIT
"""Lets all who wait in one part of a group share an inbox in Redis, and so one
connection. No thread of its own reads the inbox, because a lone waiter would
then get its result later. One of the sleepers reads for all, and when it
leaves, another takes over."""
from __future__ import annotations

import threading
import time
from collections.abc import Callable

from .._base.ids import random_digits
from .deadline import Bell

INBOXES_MAX = 64  # in further parts, waiters pause and look


class Sleeper:
    """One sleep of a thread or a fiber, until one of the tasks ends."""

    def __init__(self, part: str, ids: list[str], until: float) -> None:
        self.part, self.ids, self.until = part, set(ids), until
        #: What the wake-up has told. It is None until one comes.
        self.told: list[str] | None = None
        self.is_cut_off = False  # a wake-up may have been lost

    def seconds_left(self) -> float:
        if self.told is not None or self.is_cut_off:
            return 0
        return self.until - time.monotonic()


class _Inbox:
    def __init__(self) -> None:
        self.by_id: dict[str, set[Sleeper]] = {}
        self.reader: Sleeper | None = None
        self.bells: dict[Sleeper, Bell] = {}  # of those who wait for the reader

    def ring(self, sleeper: Sleeper) -> None:
        if sleeper in self.bells:
            self.bells.pop(sleeper).set()


class Inboxes:
    """The inboxes of one name: those of a process, or of an event loop."""

    def __init__(self) -> None:
        self.name = random_digits(8).zfill(20)
        #: Counts the wake-ups that reached nobody, or may have been lost.
        self.n_missed = 0
        self._lock = threading.RLock()  # a signal's handler may wait, too
        self._by_part: dict[str, _Inbox] = {}

    def enter(self, sleeper: Sleeper) -> bool:
        """From now on the sleeper misses no wake-up. Returns False if there is
        no room for its inbox."""
        with self._lock:
            if sleeper.part not in self._by_part:
                if len(self._by_part) >= INBOXES_MAX:
                    return False
                self._by_part[sleeper.part] = _Inbox()
            for id in sleeper.ids:
                self._by_part[sleeper.part].by_id.setdefault(
                    id, set()).add(sleeper)
        return True

    def leave(self, sleeper: Sleeper) -> None:
        with self._lock:
            inbox = self._by_part.get(sleeper.part)
            if inbox is None:
                return
            inbox.bells.pop(sleeper, None)
            for id in inbox.by_id.keys() & sleeper.ids:
                inbox.by_id[id].discard(sleeper)
                if not inbox.by_id[id]:
                    del inbox.by_id[id]
            if inbox.reader is sleeper:
                inbox.reader = None
            if not inbox.by_id:
                del self._by_part[sleeper.part]
            elif inbox.reader is None and inbox.bells:
                # The newest is the last to be cancelled, which cuts all off.
                inbox.ring(next(reversed(inbox.bells)))

    def await_turn(self, sleeper: Sleeper,
                   new_bell: Callable[[], Bell]) -> bool:
        """Sleeps while another reads the inbox. Returns True if this sleeper
        has to read it, and False if its sleep is over."""
        while True:
            with self._lock:
                inbox = self._by_part[sleeper.part]
                seconds = sleeper.seconds_left()
                if seconds <= 0:
                    return False
                if inbox.reader in (None, sleeper):
                    inbox.reader = sleeper
                    return True
                bell = inbox.bells[sleeper] = new_bell()
            bell.wait(seconds)
            with self._lock:
                inbox.bells.pop(sleeper, None)

    def n_awaited(self, part: str) -> int:
        """Returns for how many tasks of the part somebody sleeps."""
        return len(self._by_part[part].by_id)

    def wake(self, part: str, id: str, told: list[str]) -> None:
        """Passes on a wake-up that the reader has got."""
        with self._lock:
            inbox = self._by_part[part]
            if id not in inbox.by_id:
                self.n_missed += 1
            for sleeper in inbox.by_id.get(id, ()):
                sleeper.told = told
                inbox.ring(sleeper)

    def cut_off(self, part: str) -> None:
        """Ends all sleeps, after the reader has failed or was interrupted."""
        with self._lock:
            inbox = self._by_part[part]
            self.n_missed += 1
            for sleepers in inbox.by_id.values():
                for sleeper in sleepers:
                    sleeper.is_cut_off = True
                    inbox.ring(sleeper)
