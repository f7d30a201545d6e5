# SPDX-License-Identifier: MIT
"""Names the runs of an agent within a task: NAME, NAME:2 and so on. A replay
gives each run the stored run with the same prompt, and else goes by the order
of start. It fails if that order is chance.

Each step of a run stores its `Note` as the member `agent`. Workflows under way
know their steps by these names and notes, so neither may change."""
from __future__ import annotations

import asyncio
import hashlib
import itertools
import math
import re
import time
import weakref
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from .._base.errors import Error
from .._base.generated import STEP_NAME_BYTES_MAX
from .._runs import detours, outcome
from .._runs.run import Run
from .._workflows.branches.outside_awaits import PATIENCE_S, POLL_S
from .._workflows.journal.journal import AWAITING, Step
from .._workflows.workflow import Workflow

Task = asyncio.Task[Any]

_KEPT = STEP_NAME_BYTES_MAX - 17  # of a name, before its digest
_RACE = ("branches run the agent %s, and await something that is no step. "
         "Their prompts do not tell their stored runs apart, so one could get "
         "another's answer. Await only steps, or run each in a child task")
_MIXED_UP = ("a run of the agent %s has got the stored answer of another run, "
             "because their prompts or their order have changed. Let a step "
             "make what varies in a prompt, such as the time")


def _plain(name: str) -> str:
    return re.sub(r"[^\w.:-]", "_", name, flags=re.ASCII)


def fitted(name: str) -> str:
    """Returns a valid name for a step. A model chooses a part of `name`."""
    if _plain(name) == name and len(name) <= STEP_NAME_BYTES_MAX:
        return name
    digest = hashlib.sha256(name.encode(errors="replace")).hexdigest()[:16]
    return "%s-%s" % (_plain(name)[:_KEPT], digest)


class Note(NamedTuple):
    agent: str
    number: int
    prompt: str  # a digest, or "" if it is known to change between replays
    after: str  # the name of the previous run of any agent in its branch

    @property
    def name(self) -> str:
        return (self.agent if self.number == 1
                else "%s:%d" % (self.agent, self.number))


@dataclass(eq=False)
class _Start:
    """A run that has started in this replay."""
    branch: Task
    prompt: str
    after: str
    n_begun: int  # steps before it
    way: detours.Way
    #: While it waits: the branches that will come in their usual order.
    punctual: set[Task] = field(default_factory=set)
    note: Note | None = None

    def races(self, other: _Start) -> bool:
        """Tells whether something that is no step has decided their order."""
        return (detours.lags(self.way, other.way)
                or detours.lags(other.way, self.way))


def _is_of_old_release(agent: str, step: Step) -> bool:
    """Tells whether it is a call of the agent's model that 0.5.0 has stored.
    The worker stores a timeout, and so that has no note either."""
    name = step["name"]
    return bool(
        name.startswith(_plain(agent)[:_KEPT])
        and (step["status"] == "COMPLETED" or "cause" in step)
        and (re.fullmatch(r"(:\d+)?\.model(-\w{16})?", name[len(agent):])
             or len(name) == STEP_NAME_BYTES_MAX and name[_KEPT] == "-"))


class AgentRuns:
    """The runs of all agents within one run of a task."""

    def __init__(self, run: Run) -> None:
        self.flow: Workflow = run._steps._flow
        self.stored: dict[str, dict[int, Note]] = {}
        self.unnoted: list[Step] = []
        #: The tasks that wait here, and those that have outlasted such a wait.
        self.ignored: weakref.WeakSet[Task] = weakref.WeakSet()
        self._agents: dict[str, _Agent] = {}
        self._latest: weakref.WeakKeyDictionary[Task, str] = (
            weakref.WeakKeyDictionary())
        self._read(list(self.flow.journal.steps.values()))
        if run._warm is not None:
            run._warm.on_steps.append(self._read)

    def _read(self, steps: list[Step]) -> bool:
        """Returns False if the runs that have started do not fit the steps."""
        for step in steps:
            if "agent" in step:
                note = Note(*step["agent"])
                self.stored.setdefault(note.agent, {})[note.number] = note
                if (own := self._agents.get(note.agent)) and not own.add(note):
                    return False
            elif step.get("kind") == "step":
                self.unnoted.append(step)
                if any(_is_of_old_release(one, step) for one in self._agents):
                    return False
        return True

    @classmethod
    async def of(cls, run: Run) -> AgentRuns:
        await run._steps._flow._load(AWAITING)
        runs: AgentRuns = vars(run).get("_agent_runs") or vars(run).setdefault(
            "_agent_runs", cls(run))
        return runs

    async def start(self, agent: str, prompt: str, branch: Task,
                    is_beside: Callable[[Task], bool]) -> Note:
        """Returns the note of a run that `branch` starts. `is_beside` tells
        whether a task runs the code around the agent, and not an agent's."""
        own = self._agents.get(agent) or self._agents.setdefault(
            agent, _Agent(self, agent))
        is_branch = weakref.ref(branch) in self.flow.run._started
        note = await own.start(_Start(
            branch, prompt, self._latest.get(branch, "") if is_branch else "",
            self.flow.names.n_begun, detours.way_of(branch)), is_beside)
        self._latest[branch] = note.name
        return note


