# SPDX-License-Identifier: MIT
"""Decides which step an undo belongs to, and refuses a replay that gives undos
in other rounds of a loop than are stored (worker/PROTOCOL.md, Undo)."""
from __future__ import annotations

from collections.abc import Mapping

from .._base.errors import Error
from .._runs.outcome import final
from .journal.journal import Step, Trouble
from .steps.names import counted

_NAMES_SHOWN = 5


def _call_of(undo: Step) -> list[object]:
    return [undo.get(member) for member in ("function", "args", "vars")]


def _is_in_its_round(stored: Step, new: Step) -> bool:
    """A deployment may move an undo from behind its step to before it."""
    if "after" in stored:
        return stored["after"] in (new.get("after"), new.get("of"),
                                   new.get("after", -2) + 1)
    return "of" not in stored or stored["of"] == new.get("of")


class Pairs:
    """Pairs the undos of one run with their steps."""

    def __init__(self) -> None:
        # For each name, the count of the last step that has an undo. None: a
        # step came before the first undo. The calls "step, undo, step" are the
        # same whether that undo follows its step, or the first round has none.
        self._last: dict[str, int | None] = {}
        # For each name, the stored calls in whose place this run has others.
        self._replaced: dict[str, list[list[object]]] = {}

    def next(self, given: str, n_begun: int) -> dict[str, int]:
        """Returns the member `of` or `after` for a new undo. n_begun: how many
        steps with its name the run has come to."""
        last = self._last.get(given, None if n_begun else 0)
        of = None if last is None else max(last, n_begun) + 1
        self._last[given] = of
        return {"after": n_begun} if of is None else {"of": of}

    def check(self, name: str, stored: Step | None, new: Step) -> None:
        """Raises Trouble if one round would be undone twice, or never."""
        given, call = name.partition("#")[0], _call_of(new)
        if stored is None:
            fits = call not in self._replaced.get(given, ())
        elif call == _call_of(stored):
            fits = stored.get("of") == new.get("of") or not (
                "of" in stored and "of" in new)
        else:
            fits = _is_in_its_round(stored, new)
            self._replaced.setdefault(given, []).append(_call_of(stored))
        if not fits:
            raise Trouble(Error(
                "this run gives the undo %s in other rounds of its loop than "
                "are stored, so one round would be undone twice, or never. "
                "Take back the changed condition, and requeue. Undos with "
                "their item in their names allow such a change" % given,
                "INVALID"))


def step_of(name: str, undo: Step, steps: Mapping[str, Step]) -> str:
    """Returns the name of the step that a stored undo belongs to, or raises."""
    given = name.partition("#")[0]
    if "after" not in undo:  # Without `of`, it has the count of its step.
        return counted(given, undo["of"]) if "of" in undo else name
    names = [one for n in range(1, _NAMES_SHOWN + 2)
             if (one := counted(given, n)) in steps]
    names[_NAMES_SHOWN:] = ["..."] * (len(names) > _NAMES_SHOWN)
    raise final(RuntimeError(
        "the undo %s has no undone_value or undone_status, because a step with "
        "its name came before the first such undo. Let its function use its "
        "arguments, and requeue. For new workflows, call run.undo first, with "
        "the item in the name. The stored steps are: %s"
        % (name, ", ".join(names))))
