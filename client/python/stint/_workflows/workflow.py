# SPDX-License-Identifier: MIT
"""Does the steps of one run of a workflow (docs/guides/workflows.md). Redis
decides what becomes of a step. This file gives the steps their turns, and ends
the run when one has to wait. A run gets its Workflow at its first step."""
from __future__ import annotations

import asyncio
import contextlib
import inspect
import queue
import re
import sys
import threading
import weakref
from collections.abc import (Awaitable, Callable, Coroutine, Mapping, Sequence,
                             Sized)
from concurrent.futures import Future
from functools import cached_property, lru_cache, partial
from typing import Any, Protocol

from .._base import check_mode
from .._base.errors import Error, StepFailed
from .._base.generated import STEP_NAME_BYTES_MAX
from .._runs import outcome
from .._runs.run import Again, Run, own, submitter
from .._runs.save_order import SETTLE_TURNS
from .branches import lost_races
from .branches.open_branches import OpenBranches
from .branches.outside_awaits import POLL_S, Branches
from .branches.racing_waits import Overlaps, is_raced
from .branches.thread_waits import ThreadWait
from .branches.wait_task import WaitTask
from .journal.checked import CheckedReplay
from .journal.journal import (AWAITING, BLOCKING, CANCEL, Box, Journal, Leaves,
                              Line, Manner, Step, Trouble, Waits, deliver,
                              finish)
from .journal.replay import Replay
from .journal.turns import Turns
from .pause import Pause, Paused
from .start_over import next_arguments
from .steps.keys import step_key
from .steps.names import StepNames
from .steps.patches import OldWay, Patch, is_to_begin, is_void
from .steps.rounds import StepRounds
from .steps.slots import spend
from .steps.work import inside, is_of_first_release, try_of
from .values.generated_values import GeneratedValues, arguments_generate
from .waits.signals import LONG_AGO, StoredWaits, Wait
from .waits.waits import Waiting
from .warn import refusal, warn

_NAME = re.compile("[^#\\x00-\\x1f\\x7f\\ud800-\\udfff]+")
_METHODS = {"step": "run.step", "sleep": "run.sleep", "signal": "run.wait_for",
            "call": "run.call or run.map"}

_ENDED = "COMPLETED", "FAILED"
_NEW: Step = {}  # stands for a step that is not stored

# Does a step. It gets its manner, and its name with the count.
Work = Callable[[Manner, str], Awaitable[Any]]

OTHER_STATE = (
    "a step reads run.state after another step has saved, and does not get "
    "that state. A task has only one, so each of these steps loses its own to "
    "the other. If both have to go on after a retry, make them children.")


class Undos(Protocol):
    """See undo.py."""

    late: str | None

    @property
    def unstored(self) -> Sized: ...

    def add(self, given: str, task: Any, args: Sequence[Any],
            vars: Mapping[str, Any]) -> None: ...

    async def store_next(self, manner: Manner) -> None: ...


def _is_in_step() -> bool:
    return inside.get() is not None


def _caller() -> object:
    """Returns the current asyncio task, or else the thread."""
    loop = asyncio._get_running_loop()
    return loop and asyncio.current_task(loop) or threading.current_thread()


@lru_cache(maxsize=1024)
def _is_name(name: str) -> bool:
    return bool(_NAME.fullmatch(name)
                and len(name.encode("utf-8")) <= STEP_NAME_BYTES_MAX)


def _wrong_name(given: object) -> BaseException:
    return refusal(ValueError(
        "the name of a step must be 1 to %d bytes of text without # and "
        "control characters, not %.120r" % (STEP_NAME_BYTES_MAX, given)))


def checked_name(given: object) -> str:
    if not (isinstance(given, str) and _is_name(given)):
        raise _wrong_name(given)
    return given


def _is_unbegun(step: Coroutine[Any, Any, Any]) -> bool:
    return inspect.getcoroutinestate(step) == inspect.CORO_CREATED


def _shows(raised: BaseException | None, failure: StepFailed) -> bool:
    """Tells whether the traceback of the run surely has the failure."""
    if raised is None or isinstance(raised, (Again, SystemExit)):
        return False
    return any(one is failure for one in (
        raised, raised.__cause__,
        None if raised.__suppress_context__ else raised.__context__,
        *(raised.exceptions if isinstance(raised, ExceptionGroup) else ())))


def _not_awaited(name: str) -> BaseException:
    return outcome.final(RuntimeError(
        "step %s has not run: in an async def, await it" % name))


