# SPDX-License-Identifier: MIT
"""Sends tasks to Redis in chunks, each to one part of a group. A chunk whose
reply was lost is sent again, marked as repeated. A chunk for a wrong number of
parts wrote nothing; its tasks go out anew.

A lone task that needs only one call first gets one try, perhaps with the tasks
of other callers. If that fails, `resume` leaves it to a Flight."""
from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any

from .._base.errors import Refused
from .._base.generated import (CHUNK_BYTES_MAX, CHUNK_NAMES_MAX,
                               CHUNK_PARENTS_MAX, CHUNK_TASKS_MAX,
                               CHUNK_TIED_MAX)
from .._connection import call_order
from .._connection.routing import Link
from .._connection.scripts import Failed
from .batch_join import batches_join
from .parents import is_far
from .record import Task

NEWS_MAX = 8  # changes of a group's parts before the client pauses
_ALONE = ("INVALID", "PARTS", "ERR")  # after these a task may succeed alone

Progress = Callable[[int, int], None]


def _names_size(rules: str, before: str) -> int:
    """A share of a call's bytes for each limit, and for each batch that the
    task before does not name."""
    n = rules.count("limit=")
    if rules != before:
        n += sum(rule.startswith(("batch=", "behind="))
                 for rule in set(rules.split()).difference(before.split()))
    return n * (CHUNK_BYTES_MAX // CHUNK_NAMES_MAX)


class Chunk:
    """Tasks for one call. parts: how many the group is believed to have; again:
    Redis may have the tasks."""

    def __init__(self, group: str, base: str, parts: int, again: bool) -> None:
        self.group, self.base = group, base
        self.parts, self.again = parts, again
        self.tasks: list[Task] = []
        self.size = self.parents = 0

    def take(self, t: Task, again: bool) -> bool:
        """Returns False if the task does not fit."""
        size, parents = self.size + t.size(), self.parents + len(t.depends)
        if t.rules:
            size += _names_size(t.rules,
                                self.tasks[-1].rules if self.tasks else "")
        if t.depends or "unique=" in t.rules:
            size += CHUNK_BYTES_MAX // CHUNK_TIED_MAX
        if self.tasks and (again != self.again or size > CHUNK_BYTES_MAX
                           or len(self.tasks) == CHUNK_TASKS_MAX
                           or parents > CHUNK_PARENTS_MAX):
            return False
        self.tasks.append(t)
        self.size, self.parents = size, parents
        return True


def call_words(link: Link, tasks: list[Task], again: bool, parts: int,
               permits: str = "") -> list[Any]:
    """Returns the arguments of the script queue_task."""
    head = "1i" if again else "0i"
    if parts > 1:
        head = "%s %d" % (head, parts)
    words: list[Any] = [head + permits]
    for t in tasks:
        rules = t.rules
        for ref in t.depends:
            of, _, id = ref.partition("/")
            rules += " after=%s/%s" % (link.route(of, id), id)
        if t.watch:  # the task is alone
            rules += " watch=" + t.watch
        words += t.id, t.function, t.start, t.stop, rules.lstrip(), t.text
    return words


def send_once(link: Link, part: str, parts: int,
              tasks: list[Task]) -> list[Any]:
    """Returns the reply for tasks of a registered group. Raises Failed."""
    words = call_words(link, tasks, link.repeats, parts)
    if link.is_blocking:
        return link.caller.once("queue_task", part, *words)
    with call_order.sending(link):
        return link.caller.once("queue_task", part, *words)


def refused_indexes(reply: list[Any]) -> set[int]:
    if len(reply) < 5 or reply[2] in ("KEPT", "REPLACED"):
        return set()
    return set(map(int, reply[1:-3:4]))


def queued_note(tasks: list[Task], reply: list[Any]) -> None:
    """Notes the duplicates. Raises Refused for the first task that is."""
    if refused_indexes(reply):
        errors = {reply[i + 2]: reply[i + 3]
                  for i in range(1, len(reply) - 3, 4) if reply[i] == reply[1]}
        code = "INVALID" if reply[2] == "ELSEWHERE" else reply[2]
        raise Refused(errors, code, tasks[int(reply[1])].index)
    for i in range(1, len(reply) - 3, 4):
        t = tasks[int(reply[i])]
        t.duplicate = reply[i + 1], reply[i + 3]


def _are_made_unique(tasks: list[Task], reply: list[Any], parts: int) -> bool:
    """Gives unique keys to the tasks whose functions demand one. If there are
    any, the call has queued nothing."""
    if len(reply) < 5 or reply[2] != "UNIQUE":
        return False
    for i in range(1, len(reply) - 3, 4):
        tasks[int(reply[i])].inherit_unique(reply[i + 3], parts)
    return True


def _are_moved(tasks: list[Task], reply: list[Any]) -> bool:
    """Gives tasks the ids that lie in the parts of their limits. If there are
    any, the call has queued nothing."""
    return len(reply) >= 5 and reply[2] == "ELSEWHERE" and any([
        tasks[int(reply[i])].move(reply[i + 3].rpartition(" ")[2])
        for i in range(1, len(reply) - 3, 4)])


def simple_outcome(reply: list[Any]) -> Failed | None:
    is_queued = 0 < len(reply) < 5
    return None if is_queued else Failed("INVALID", "a task was refused")


def try_alone(link: Link, part: str, parts: int, t: Task) -> Failed | None:
    """Tries once to queue a task. Returns None if Redis has it, and otherwise
    what `resume` takes. Raises Refused."""
    try:
        reply = send_once(link, part, parts, [t])
    except Failed as why:
        return why
    if len(reply) < 5:
        return None
    # Redis may have refused only the watch.
    if _are_made_unique([t], reply, parts) or _are_moved([t], reply) or t.watch:
        return simple_outcome(reply)
    queued_note([t], reply)
    return None


def resume(link: Link, t: Task, why: Failed) -> None:
    """Prepares the Flight of a task whose try has failed. Raises Error if the
    failure is final."""
    t.may_exist = t.made or why.code == "UNKNOWN"
    call_order.repeat(link, t.group)
    if not (link.deadline.pause(1) if why.may_retry() else why.code in _ALONE):
        raise why.as_error() from why.__cause__


class Flight:
    def __init__(self, link: Link, count: int,
                 progress: Progress | None) -> None:
        self.link, self.count, self.progress = link, count, progress
        self.queued: list[Task] = []

    def run(self, tasks: list[Task]) -> None:
        """Sends all. Tasks wait until parents in other parts are there."""
        first = 0
        for i, t in enumerate(tasks):
            if t.generation > tasks[first].generation and is_far(self.link, t):
                self._send_all(tasks[first:i])
                first = i
        self._send_all(tasks[first:])

    def _deal(self, tasks: list[Task]) -> deque[Chunk]:
        chunks: deque[Chunk] = deque()
        last: dict[str, Chunk] = {}  # of each part
        for group in dict.fromkeys(t.group for t in tasks):
            self.link.register(group)
        for t in tasks:
            base = self.link.route(t.group, t.id)
            # A client that was handed in may repeat calls without telling. So
            # all its calls say so, where no other task can have the id.
            again = t.may_exist or (t.made and self.link.repeats)
            if base not in last or not last[base].take(t, again):
                last[base] = Chunk(t.group, base,
                                    self.link.parts_of(t.group), again)
                last[base].take(t, again)
                chunks.append(last[base])
        return chunks

    def _send_all(self, tasks: list[Task]) -> None:
        chunks = self._deal(tasks)
        news = tries = 0
        moved: set[Task] = set()  # They go last, to keep their order.
        while chunks or moved:
            if not chunks:
                chunks = self._deal([t for t in tasks if t in moved])
                moved.clear()
            chunk = chunks[0]
            try:
                reply = self._send(chunk)
            except Failed as why:
                if why.code == "PARTS":
                    self._reroute(chunk.group, why)
                    chunks = self._deal([t for one in chunks
                                          for t in one.tasks])
                    news += 1
                    if news < NEWS_MAX and why.text != "PARTS 0":
                        continue
                elif not why.may_retry():
                    raise why.as_error() from why.__cause__
                elif why.code == "UNKNOWN":
                    chunk.again = True
                    for t in chunk.tasks:
                        t.may_exist = True
                call_order.repeat(self.link, chunk.group)
                tries += 1
                if not self.link.deadline.pause(tries):
                    raise why.as_error() from why.__cause__
                continue
            if _are_made_unique(chunk.tasks, reply, chunk.parts):
                chunks = self._deal([t for one in chunks for t in one.tasks])
                continue
            if _are_moved(chunk.tasks, reply):
                moved.update(chunks.popleft().tasks)
                continue
            self._judge(chunk, reply)
            self.link.deadline.restart()
            chunks.popleft()
            news = tries = 0

    def _reroute(self, group: str, why: Failed) -> None:
        n = int(why.text.partition(" ")[2] or 0)
        if n:
            self.link.learn(group, n, True)
        else:  # it is being changed
            self.link.refresh(group)

    def _send(self, chunk: Chunk) -> list[Any]:
        link = self.link
        args = call_words(link, chunk.tasks, chunk.again, chunk.parts,
                          batches_join(link, chunk.base, chunk.tasks))
        losses = link.deadline.losses
        is_last = len(self.queued) + len(chunk.tasks) == self.count
        with call_order.sending(link, is_last):
            try:
                reply = link.caller.once("queue_task", chunk.base, *args)
            except Failed as why:
                if why.code != "OOM" or "caller=" not in chunk.tasks[0].rules:
                    raise
                reply = link.caller.once("queue_child_tasks", chunk.base, *args)
        if len(reply) >= 5 and not chunk.again and \
                link.deadline.losses != losses:
            raise Failed("UNKNOWN", "the connection was lost: it may have been "
                                    "sent twice")
        return reply

    def _judge(self, chunk: Chunk, reply: list[Any]) -> None:
        queued_note(chunk.tasks, reply)
        self.queued += chunk.tasks
        if self.progress is not None:
            self.progress(len(self.queued), self.count)
