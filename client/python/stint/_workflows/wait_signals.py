# SPDX-License-Identifier: MIT
"""A wait is named after its signals, unless it has a name of its own. This
refuses the deployments that a stored wait does not fit."""
from __future__ import annotations

from collections.abc import Mapping, Sequence

from .._base.errors import Error
from .journal import Step, Trouble


def _trouble(text: str) -> Trouble:
    """A retry may find a worker with the other version."""
    return Trouble(Error(text, "INVALID"), is_final=False)


def signal_of(name: str, step: Step, signals: Sequence[str]) -> str:
    """Returns the signal that a wait has got. Raises Trouble if the wait does
    not have that any more."""
    signal = str(step.get("signal_name", name.partition("#")[0]))
    if signal not in signals:
        raise _trouble(
            "step %s has got the signal %s, for which it does not wait any "
            "more. Let it wait for that again, and requeue" % (name, signal))
    return signal


class StoredWaits:
    def __init__(self, steps: Mapping[str, Step]) -> None:
        self._steps = steps
        # For each signal, the names of the stored waits, without their counts.
        self._names: dict[str, set[str]] = {}
        for name, step in steps.items():
            if step.get("kind") == "signal":
                given = name.partition("#")[0]
                for signal in given.split("|"):
                    self._names.setdefault(signal, set()).add(given)

    def check_new(self, name: str, counts: Mapping[str, int]) -> None:
        """Raises Trouble if this run has skipped a stored wait that has only
        more or only fewer signals than the new wait `name`."""
        given = name.partition("#")[0]
        signals = set(given.split("|"))
        for old in {old for one in signals for old in self._names.get(one, ())}:
            count, theirs = counts.get(old, 0) + 1, set(old.split("|"))
            if (theirs < signals or theirs > signals) and (
                    old if count == 1 else f"{old}#{count}") in self._steps:
                raise _trouble(
                    "step %s is new, and the run has skipped the stored wait "
                    '%s. If you have changed its signals, pass step="%s". If '
                    'this is another wait, pass step="%s". Then requeue'
                    % (name, old, old, given))
