# SPDX-License-Identifier: MIT
"""Ends the sleeps, the waits for signals and the calls of one run, in the order
of their events, and reports what a cancel makes of them.

A stored wait is *dated* if it has a deadline or a signal, and gets its turn by
that time. A new wait learns its time from Redis, and a call from its children.
So both go before the dated waits, and join their line if their own event came
later. A wait yields only to older ones, or two could yield to each other."""
from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Container
from functools import cached_property
from time import monotonic
from typing import Any

from ..._base import json as _json
from ..._base.generated import JOURNAL_STEPS_MAX
from ..._runs.run import Run
from ..branches.racing_waits import Overlaps, is_left_alone, is_raced
from ..branches.wait_task import WaitTask
from ..journal.journal import Journal, Manner, Step, Trouble, Waits
from ..journal.turns import Turns
from ..warn import warn

_NEVER = 10**14  # the date of a stored wait without one, beside dated waits

Work = Callable[[], Awaitable[Any]]


class _Later(Exception):
    """A wait has to ask again, because its signal came at the time `until`, and
    so after the event of its rival."""

    def __init__(self, until: int, index: int) -> None:
        super().__init__()
        self.until, self.index = until, index


def _is_dated(step: Step) -> bool:
    return step.get("status") == "WAITING" and bool(step.get("until"))


