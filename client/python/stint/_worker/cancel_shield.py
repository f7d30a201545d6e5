# SPDX-License-Identifier: MIT
"""Puts off the interruption of a thread while it holds a lock that runs share.

An exception from a signal or another thread can arrive between `acquire` and
`try`, and then nobody releases the lock. So a thread calls `enter` before it
takes such a lock, and `leave` after it has released it. logging has no hooks
for that, so `install` wraps its functions. Outside a run the wrappers change
nothing."""
from __future__ import annotations

import functools
import logging
import os
import threading
from collections.abc import Callable
from typing import Any

_here = threading.local()


class Shield:
    """Belongs to one run, and to the thread that makes it. An interruption
    within `enter` may leave `depth` too high, but a run gets only one.

    It needs no lock, because each side writes before it reads. Another thread
    sets `put_off` and then reads `depth`, and `enter` does the opposite."""

    def __init__(self) -> None:
        self.depth = 0
        self.put_off: Callable[[], None] | None = None  # `leave` calls it
        _here.shield = self


def enter() -> None:
    shield: Shield | None = getattr(_here, "shield", None)
    if shield is not None:
        shield.depth += 1
        if shield.put_off is not None and shield.depth == 1:
            leave()  # The other thread may not have seen the shield.
            shield.depth += 1


def puts_off(interrupt: Callable[[], None]) -> bool:
    """For a signal's handler. Returns True if this thread holds such a lock.
    Then `leave` calls the function."""
    shield: Shield | None = getattr(_here, "shield", None)
    if shield is None or not shield.depth:
        return False
    shield.put_off = interrupt
    return True


def leave() -> None:
    """Raises the interruption that was put off, after the outermost lock."""
    shield: Shield | None = getattr(_here, "shield", None)
    if shield is None:
        return
    if shield.depth:
        shield.depth -= 1
    put_off = shield.put_off
    if put_off is not None and not shield.depth:
        shield.put_off = None
        put_off()


def _wrap(owner: object, name: str, *, enters: bool, leaves: bool) -> None:
    plain = getattr(owner, name)

    @functools.wraps(plain)
    def call(*args: Any, **named: Any) -> Any:
        if enters:
            enter()
        try:
            return plain(*args, **named)
        finally:
            if leaves:
                leave()

    setattr(owner, name, call)


@functools.cache  # once
def install() -> None:
    _wrap(logging.Handler, "handle", enters=True, leaves=True)
    _wrap(logging.Handler, "acquire", enters=True, leaves=False)
    _wrap(logging.Handler, "release", enters=False, leaves=True)
    # Nobody interrupts a fork, and a thread that it lacks may hold the lock.
    os.register_at_fork(after_in_child=lambda: vars(_here).clear())
