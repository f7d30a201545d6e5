# SPDX-License-Identifier: MIT
"""Knows which timers a warm function has pending. A replay begins them anew,
while a suspension would count against them. So such a function is dropped. The
timers cannot be moved instead, because anyio keeps its deadlines itself.

Only the loop that Stint owns is watched, and only once a function may stay
warm."""
from __future__ import annotations

import asyncio
import collections
import contextlib
import weakref
from collections.abc import Callable
from typing import Any

from .._runs.run import own
from .steps.work import inside

_METHODS_MAX = 100  # that Timers remembers

_watched: weakref.WeakSet[asyncio.AbstractEventLoop] = weakref.WeakSet()


class Timers:
    def __init__(self) -> None:
        self._handles: dict[object, asyncio.Handle] = {}  # until they fire
        self._n_kept = 0  # by the last sweep
        self._methods = collections.deque[object](maxlen=_METHODS_MAX)

    def is_own(self, callback: Callable[..., Any]) -> bool:
        """A replay skips what a step does, so its timers, such as those of idle
        connections, do not count. But a step may move one of the function."""
        if inside.get() is not None:
            return callback in self._methods
        if hasattr(callback, "__self__"):
            self._methods.append(callback)
        return True

    def start(self, plain: Callable[..., Any], time: float,
              callback: Callable[..., Any], *args: Any, **named: Any) -> Any:
        def fire(*args: Any) -> None:
            self._handles.pop(key, None)
            callback(*args)

        if len(self._handles) > 2 * self._n_kept:
            self._handles = {old: one for old, one in self._handles.items()
                             if not one.cancelled()}
            self._n_kept = len(self._handles)
        key = object()
        handle = self._handles[key] = plain(time, fire, *args, **named)
        return handle

    def is_one_pending(self) -> bool:
        return not all(one.cancelled() for one in self._handles.copy().values())


def _call(plain: Callable[..., Any], time: float,
          callback: Callable[..., Any], *args: Any, **named: Any) -> Any:
    run = own.get()
    if not (run and (warm := run._warm) and warm.timers.is_own(callback)):
        return plain(time, callback, *args, **named)
    handle = warm.timers.start(plain, time, callback, *args, **named)
    warm.note_timer()
    return handle


def watch(loop: Any) -> None:
    if loop in _watched:
        return
    with contextlib.suppress(AttributeError):  # It may be a type of C.
        at, later = loop.call_at, loop.call_later
        loop.call_at = lambda when, callback, *args, **named: _call(
            at, when, callback, *args, **named)
        if not isinstance(loop, asyncio.BaseEventLoop):  # That uses call_at.
            loop.call_later = lambda delay, callback, *args, **named: _call(
                later, delay, callback, *args, **named)
        _watched.add(loop)


def is_watched(loop: asyncio.AbstractEventLoop) -> bool:
    return loop in _watched
