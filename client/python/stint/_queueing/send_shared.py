# SPDX-License-Identifier: MIT
"""Sends the tasks of threads that wait for a turn in one call. The first thread
stands in line for all, and sends. As in send_together.py, a caller whose task
was not queued goes on by itself, with its own deadline.

The turn ends when the last of its callers has woken. Those that queue again at
once have then joined the next call, which would otherwise leave without them,
and cost them a whole round trip."""
from __future__ import annotations

import threading

from .._base.ids import part_name, part_of_id
from .._connection.routing import Link
from .._connection.scripts import Failed
from .._connection.turns import CALLS_MAX, LATE, Bell, Turn, Turns, leave
from .record import Task
from .send import Chunk, queued_note, refused_indexes, send_once, try_alone


class _Caller(Bell):
    """Its bell rings when `outcome` is final. None: Redis has the task."""

    outcome: Failed | None = None


class SharedCall:
    def __init__(self, line: list[Turn], chunk: Chunk) -> None:
        self.line, self.turn, self.chunk = line, Turn(), chunk
        self.sender = threading.get_ident()
        self.callers: dict[Task, _Caller] = {}  # that have not left
        self.is_over = False  # Whoever joins now is not woken.
        self._door = threading.Lock()  # The sender closes it for good.

    def join(self, t: Task, caller: _Caller) -> bool:
        """Returns False if the call is full, or has left."""
        if not self._door.acquire(False):
            return False
        try:
            if self.chunk.take(t, False):
                self.callers[t] = caller
            return t in self.callers
        finally:
            self._door.release()

    def part_with(self, t: Task) -> None:
        if self.callers.pop(t, None) and not self.callers:
            leave(self.line, self.turn)

    def send(self, link: Link, turns: Turns) -> None:
        """Waits for the turn, sends, and wakes all callers."""
        part, deadline = self.chunk.base, link.deadline
        try:
            link.shared_calls[part] = self
            self.line.append(self.turn)
            if turns.wait(self.line, self.turn) and self._door.acquire(
                    True, min(max(0.01, deadline.left()), 1)):
                deadline.has_turn = True
                self._send_all(link, list(self.callers.items()))
        finally:
            deadline.has_turn = False
            self.is_over = True
            if link.shared_calls.get(part) is self:
                link.shared_calls.pop(part, None)
            for caller in list(self.callers.values()):
                caller.set()

    def _send_all(self, link: Link, left: list[tuple[Task, _Caller]]) -> None:
        """If Redis refuses a task, it queues none. The others then go again."""
        chunk, lost = self.chunk, _late(link, "UNKNOWN")
        while left:
            tasks = [t for t, _ in left]
            for t, caller in left:
                caller.outcome = lost  # unless a reply comes
                if len(left) > 1:
                    t.watch = ""
            outcome = None
            try:
                reply = send_once(link, chunk.base, chunk.parts, tasks)
            except Failed as why:
                outcome = why
            else:
                if refused := refused_indexes(reply):
                    for i in refused:
                        left[i][1].outcome = Failed("INVALID", "refused")
                    left = [one for i, one in enumerate(left)
                            if i not in refused]
                    continue
                queued_note(tasks, reply)
            for _, caller in left:
                caller.outcome = outcome
            return


def _late(link: Link, code: str) -> Failed:
    return Failed(code, "Redis at %s: %s" % (link.caller.shown, LATE))


def try_once(link: Link, t: Task) -> Failed | None:
    """Does what `try_alone` does, with other threads if it has to wait."""
    parts, turns = link.register(t.group), link.caller.turns
    part = t.group if parts == 1 else part_name(t.group,
                                                part_of_id(t.id, parts))
    if turns is None or len(turns.last_line) < CALLS_MAX:
        return try_alone(link, part, parts, t)
    line = turns.line()
    caller, call = _Caller(), link.shared_calls.get(part)
    caller.outcome = _late(link, "UNREACHABLE")  # as long as it is not sent
    try:
        # The handler of a signal must not wait for the thread that it runs in.
        if call is not None and call.line is line and \
                call.chunk.parts == parts and \
                call.sender != threading.get_ident() and call.join(t, caller):
            if not (call.is_over or caller.wait(link.deadline.left())):
                return _late(link, "UNKNOWN")
        else:
            call = SharedCall(line, Chunk(t.group, part, parts, False))
            call.join(t, caller)
            call.send(link, turns)
        return caller.outcome
    finally:
        if call is not None:
            call.part_with(t)
