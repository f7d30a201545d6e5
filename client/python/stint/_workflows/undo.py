# SPDX-License-Identifier: MIT
"""Stores what run.undo is given, and does the runs of a workflow that undoes
its work. Such a run does not call the function of the workflow. Redis decides
when that is due (lua/features/workflows/undo.lua)."""
from __future__ import annotations

import asyncio
import collections
from collections.abc import Callable, Generator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from .._base import json as _json
from .._base.errors import Error, Refused, StepFailed
from .._connection import testing_switch
from .._functions.registry import Handler, handlers
from .._functions.typed_values import Codec
from .._runs.run import Run
from .children.children import Callee
from .journal.journal import (AWAITING, BLOCKING, Leaves, Manner, Step, Trouble,
                              Waits, finish)
from .pause import Paused
from .steps import blobs
from .steps.names import counted
from .steps.work import do_step
from .undo_pairs import OWED, Pairs, step_of
from .values.step_values import codec_at, decoded
from .warn import refusal, warn

if TYPE_CHECKING:
    from .workflow import Workflow

_UNDO = "#undo"  # follows the name of an undo, with its count
_RUN = "run#undo"  # the part by which a run says that it undoes


class Noted:
    """What run.undo returns, so that an `async def` may await it."""

    def __await__(self) -> Generator[None]:
        yield from ()


class Undos:
    """The undos of one run. Each is stored before the next step begins."""

    def __init__(self, flow: Workflow) -> None:
        self._flow = flow
        self._counts: collections.Counter[str] = collections.Counter()
        self._pairs = Pairs()
        if flow.run._warm is not None:
            flow.run._warm.on_steps.append(self._pairs.catch_up)
        #: The name of each undo with its count, and its JSON.
        self.unstored: collections.deque[tuple[str, str]] = collections.deque()
        #: The last of those that has come after a step with its name.
        self.late: str | None = None
        self._has_late = False  # among the stored ones

    def add(self, given: str, task: Any, args: Sequence[Any],
            vars: Mapping[str, Any]) -> None:
        try:
            if not (isinstance(task, str) or hasattr(task, "options")
                    or testing_switch.active and callable(task)):
                raise TypeError("an undo is a function under @task, or the "
                                "name of one, and takes no options()")
            callee = Callee(task)
            data = callee.signature.encode(*blobs.with_tags((args, vars)))
        except (Refused, TypeError, ValueError) as why:
            raise refusal(why) from None
        self._counts[given] += 1
        name = counted(given, self._counts[given])
        if callee.mocked and testing_switch.active:
            testing_switch.active._mocked_children[
                self._flow.run.id + name] = callee.mocked
        pair = self._pairs.next(given, self._flow.names.counts.get(given, 0))
        self.unstored.append((name, _json.dumps(
            {"function": callee.name, "args": data[0], "vars": data[1],
             **pair})))
        if "after" in pair:
            self.late = name

    def _has_given(self, name: str) -> bool:
        given, _, count = name.partition("#")
        return self._counts[given] >= int(count or 1)

    async def store_next(self, manner: Manner) -> None:
        """Stores only one, since their order counts. Raises Trouble."""
        journal, (name, text) = self._flow.journal, self.unstored[0]
        stored, undo = journal.steps.get(name + OWED), _json.loads(text)
        self._pairs.check(name, stored, undo)
        if stored is None:
            self._pairs.check_name(name, undo, journal.steps, self._flow.names,
                                   self._has_given)
            await journal.ask(manner, "part", name + OWED, "", text)
        if "after" in undo and not (stored or self._has_late):
            warn(self._flow.run,
                 "the undo %s comes after a step with its name. So it has no "
                 "undone_value, and a stop within that step can miss it. Call "
                 "run.undo first, under the same name." % name)
        self._has_late |= "after" in undo
        self.unstored.popleft()
        if self.late == name:
            self.late = None


def is_undoing(run: Run) -> bool:
    return "undoing" in run.task.get("workflow", ())


def _value_of(flow: Workflow, name: str, step: Step) -> Any:
    """Returns the value of a COMPLETED step of any kind."""
    if "blob" in step:
        return blobs.of_step(flow.run, name, step)
    if step["kind"] != "call":
        codec = codec_at(step["typed"]) if "typed" in step else Codec()
        try:
            return decoded(flow, codec, name, step.get("result"), step)
        except Trouble as why:
            raise why.error from None
    if not step.get("parts"):
        return step["result"]
    results = [one[0] for k in range(step["parts"]) for one in
               flow.journal.steps["%s#results%d" % (name, k)]["outcomes"]]
    return results if step.get("map") else results[0]


