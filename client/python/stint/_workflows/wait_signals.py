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


def _next_of(given: str, counts: Mapping[str, int]) -> str:
    """Returns the name that the next step gets, with its count."""
    return f"{given}#{counts[given] + 1}" if given in counts else given


class StoredWaits:
    def __init__(self, steps: Mapping[str, Step]) -> None:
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

    def _is_next(self, name: str, counts: Mapping[str, int]) -> bool:
        """Has the run come to the step before this stored wait?"""
        given, _, count = self._before[name].partition("#")
        return not given or counts.get(given, 0) >= int(count or 1)

    def name_of(self, name: str, listed: str, own: str | None,
                counts: dict[str, int]) -> str:
        """Returns the name for a wait that is not stored as `name`. That is the
        next stored step if it is named after just these signals. Raises Trouble
        if another stored wait may have been this one."""
        if own == listed:  # The user says that it is another wait.
            return name
        stored, signals = _next_of(listed, counts), set(listed.split("|"))
        if own and stored in self._before and self._is_next(stored, counts):
            counts[listed] = counts.get(listed, 0) + 1
            return stored
        for old in {old for one in signals for old in self._names.get(one, ())}:
            stored, theirs = _next_of(old, counts), set(old.split("|"))
            if old not in (listed, own) and stored in self._before and (
                    self._is_next(stored, counts)
                    or not own and (theirs < signals or theirs > signals)):
                raise _trouble(
                    "step %s is new, and the run has not come to the stored "
                    "wait %s, which shares a signal with it. If you have added "
                    'or removed a wait, pass step="%s". If you have changed '
                    'the signals of that one, pass step="%s". Then requeue. If '
                    "it replaces a race, keep the race for the workflows under "
                    "way"
                    % (name, old, listed, old))
        return name
