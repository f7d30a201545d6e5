# SPDX-License-Identifier: MIT
"""Many runs of `async def` tasks in one child. They share one event loop, which
lives as long as the process and turns in its main thread."""
from __future__ import annotations

import asyncio
import os
import sys
from collections.abc import Coroutine
from typing import Any, Callable

from . import _run
from ._run import Run

CHUNK_CHARS = 64 * 1024  # of output in one frame


class Concurrent:
    """The thread that reads frames calls `start` and `cancel`."""

    def __init__(self,
                 perform: Callable[[Run], Coroutine[Any, Any, None]]) -> None:
        self.loop = asyncio.new_event_loop()
        self._perform = perform
        self._tasks: dict[Run, asyncio.Task[None]] = {}
        for stream in (sys.__stdout__, sys.__stderr__):
            self._divert(stream)

    def _divert(self, stream: Any) -> None:
        """Sends what a run writes to its own output. It changes the stream
        itself, since handlers of logging have kept it."""
        plain, pid = stream.write, os.getpid()

        def write(text: str) -> Any:
            run = _run.concurrent.get()
            if (run is None or run not in self._tasks or os.getpid() != pid
                    or not isinstance(text, str)):
                return plain(text)
            for at in range(0, len(text), CHUNK_CHARS):
                run._send(run, {"type": "output",
                                "text": text[at:at + CHUNK_CHARS]})
            return len(text)

        stream.write = write

    async def _do(self, run: Run) -> None:
        _run.concurrent.set(run)
        try:
            await self._perform(run)
        finally:
            del self._tasks[run]

    def start(self, run: Run) -> None:
        def begin() -> None:
            self._tasks[run] = self.loop.create_task(self._do(run))

        self.loop.call_soon_threadsafe(begin)

    def cancel(self, run: Run, reason: str) -> None:
        def interrupt() -> None:
            if run in self._tasks and not _run.handlers[run.function].polls:
                self._tasks[run].cancel()

        if run.cancel_reason is None:
            run.cancel_reason = reason
            run._saved.put(False)
            # A turn later: a task that has not begun would not answer.
            self.loop.call_soon_threadsafe(self.loop.call_soon, interrupt)
