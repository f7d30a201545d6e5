# SPDX-License-Identifier: MIT
"""Runs the blocking client under asyncio, so that its logic exists once. A call
gets a stack of its own, a fiber. Where it would block, it hands a coroutine to
the caller's task and stands still. Fiber and loop never run at the same time.
A fiber is a greenlet if that package is installed, otherwise a thread."""
from __future__ import annotations

import _thread
import asyncio
import contextlib
import contextvars
import functools
import importlib
import os
import queue
import sys
import weakref
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar, cast

T = TypeVar("T")

_fiber: contextvars.ContextVar[Any] = contextvars.ContextVar("stint.fiber")
_THREADS_MAX = 10000  # Linux lets a process have about 30,000.
_rooms: weakref.WeakValueDictionary[object, asyncio.Semaphore] = (
    weakref.WeakValueDictionary())  # by event loop
_IDLE_S = 1.0  # then a thread without a fiber ends
_idle: list[queue.SimpleQueue[Any]] = []  # the inboxes of such threads
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_idle.clear)


class _Thread:
    """As much of a greenlet as `run` needs. A thread serves one fiber after
    another. It is none of `threading`, because a run would wait for it."""

    def __init__(self, main: Callable[[Any], Any]) -> None:
        self._in: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._out: queue.SimpleQueue[Any] = queue.SimpleQueue()
        try:
            fibers = _idle.pop()
        except IndexError:
            _thread.start_new_thread(_serve, (fibers := queue.SimpleQueue(),))
        fibers.put((self, main))

    def switch(self, value: Any) -> Any:
        self._in.put(value)
        return self._out.get()

    def leave(self, value: Any) -> Any:
        self._out.put(value)
        return self._in.get()


def _serve(fibers: queue.SimpleQueue[Any]) -> None:
    while True:
        try:
            fiber, main = fibers.get(timeout=_IDLE_S)
        except queue.Empty:
            with contextlib.suppress(ValueError):  # A fiber has just taken it.
                return _idle.remove(fibers)
            continue
        outcome = main(fiber._in.get())
        _idle.append(fibers)
        fiber._out.put(outcome)
        del fiber, main, outcome


@functools.cache
def _kind() -> Any:
    try:
        return importlib.import_module("greenlet").greenlet
    except ImportError:
        return _Thread


def room() -> asyncio.Semaphore:
    """Returns what bounds the fibers of this event loop that wait for tasks."""
    loop = asyncio.get_running_loop()
    return _rooms.get(loop) or _rooms.setdefault(loop, asyncio.Semaphore(
        _THREADS_MAX if _kind() is _Thread else sys.maxsize))


def wait(what: Awaitable[T]) -> T:
    """Awaits, within a function that `run` runs."""
    fiber = _fiber.get()
    leave = fiber.leave if isinstance(fiber, _Thread) else fiber.parent.switch
    value, why = leave((what, None, None))
    if why is not None:
        raise why
    return cast(T, value)


async def run(fn: Callable[[], T]) -> T:
    """Returns fn(). A cancellation is raised in fn, where it waits."""
    context = contextvars.copy_context()

    def main(fiber: Any) -> Any:
        context.run(_fiber.set, fiber)
        try:
            return None, context.run(fn), None
        except BaseException as why:
            return None, None, why

    fiber = _kind()(main)
    what, value, why = fiber.switch(fiber)
    while what is not None:
        try:
            value, why = await what, None
        except BaseException as e:
            if sys.is_finalizing():  # a thread would never answer
                raise
            value, why = None, e
        what, value, why = fiber.switch((value, why))
    if why is not None:
        raise why
    return cast(T, value)
