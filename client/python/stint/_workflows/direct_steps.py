# SPDX-License-Identifier: MIT
"""The steps of a workflow that is called as a plain function, without a worker.
Steps and children run here and now, once, and nothing is stored."""
from __future__ import annotations

import asyncio
import inspect
import json
from collections.abc import Mapping, Sequence
from typing import Any, NoReturn

from .._base.ids import id_make
from .._runs import outcome
from .._runs.run import Run
from .children.children import Call, Callee, failure, returned
from .journal.journal import Journal, Manner, Step, Trouble
from .methods import Steps
from .steps.blobs import with_handles
from .workflow import Work, Workflow


def _needs_worker(name: str, what: str) -> Trouble:
    return Trouble(RuntimeError(
        "step %s cannot %s in a plain call: queue the task with delay(), "
        "and test it within stint.testing()" % (name, what)))


class _NoWorker:
    def tell_step(self, run: Run, text: str, loop: object) -> bool:
        return False

    def ask_step(self, run: Run, text: str, n: int, *_: object) -> None:
        return None


class _Forgetful(Journal):
    async def complete(self, manner: Manner, name: str, ms: int, result: str,
                       found: dict[str, Any]) -> dict[str, Any]:
        return {"stored": True}

    async def ask(self, manner: Manner, op: str, name: str, detail: str = "",
                  value: str = "", children: Sequence[str] = ()) -> Step:
        if op in ("sleep", "signal"):
            raise _needs_worker(name, "sleep" if op == "sleep" else "wait")
        return {"status": "COMPLETED" if op == "complete" else "FAILED"}


class PlainWorkflow(Workflow):
    def __init__(self, run: Run, is_async: bool) -> None:
        super().__init__(run, _NoWorker())
        self.journal = _Forgetful(run, _NoWorker())
        self._awaits = is_async  # An async program may call a `def`.

    def _stop(self, name: str, error: BaseException | None = None,
              ending: dict[str, Any] | None = None) -> NoReturn:
        """A plain call has no run to end."""
        assert error is not None
        raise error

    def start_over(self, args: Sequence[Any],
                   vars: Mapping[str, Any]) -> NoReturn:
        raise _needs_worker("start_over", "start over").error

    async def _do(self, manner: Manner, kind: str, name: str,
                  work: Work) -> Any:
        self._unbegun.pop(name, None)
        try:
            return await work(manner, name)
        except Trouble as why:
            raise why.error from None


class PlainSteps(Steps):
    async def _call(self, manner: Manner, name: str, callee: Callee,
                    calls: list[Call], is_map: bool, is_set: bool,
                    end: str) -> Any:
        handler = callee.mocked or callee.handler
        if handler is None or handler.collects or handler.public is None:
            raise _needs_worker(name, "call " + callee.name)
        signature, outcomes = callee.signature, []
        step: Step = {"map": is_map}
        for call in [signature.encode(*one) for one in calls]:
            try:
                args, vars = with_handles(
                    signature.decode(*json.loads(json.dumps(call))))
                value = handler.public(*args, **vars)
                if inspect.iscoroutine(value):
                    value = (await value if manner.is_async
                             else asyncio.run(value))
                frame = outcome.done(value, signature.result)
                outcomes.append([json.loads(json.dumps(frame.get("result")))])
            except Exception as e:
                frame = outcome.failed(e)
                step.setdefault("cause", outcome.cause_of(e))
                outcomes.append(failure(id_make(), callee.group, "FAILED",
                                        frame["error"], frame["error_class"]))
        return returned(self._flow, name, callee, list(enumerate(outcomes)),
                        step)