class Waiting:
    def __init__(self, run: Run, journal: Journal, overlaps: Overlaps,
                 has_ended: Callable[[], bool]) -> None:
        """has_ended: the function has ended, or starts over."""
        self._has_ended = has_ended
        self._run, self._journal, self._overlaps = run, journal, overlaps
        #: The last wait or call that has ended in this run.
        self.last: Step | None = None
        # Until a stored wait is told WAITING, the others ask one by one.
        self._has_waited = False
        self._rival = ""  # for the detail of the wait that has the turn
        # The same for stored waits: the last new wait that was told WAITING.
        self._listener = ""
        self._looking: dict[str, Turns] = {}  # the calls that hold those up
        self._ended_calls: set[str] = set()  # Their children have.
        # The last asyncio task that has taken a signal, and its wait.
        self._taker: tuple[object, str] | None = None
        # The deadline and the name of the wait in a race that ends first.
        self._first: tuple[int, str] | None = None
        #: The waits that have got their signals while nothing awaited them.
        self.unawaited: list[WaitTask] = []
        self._cancelled_waits: list[str] = []
        self._has_missed_answer = False  # of one of those
        #: A call that was cancelled before its children had ended.
        self.cancelled_call: str | None = None

    # ---- The order ----------------------------------------------------------

    @cached_property
    def _has_dated(self) -> bool:
        return self._run._has_steps and any(
            map(_is_dated, self._journal.steps.values()))

    def renew_run(self, steps: list[Step]) -> None:
        """Is told that a warm function goes on. `steps` has all open ones."""
        self._has_dated = any(map(_is_dated, steps))
        self._has_waited, self._first = False, None
        self._rival = self._listener = ""
        self._looking.clear()

    async def in_turn(self, turns: Turns, name: str, work: Work) -> Any:
        """Does a wait or a call that has not ended, in an `async def`."""
        stored = self._journal.steps.get(name)
        is_new_wait = not stored and name in self._overlaps.signals
        if stored and stored["kind"] == "call" and self._has_dated:
            return await self._look(turns, name, work)
        if is_new_wait and self._has_dated:
            await turns.take_before_open()
            index = JOURNAL_STEPS_MAX
            while rival := turns.rival():
                try:
                    return await turns.give_new(self._alone(
                        turns, work, rival[1] if rival[1] < index else None))
                except _Later as why:
                    later, index = max(why.until, rival[0]), why.index
                await turns.take_open(later, index)
        if self._journal.steps:  # The loser of a race may be cancelled.
            until = stored and (stored.get("until")
                                or self._has_dated and _NEVER)
            await (turns.take_open(until, stored["index"]) if stored and until
                   else turns.take_last())
            if name in self._overlaps.yielding:
                await turns.take_last()
            elif until and not self._has_waited:
                return await turns.give_new(self._alone(turns, work))
            self._journal.check()
        if is_new_wait:
            async with turns.one_by_one():
                return await turns.give_new(work())
        return await turns.give_new(work())

    async def _alone(self, turns: Turns, work: Work,
                     rival: int | None = None) -> Any:
        with turns.held():
            self._journal.check()
            self._rival = "" if rival is None else " rival=%d" % rival
            return await work()

    async def _look(self, turns: Turns, name: str, work: Work) -> Any:
        """Lets the dated waits wait while a call looks at its children."""
        self._looking[name] = turns
        with turns.looking():
            await turns.take_before_open()
            self._journal.check()
            return await turns.give_new(work())

    async def follow(self, call: Step, stop: int) -> None:
        """Is told that the last child of a call has ended at the time `stop`.
        The waits that have ended by then go first."""
        self._ended_calls.add(call["name"])
        turns = self._looking.get(call["name"])
        if turns and (rival := turns.rival()) and rival[0] <= stop:
            with turns.looking(-1):
                await turns.take_open(stop + 0.5, call["index"])

    async def end_of(self, manner: Manner, name: str, op: str,
                     detail: str) -> Step:
        """Returns a sleep or a wait that has ended, or raises Waits."""
        stored = self._journal.steps.get(name)
        rival, self._rival = self._rival, ""
        if stored is not None and op == "signal":
            rival = self._listener
        if stored is not None and stored["status"] == "COMPLETED":
            return stored
        if op == "signal" and self._has_ended():
            raise Waits  # Nobody could use the signal, so it stays.
        try:
            step = await self._journal.ask(manner, op, name, detail + rival)
        except asyncio.CancelledError:
            self._has_missed_answer = True
            raise
        if step["status"] != "COMPLETED":
            if not stored and rival and 0 < step["until"] <= step["start"]:
                raise _Later(step["until"], step["index"])
            if step.get("until") and is_raced():
                first = step["until"], name
                self._first = min(first, self._first or first)
            self._has_waited |= stored is not None
            if not stored and op == "signal" and self._has_dated:
                self._listener = " rival=%d" % step["index"]
            raise Waits
        self.last = step
        if "result" in step and manner.is_async:
            self._taker = asyncio.current_task(), name
        return step

    def check_overdue(self, name: str) -> None:
        """Is told that a run.step ends beside open waits."""
        if self._first and self._first[1] in self._overlaps.level and (
                0 < self._journal.local_time(self._first[0]) <= monotonic()):
            warn(self._run, "the time of step %s has passed during step %s, but"
                 " a wait never wins against a run.step. To let it win, make "
                 "that step a child." % (self._first[1], name))
            self._first = None

    # ---- Signals that nobody looks at ---------------------------------------

    def note_signal(self, step: Step | None) -> None:
        task = asyncio.current_task()
        if isinstance(task, WaitTask) and is_left_alone():
            task.unseen = step
            self.unawaited.append(task)

    def refusal(self) -> str | None:
        """Returns why the workflow cannot start over."""
        return next((
            "start_over cannot tell whether the function has acted on the "
            "signal of step %s. Read that signal with the result() of its task."
            " Or keep it for the next round by just cancelling that task, "
            "without done() or await. Then requeue" % one.unseen["name"]
            for one in self.unawaited if one.unseen and one.is_in_doubt), None)

    async def give_back(self, manner: Manner) -> None:
        """Is told that the workflow starts over."""
        for step in filter(None, (one.unseen for one in self.unawaited[::-1])):
            signal = step.get("signal_name", step["name"].partition("#")[0])
            await self._journal.ask(
                manner, "signal", step["name"], "unread any=%s#" % signal,
                _json.dumps({"signal": step["result"]}))
            self._run.log("start_over keeps the signal of step %s for the next "
                          "round." % step["name"])

    # ---- Cancels ------------------------------------------------------------

    def note_cancel(self, kind: str, name: str) -> None:
        """Is told that the function has cancelled a step of any kind."""
        journal = self._journal
        if kind == "signal":
            self._cancelled_waits.append(name)
        elif kind == "call" and name not in self._ended_calls and (
                name in journal.callers
                or journal.steps.get(name, {}).get("status") == "WAITING"):
            self.cancelled_call = name
            journal.cancelled_calls.append(name)
        elif (kind == "step" and self.last and "result" not in self.last
              and self.last["kind"] != "call"
              and self._taker and self._taker[0] is asyncio.current_task()):
            warn(self._run, "step %s acts on the signal of step %s, and has "
                 "lost a race, because no worker has come to that signal before"
                 " the deadline. Instead of a race, give the wait a timeout."
                 % (name, self._taker[1]))

    async def report_cancels(self, manner: Manner, starts_over: bool) -> None:
        """Is told that the run ends."""
        if self._has_missed_answer:
            with contextlib.suppress(Trouble):
                await self._journal.catch_up(manner)
        for name in filter(self._journal.has_signal, self._cancelled_waits):
            warn(self._run, "step %s has taken a signal, and was cancelled. So "
                 "that signal is lost. Instead of a race, use run.wait_any."
                 % name)
        if self.cancelled_call and not starts_over:
            warn(self._run, "asyncio has cancelled step %s. That stops its "
                 "children unless they are detached, but does not wait for "
                 "them. To undo their work, use run.undo, or a map with until "
                 "or timeout." % self.cancelled_call)

    def report_stop(self, call: str, detached: Container[str]) -> None:
        """Is told that the function has ended while that call is open."""
        if call.partition("#")[0] not in detached:
            warn(self._run, "the function has ended while step %s is open. Its "
                 "children are stopped, and so are those of any other open "
                 "call. To let them go on, make them detached." % call)
