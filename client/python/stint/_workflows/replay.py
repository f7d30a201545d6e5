# SPDX-License-Identifier: MIT
"""Makes a replay look like the first run. `Turns` repeats the order in which
the steps have ended, and `Replay` holds back an old progress and an old state.
"""
from __future__ import annotations

import asyncio
import contextlib
import heapq
import itertools
import math
from collections.abc import (AsyncIterator, Awaitable, Callable, Iterator,
                             Mapping)
from typing import Any

from .._base.errors import StepFailed
from .._runs.run import Run
from .journal import Awaiting, Step
from .warn import warn

SETTLE_TURNS = 8  # of the loop, for an outcome to pass through gather and such
_LOOK_S = 0.005
_ENDED = "COMPLETED", "FAILED"
_OPEN = 10**15  # later than any step has ended, in ms


class Turns:
    """Hands the outcomes of steps to the branches of an async workflow one by
    one, in the order in which Redis has stored them. Each branch gets time to
    act before the next outcome comes, so a race of steps has the same winner in
    a replay.

    The line has the outcomes of earlier runs, then those of this run as they
    come, and then the waits that have yet to ask Redis."""

    def __init__(self, loop: asyncio.AbstractEventLoop, is_fresh: bool) -> None:
        """is_fresh: the first outcome need not wait, because no step is
        replayed or the run has only one branch."""
        self.loop, self._is_fresh = loop, is_fresh
        self.manner = Awaiting(is_async=True, loop=loop)
        self._waiting: list[tuple[float, int, int, asyncio.Future[None]]] = []
        # The turns that are put off for as long as their functions return True.
        self._put_off: dict[asyncio.Future[None], Callable[[], bool]] = {}
        self._numbers = itertools.count()
        self._is_giving = False
        self._n_holders = 0
        # The turns that `take_open` has asked for, with `until` and `index`.
        self._open: list[tuple[float, int, asyncio.Future[None]]] = []
        # So many calls look at their children. The turns in _open wait.
        self._n_looking = 0
        self._asking = asyncio.Lock()
        self._n_askers = 0
        self.last: object = None  # the asyncio task that had the last turn

    def is_mine(self) -> bool:
        """Tells whether the caller may go on without waiting for a turn."""
        task = asyncio.current_task(self.loop)
        if self._is_fresh:
            self._is_fresh, self.last = False, task
        return not (self._waiting or self._n_holders) and task is self.last

    async def take_last(self) -> None:
        """Waits until all stored steps have had their turns."""
        if not self.is_mine():
            await self._await(math.inf, next(self._numbers))

    async def give_new(self, work: Awaitable[Any]) -> Any:
        """Returns or raises the outcome of new work in its turn."""
        try:
            value = await work
        except StepFailed:
            await self.take_before_open()
            raise
        if not self.is_mine():
            await self.take_before_open()
        return value

    async def take_after(self, ended: Step,
                         holds: Callable[[], bool] | None = None) -> None:
        """Lets the other tasks go on, and waits for the turn of a step that an
        earlier run has `ended`. While `holds()`, this turn and the later ones
        wait."""
        await self._await(ended["stop"], ended["index"], holds)

    async def take_first(self) -> None:
        """Waits for the next turn, before all outcomes."""
        await self._await(-1, next(self._numbers))

    def skip(self) -> None:
        """Lets the next turn pass, so that others can ask for theirs."""
        heapq.heappush(self._waiting, (-1, next(self._numbers), 0,
                                       self.loop.create_future()))
        self._give_soon()

    async def take_before_open(self) -> None:
        """Waits only until the steps that have ended have had their turns."""
        if not self.is_mine():
            await self._await(_OPEN, next(self._numbers))

    async def take_open(self, until: float, index: int) -> None:
        """Waits for the turn of a WAITING step whose event has the time
        `until`. These follow the steps that have ended, in that order."""
        await self._await(_OPEN + until, index)

    def rival(self) -> tuple[float, int] | None:
        """Returns `until` and `index` of the next turn of `take_open`."""
        while self._open and self._open[0][2].done():
            heapq.heappop(self._open)
        return self._open[0][:2] if self._open else None

    @contextlib.contextmanager
    def looking(self, n: int = 1) -> Iterator[None]:
        """Puts off the turns of `take_open` until the caller knows the time of
        its own event. With -1, it stops doing that meanwhile."""
        self._n_looking += n
        self._give_soon()
        try:
            yield
        finally:
            self._n_looking -= n
            self._give_soon()

    @contextlib.contextmanager
    def held(self) -> Iterator[None]:
        """Lets the caller keep its turn while it asks Redis."""
        self._n_holders += 1
        try:
            yield
        finally:
            self._n_holders -= 1
            self._give_soon()

    @contextlib.asynccontextmanager
    async def one_by_one(self) -> AsyncIterator[None]:
        """Lets a new wait ask for its signal when the function has acted on
        those before it. So the loser of a race is cancelled without one."""
        self._n_askers += 1
        try:
            is_first = self._n_askers == 1
            async with self._asking:
                if not is_first:
                    await self._await(math.inf, next(self._numbers))
                yield
        finally:
            self._n_askers -= 1

    async def _await(self, time: float, index: int,
                     holds: Callable[[], bool] | None = None) -> None:
        turn = self.loop.create_future()
        if holds is not None:
            self._put_off[turn] = holds
        # The steps that were cancelled together have one time and one index.
        heapq.heappush(self._waiting, (time, index, next(self._numbers), turn))
        if _OPEN < time < math.inf:
            heapq.heappush(self._open, (time - _OPEN, index, turn))
        self._give_soon()
        await turn
        self.last = asyncio.current_task()

    def _give_soon(self) -> None:
        if self._waiting and not self._is_giving:
            self._is_giving = True
            self.loop.call_soon(self._give, SETTLE_TURNS)

    def _is_held(self) -> bool:
        return bool(self._n_holders or self._n_looking
                    and _OPEN < self._waiting[0][0] < math.inf)

    def _give(self, delay: int) -> None:
        if delay == 0 and not self._is_held():
            turn = self._waiting[0][-1]
            if turn in self._put_off:
                # Then the function gets time to act on its timer.
                if turn.cancelled() or not self._put_off[turn]():
                    del self._put_off[turn]
                self.loop.call_later(_LOOK_S, self._give, SETTLE_TURNS)
                return
            heapq.heappop(self._waiting)
            if not turn.cancelled():
                turn.set_result(None)
                self.last = None  # It must not overtake the task that wakes.
                delay = SETTLE_TURNS
        self._is_giving = bool(self._waiting) and not self._is_held()
        if self._is_giving:
            self.loop.call_soon(self._give, max(delay - 1, 0))


