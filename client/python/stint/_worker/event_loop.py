# SPDX-License-Identifier: MIT
"""The one event loop of a process that runs tasks. Pools and clients of a
module are tied to the loop that first used them, so all runs and hooks share
it. It stands still while its thread does a `def` run, which may start a loop of
its own."""
from __future__ import annotations

import asyncio
import contextlib
import contextvars
import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from typing import Any, TypeVar

from .._runs.leftovers import watch_tasks
from .._workflows import timers

T = TypeVar("T")

CLOSE_S = 1.0  # for the tasks that are left when the process ends
# The longest wait of the main thread. Python runs a signal's handler only when
# that thread is awake. A signal does not wake it if it arrives just before the
# wait, or in another thread.
SIGNAL_S = 1.0


async def _caught(what: Awaitable[T]) -> tuple[Any, BaseException | None]:
    """Returns the value or the exception: SystemExit would stop the loop."""
    try:
        return await what, None
    except GeneratorExit:
        raise
    except BaseException as e:
        return None, e


def _of_the_import() -> asyncio.AbstractEventLoop:
    """Returns the loop that a module has asked for, or else a new one."""
    with contextlib.suppress(RuntimeError):
        loop = asyncio.get_event_loop()
        if not loop.is_closed():
            return loop
    return asyncio.new_event_loop()


def _keep_waking(loop: asyncio.AbstractEventLoop) -> None:
    loop.call_later(SIGNAL_S, _keep_waking, loop)


class Loop:
    def __init__(self, loop: asyncio.AbstractEventLoop | None = None) -> None:
        """Without a loop it gets one when something first needs it."""
        #: The thread that turns it. None: the application does that itself.
        self.owner: threading.Thread | None = (
            None if loop and loop.is_running() else threading.current_thread())
        #: Is called when it has got a loop, which the owner has to turn.
        self.on_open: Callable[[], None] = lambda: None
        self._opening = threading.Lock()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._is_turning = self._watches_timers = False
        if loop is not None:
            self._take(loop)

    def _take(self, loop: asyncio.AbstractEventLoop) -> None:
        self._unwatch = watch_tasks(loop)
        if self.owner is threading.main_thread():
            loop.call_soon_threadsafe(_keep_waking, loop)
        if self._watches_timers:
            timers.watch(loop)
        self._loop = loop

    def watch_timers(self) -> None:
        """Leaves a loop of the application as it is."""
        with self._opening:
            self._watches_timers = self.owner is not None
            if self._watches_timers and self._loop is not None:
                timers.watch(self._loop)

    def is_open(self) -> bool:
        """A `def` run may have closed it."""
        return self._loop is not None and not self._loop.is_closed()

    def open(self) -> asyncio.AbstractEventLoop:
        """Returns the loop. Any thread may call this."""
        if not self.is_open():
            with self._opening:
                if not self.is_open():
                    self._take(_of_the_import())
                    self.on_open()
        assert self._loop is not None
        return self._loop

    def soon(self, fn: Callable[..., Any], *args: Any,
             context: contextvars.Context | None = None) -> None:
        """Has the loop call a function. Any thread may call this."""
        self.open().call_soon_threadsafe(fn, *args, context=context)

    def turn(self, until: Callable[[], bool]) -> None:
        """Runs the loop until the condition holds. `wake` has it checked."""
        self._is_turning = True
        try:
            while not until():
                self.open().run_forever()
        finally:
            self._is_turning = False

    def wake(self) -> None:
        if self._is_turning:
            with contextlib.suppress(RuntimeError):  # it has been closed since
                self.soon(self._stop)

    def _stop(self, *_: object) -> None:
        if self._is_turning:  # and not a run's own run_until_complete
            self.open().stop()

    def wait(self, what: Awaitable[T], context: contextvars.Context) -> T:
        """Awaits on the loop, in that context, for code that is not async."""

        def start(on_end: Callable[[Any], None]) -> asyncio.Task[Any]:
            task = self.open().create_task(_caught(what), context=context)
            task.add_done_callback(on_end)
            return task

        if threading.current_thread() is self.owner:
            task = start(self._stop)
            self.turn(task.done)
        else:
            ended: Future[asyncio.Task[Any]] = Future()
            self.soon(start, ended.set_result)
            task = ended.result()
        value, error = task.result()
        if error is not None:
            raise error
        result: T = value
        return result

    def close(self) -> None:
        """Cancels what is left, as asyncio.run does. A loop of the application
        stays as it was."""
        if not self.is_open():
            return
        loop = self.open()
        self._unwatch()
        if self.owner is None:
            return
        left = asyncio.all_tasks(loop)
        for task in left:
            task.cancel()
        if left:
            loop.run_until_complete(asyncio.wait(left, timeout=CLOSE_S))
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.close()
