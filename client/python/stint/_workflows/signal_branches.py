# SPDX-License-Identifier: MIT
"""Lets start_over wait for a branch that acts on a later signal than its caller
has read, because that signal does not come again.

The caller has computed its arguments already. So the run stores a step HOLD,
which names the caller's last step, and ends. Each replay gives the outcome of
that step only when those branches are done, as if it had taken longer.

The function gets one outcome at a time, so a new step belongs to the branch of
the last outcome."""
from __future__ import annotations

import asyncio
import json
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from .._base.errors import StepFailed
from .failed_gathers import futures_above, goes_on
from .journal import HOLD, Manner, Waits
from .racing_waits import is_raced, warn

if TYPE_CHECKING:
    from .workflow import Work, Workflow

_COUNT = re.compile(r"[#\d]")


class _Branch(NamedTuple):
    root: str = ""  # the wait at which it took its first signal
    last: int = 0  # the number of its last signal
    latest: str = ""  # the wait that took it

    def listens_at(self, wait: str) -> bool:
        """Tells whether the branch is back at its first or its last signal."""
        return _COUNT.sub("", wait) in (_COUNT.sub("", self.root),
                                        _COUNT.sub("", self.latest))


@dataclass
class _Open:
    branch: _Branch
    kind: str
    task: object  # of asyncio, until that is cancelled
    acts: bool  # It is no wait, or one for a further signal with a timeout.
    was_raced: bool = False

    def is_alive(self) -> bool:
        return bool(self.task and goes_on(self.task))

    def is_wanted(self) -> bool:
        """A cancel gives up any step, and a race all but a run.step."""
        if self.task and self.kind != "step" and not self.was_raced:
            self.was_raced = any(map(is_raced, futures_above(self.task)))
        return self.is_alive() and not self.was_raced


class SignalBranches:
    def __init__(self, flow: Workflow) -> None:
        self._run, self._journal = flow.run, flow.journal
        self._current, self._n_signals = _Branch(), 0
        # The waits for signals, and the steps of the branches that have one.
        self._open: dict[str, _Open] = {}
        self._last = ""  # the last outcome, until a step begins
        #: For the name of each wait for a signal, whether it has a timeout.
        self.has_timeout: dict[str, bool] = {}
        #: The steps whose outcomes are held back now.
        self.held: set[str] = set()
        # At start_over: the caller's last step, whether it has to wait, and the
        # waits whose signals may be on their way.
        self._caller: tuple[str, bool, list[str]] = "", False, []

    def begin(self, manner: Manner, kind: str, name: str) -> None:
        self._last = ""
        if self._current.root or kind == "signal":
            task = asyncio.current_task() if manner.is_async else None
            step = self._open[name] = _Open(
                self._current, kind, task, kind != "signal"
                or self.has_timeout.get(name.partition("#")[0], False)
                and not self._current.listens_at(name))
            step.is_wanted()  # Later, its race may be over.

    def cancel(self, name: str) -> None:
        if name in self._open:
            self._open[name].task = None

    def end(self, name: str, *, is_signal: bool = False) -> None:
        step, self._last = self._open.pop(name, None), name
        self._current = step.branch if step else _Branch()
        if is_signal:
            self._n_signals += 1
            self._current = _Branch(self._current.root or name, self._n_signals,
                                    name)

    def _acting(self, after: int) -> str | None:
        """Returns a step that acts on a signal with a higher number."""
        return next((name for name, step in list(self._open.items())
                     if step.branch.last > after and step.acts
                     and step.is_wanted()), None)

    # ---- The run that calls start_over --------------------------------------

    def start_over(self) -> None:
        self._caller = self._last, bool(self._acting(self._current.last)), [
            name for name, step in list(self._open.items())
            if step.kind == "signal" and step.is_alive()]
        # What the caller has begun and given up needs no warning.
        root, last, _ = self._current
        self._open = {name: step for name, step in list(self._open.items())
                      if step.branch.last > last or step.kind != "signal"
                      and (step.branch.root != root or step.is_wanted())}

    async def store_hold(self, manner: Manner) -> bool:
        """Returns True if the caller has to wait. No step is under way."""
        journal, (last, must_wait, waits) = self._journal, self._caller
        late = list(filter(journal.has_signal, waits))
        if not (last and (must_wait or late)) or last in journal.holds and all(
                "result" in journal.steps.get(name, {}) for name in late):
            return False
        await journal.ask(manner, "complete", f"{HOLD}#{journal.n_holds + 1}",
                          "0 seen=0", json.dumps({"result": last}))
        return True

    def report(self) -> str | None:
        """Warns of a step that starting over ends, and returns it."""
        for name, step in list(self._open.items()):
            if step.kind != "signal" or (
                    step.branch.root and not step.was_raced
                    and not step.branch.listens_at(name)):
                warn(self._run, "start_over ends the branch of step %s, which "
                     "still acts on a signal that step %s has taken. That "
                     "signal does not come again. Await the branch first, or "
                     "handle signals in one loop with run.wait_any."
                     % (name, step.branch.root))
                return name
        return None

    # ---- Its replays --------------------------------------------------------

    async def hold(self, flow: Workflow, work: Work, manner: Manner,
                   name: str) -> Any:
        """Gives the outcome of a step that a HOLD names, or raises Waits."""
        try:
            value = await work(manner, name)
        except StepFailed:
            await self._await_branches(flow, manner, name, None)
            raise
        await self._await_branches(flow, manner, name, value)
        return value

    async def _await_branches(self, flow: Workflow, manner: Manner, name: str,
                              value: object) -> None:
        own, turns = self._open.get(name), flow.turns_here()
        after = (0 if own is None else self._n_signals
                 if own.kind == "signal" and value is not None
                 else own.branch.last)
        self.held.add(name)
        try:
            flow.note_rest(name)
            await turns.take_after(self._journal.holds[name])
            while step := self._acting(after):
                if self.held.issuperset(self._journal.seen):
                    self._run.log("start_over waits for step %s, which acts on "
                                  "a signal." % step)
                    raise Waits
                await flow.await_next_end(manner)
                await turns.take_first()
        finally:
            self.held.remove(name)
