# SPDX-License-Identifier: MIT
"""Keeps the function of a workflow suspended from its pause until its next run
in this process (worker/PROTOCOL.md, Staying warm).

The first branch that finds all others waiting *leads*: it ends the run, waits
for the next one, and loads what has happened since. Then each branch does its
step again, as in a replay. In any doubt the function is *dropped*: it gets the
pause after all, and a replay takes over. That is always right."""
from __future__ import annotations

import asyncio
import collections
import contextlib
import contextvars
import enum
import itertools
import json
import queue
import threading
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from .._runs.outcome import Frame
from .._runs.run import Run
from . import timers
from .journal.journal import Box, Manner, Step, Trouble, deliver

if TYPE_CHECKING:
    from .workflow import Workflow

_REPEATED_MAX = 100  # values that a function emits again when it goes on
_OF_A_RUN = {"attempt", "is_last_attempt", "fence", "run_id", "times_run",
             "times_failed", "start_time", "step", "workflow"}
_RENEWED = ("task", "run_id", "fence", "_attempt", "_is_last", "_read_last_at",
            "_deadline", "_until", "_timeout_s", "_saved")


class _Phase(enum.Enum):
    RUNS = enum.auto()
    PAUSES = enum.auto()  # No step begins, but the run is not over yet.
    AWAY = enum.auto()  # It is suspended, loads its new steps, or is dropped.


@dataclass
class Place:
    """A step within the function."""
    order: int
    seen: int  # see Journal.seen
    box: Box | None = None  # once it waits for the next run


def _identity(task: dict[str, Any]) -> str:
    """Returns what all runs of a task share, unless somebody edits it."""
    flow = task.get("workflow", {})
    return json.dumps([
        {key: task[key] for key in sorted(task.keys() - _OF_A_RUN)},
        task.get("step", {}).get("signal"), flow.get("generation", 0),
        flow.get("unscheduled"), "undoing" in flow])