class _Agent:
    def __init__(self, runs: AgentRuns, name: str) -> None:
        self._runs, self._flow, self._name = runs, runs.flow, name
        is_old = any(_is_of_old_release(name, one) for one in runs.unnoted)
        #: The stored runs that no run has taken yet, in their order.
        self._free = {} if is_old else dict(sorted(
            runs.stored.get(name, {}).items()))
        self._taken: dict[int, Note] = {}
        self._first_untaken = 1
        #: The runs that have taken stored ones, by the stored prompts.
        self._takers: dict[str, list[_Start]] = {}
        self._changing: set[str] = set()  # prompts that were others before
        self._waiting: list[_Start] = []

    async def start(self, new: _Start, is_beside: Callable[[Task], bool]
                    ) -> Note:
        alike = self._alike(new)
        self._check_takers(new, alike)
        if len(alike) == 1 or not self._free:
            return self._take(new)
        branches = {one for one in self._flow._branches.tasks()
                    if one not in self._runs.ignored and is_beside(one)}
        late = {one for one in branches
                if one in detours.made or detours.is_away(one)
                or detours.lags(detours.way_of(one), new.way)}
        if not (late or self._waiting):
            return self._take(new)
        new.punctual = branches - late
        return await self._after_others(new, late)

    def add(self, note: Note) -> bool:
        """Is told of a run that another process has stored. Returns False if
        this one has given its number to another run."""
        if note.number in self._taken:
            return self._taken[note.number] == note
        self._free = dict(sorted((self._free | {note.number: note}).items()))
        return True

    def _alike(self, start: _Start) -> list[Note]:
        return [one for one in self._free.values()
                if one.prompt == start.prompt]

    def _refusal(self, why: str) -> BaseException:
        """It ends the run, so that no handler goes on with a wrong answer."""
        error = outcome.final(Error(why % self._name, "INVALID"))
        return self._flow._stop(self._name, error).exception()

    def _check_takers(self, new: _Start, alike: list[Note]) -> None:
        """Raises if an earlier run may have taken the stored run of `new`."""
        for taker in self._takers.get(new.prompt, ()):
            if taker.prompt != new.prompt:
                if not alike:
                    raise self._refusal(_MIXED_UP)
            elif (taker.branch is not new.branch and new.races(taker)
                  and any(one.n_begun <= taker.n_begun for one, _
                          in detours.own_part(new.way, taker.way))):
                raise self._refusal(_RACE)

    async def _after_others(self, new: _Start, late: set[Task]) -> Note:
        """Lets the other branches take their own stored runs first."""
        ignored, branches = self._runs.ignored, self._flow._branches
        if task := asyncio.current_task():
            ignored.add(task)
        until = time.monotonic() + min(
            PATIENCE_S, (self._flow.run.time_left() or math.inf) / 2)
        self._waiting.append(new)
        try:
            while new.note is None:
                await asyncio.sleep(POLL_S)
                busy = branches.outside_beside(ignored) if self._free else ()
                if new.note is None and (not busy or time.monotonic() > until):
                    ignored.update(busy)  # They may be services.
                    self._end_waits(late)
        finally:
            if new in self._waiting:
                self._waiting.remove(new)
        return new.note

    def _end_waits(self, late: set[Task]) -> None:
        """Serves those with stored prompts first. Their branches may have
        further stored runs, so the others then go on waiting."""
        known = [one for one in self._waiting if self._alike(one)]
        if known:
            pairs = [(first, second) for first, second
                     in itertools.combinations(known, 2)
                     if first.prompt == second.prompt]
        else:
            takers = [one for one in self._waiting
                      if self._next_for(one) in self._free]
            pairs = list(itertools.combinations(takers, 2))
            # A branch behind a semaphore cannot come to its stored run.
            if any(detours.lags(one.way, detours.way_of(other))
                   for other in filter(detours.is_locked_out, late)
                   for one in takers):
                raise self._refusal(_RACE)
        if any(first.races(second) or second.branch not in first.punctual
               for first, second in pairs):
            raise self._refusal(_RACE)
        for one in known or self._waiting.copy():
            if not known or self._alike(one):
                self._waiting.remove(one)
                self._take(one)

    def _next_for(self, start: _Start) -> int:
        """Returns the number that the order gives a run. A stored run that has
        followed another one in its branch stays with that branch."""
        if start.after:
            for one in self._free.values():
                if one.after == start.after:
                    return one.number
        while self._first_untaken in self._taken:
            self._first_untaken += 1
        return next(n for n in itertools.count(self._first_untaken)
                    if n not in self._taken and (
                        n not in self._free
                        or self._free[n].after == start.after))

    def _take(self, start: _Start) -> Note:
        alike = self._alike(start)
        number = (min(alike, key=lambda one: one.after != start.after).number
                  if alike else self._next_for(start))
        start.punctual = set()
        if (note := self._free.pop(number, None)) is None:
            # An earlier round of a loop would take it, if both have the date.
            note = Note(self._name, number, "" if start.prompt in self._changing
                        else start.prompt, start.after)
        else:
            if not alike:
                if any(one.note and one.note.number > number
                       for one in self._takers.get(start.prompt, ())):
                    raise self._refusal(_MIXED_UP)
                self._changing.add(start.prompt)
            self._takers.setdefault(note.prompt, []).append(start)
        start.note = self._taken[number] = note
        return note
