# SPDX-License-Identifier: MIT
"""Tells Redis which databases get rows, and which are relayed, so that `doctor`
can name one without a relay. Nobody waits for that, or fails by it."""
from __future__ import annotations

import _thread
import contextlib
import math
import os
import time

from .._client.default_client import default_client

AGAIN_S = 30  # after a failure, and from one call of a relay to the next
COVER_MS = 120000

_due: dict[tuple[int, str, str], float] = {}  # by process, step and database


def _send(key: tuple[int, str, str]) -> None:
    _, step, name = key
    with contextlib.suppress(Exception):
        link = default_client()._link
        with link.deadline.call():
            link.call("fleet_notice", None, step, "outbox", name,
                      *((0, "") if step == "raise" else (COVER_MS,)))
        if step == "raise":
            _due[key] = math.inf


def _tell(step: str, name: str) -> None:
    key, now = (os.getpid(), step, name), time.monotonic()
    if name and now >= _due.get(key, now):
        _due[key] = now + AGAIN_S
        with contextlib.suppress(RuntimeError):  # The program is ending.
            # A run would wait for a thread of `threading`.
            _thread.start_new_thread(_send, (key,))


def note_row(database: str) -> None:
    _tell("raise", database)


def note_relay(database: str) -> None:
    _tell("cover", database)
