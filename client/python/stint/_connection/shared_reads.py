# SPDX-License-Identifier: MIT
"""Sends the reads of threads that wait for a turn in one round trip. The first
thread stands in line for all, and sends. A caller that gets no reply, or an
error, goes on by itself, so only commands that may be repeated belong here.

As in turns.py, there is no lock. A command that joins too late is not sent."""
from __future__ import annotations

import threading
from collections.abc import Callable
from itertools import islice
from typing import Any

from .turns import Bell, Turn

#: Threads that look for tasks, follow them or wait for them call these.
VERBS = frozenset(("fleet_list", "parts", "task_status", "read_stream",
                   "watch_stream", "watch"))
COMMANDS_MAX = 128  # A trip with so many takes no further reads.

Command = tuple[Any, ...]


class _Read(Bell):
    """The commands of one thread. Its bell rings when `replies` is final."""

    replies: list[Any] | None = None

    def __init__(self, commands: list[Command]) -> None:
        super().__init__()
        self.commands = commands


class Trip:
    """One round trip, for which its sender stands in that line."""

    def __init__(self, line: list[Turn], commands: list[Command]) -> None:
        self._line, self._sender = line, threading.get_ident()
        self._reads = [_Read(commands)]
        self._is_open = True

    def takes(self, line: list[Turn]) -> bool:
        # The handler of a signal must not wait for the thread that it runs in.
        return (self._is_open and self._line is line
                and sum(len(one.commands) for one in self._reads) < COMMANDS_MAX
                and self._sender != threading.get_ident())

    def join(self, commands: list[Command], seconds: float) -> list[Any] | None:
        """Returns all their replies, or None."""
        self._reads.append(read := _Read(commands))
        if self._is_open:
            read.wait(seconds)
        return read.replies

    def close(self) -> list[Command]:
        """Call it when the turn has come."""
        self._is_open = False
        return [command for one in self._reads for command in one.commands]

    def lead(self, send: Callable[[], list[Any]]) -> list[Any] | None:
        """Returns what `join` does. `send` returns a reply or an error for each
        command that it gets from `close`."""
        try:
            replies = iter(send())
            for one in self._reads:
                own = [reply for reply in islice(replies, len(one.commands))
                       if isinstance(reply, list)]
                one.replies = own if len(own) == len(one.commands) else None
            return self._reads[0].replies
        finally:
            self._is_open = False
            reads, self._reads = self._reads, []
            for one in reads:
                one.set()