class Workflow:
    # Few runs change these. An object with 30 attributes or more is slow.
    _open: OpenBranches | None = None  # once there may be several
    _stored_waits: StoredWaits | None = None  # once a replay has a new wait
    _check: CheckedReplay | None = None  # under stint check
    _old_way: OldWay | None = None  # once steps are loaded
    _next: dict[str, Any] | None = None  # the arguments of start_over
    _dropped = ""  # a step of another branch that the pause has ended
    _awaits = True  # within an event loop
    _is_loading = _is_storing = _has_noted_end = False
    undos: Undos | None = None  # once the function has given one
    _saver: str | None = None  # the step that has saved the state last
    _open_call: str | None = None  # one whose children go on

    def __init__(self, run: Run, line: Line) -> None:
        self.run, self.journal = run, Journal(run, line)
        self.replay = Replay(run, _is_in_step)
        self._lock = threading.Lock()
        # No earlier run has stored a step, so there is nothing to replay.
        self._is_fresh = run._has_steps and self.journal.is_loaded
        self._generated: GeneratedValues | None = None
        if self._is_fresh and arguments_generate(run):
            self.generated.arguments()
        self.names = StepNames(run)
        # Each StepFailed of this run, with the exception as it was raised.
        self.raised: list[tuple[StepFailed, Exception]] = []
        self._watchers: list[Box] = []  # they wait for a load or for is_idle
        # Each run.step without an outcome, with its task or thread.
        self._working: dict[str, object] = {}
        self._callers: weakref.WeakSet[Any] = weakref.WeakSet()  # of all steps
        # The failures that wait for those, in order, each with its watchers.
        self._held: dict[str, list[Box]] = {}
        self._withholds = False  # a failure, until a later run
        # The steps that wait for their retries or their limits, each with its
        # error if it has failed in this run.
        self.retrying: dict[str, Exception | None] = {}
        self._races: lost_races.LostRaces | None = None  # once one is lost
        self._pause: Pause | None = None
        self._overlaps = Overlaps(run)
        self._unbegun: dict[str, Coroutine[Any, Any, Any]] = {}
        self._latest = ""  # the name that was last put into _unbegun
        self._turns: dict[asyncio.AbstractEventLoop, Turns] = {}
        self._seen = 0  # see Journal.seen
        self._has_ended = self._has_returned = False  # the function

    # ---- What all kinds of steps share --------------------------------------

    def begin(self, kind: str, given: str, work: Work,
              is_async: bool | None) -> Any:
        """Does a step, or returns its coroutine. is_async None: as it suits the
        caller."""
        if self._pause is not None:
            self._pause.note_step()
        if not (isinstance(given, str) and _is_name(given)):
            raise _wrong_name(given)
        if inside.get() is not None:
            self.check_outside(given)
        loop = asyncio._get_running_loop()
        branch = asyncio.current_task(loop) if loop else None
        with self._lock:
            name = self.names.count(given, self._working, branch)
        if self._overlaps.has_lost:
            self._overlaps.note_action()
        if branch and (self.run._started or kind == "signal"):
            self._note_branch(branch, kind, name)
        if not (is_async or loop and self._awaits):
            return finish(self._do(BLOCKING, kind, name, work))
        if sys.exc_info()[0] and (timeout := lost_races.handled_timeout()):
            self._lost_races().note_timeout(timeout, name)
        if self._unbegun:
            self._stop_if_dropped(self._latest)
        self._latest = name
        made = self._unbegun[name] = self._do(AWAITING, kind, name, work)
        return made

    def patched(self, name: str, before: str, is_async: bool | None) -> Any:
        for one in name, before:
            if not (isinstance(one, str) and _is_name(one)):
                raise _wrong_name(one)
        patch = Patch(self.run, self.journal, name, self.names.next_of(before))
        return self.begin("step", patch.step_name, patch, is_async)

    def _read_markers(self) -> OldWay:
        with self._lock:
            self._old_way = self._old_way or OldWay(
                self.run, self.journal, self.names, self._branches)
            return self._old_way

    async def _pass_markers(self, manner: Manner, name: str,
                            old_way: OldWay) -> None:
        """Raises Waits if the run would take the old way of a patch beside the
        new one."""
        if manner.is_async and old_way.lacked(old_way.markers):
            # Another branch may be about to come to the step in `before`.
            await self._turns_here().take_before_open()
        if ending := await old_way.ending(manner):
            self._stop(name).ending = ending
            raise Waits

    def _note_branch(self, task: Any, kind: str, name: str) -> None:
        self._open = self._open or OpenBranches(self.run)
        self._open.begin(task, kind, name)

    def _stop_if_dropped(self, name: str) -> None:
        """Lets no step follow one that nobody can await any more, as after
        `if run.wait_for("approval")`. An exception may rightly drop one."""
        made = self._unbegun.pop(name, None)
        if made is None or not _is_unbegun(made):
            return
        if not (self._pause or self._seen or sys.exc_info()[1]):
            weak = weakref.ref(made)
            del made
            made = weak()
        if made is None:
            self._stop(name, _not_awaited(name))
        else:
            self._unbegun[name] = made

    def check_outside(self, name: str) -> None:
        step = inside.get()
        if step is not None and step[0] is self:
            raise outcome.final(RuntimeError(
                "step %s is inside step %s: a replay would skip it. Move it "
                "out, or make the outer one a task for run.call"
                % (name, step[1])))

    async def _do(self, manner: Manner, kind: str, name: str,
                  work: Work) -> Any:
        if manner.is_async:
            self._unbegun.pop(name, None)
            if kind == "call" and name.partition("#")[0] not in self.detached:
                self._note_branch(asyncio.current_task(), kind, name)
        journal, key = self.journal, name  # A wait may keep an old name.
        wait, given = work if isinstance(work, Wait) else None, work
        seen, n_begun = self._seen, self.names.n_begun
        is_due = is_again = False
        if (warm := self.run._warm) is None:
            journal.check()
        else:
            place = warm.place(seen)
            is_due = warm.enter(self, name, place)
        while is_due or self._pause is None:  # once in each run
            journal.seen[name], work = seen, given
            try:
                if self._held or self._withholds:
                    await self._follow_failures(manner, name)
                self._callers.add(caller := _caller())
                if kind == "step":
                    self._working[name] = caller
                elif not is_again:
                    self._overlaps.begin(kind, name)
                if not self._is_fresh:
                    if not journal.is_loaded:
                        await self._load(manner)
                    old_way = self._old_way or self._read_markers()
                    if type(work) is Patch and work.is_passed(
                            name, journal.steps):
                        self.names.uncount(name)
                        if self._open is not None and manner.is_async:
                            self._open.note_outcome(kind, key, False)
                        return False
                    if stored := journal.steps.get(name):
                        self._check_stored(kind, stored)
                    elif wait:
                        name = await self._name_of(manner, wait, name)
                    if check_mode.is_on:
                        self._checked.note_step(name)
                    if old_way.markers and is_to_begin(journal.steps.get(name)):
                        await self._pass_markers(manner, name, old_way)
                    self._rounds.check(kind, name)
                    if self._stored_waits and self._stored_waits.is_unproven():
                        work = partial(self._proven, self._stored_waits, work)
                if self.names.racing:
                    self.names.check_race(key, name in journal.steps)
                if journal.steps.get(name, _NEW).get("status") not in _ENDED:
                    if self.undos and self.undos.unstored:
                        await self._store_undos(manner, self.undos)
                    if journal.cancelled_calls:
                        journal.stop_cancelled(manner)
                    if self._generated is not None:
                        await self._generated.store(manner)
                if self._races is not None and not (self._has_ended
                                                    or name in journal.steps):
                    await self._races.store(manner)
                if self.replay.goes_on:
                    work = partial(self._replayed, work)
                if manner.is_async and not (self._is_fresh and kind == "step"):
                    value = await self._in_turn(name, work)
                elif manner.is_async:
                    turns = self._turns_here()
                    value = await turns.give_new(work(turns.manner, name))
                else:
                    value = await work(manner, name)
                if journal.failed:
                    self._note_outcome(name)
                if self._overlaps.has_lost:
                    self._overlaps.report()
                if kind != "step":
                    self._overlaps.end(kind, name, value)
                elif self._overlaps.level:
                    self.waits.check_overdue(name)
                if self._open is not None and manner.is_async:
                    self._open.note_outcome(kind, key, value)
                    if wait and value is not None:
                        self.waits.note_signal(wait.step)
                if warm is not None:
                    warm.unsure.clear()
                return value
            except StepFailed:
                self._overlaps.forget(name)
                self._overlaps.report()
                # Its handler may have cancelled and undone a step beside it.
                if not is_of_first_release(journal.steps.get(name, {})):
                    await self._hold(manner, name)
                if self._pause is None and not self.retrying:
                    self._note_outcome(name)
                    if manner.is_async and self._open is not None:
                        self._open.note_outcome(kind, key, None)
                    raise
                self._withholds = True
            except asyncio.CancelledError:
                self._note_cancel(kind, name)
                self._note_dropped(kind, name)
                if name in self._working and journal.is_loaded:
                    await self._lose(manner, name, n_begun)
                raise
            except Waits:
                if kind == "call":
                    self._open_call = name
                if warm is not None:
                    warm.note_stall(name, place)
            except Leaves:
                if not (self._starts_over()
                        or check_mode.is_on and self._checked.ahead):
                    self._stop(name).ending = {"left": True}
            except Trouble as why:
                self._stop(name, outcome.final(why.error) if why.is_final
                           else why.error)
            finally:
                if name in journal.open:
                    journal.abandon(name)
                elif name in journal.steps:
                    journal.note_replayed(name)
                del journal.seen[name]
                self._working.pop(name, None)
                if manner.is_async and self.run._started:
                    self.names.follow_branch()
                if self._held or self._watchers and self.is_idle():
                    self._tell()
            is_due = is_again = await self._stall(manner, kind, name)
            if not is_due:
                break
        else:
            self._note_dropped(kind, name)
            await self._stall(manner, kind, name)
        if self._has_returned and manner.is_async:
            raise asyncio.CancelledError  # nobody awaits this branch
        pause = self._stop(name)
        self._put_retries_first(pause)
        if manner.is_async:
            if self._open is not None:
                self._open.note_pause()
            self._branches.note_pause(Paused(pause.name))
        raise pause.exception()

    @property
    def generated(self) -> GeneratedValues:
        with self._lock:
            self._generated = self._generated or GeneratedValues(
                self.run, self.journal)
            return self._generated

    @cached_property
    def detached(self) -> set[str]:
        """The names of the calls whose children outlive start_over."""
        return set()

    @property
    def _checked(self) -> CheckedReplay:
        with self._lock:
            self._check = self._check or CheckedReplay(self.run, self.journal)
            return self._check

    def _starts_over(self) -> bool:
        return self._pause is not None and "start_over" in self._pause.ending

    def _note_dropped(self, kind: str, name: str) -> None:
        if (kind == "step" and self._pause
                and not self._pause.has_reached_caller()):
            self._dropped = self._dropped or name

    def _note_cancel(self, kind: str, name: str) -> None:
        self._overlaps.forget(name)
        if not self.run._reason and (
                not self._pause or self._starts_over() and kind != "step"):
            self.waits.note_cancel(kind, name)

    async def _hold(self, manner: Manner, name: str) -> None:
        """Holds a failure back until no run.step is under way, so that the
        function cannot undo what is still being done. The turn lets the other
        branches act on their outcomes first."""

        def is_due() -> bool:
            with self._lock:
                return not self._working and next(iter(self._held)) == name

        watchers: list[Box] = []
        with self._lock:
            self._held[name] = watchers
        self._working.pop(name, None)
        try:
            self._tell()
            if manner.is_async:
                await asyncio.sleep(0)  # a branch may not have started yet
            while not is_due():
                await self._until(manner, is_due, watchers)
                if manner.is_async:
                    await self._turns_here().take_first()
        except asyncio.CancelledError:
            if self._working and not self.run._reason:
                warn(self.run, "step %s has failed, and was cancelled while "
                     "that failure waited for the steps beside it. Give it a "
                     "timeout of its own instead of a timer." % name)
            raise
        finally:
            with self._lock:
                del self._held[name]
            self._tell()
            if manner.is_async and len(self.journal.seen) > 1:
                self._turns_here().skip()  # for the steps that follow it

    async def _follow_failures(self, manner: Manner, name: str) -> None:
        """Lets a step begin only when the function has got the failures, and
        has had the time to cancel it."""
        while self._held:
            await self._until(manner, lambda: not self._held)
            if manner.is_async:
                await self._turns_here().take_first()
        if self._pause or self._withholds and name not in self.journal.steps:
            raise Waits

    def _lost_races(self) -> lost_races.LostRaces:
        self._races = self._races or lost_races.LostRaces(
            self.run, self.journal, self.names)
        return self._races

    async def _lose(self, manner: Manner, name: str, n_begun: int) -> None:
        """Is told that asyncio has cancelled a step. n_begun: at its start."""
        races = self._lost_races()
        races.note_cancel(name)
        if self.replay.goes_on and name in self.journal.steps:
            self.replay.note_step(name, self.journal.steps)
        if (n_begun != self.names.n_begun and not self._has_ended
                and any(one != name and one not in self.journal.steps
                        for one in self.journal.seen)
                and lost_races.is_left_behind(self.run)):
            with contextlib.suppress(Trouble):  # The next step will meet it.
                await races.store(manner)  # The function has gone on already.

    def _replayed(self, work: Work, manner: Manner, name: str) -> Any:
        self.replay.note_step(name, self.journal.steps)
        return work(manner, name)

    def _note_outcome(self, name: str) -> None:
        """Is told that the function gets the outcome of a step. After the
        function has ended, a branch that goes on can only be acting on that."""
        with self._lock:
            self._seen = max(0 if self._has_ended else self._seen,
                             self.journal.failed.get(name, -1) + 1)

    def _turns_here(self) -> Turns:
        loop = asyncio.get_running_loop()
        return self._turns.get(loop) or self._turns.setdefault(
            loop, Turns(loop, self._is_fresh or len(self.journal.seen) == 1
                        and self._branches.is_alone(loop)))

    async def _in_turn(self, name: str, work: Work) -> Any:
        turns, stored = self._turns_here(), self.journal.steps.get(name)
        if self.journal.cancels or stored and "outlasted" in stored:
            await self._lost_races().wait(turns, name)
        if stored and stored["status"] in ("COMPLETED", "FAILED"):
            # In the first run, the other tasks went on during this step.
            if not (self._branches.is_alone(turns.loop) and turns.is_mine()):
                await turns.take_after(stored)
            return await work(AWAITING, name)
        if name not in self._working:
            return await self.waits.in_turn(turns, name,
                                            partial(work, AWAITING, name))
        # A branch that has lost a race may be cancelled meanwhile.
        if stored and stored.get("until"):
            await turns.take_open(stored["until"], stored["index"])
        elif self.journal.steps:
            was_raced = stored and is_raced()
            await turns.take_before_open()
            if was_raced and lost_races.is_left_behind(self.run):
                warn(self.run, "step %s has lost a race, and is tried again "
                     "while nothing awaits it. Cancel or await it before you "
                     "undo its work." % name)
        self.journal.check()
        return await turns.give_new(work(turns.manner, name))

    def turn_kept(self) -> contextlib.AbstractContextManager[None]:
        """Lets no other branch get an outcome while the caller waits for what
        takes no time in a replay."""
        turns = self._turns.get(asyncio.get_running_loop())
        return (turns.held() if turns and not _is_in_step()
                else contextlib.nullcontext())

    @cached_property
    def _branches(self) -> Branches:
        return Branches(self.run)

    def task_class(self, coroutine: Any) -> type[asyncio.Task[Any]]:
        is_wait = self._open is not None and (
            getattr(coroutine, "cr_code", None) is Workflow._do.__code__
            and inspect.getcoroutinelocals(coroutine).get("kind") == "signal")
        return WaitTask if is_wait else asyncio.Task

    def is_branch(self, task: asyncio.Task[Any]) -> bool:
        """Tells whether an asyncio task is a step, or has called one."""
        return (getattr(task.get_coro(), "cr_code", 0) is Workflow._do.__code__
                or self._open is not None and task in self._open)

    def note_task(self, task: object) -> None:
        """Is told that the calling code has started an asyncio task."""
        if inside.get() is not None:
            self._branches.of_steps.add(task)

    @cached_property
    def _thread_waits(self) -> weakref.WeakValueDictionary[str, ThreadWait]:
        return weakref.WeakValueDictionary()

    def note_call(self, pool: object, call: Future[Any]) -> None:
        """Is told that the calling code has passed a call to a pool."""
        step = inside.get()
        if (step and step[0] is self and step[1] in self.journal.open
                and asyncio._get_running_loop() in self._turns):
            wait = self._thread_waits.get(step[1]) or ThreadWait(*step)
            self._thread_waits[step[1]] = wait
            wait.add(pool, call)

    def calls_of(self, name: str) -> list[Future[Any]]:
        """Returns what a step has passed to pools, and has not ended."""
        wait = self._thread_waits.get(name)
        return list(wait.calls.copy()) if wait else []

    async def _stall(self, manner: Manner, kind: str, name: str) -> bool:
        """Is told that a step cannot end in this run. Returns True if the
        function has stayed warm, and its next run has come."""
        warm = self.run._warm
        if task := asyncio.current_task() if manner.is_async else None:
            self._branches.waiting.add(task)
        try:
            await self._settle(manner)
            return warm is not None and await warm.pause(self, manner, name)
        except asyncio.CancelledError:
            self._note_cancel(kind, name)
            if self._pause is None:
                self.retrying.pop(name, None)
            if warm is not None:
                warm.forget(self, name)
            raise
        finally:
            if task:
                self._branches.waiting.discard(task)

    async def _settle(self, manner: Manner) -> None:
        """Lets the other branches of a gather or a TaskGroup go on until they
        wait, too. Between two steps they may need a few turns of the loop, or
        await something else."""
        if not manner.is_async:
            if check_mode.is_on and not self._pause:
                self._checked.await_threads()
            return await self._until(manner, self.is_idle)
        while True:
            await self._until(manner, self.is_idle)
            for _ in range(SETTLE_TURNS):
                await asyncio.sleep(0)
            if not self.is_idle():
                continue
            if (self._pause or self._has_ended or self.run._reason
                    or self.journal.is_retry_due()
                    or self.run._warm and self.run._warm.is_pausing()
                    or not self._branches.may_go_on(self.names.n_begun)):
                return None
            await asyncio.sleep(POLL_S)

    async def _load(self, manner: Manner) -> None:
        while not self.journal.is_loaded:
            with self._lock:
                is_mine, self._is_loading = not self._is_loading, True
            if not is_mine:
                await self._until(manner, lambda: not self._is_loading)
                continue
            try:
                await self.journal.load(manner)
            finally:
                self._is_loading = False
                self._tell()

    async def _store_undos(self, manner: Manner, undos: Undos,
                           only_late: bool = False) -> None:
        while undos.late if only_late else undos.unstored:
            with self._lock:
                is_mine, self._is_storing = not self._is_storing, True
            if not is_mine:
                await self._until(manner, lambda: not self._is_storing)
                continue
            try:
                await self._load(manner)
                await undos.store_next(manner)
            finally:
                self._is_storing = False
                self._tell()

    def _check_stored(self, kind: str, stored: Step) -> None:
        if stored["kind"] != kind:
            raise Trouble(Error(
                "step %s was stored by %s, and is used by %s: give it another "
                "name, but only if it may run again" % (
                    stored["name"], _METHODS[stored["kind"]], _METHODS[kind]),
                "INVALID"))
        if stored["status"] != "RETRYING":
            self.names.note_stored(stored)

    def has_ended(self) -> bool:
        return self._has_ended

    def is_idle(self) -> bool:
        """Tells whether no step is under way."""
        return not self.journal.seen

    async def _until(self, manner: Manner, holds: Callable[[], bool],
                     watchers: list[Box] | None = None) -> None:
        while not holds():
            box = manner.box()
            with self._lock:
                (self._watchers if watchers is None else watchers).append(box)
            self.journal.check()
            if not holds():
                box.get() if isinstance(box, queue.SimpleQueue) else await box

    def _tell(self) -> None:
        if self._watchers or self._held:
            with self._lock:
                first = next(iter(self._held.values()), [])
                watchers, self._watchers = self._watchers + first, []
                first.clear()
            deliver([(box, None) for box in watchers])

    def hang_up(self) -> None:
        """Is told that the run is cancelled or over."""
        self.journal.hang_up()
        self._tell()

    # ---- Staying warm: see warm.py ------------------------------------------

    def only_waits(self) -> bool:
        """Tells whether the run would end with nothing but a pause."""
        return self.journal.version is not None and not (
            self._pause or self._has_ended or self._next or self._withholds
            or any(one is not None for one in list(self.retrying.values()))
            or self.undos and self.undos.late
            or self._stored_waits and self._stored_waits.is_unproven())

    async def prepare_pause(self, manner: Manner) -> bool:
        """Does what `end` does at a pause. Returns False if the function cannot
        go on later."""
        self.journal.stop_cancelled(manner)
        if not await self.journal.load_own(manner):
            return False
        self._overlaps.report()
        if self.replay.last and not self._has_noted_end:
            self._has_noted_end = True
            self.names.note_end(self.journal.steps, self.replay, False)
        while self.raised:
            failure, cause = self.raised.pop(0)
            self._show(failure.step, cause)
        return True

    async def prepare_run(self, manner: Manner) -> list[Step] | None:
        """Forgets what holds only for one run. Returns the steps that other
        processes have stored, or None if only a replay can take those in."""
        self.journal.renew_run()
        if (steps := await self.journal.read(manner)) is None:
            return None
        if new := await self.journal.merge(manner, steps):
            if any(is_void(one) or one["name"].startswith(CANCEL + "#")
                   or self._generated and "generated" in one for one in new
                   ) or self._stored_waits and self._stored_waits.has_kept():
                return None
            self.replay.catch_up(new)
            self._old_way = self._stored_waits = None
            self._has_noted_end = False
            vars(self).pop("_rounds", None)
        self._is_fresh, self._open_call = False, None
        self.retrying.clear()
        self._turns.clear()
        self.waits.renew_run(steps)
        return new

    # ---- The end of the run -------------------------------------------------

    def _stop(self, name: str, error: BaseException | None = None,
              ending: dict[str, Any] | None = None) -> Pause:
        """Lets no more steps begin."""
        with self._lock:
            pause = self._pause = self._pause or Pause(self.run, name)
            pause.error = pause.error or error
            pause.ending = pause.ending or ending or {}
        return pause

    def _put_retries_first(self, pause: Pause) -> None:
        """A workflow neither ends nor starts over while a step waits for its
        retry. The run fails with the error of such a step, or else pauses."""
        if self.retrying and ("left" not in pause.ending
                               or self.journal.is_retry_due()):
            pause.ending = {}
            pause.error = pause.error or next(
                (e for e in list(self.retrying.values()) if e is not None),
                None)

    def start_over(self, args: Sequence[Any],
                   vars: Mapping[str, Any]) -> BaseException:
        """Returns the exception that ends the run."""
        self.check_outside("start_over")
        if not (self.run._warm and self.run._warm.drop()):
            self.journal.check()
        if self._has_ended and self._pause is None:
            warn(self.run, "start_over comes after the function has ended, and "
                 "does nothing. Its branch has lost a race, or an await is "
                 "missing.")
            return asyncio.CancelledError()
        self._stop_if_dropped(self._latest)
        if self._pause is not None:  # as in a `finally` at a pause
            self._pause.note_step()
        else:
            self._overlaps.note_action()
            try:
                self._next = next_arguments(self.run, args, vars)
                if (self._open and self._open.rest() and self.run._main
                        and self.run._main() is asyncio.current_task()):
                    return Paused("start_over")  # `end` goes on with it.
                self._decide_start_over()
            except Trouble as why:
                self._stop("start_over", why.error)
            except (RuntimeError, TypeError, ValueError) as why:
                return outcome.final(why)
        if asyncio._get_running_loop():
            self._branches.note_pause(Paused("start_over"))
        return self._stop("start_over").exception()

    def _decide_start_over(self) -> None:
        branches = self._open or OpenBranches(self.run)
        if refusal := branches.refusal() or self.waits.refusal():
            self._stop("start_over", outcome.final(RuntimeError(refusal)))
        else:
            self._stop("start_over", ending={"start_over": self._next})

    def _report_start_over(self) -> None:
        if not self.waits.unawaited:
            self._overlaps.note_start_over()
        if self._dropped:
            warn(self.run, "start_over ends a branch whose step %s is not done."
                 " Await that branch first, or leave its TaskGroup."
                 % self._dropped)
        if self._open_call:
            self.run.log("start_over stops the children of step %s and of any "
                         "other open call, unless they are detached."
                         % self._open_call)

    def is_unwinding(self) -> bool:
        """Tells whether the caller goes on after the pause, as a `finally`
        does."""
        return self._pause is not None and inside.get() is None

    def may_save(self) -> bool:
        """Code that goes on as if a pause were an outcome, as it does behind
        `asyncio.wait`, saves nothing. A `finally` knows that it ends a run."""
        self._saver = (inside.get() or (None, None))[1]
        if self._pause is None or not self.is_unwinding():
            return True
        if sys.exc_info()[1] is None:
            return False
        if "left" not in self._pause.ending:
            self.names.warn_once(
                "run.save is called after a step has ended the run. A finally "
                "runs at each pause, so save within a step there.")
        return True

    def note_old_state(self) -> None:
        if (step := inside.get()) is None:
            self.names.warn_once(
                "run.state is read after run.save, but has only what an "
                "earlier run has saved. Keep the state in a variable.")
        elif self._saver not in (None, step[1]):
            self.names.warn_once(OTHER_STATE)

    def hides_state(self, saver: str | None) -> bool:
        """Tells whether the caller is in another step than `saver`."""
        is_hidden = saver is not None and self.step_name() not in (None, saver)
        if is_hidden:
            self.names.warn_once(OTHER_STATE)
        return is_hidden

    def enforce_pause(self, raised: BaseException | None) -> None:
        """Raises what ends the run, if a step has decided that it ends."""
        if self._pause is not None:
            self._pause.enforce(raised)

    async def _await_retries(self, manner: Manner, raised: BaseException | None
                             ) -> BaseException | None:
        """Returns what counts as raised by a function that has ended while a
        step waits for its retry."""
        if manner.is_async and self._pause is None:
            await asyncio.sleep(0)  # The function may just have cancelled it.
        name = next(iter(self.retrying), None)
        if name is None:
            return raised
        if self._has_returned:
            warn(self.run, "the function has returned while step %s waits for "
                 "its retry or its limits. The step still runs, even if it has "
                 "lost a race, and the workflow ends after it." % name)
        if self._pause is None:
            raised = Paused(name)
        self._put_retries_first(self._stop(name))
        return raised

    def _show(self, name: str, error: Exception) -> None:
        if text := outcome.failed(error).get("traceback"):
            self.run.log("in task %s, step %s has failed:\n%s"
                         % (self.run.id, name, text.rstrip()))

    async def _end_undos(self, manner: Manner,
                         raised: BaseException | None) -> None:
        """Stores what no step has followed. After a pause or a bug, only an
        undo behind its step has work to undo."""
        pause = self._pause
        if pause and not pause.error and self.journal.cancelled_calls:
            self.journal.stop_cancelled(manner)
        if not self.undos:
            return
        is_over = not pause and (raised is None or outcome.gives_up(raised))
        try:
            await self._store_undos(manner, self.undos, only_late=not is_over)
        except Trouble as why:
            error = outcome.final(why.error) if why.is_final else why.error
            if is_over:
                raise error from None
            if pause:
                pause.error = pause.error or error

    async def end(self, manner: Manner, raised: BaseException | None) -> None:
        """Is told that the function has ended. Waits for the steps that are
        under way, and raises what counts instead of the function's outcome."""
        is_dropped = self.run._warm is not None and self.run._warm.drop()
        while self._next and self._open and not (
                self._pause or self.run._reason):
            if rest := self._open.rest():
                await asyncio.wait(rest)
            else:
                self._decide_start_over()
        forgotten = [name for name, made in self._unbegun.items()
                     if _is_unbegun(made)]
        if self.run._reason or isinstance(
                raised, (KeyboardInterrupt, GeneratorExit)):
            return
        self._has_ended = True
        if is_dropped:
            self.enforce_pause(raised)
        self._has_returned = raised is None and self._pause is None
        if self._pause is None:
            self._overlaps.note_action()
        if manner.is_async and self._overlaps.level:
            await asyncio.sleep(0)  # The function may just have cancelled them.
        await self._until(manner, self.is_idle)
        if manner.is_async and self._pause and self._pause.name == "start_over":
            for _ in range(SETTLE_TURNS):  # to hear of the steps that it drops
                await asyncio.sleep(0)
            for name, made in self._unbegun.items():
                if _is_unbegun(made):
                    self._stop(name, _not_awaited(name))
        if self.retrying:
            raised = await self._await_retries(manner, raised)
        self._overlaps.report()
        if self._starts_over():
            self._report_start_over()
        if self._open is not None:
            self._open.report()
        await self._end_undos(manner, raised)
        if "waits" in vars(self):
            await self.waits.report_cancels(manner, self._starts_over())
        for made in self._unbegun.values():
            made.close()
        pause = self._pause
        if (pause and self._starts_over() and not self.replay.has_read_state()
                and (ahead := self.names.work_ahead(self.journal.steps))):
            pause.error = pause.error or outcome.final(Error(
                "start_over would forget step %s, to which this run has not "
                "come, so a loop would repeat past rounds. Start over only "
                "after the stored rounds, and requeue. Or requeue with "
                "--from-step and its name, but only if that step and all later "
                "ones are gone or may run a second time" % ahead,
                "INVALID"))
        if self.journal.steps and not (
                pause and (pause.error or "left" in pause.ending)):
            if self._stored_waits and not isinstance(raised, Exception) and (
                    why := self._stored_waits.disproof()):
                raise why.error
            self.names.note_end(self.journal.steps, self.replay, (
                "start_over" in pause.ending if pause else raised is None))
        if pause and self._open and self._starts_over() and not pause.error:
            try:
                await self.waits.give_back(manner)
            except Trouble as trouble:
                pause.error = trouble.error
        for failure, cause in self.raised:  # for the traceback
            failure.__cause__ = cause
            if pause or not _shows(raised, failure):
                self._show(failure.step, cause)
        for name, error in list(self.retrying.items()):
            if error is not None and pause and error is not pause.error:
                self._show(name, error)
        self.enforce_pause(raised)
        is_own_error = (isinstance(raised, Exception)
                        and not isinstance(raised, StepFailed))
        if is_own_error and (self._races or self.journal.cancels):
            with contextlib.suppress(Trouble):  # Its own error says more.
                await self._lost_races().annul(manner)
        if self._open_call and not self.waits.cancelled_call and (
                raised is None or outcome.gives_up(raised)):
            self.waits.report_stop(self._open_call, self.detached)
        is_again = isinstance(raised, Again) and not isinstance(raised, Paused)
        if raised is None or is_again:
            self.replay.end()
        if is_again and self.journal.steps and not self.journal.is_changed:
            warn(self.run, "%s has only replayed its steps, and raises Again "
                 "once more. Again keeps the steps, so they do not run again. "
                 "To poll, loop with run.sleep, or use run.start_over."
                 % self.run.function)
        if (is_own_error and not self._seen and self.replay.last
                and not self.journal.is_changed
                and self.run.task.get("times_failed")):
            warn(self.run, "this run has only replayed its steps, and fails. "
                 "A retry gets the stored values, so check a value within its "
                 "step. %s--from-step runs a step and all later ones again, "
                 "also those that undo work." % (
                     "" if raised and outcome.gives_up(raised)
                     else "To fail on purpose, raise NoRetry. "))
        if self._overlaps.level and raised is None and not self._open_call:
            warn(self.run, "%s has returned while step %s waits, and ends "
                 "without it. A wait never wins against a run.step that is "
                 "under way." % (self.run.function,
                                 next(iter(self._overlaps.level))))
        if forgotten and raised is None:
            raise _not_awaited(forgotten[0])

    # ---- Within a run.step --------------------------------------------------

    def step_name(self) -> str | None:
        step = inside.get()
        return step[1] if step and step[0] is self else None

    def spend(self, limit: str, cost: int) -> bool:
        """Returns False unless the calling code is a step with that limit."""
        step = inside.get()
        return bool(step and step[0] is self and spend(step[2], limit, cost))

    def emitting_steps(self) -> list[str]:
        """Returns the steps that a value of the calling code may belong to.
        While steps run, only the workflow's own branches emit outside of them.
        A thread or a callback works for a step, whoever has started it."""
        name = self.step_name() or submitter.get()
        working, caller = self._working.copy(), _caller()
        if name is not None and (name in working or not working):
            return [name]
        if name is not None or caller in self._callers:
            is_branch = name is None and caller not in working.values()
        elif isinstance(caller, asyncio.Task):  # Its first step may follow.
            is_branch = (self.run._main and self.run._main()
                         ) not in working.values()
        else:
            is_branch = (own.get() is self.run
                         and not asyncio._get_running_loop())
        return [] if is_branch else list(working)

    def key(self) -> str:
        if (name := self.step_name()) is None:
            raise RuntimeError("only the function of a run.step has a "
                               "step_key. A task, also one that run.call has "
                               "queued, can use current_run().id")
        return step_key(self.run.task, name)

    def current_try(self) -> tuple[int, bool] | None:
        """Returns which try of its step the calling code is, and whether that
        is the last. Outside a step it returns None, unless the caller handles a
        failure, which no retry changes."""
        step, run = inside.get(), self.run
        if step is None or step[0] is not self:
            has_failed = isinstance(sys.exc_info()[1], StepFailed)
            return (run._attempt, True) if has_failed else None
        return try_of(self, step[1], step[2])

    # ---- The waits ----------------------------------------------------------

    @cached_property
    def waits(self) -> Waiting:
        weak = weakref.ref(self)  # A cycle would wait for a collection.
        return Waiting(self.run, self.journal, self._overlaps, lambda: (
            (flow := weak()) is None or flow._has_ended or flow._starts_over()))

    @cached_property
    def _rounds(self) -> StepRounds:
        return StepRounds(self.journal.steps)

    async def sleep(self, detail: str, manner: Manner, name: str) -> None:
        await self.waits.end_of(manner, name, "sleep", detail)

    def wait(self, signals: Sequence[str], own: str | None, deadline: str,
             is_async: bool | None, *, is_any: bool) -> Any:
        for one in signals:
            if not isinstance(one, str):
                raise _wrong_name(one)
        if not _is_name(listed := "|".join(signals)):
            raise _wrong_name(listed)
        wait = Wait(self._wait, signals, listed, own, deadline, is_any)
        return self.begin("signal", wait.given, wait, is_async)

    async def _wait(self, wait: Wait, manner: Manner, name: str) -> Any:
        detail = wait.deadline
        if (detail == "+0" and self.replay.is_at_passed_place()
                and name.partition("#")[0] not in self.journal.steps):
            detail = LONG_AGO
        if wait.widened or wait.is_any or wait.own:
            detail += " any=%s#" % (wait.widened or wait.listed)
        if self._stored_waits is not None:
            self._stored_waits.check(wait, name)
        wait.step = await self.waits.end_of(manner, name, "signal", detail)
        if self._stored_waits is not None:
            self._stored_waits.check_end(wait, name, wait.step)
        return wait.value_of(name, wait.step)

    async def _name_of(self, manner: Manner, wait: Wait, name: str) -> str:
        """Returns the name under which a wait goes on that is not stored."""
        waits = self._stored_waits = self._stored_waits or StoredWaits(
            self.journal.steps, self.names)
        if (found := waits.at_place_of(wait)) and manner.is_async:
            await self._turns_here().take_after(
                {**found.step, "stop": found.step["start"]})
        if (kept := waits.kept_name(wait, found)) is None:
            return name
        self.journal.seen[kept] = self.journal.seen.pop(name)
        self._overlaps.forget(name)
        self._overlaps.begin("signal", kept)
        return kept

    async def _proven(self, waits: StoredWaits, work: Work, manner: Manner,
                      name: str) -> Any:
        status = self.journal.steps.get(name, {}).get("status")
        if status not in ("COMPLETED", "FAILED") and (why := waits.disproof()):
            raise why
        return await work(manner, name)