def _last_of(steps: Mapping[str, Step]) -> str:
    """Returns the name of the step that earlier runs have dealt with last."""
    return max(((step["stop"] or step["start"], step["index"], name)
                for name, step in steps.items()
                if step.get("kind", "part") != "part"), default=(0, 0, ""))[2]


class Replay:
    """Keeps a replay from reporting an old progress, and from saving an old
    state.

    Code that stands before a stored step has run before. So while a run
    replays, the last progress and state of its code between steps are held
    back. They are dropped if a stored step follows, and sent if the function
    returns, or begins a new step behind the place where it has stopped. A
    function that has read its state goes on from there, so its saves count."""

    def __init__(self, run: Run, is_in_step: Callable[[], bool]) -> None:
        self._run, self._is_in_step = run, is_in_step
        self.goes_on = bool(run.task.get("workflow", {}).get("steps"))
        self._held: dict[str, dict[str, Any]] = {}  # frames, by their type
        #: The step that earlier runs have dealt with last.
        self.last: str | None = None
        self._ahead: set[str] = set()  # ended steps that have had no turn
        self._is_past = False  # It has come to `last`, or to an open step.
        self._repeated: str | None = None  # a new step that has run twice
        self._has_noted_state = self._has_noted_pass = False
        self._has_saved = False  # outside a step
        self._delayed: set[str] = set()  # warnings, since the last step

    def holds(self, frame: dict[str, Any]) -> bool:
        """Takes a frame "progress" or "save", unless it is certainly new."""
        is_built_on = frame["type"] == "save" and self.has_read_state()
        self._has_saved |= frame["type"] == "save" and not self._is_in_step()
        if not self.goes_on or self._is_in_step() or is_built_on:
            self._held.pop(frame["type"], None)
            return False
        self._held[frame["type"]] = frame
        return True

    def note_effect(self, warning: str) -> None:
        if self.goes_on and not self._is_in_step():
            self._delayed.add(warning)

    def note_step(self, name: str, steps: Mapping[str, Step]) -> None:
        """Is told that a step has its turn."""
        if self.last is None:
            self.last = _last_of(steps)
            self._is_past = not self.last
            self._ahead = {one for one, step in steps.items()
                           if step.get("kind", "part") != "part"
                           and step["status"] in _ENDED}
        if name in steps and self._repeated:
            warn(self._run, "step %s is new, and runs once for each round that "
                 "its loop has passed. To spare the workflows under way, "
                 "deploy the function under another name." % self._repeated)
            self._repeated = None
        if name in steps:
            self._ahead.discard(name)
            if name == self.last or steps[name]["status"] not in _ENDED:
                self._is_past = True
            if self._has_saved:
                self._note_old_save()
            self._held.clear()
            while self._delayed:
                warn(self._run, self._delayed.pop())
        elif not self._is_past:
            self._note_pass(name, steps[self.last])
            if name.endswith("#2") and name[:-2] not in steps:
                self._repeated = name[:-2]
        if self.has_read_state():  # It may skip stored steps on purpose.
            is_over = self._is_past or name not in steps
        else:
            is_over = self._is_past and not (self._ahead and name in steps)
        if is_over:
            self.end()

    def _note_pass(self, name: str, last: Step) -> None:
        if (self._run.task.get("times_failed") and not self._has_noted_pass
                and (last["kind"], last["status"]) == ("step", "COMPLETED")):
            self._has_noted_pass = True
            warn(self._run,
                 "step %s begins, although this run has not come to step %s, "
                 "which ran last. If that step has undone work after an error "
                 "outside the steps, the workflow now relies on that work. "
                 "Undo work only after StepFailed." % (name, self.last))

    def is_at_passed_place(self) -> bool:
        """Call it when the stored outcomes have had their turns."""
        return bool(self._ahead) and not (self._is_past
                                          or self.has_read_state())

    def has_read_state(self) -> bool:
        return self._run._has_read_state

    def _note_old_save(self) -> None:
        if not self._has_noted_state and self.has_read_state():
            self._has_noted_state = True
            warn(self._run,
                 "this replay has read run.state, and then repeats code that "
                 "has saved. The state has those changes already, so they may "
                 "count twice. Build the state from the arguments and the "
                 "steps alone.")

    def end(self) -> None:
        self.goes_on = False
        self._delayed.clear()
        while self._held:
            frame = self._held.popitem()[1]
            self._run._n_unawaited += frame["type"] == "save"
            self._run._send(self._run, frame)