class Warm:
    def __init__(self, run: Run, seconds: float, suspend: Callable[[Box], bool],
                 release: Callable[[bool], None]) -> None:
        """`suspend` ends the run, unless it returns False. The box then gets
        True for the next run, or False for a drop. `release` is told whether
        the function goes on."""
        self._run, self._seconds = run, min(seconds, threading.TIMEOUT_MAX)
        self._suspend, self._release = suspend, release
        # These are texts, because the function may change its arguments.
        self._task = _identity(run.task)
        self._state = json.dumps(run.task.get("step"))
        #: Each is awaited before a suspension, and may refuse it.
        self.on_pause: list[Callable[[Manner], Awaitable[bool]]] = []
        #: Each gets the steps of other processes, and may refuse to go on.
        self.on_steps: list[Callable[[list[Step]], bool]] = []
        #: Each tells whether something is taken that other runs may wait for.
        self.holds: dict[object, Callable[[], bool]] = {}
        self.timers = timers.Timers()
        self.thread: int | None = None  # of a `def`
        #: The attempts that the function has read outside of steps.
        self.read_tries: set[tuple[int, bool]] = set()
        self._lock = threading.RLock()
        self._phase = _Phase.RUNS
        self._orders = itertools.count()
        self._stalled: dict[str, Place] = {}  # the steps that have to wait
        self._leader: tuple[Workflow, str, Box] | None = None
        # How many values it has emitted outside of steps: in all, and before
        # this run.
        self._n_emitted = self._n_earlier = 0
        #: Those since the last step. They are void if the pause gets lost.
        self.unsure = collections.deque[Frame](maxlen=_REPEATED_MAX)

    # ---- For the session ----------------------------------------------------

    def adopt(self, new: Run) -> bool:
        """Makes the function's run object that of a new run, if it fits."""
        run, state = self._run, json.dumps(new.task.get("step"))
        if (run._reason or new._must_leave or _identity(new.task) != self._task
                or run._has_read_state and state != self._state
                or self.read_tries - {(new._attempt, new._is_last)}):
            return False
        for name in _RENEWED:
            setattr(run, name, getattr(new, name))
        if not run._has_read_state:
            vars(run).pop("_state", None)
            vars(run).pop("_state_step", None)
        self._state, run._n_unawaited = state, 0
        run._is_state_old = run._is_over = False
        return True

    def send(self, o: Frame, send: Callable[[Frame, Run], None]) -> None:
        """Sends a frame "emit" or "save", or one that loads a session."""
        with self._lock:
            if self._phase is _Phase.AWAY:
                self.drop()  # The replay comes here again.
                return
            if o["type"] == "emit" and not ("step" in o or "new" in o):
                self._n_emitted += 1
                self.unsure.append(o)
                o = dict(o, earlier=self._n_earlier)
            send(o, self._run)

    # ---- For the branches ---------------------------------------------------

    def place(self, seen: int) -> Place:
        return Place(next(self._orders), seen)

    def is_pausing(self) -> bool:
        return self._phase is not _Phase.RUNS

    def drop(self) -> bool:
        """Is told that the function acts, although it may have paused. Returns
        True if its run is over."""
        with self._lock:
            if self._leader is not None:
                flow, name, bell = self._leader
                flow._stop(name)
                flow._tell()
                deliver([(bell, False)])
            if self._phase is _Phase.AWAY:
                self._run._saved.put(False)
            return self._phase is _Phase.AWAY

    def note_timer(self) -> None:
        with self._lock:
            if self._phase is _Phase.AWAY and self._leader is not None:
                self.drop()

    def enter(self, flow: Workflow, name: str, place: Place) -> bool:
        """Returns True if a new step counts as under way, and False if it gets
        the pause."""
        with self._lock:
            if self._phase is _Phase.RUNS:
                flow.journal.check()
                if flow._pause is not None:
                    return False
                flow.journal.seen[name] = place.seen
                return True
            self.drop()
            return False

    def note_stall(self, name: str, place: Place) -> None:
        with self._lock:
            self._stalled[name], place.box = place, None

    def forget(self, flow: Workflow, name: str) -> None:
        """Is told that asyncio has cancelled a step that had to wait."""
        with self._lock:
            self._stalled.pop(name, None)
            flow.journal.seen.pop(name, None)
        flow._tell()

    async def pause(self, flow: Workflow, manner: Manner, name: str) -> bool:
        """Is told that no branch can go on. Returns as `enter` does, when the
        step is to be done again."""
        with self._lock:
            leads = self._phase is _Phase.RUNS
            if not (name in self._stalled and self._may_stay(flow)
                    and self._knows_timers(manner)):
                self.drop()
                return False
            box = self._stalled[name].box = manner.box()
            if leads:
                bell = manner.box()
                self._phase, self._leader = _Phase.PAUSES, (flow, name, bell)
        flow._tell()
        try:
            if leads:
                await self._lead(flow, manner, name, bell)
            return bool(await _value_of(box))
        except asyncio.CancelledError:
            if self._run._reason or not (self.is_pausing() or flow._pause):
                raise
            self.drop()  # No replay would see this cancel.
            return False

    # ---- For the branch that leads ------------------------------------------

    def _may_stay(self, flow: Workflow) -> bool:
        sessions = self._run._sessions
        return (flow.only_waits() and len(self.unsure) < _REPEATED_MAX
                and not self._run._saving.locked()
                and (sessions is None or sessions.may_stay_warm()))

    def _knows_timers(self, manner: Manner) -> bool:
        """Tells whether Stint would know of a timeout around the calling step.
        On another loop or in another thread, anything may wait with one."""
        if (loop := asyncio._get_running_loop()) is None:
            return threading.get_ident() == self.thread
        return manner.is_async and timers.is_watched(loop)

    def _may_suspend(self, flow: Workflow) -> bool:
        return self._may_stay(flow) and not (
            self.timers.is_one_pending()
            or any(isinstance(timer := one(), threading.Timer)
                   and not timer.finished.is_set()
                   for one in self._run._started.copy())
            or any(is_held() for is_held in self.holds.copy().values()))

    def _stands_still(self, flow: Workflow) -> bool:
        with self._lock:
            return flow._pause is not None or flow.is_idle() and all(
                one.box is not None for one in self._stalled.values())

    async def _lead(self, flow: Workflow, manner: Manner, name: str,
                    bell: Box) -> None:
        goes_on = False
        try:
            with contextlib.suppress(Trouble):
                await flow._until(manner, lambda: self._stands_still(flow))
                if (await self._end_run(flow, manner, bell)
                        and await self._next_run(bell)):
                    goes_on = await self._catch_up(flow, manner)
        finally:
            with self._lock:
                self._wake(flow, name, goes_on and flow._pause is None)

    async def _end_run(self, flow: Workflow, manner: Manner, bell: Box) -> bool:
        if not (self._may_suspend(flow) and await flow.prepare_pause(manner)):
            return False
        for hook in self.on_pause:
            if not await hook(manner):
                return False
        with self._lock:
            if self._may_suspend(flow) and self._suspend(bell):
                self._phase = _Phase.AWAY
            return self._phase is _Phase.AWAY

    async def _next_run(self, bell: Box) -> bool:
        if isinstance(bell, queue.SimpleQueue):
            with contextlib.suppress(queue.Empty):
                return bool(bell.get(timeout=self._seconds))
            return False
        expiry = contextvars.Context().run(  # It is no timer of the function.
            bell.get_loop().call_later, self._seconds, self.drop)
        try:
            return bool(await bell)
        finally:
            expiry.cancel()

    async def _catch_up(self, flow: Workflow, manner: Manner) -> bool:
        new = None if flow._pause else await flow.prepare_run(manner)
        return new is not None and (
            not new or all(read(new) for read in self.on_steps))

    def _wake(self, flow: Workflow, name: str, goes_on: bool) -> None:
        stalled, self._stalled, self._leader = self._stalled, {}, None
        if goes_on or self._phase is _Phase.PAUSES:
            self._phase = _Phase.RUNS
        if goes_on:
            # No branch may find the run idle before all have asked again.
            flow.journal.seen.update((one, place.seen)
                                     for one, place in stalled.items())
        else:
            flow._stop(name)
        try:
            self._release(goes_on)
            if goes_on:
                self._emit_again()
        finally:
            deliver((place.box, goes_on) for place in sorted(
                stalled.values(), key=lambda one: one.order)
                if place.box is not None)

    def _emit_again(self) -> None:
        frames = list(self.unsure)
        self.unsure.clear()
        self._n_earlier = self._n_emitted = self._n_emitted - len(frames)
        for o in frames:
            self._run._send(self._run, o)


class MainTask(asyncio.Task[None]):
    """Awaits a function that may stay warm. It may stand at no step when it
    is cancelled, and then gets the pause from its branches instead."""

    run: Run

    def cancel(self, msg: Any = None) -> bool:
        warm, flow = self.run._warm, self.run._flow
        if warm and flow and warm.is_pausing() and not (flow._pause
                                                        or self.run._reason):
            warm.drop()
            return False
        return super().cancel(msg)


async def _value_of(box: Box) -> Any:
    return box.get() if isinstance(box, queue.SimpleQueue) else await box
