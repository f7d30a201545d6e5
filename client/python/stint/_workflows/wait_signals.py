# SPDX-License-Identifier: MIT
"""A wait is named after its signals, unless it has a name of its own. If a
deployment adds or removes signals, it keeps the name of the stored wait at its
place. But it may also be a new wait before that one. So the run does nothing
new until it has come to all later stored steps, and it fails if it meets the
old wait as well."""
from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .._base.errors import Error
from .journal import Manner, Step, Trouble
from .step_names import StepNames


def _trouble(text: str) -> Trouble:
    """A retry may find a worker with the other version."""
    return Trouble(Error(text, "INVALID"), is_final=False)


def _signals_in(name: str) -> set[str]:
    return set(name.partition("#")[0].split("|"))


@dataclass
class Wait:
    """The work of a wait for a signal."""
    do: Callable[[Wait, Manner, str], Awaitable[Any]]
    signals: Sequence[str]
    listed: str  # the same, with | between them
    own: str | None  # the name that the user has given to the step
    deadline: str
    is_any: bool  # The name of the signal comes with its data.

    def __call__(self, manner: Manner, name: str) -> Awaitable[Any]:
        return self.do(self, manner, name)

    @property
    def given(self) -> str:
        return self.listed if self.own is None else self.own

    def list_for(self, name: str) -> str | None:
        """Returns the signals for Redis, unless the step's name is the signal.
        A wait that has kept an old name stays open to the signals in that."""
        old = name.partition("#")[0]
        if old != self.given:
            return max(old, self.listed, key=len)
        return self.listed if self.is_any or self.own else None

    def value_of(self, name: str, step: Step) -> Any:
        if "result" not in step:
            return None
        signal = str(step.get("signal_name", name.partition("#")[0]))
        if signal not in self.signals:
            raise _trouble(
                "step %s has got the signal %s, for which it does not wait any "
                "more. Let it wait for that again, and requeue"
                % (name, signal))
        return (signal, step["result"]) if self.is_any else step["result"]

    def misfit(self, old: str, why: str) -> Trouble:
        return _trouble(
            "step %s is new, and shares a signal with the stored wait %s, but "
            '%s. If you have added or removed a wait, pass step="%s". If you '
            'have changed the signals of that one, pass step="%s". Then '
            "requeue. If it replaces a race, keep the race for the workflows "
            "under way" % (self.given, old, why, self.listed, old))


class StoredWaits:
    def __init__(self, steps: Mapping[str, Step], names: StepNames) -> None:
        self._steps, self._counted = steps, names
        # For each signal, the names of the stored waits, without their counts.
        self._names: dict[str, set[str]] = {}
        self._before: dict[str, str] = {}  # the step before each stored wait
        self._kept: dict[str, str] = {}  # the old name for each new one
        self._changed: dict[str, Wait] = {}  # by their old names
        #: The first of those with its step, until the replay has borne it out.
        self.unproven: tuple[Wait, Step] | None = None
        last = ""
        for name, step in steps.items():
            if step.get("kind") == "signal":
                given, self._before[name] = name.partition("#")[0], last
                for signal in given.split("|"):
                    self._names.setdefault(signal, set()).add(given)
            last = last if step.get("kind", "part") == "part" else name

    def _ahead(self, wait: Wait) -> list[tuple[Step, bool, bool]]:
        """Returns the stored waits that may have been this one. Each comes with
        whether the run has come to the step before it, and whether one of the
        two waits has all signals of the other."""
        if wait.own == wait.listed:  # The user says that it is another wait.
            return []
        found, mine = [], _signals_in(wait.listed)
        for old in {old for one in mine for old in self._names.get(one, ())}:
            name, theirs = self._counted.next_of(old), _signals_in(old)
            if old != wait.given and name in self._before:
                before = self._before[name]
                found.append((self._steps[name],
                              not before or self._counted.has_begun(before),
                              theirs <= mine or theirs >= mine))
        return sorted(found, key=lambda one: one[0]["index"])

    def at_place_of(self, wait: Wait) -> Step | None:
        """A wait with a timeout of 0 cannot be one that has stayed open."""
        return next((step for step, is_next, is_alike in self._ahead(wait)
                     if is_next and is_alike and not (
                         wait.deadline == "+0" and step["status"] == "WAITING")
                     ), None)

    def kept_name(self, wait: Wait, step: Step | None) -> str | None:
        """Counts and returns the old name of a wait, if it has one. `step` was
        at its place before the other branches could come to it."""
        if step is not None and step is self.at_place_of(wait):
            old = self._kept[wait.given] = step["name"].partition("#")[0]
            if old != wait.listed:
                self._changed[old] = wait
                self.unproven = self.unproven or (wait, step)
        if wait.given not in self._kept:
            return None
        return self._counted.count(self._kept[wait.given], None, (), None)

    def check(self, wait: Wait, name: str) -> None:
        """Raises Trouble unless the wait may go on under this name."""
        if wait.given in self._changed:
            raise self._changed[wait.given].misfit(
                wait.given, "the function still has such a wait")
        if name in self._steps or wait.given in self._kept:
            return
        for step, is_next, is_alike in self._ahead(wait):
            if is_next or is_alike and not wait.own:
                raise wait.misfit(step["name"].partition("#")[0],
                                  "the run has not come to that")

    def disproof(self) -> Trouble | None:
        """Is told that the stored outcomes have had their turns."""
        if self.unproven is not None:
            wait, first = self.unproven
            for name, step in self._steps.items():
                if (step.get("kind", "part") != "part"
                        and step["index"] > first["index"]
                        and not self._counted.has_begun(name)):
                    return wait.misfit(
                        first["name"].partition("#")[0],
                        "the run has not come to step %s behind that" % name)
            self.unproven = None
        return None