def _undone(flow: Workflow, name: str, undo: Step, wants_value: bool) -> Any:
    """Returns undone_value or undone_status."""
    name = step_of(name, undo, flow.journal.steps)
    step = flow.journal.steps.get(name, {})
    if wants_value:
        return (_value_of(flow, name, step)
                if step.get("status") == "COMPLETED" else None)
    return (step["status"].replace("RETRYING", "FAILED") if step.get("stop")
            else None)


class _Undoing:
    def __init__(self, run: Run) -> None:
        self._flow: Workflow = run._steps._flow
        self._run, self._journal = run, self._flow.journal
        self._name = _RUN  # the step at which the run stands

    def _owed(self) -> list[tuple[str, Step]]:
        """Returns the undos that have yet to complete, the newest first."""
        steps = self._journal.steps
        all_ = [(name.removesuffix(OWED), step)
                for name, step in steps.items() if name.endswith(OWED)]
        return [(name, undo) for name, undo in reversed(all_)
                if steps.get(name + _UNDO, {}).get("status") != "COMPLETED"]

    def _handler(self, name: str, undo: Step) -> Handler | None:
        mocks = getattr(testing_switch.active, "_mocked_children", {})
        handler = mocks.get(self._run.id + name, handlers.get(undo["function"]))
        return handler if handler and not handler.collects else None

    def has_async(self) -> bool:
        return any(getattr(self._handler(*one), "is_async", False)
                   for one in self._owed())

    async def load(self, manner: Manner) -> None:
        await self._journal.ask(manner, "part", _RUN)
        await self._journal.load(manner)

    async def _undo(self, manner: Manner, name: str, undo: Step) -> None:
        flow, journal = self._flow, self._journal
        if (handler := self._handler(name, undo)) is None:
            await journal.ask(manner, "part", _RUN, "lacks=" + undo["function"])
            raise Trouble(Error("the undo of step %s waits for a worker with "
                                "the function %s" % (name, undo["function"]),
                                "NOTFOUND"))
        args, vars = blobs.with_handles(
            handler.signature.decode(undo["args"], undo["vars"]))
        fn: Callable[..., Any] = handler.public or handler.fn
        if manner.is_async and not handler.is_async:
            fn, args = asyncio.to_thread, [fn, *args]
        self._run._undone = partial(_undone, flow, name, undo)
        self._name = name + _UNDO
        journal.seen[self._name] = 0
        try:
            await do_step(flow, fn, args, vars, manner, self._name)
        finally:
            del journal.seen[self._name]
            if self._name in journal.open:
                journal.abandon(self._name)

    async def undo_all(self, manner: Manner) -> None:
        for name, undo in self._owed():
            await self._undo(manner, name, undo)

    async def ending(self, work: Callable[[Manner], Any],
                     manner: Manner) -> None:
        """Ends the run if the work raises. No hook can catch that."""
        flow, error, ending = self._flow, None, None
        try:
            return await work(manner)  # type: ignore[no-any-return]
        except Waits:
            error = flow.retrying[self._name]
        except Leaves:
            ending = {"left": True}
        except Trouble as why:
            error = why.error
        except (Refused, StepFailed) as why:
            error = why
            why.__cause__ = flow.raised[-1][1] if flow.raised else None
        flow._stop(self._name, error, ending).enforce(Paused(self._name))


async def undo_async(run: Run) -> None:
    """Does a run that undoes, for an `async def`."""
    undoing = _Undoing(run)
    await undoing.ending(undoing.load, AWAITING)
    await undoing.ending(undoing.undo_all, AWAITING)


def undo_blocking(run: Run, wait: Callable[[Any], None]) -> None:
    """The same for a `def`. `wait` runs a coroutine on the event loop."""
    undoing = _Undoing(run)
    finish(undoing.ending(undoing.load, BLOCKING))
    if undoing.has_async():
        wait(undoing.ending(undoing.undo_all, AWAITING))
    else:
        finish(undoing.ending(undoing.undo_all, BLOCKING))
