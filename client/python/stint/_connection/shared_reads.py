# SPDX-License-Identifier: MIT
"""Sends the reads of threads that wait for a turn in one round trip. The first
thread stands in line for all, and sends. A caller that gets no reply, or an
error, goes on by itself, so only commands that may be repeated belong here.

As in turns.py, there is no lock. A command that joins too late is not sent."""
from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Any

from .turns import Bell, Turn

#: Threads that follow or wait for tasks call these.
VERBS = frozenset(("read_stream", "watch_stream", "watch", "task_status"))
COMMANDS_MAX = 64

Command = tuple[Any, ...]


class _Read(Bell):
    """Its bell rings when `reply` is final."""

    reply: list[Any] | None = None

    def __init__(self, command: Command) -> None:
        super().__init__()
        self.command = command


class Trip:
    """One round trip, for which its sender stands in that line."""

    def __init__(self, line: list[Turn], command: Command) -> None:
        self._line, self._sender = line, threading.get_ident()
        self._reads = [_Read(command)]
        self._is_open = True

    def takes(self, line: list[Turn]) -> bool:
        # The handler of a signal must not wait for the thread that it runs in.
        return (self._is_open and self._line is line
                and len(self._reads) < COMMANDS_MAX
                and self._sender != threading.get_ident())

    def join(self, command: Command, seconds: float) -> list[Any] | None:
        """Returns the reply, or None."""
        self._reads.append(read := _Read(command))
        if self._is_open:
            read.wait(seconds)
        return read.reply

    def close(self) -> list[Command]:
        """Call it when the turn has come."""
        self._is_open = False
        return [one.command for one in self._reads]

    def lead(self, send: Callable[[], list[Any]]) -> list[Any] | None:
        """Returns what `join` does. `send` returns a reply or an error for each
        command that it gets from `close`."""
        try:
            for one, reply in zip(self._reads, send()):
                one.reply = reply if isinstance(reply, list) else None
            return self._reads[0].reply
        finally:
            self._is_open = False
            reads, self._reads = self._reads, []
            for one in reads:
                one.set()
