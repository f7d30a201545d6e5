# SPDX-License-Identifier: MIT
"""Holds the sessions of one run (worker/PROTOCOL.md, Sessions). A store stays
here until the run completes, so a replay has to come to it again."""
from __future__ import annotations

import asyncio
import contextlib
import itertools
import json
from typing import Any, NoReturn

from .._base import json as _json
from .._base.errors import Error
from .._control.state_and_signals import session_text
from .._functions.untyped_values import without_models
from .._runs import outcome
from .._runs.outcome import Frame
from .._runs.run import Cancelled, Run
from .._workflows.journal.journal import Box, Manner, deliver

FIRST_N = 10**15  # of the frames that load. Those of the journal stay below.


class RunSessions:
    def __init__(self, run: Run) -> None:
        self._run = run
        self._loaded: dict[str, str] = {}  # the JSON of each, by its name
        self._stored: dict[str, str] = {}
        self._numbers = itertools.count(FIRST_N)
        self._asked: dict[int, Box] = {}
        self._fault: Exception | None = None

    def _fail(self, error: Exception) -> NoReturn:
        """Fails the run, whatever the function catches. That is no failure of a
        step, which would let a workflow undo its work."""
        self._fault = self._fault or error
        if self._run._flow is not None:
            raise self._run._flow._stop("session", error).exception()
        raise error

    def _check(self, name: str) -> None:
        if not self._run._has_steps:
            raise outcome.final(RuntimeError(
                f"the session {name} needs a queued task, without collect. In "
                "a test, queue the task within stint.testing()"))
        if not self._run._has_sessions:
            self._fail(outcome.unrun(RuntimeError(
                f"the session {name} needs a worker of 0.6")))

    async def _ask(self, manner: Manner, name: str) -> Frame:
        run, n = self._run, next(self._numbers)
        box: Any = self._asked.setdefault(n, manner.box())
        try:
            run._send(run, {"type": "step", "n": n, "op": "session",
                            "name": name})
            answer: Frame | None = None
            if not (run._reason or run._is_over):
                with (run._flow.turn_kept() if run._flow and manner.is_async
                      else contextlib.nullcontext()):
                    answer = await box if manner.is_async else box.get()
        finally:
            del self._asked[n]
        if answer is None:
            raise Cancelled(run._reason or "stopped")
        return answer

    async def load(self, manner: Manner, name: str) -> Any:
        self._check(name)
        if name not in self._stored and name not in self._loaded:
            answer = await self._ask(manner, name)
            if "code" in answer:
                error = Error(answer["error"], answer["code"])
                self._fail(outcome.final(error) if answer["code"] in (
                    "INVALID", "STATE") else error)
            self._loaded[name] = _json.dumps(answer.get("result"))
        return json.loads(self._stored.get(name) or self._loaded[name])

    def store(self, name: str, value: Any) -> None:
        self._check(name)
        flow = self._run._flow
        # A thread may work for a step without having its context.
        if flow and (flow.step_name() or not asyncio._get_running_loop()
                     and flow.emitting_steps()):
            self._fail(outcome.final(RuntimeError(
                f"the session {name} cannot be stored within a step, because a "
                "replay skips the step. Return the value, and store it then")))
        try:
            self._stored[name] = session_text(name, without_models(value))
        except Error as why:
            self._fail(outcome.final(why))

    def hear(self, answer: Frame) -> None:
        if box := self._asked.get(answer["n"]):
            deliver([(box, answer)])

    def may_stay_warm(self) -> bool:
        return not (self._fault or self._asked)

    def hang_up(self) -> None:
        deliver([(box, None) for box in list(self._asked.values())])

    def end(self, last: Frame) -> Frame:
        """Sends the stores if the run completes. Returns its last frame."""
        fault = self._fault
        if not fault and self._stored and last["type"] == "again" and (
                "start_over" in last or "workflow" not in last):
            fault = outcome.final(RuntimeError(
                f"the session {next(iter(self._stored))} is stored before "
                f"{'start_over' if 'start_over' in last else 'Again'}, which "
                "would lose the value. Store it in the run that returns"))
        if fault:
            return outcome.failed(fault) | (
                {"lingers": True} if "lingers" in last else {})
        if last["type"] == "done":
            for name, text in self._stored.items():
                self._run._send(self._run, {"type": "store", "name": name,
                                            "value": json.loads(text)})
        return last


def sessions_of(run: Run) -> RunSessions:
    found: RunSessions = run._sessions or vars(run).setdefault(
        "_sessions", RunSessions(run))
    return found
