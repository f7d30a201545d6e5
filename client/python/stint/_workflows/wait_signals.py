# SPDX-License-Identifier: MIT
"""A wait is named after its signals, unless it has a name of its own. This
finds a stored wait after a deployment, or refuses one that it does not fit."""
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


def _has_begun(name: str, counts: Mapping[str, int]) -> bool:
    given, _, count = name.partition("#")
    return counts.get(given, 0) >= int(count or 1)


class StoredWaits:
    def __init__(self, steps: Mapping[str, Step]) -> None:
        # For each signal, the names of the stored waits, without their counts.
        self._names: dict[str, set[str]] = {}
        self._before: dict[str, str] = {}  # the step before each stored wait
        self._after: dict[str, str] = {}  # the one that has followed its end
        last = ""
        for name, step in steps.items():
            if (last in self._before and step.get("kind", "part") != "part"
                    and 0 < steps[last]["stop"] <= step["start"]):
                self._after[last] = name
            if step.get("kind") == "signal":
                given, self._before[name] = name.partition("#")[0], last
                for signal in given.split("|"):
                    self._names.setdefault(signal, set()).add(given)
            last = last if step.get("kind", "part") == "part" else name

    def _is_next(self, name: str, counts: Mapping[str, int]) -> bool:
        """Has the run come to the step before this stored wait?"""
        return not self._before[name] or _has_begun(self._before[name], counts)

    def _of_round(self, old: str, name: str, counts: Mapping[str, int]) -> str:
        """Returns the wait `old` with the count of `name`, if it is stored and
        ahead, or else "". In a loop, the count goes on when a list changes."""
        _, mark, count = name.partition("#")
        stored = old + mark + count
        is_ahead = not _has_begun(stored, counts)
        return stored if is_ahead and stored in self._before else ""

    def _sharing(self, signals: set[str]) -> list[str]:
        return sorted({old for one in signals
                       for old in self._names.get(one, ())})

    def former_name(self, name: str, listed: str,
                    counts: dict[str, int]) -> str | None:
        """Returns the next stored step if that is this wait, and its list of
        signals has only grown or shrunk since."""
        signals = set(listed.split("|"))
        found = [stored for old in self._sharing(signals)
                 if (stored := self._of_round(old, name, counts))]
        stored = next((one for one in found if self._is_next(one, counts)
                       and not _has_begun(self._after.get(one, ""), counts)),
                      "")
        old, _, count = stored.partition("#")
        theirs = set(old.split("|"))
        # A single signal may be a part of a race, or the own name of a wait.
        is_clear = len(theirs) > 1 or (
            found == [stored] and name.partition("#")[0] == listed)
        if not (is_clear and len(signals) > 1
                and (theirs <= signals or signals <= theirs)):
            return None
        counts[old] = int(count or 1)
        return stored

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
        for old in self._sharing(signals):
            stored, theirs = _next_of(old, counts), set(old.split("|"))
            if stored not in self._before:
                stored = self._of_round(old, name, counts)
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
