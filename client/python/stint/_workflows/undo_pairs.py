# SPDX-License-Identifier: MIT
"""Decides which step an undo belongs to, and refuses a replay that gives undos
in other rounds or under other names than are stored
(worker/PROTOCOL.md, Undo)."""
from __future__ import annotations

from collections.abc import Callable, Mapping

from .._base.errors import Error
from .._runs.outcome import final
from .journal.journal import Step, Trouble
from .steps.names import StepNames, counted

OWED = "#owed"  # follows the name of an undo, with its count
_NAMES_SHOWN = 5


def _call_of(undo: Step) -> list[object]:
    return [undo.get(member) for member in ("function", "args", "vars")]


def _own_step(name: str, undo: Step) -> str:
    """Returns the step before a late undo, and else the one that it belongs to.
    Without `of` and `after`, an undo has the count of its step."""
    count = undo.get("of") or undo.get("after")
    return counted(name.partition("#")[0], count) if count else name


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
        # For each name, the `of` of the last undo that has found no earlier one
        # still without its step.
        self._since: dict[str, int] = {}
        # The stored undos that this run has not given, once it has a new one.
        self._missing: dict[str, Step] | None = None
        # For each name, the stored calls in whose place this run has others.
        self._replaced: dict[str, list[list[object]]] = {}

    def next(self, given: str, n_begun: int) -> dict[str, int]:
        """Returns the members that place a new undo. n_begun: how many steps
        with its name the run has come to."""
        last = self._last.get(given, None if n_begun else 0)
        if last is None:
            self._last[given] = None
            return {"after": n_begun}
        of = self._last[given] = max(last, n_begun) + 1
        if last > n_begun:
            return {"of": of, "since": self._since[given]}
        self._since[given] = of
        return {"of": of}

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
                "Take back the changed condition, and requeue. Guard such a "
                "change with run.patched" % given, "INVALID"))

    def catch_up(self, _: object) -> bool:
        """Is told that other processes have stored steps, and perhaps undos."""
        self._missing = None
        return True

    def check_name(self, name: str, new: Step, steps: Mapping[str, Step],
                   names: StepNames, has_given: Callable[[str], bool]) -> None:
        """Raises Trouble if an undo that is not stored only renames one that
        is. Undos of different steps may well have the same call."""
        if self._missing is None:
            self._missing = {one.removesuffix(OWED): undo for one, undo
                             in steps.items() if one.endswith(OWED)}
        self._missing = {one: undo for one, undo in self._missing.items()
                         if not has_given(one)}
        own = _own_step(name, new)
        if names.has_begun(own) and own not in steps:  # It has new work.
            return
        for old, undo in self._missing.items():
            step = _own_step(old, undo)
            is_ahead = step in steps and not names.has_begun(step)
            if not is_ahead and _call_of(undo) == _call_of(new):
                raise Trouble(Error(
                    "the undo %s is stored as %s, so it would run twice. Take "
                    "back its new name, and requeue. Guard such a change with "
                    "run.patched" % (name, old), "INVALID"))


def _doubt(name: str, undo: Step, steps: Mapping[str, Step]) -> str | None:
    """Returns why an undo may belong to another step than `of` says. Undos that
    have waited for their steps together need as many steps, or none."""
    if "after" in undo:
        return "a step with its name came before the first such undo"
    if "of" not in undo:
        return None
    first, last = undo.get("since") or undo["of"], undo
    given, _, digits = name.partition("#")
    count = int(digits or 1)
    while (later := steps.get(counted(given, count + 1) + OWED, {})
           ).get("since") == first:
        count, last = count + 1, later
    if counted(given, last["of"]) not in steps and any(
            counted(given, n) in steps for n in range(first, last["of"])):
        return "its name has more undos than steps"
    return None


def step_of(name: str, undo: Step, steps: Mapping[str, Step]) -> str:
    """Returns the name of the step that a stored undo belongs to, or raises."""
    given = name.partition("#")[0]
    if (doubt := _doubt(name, undo, steps)) is None:
        return _own_step(name, undo)
    names = [one for n in range(1, _NAMES_SHOWN + 2)
             if (one := counted(given, n)) in steps]
    names[_NAMES_SHOWN:] = ["..."] * (len(names) > _NAMES_SHOWN)
    raise final(RuntimeError(
        "the undo %s has no undone_value or undone_status, because %s. Let its "
        "function use its arguments, and requeue. For new workflows only, "
        "behind run.patched, give each step its own name, and one undo before "
        "it. The stored steps are: %s" % (name, doubt, ", ".join(names))))
