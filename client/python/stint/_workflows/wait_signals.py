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


def _got(name: str, step: Step) -> str | None:
    return (step.get("signal_name", name.partition("#")[0])
            if "result" in step else None)


def signal_of(name: str, step: Step, signals: Sequence[str]) -> str:
    """Returns the signal that a wait has got. Raises Trouble if the wait does
    not have that any more."""
    signal = str(_got(name, step))
    if signal not in signals:
        raise _trouble(
            "step %s has got the signal %s, for which it does not wait any "
            "more. Let it wait for that again, and requeue" % (name, signal))
    return signal


def _next_of(given: str, counts: Mapping[str, int]) -> str:
    """Returns the name that the next step gets, with its count."""
    return f"{given}#{counts[given] + 1}" if given in counts else given


class StoredWaits:
    def __init__(self, steps: Mapping[str, Step]) -> None:
        self._steps = steps
        # For each signal, the names of the stored waits, without their counts.
        self._names: dict[str, set[str]] = {}
        self._before: dict[str, str] = {}  # the step before each stored wait
        last = ""
        for name, step in steps.items():
            if step.get("kind") == "signal":
                given, self._before[name] = name.partition("#")[0], last
                for signal in given.split("|"):
                    self._names.setdefault(signal, set()).add(given)
            last = last if step.get("kind", "part") == "part" else name

    def unnamed(self, listed: str, counts: dict[str, int]) -> str | None:
        """Returns the name of the next stored step if that is a wait which is
        named after just these signals, and counts it."""
        name = _next_of(listed, counts)
        given, _, count = self._before.get(name, "").partition("#")
        if name not in self._before or (
                given and counts.get(given, 0) < int(count or 1)):
            return None
        counts[listed] = counts.get(listed, 0) + 1
        return name

    def check_new(self, name: str, counts: Mapping[str, int]) -> None:
        """Raises Trouble if this run has skipped a stored wait that the new
        wait `name` may have been."""
        given = name.partition("#")[0]
        signals = set(given.split("|"))
        for old in {old for one in signals for old in self._names.get(one, ())}:
            skipped, theirs = _next_of(old, counts), set(old.split("|"))
            if theirs != signals and skipped in self._before and (
                    theirs < signals or theirs > signals
                    or _got(skipped, self._steps[skipped]) in signals):
                raise _trouble(
                    "step %s is new, and the run has skipped the stored wait "
                    '%s. If you have changed its signals, pass step="%s". If '
                    'this is another wait, pass step="%s". Then requeue'
                    % (name, old, old, given))
