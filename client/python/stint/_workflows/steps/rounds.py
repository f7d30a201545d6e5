# SPDX-License-Identifier: MIT
"""Steps with one name are told apart by their count. So if a deployment changes
a condition in a loop, a step may get what another round has stored. In a loop
around wait_any, that would drop or repeat the work for a signal, and this
refuses it. A deployment may move steps past a wait_for.
"""
from __future__ import annotations

import math
from collections.abc import Mapping
from contextvars import ContextVar
from typing import NamedTuple

from ..._base.errors import Error
from ..journal.journal import Step, Trouble


class _Position(NamedTuple):
    """What a branch has passed."""
    key: object = None  # of the run
    wait: Step | None = None  # its last wait_any
    before: int = -1  # the highest index of its steps before that wait
    highest: int = -1


_position: ContextVar[_Position | None] = ContextVar(
    "stint.position", default=None)


class StepRounds:
    def __init__(self, steps: Mapping[str, Step]) -> None:
        self._steps, self._key = steps, object()
        # For each wait_any, the indexes of its rounds.
        self._rounds: dict[str, list[int]] = {}
        for name, step in steps.items():
            if step.get("kind") == "signal" and "|" in step.get("signals",
                                                                name):
                given = name.partition("#")[0]
                self._rounds.setdefault(given, []).append(step["index"])

    def check(self, kind: str, name: str) -> None:
        """Is told that the calling branch comes to a step."""
        if not self._rounds:
            return
        at, step = _position.get(), self._steps.get(name)
        if at is None or at.key is not self._key:
            at = _Position(self._key)
        given = name.partition("#")[0]
        if step and given in self._rounds:
            _position.set(at._replace(wait=step, before=at.highest))
        if kind not in ("step", "call"):
            return
        if step:
            _position.set(at._replace(highest=max(at.highest, step["index"])))
        if (wait := at.wait) is None:
            return
        rounds = self._rounds[wait["name"].partition("#")[0]]
        skips = step and (rounds[0] < step["index"] < wait["index"]
                          and 0 < step["stop"] <= (wait["stop"] or math.inf))
        repeats = not step and (given in self._steps
                                and wait["index"] < at.before < rounds[-1])
        if skips or repeats:
            raise Trouble(Error(
                "step %s would %s the work for a signal, because this run does "
                "it in other rounds of the wait %s than are stored. Take back "
                "the changed condition, or let it count only after the next "
                "start_over, and requeue. Steps with their round in their "
                "names allow such a change"
                % (given, "skip" if step else "repeat",
                   wait["name"].partition("#")[0]), "INVALID"), is_final=False)
