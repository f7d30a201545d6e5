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
import types
import warnings
from collections.abc import Awaitable, Callable, Coroutine, Generator
from typing import Any, TypeVar

T = TypeVar("T")

CLOSE_S = 1.0  # for the tasks that are left when the process ends


@types.coroutine
def _within(context: contextvars.Context,
            steps: Coroutine[Any, Any, T]) -> Generator[Any, Any, T]:
    """Awaits a coroutine in that very context. A Task takes a copy, and only
    Python 3.11 lets it take another."""
    step: Callable[[Any], Any] = steps.send
    value: Any = None
    while True:
        try:
            future = context.run(step, value)
        except StopIteration as end:
            result: T = end.value
            return result
        try:
            step, value = steps.send, (yield future)
        except BaseException as e:
            step, value = steps.throw, e


async def _caught(what: Awaitable[T]) -> tuple[Any, BaseException | None]:
    """Returns the value or the exception: SystemExit would stop the loop."""
    try:
        return await what, None
    except GeneratorExit:
        raise
    except BaseException as e:
        return None, e


def of_the_import() -> asyncio.AbstractEventLoop:
    """Returns the loop that a module has asked for, or else a new one."""
    with warnings.catch_warnings(), contextlib.suppress(RuntimeError):
        warnings.simplefilter("ignore", DeprecationWarning)
        loop = asyncio.get_event_loop()
        if not loop.is_closed():
            return loop
    return asyncio.new_event_loop()


class Loop:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.asyncio = loop
        #: The thread that turns it. None: the application does that itself.
        self.owner: threading.Thread | None = (
            None if loop.is_running() else threading.current_thread())
        #: Something has run on it, and may have left work in the background.
        self.is_used = False
        self._is_turning = False

    def soon(self, fn: Callable[..., Any], *args: Any,
             context: contextvars.Context | None = None) -> None:
        """Has the loop call a function. Any thread may call this."""
        self.asyncio.call_soon_threadsafe(fn, *args, context=context)

    def turn(self, until: Callable[[], bool]) -> None:
        """Runs the loop until the condition holds. `wake` has it checked."""
        self._is_turning = True
        try:
            while not until():
                self.asyncio.run_forever()
        finally:
            self._is_turning = False

    def wake(self) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self.soon(self._stop)

    def _stop(self, *_: object) -> None:
        if self._is_turning:  # and not a run's own run_until_complete
            self.asyncio.stop()

    def renew(self) -> None:
        """Replaces the loop if a `def` run has closed it."""
        if self.asyncio.is_closed():
            self.asyncio = asyncio.new_event_loop()

    def wait(self, what: Awaitable[T], context: contextvars.Context) -> T:
        """Awaits on the loop, in that context, for code that is not async."""

        async def perform() -> tuple[Any, BaseException | None]:
            return await _within(context, _caught(what))

        self.is_used = True
        if threading.current_thread() is self.owner:
            task = self.asyncio.create_task(perform())
            task.add_done_callback(self._stop)
            self.turn(task.done)
            value, error = task.result()
        else:
            value, error = asyncio.run_coroutine_threadsafe(
                perform(), self.asyncio).result()
        if error is not None:
            raise error
        result: T = value
        return result

    def close(self) -> None:
        """Cancels what is left, as asyncio.run does."""
        if self.owner is None or self.asyncio.is_closed():
            return
        left = asyncio.all_tasks(self.asyncio)
        for task in left:
            task.cancel()
        if left:
            self.asyncio.run_until_complete(asyncio.wait(left, timeout=CLOSE_S))
        self.asyncio.run_until_complete(self.asyncio.shutdown_asyncgens())
        self.asyncio.close()
