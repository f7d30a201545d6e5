# SPDX-License-Identifier: MIT
"""A wait is named after its signals, unless it has a name of its own. If a
deployment adds or removes signals, it keeps the name of the stored wait at its
place. But it may also be a new wait before that one. So the run does nothing
new until it has come to the last stored step, and it fails if it meets the
old wait as well."""
from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from ..._base.errors import Error
from ..journal.journal import Manner, Step, Trouble
from ..steps.names import StepNames

# The deadline of a look for a signal that a deployment has added at a place
# that the workflow has passed. The signal stays for where the workflow stands.
LONG_AGO = "1"


def _trouble(text: str) -> Trouble:
    """A retry may find a worker with the other version."""
    return Trouble(Error(text, "INVALID"), is_final=False)


def _signals_in(listed: str) -> set[str]:
    return set(listed.split("|"))


@dataclass
class Wait:
    """The work of a wait for a signal."""
    do: Callable[[Wait, Manner, str], Awaitable[Any]]
    signals: Sequence[str]
    listed: str  # the same, with | between them
    own: str | None  # the name that the user has given to the step
    deadline: str
    is_any: bool  # The name of the signal comes with its data.
    #: If it has kept an old name, it stays open to the signals of that wait.
    widened: str | None = None
    step: Step | None = None  # once it has ended

    def __call__(self, manner: Manner, name: str) -> Awaitable[Any]:
        return self.do(self, manner, name)

    @property
    def given(self) -> str:
        return self.listed if self.own is None else self.own

    def may_be(self, step: Step, theirs: set[str]) -> bool:
        """A look for just some signals of a longer wait is another wait."""
        is_look = self.deadline == "+0" and set(self.signals) < theirs
        return not is_look or (
            step["status"] != "WAITING" and step["until"] == step["start"])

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


class _Ahead(NamedTuple):
    """A stored wait that shares a signal with a new one."""
    step: Step
    old: str  # its name without the count
    listed: str
    is_next: bool  # The run has come to the step before it.
    is_alike: bool  # One of the two has all signals of the other.


class StoredWaits:
    def __init__(self, steps: Mapping[str, Step], names: StepNames) -> None:
        self._steps, self._counted = steps, names
        # For each signal, the names of the stored waits, without their counts.
        self._names: dict[str, set[str]] = {}
        self._before: dict[str, str] = {}  # the step before each stored wait
        self._kept: dict[str, _Ahead] = {}  # for each new name
        self._changed: dict[str, Wait] = {}  # by their old names
        self._last = ""
        for name, step in steps.items():
            if step.get("kind") == "signal":
                given, self._before[name] = name.partition("#")[0], self._last
                for signal in f"{given}|{step.get('signals', '')}".split("|"):
                    self._names.setdefault(signal, set()).add(given)
            if step.get("kind", "part") != "part":
                self._last = name

    def _ahead(self, wait: Wait) -> list[_Ahead]:
        """Two waits with names of their own are never the same."""
        if wait.own == wait.listed:  # The user says that it is another wait.
            return []
        found, mine = [], _signals_in(wait.listed)
        for old in {old for one in mine for old in self._names.get(one, ())}:
            name = self._counted.next_of(old)
            if old == wait.given or name not in self._before:
                continue
            step, before = self._steps[name], self._before[name]
            listed = (old if wait.own or mine & _signals_in(old)
                      else step.get("signals", old))
            theirs = _signals_in(listed)
            if mine & theirs and wait.may_be(step, theirs):
                found.append(_Ahead(
                    step, old, listed,
                    not before or self._counted.has_begun(before),
                    theirs <= mine or theirs >= mine))
        return sorted(found, key=lambda one: one.step["index"])

    def at_place_of(self, wait: Wait) -> _Ahead | None:
        return next((one for one in self._ahead(wait)
                     if one.is_next and one.is_alike), None)

    def kept_name(self, wait: Wait, found: _Ahead | None) -> str | None:
        """Counts and returns the old name of a wait, if it has one. `found` was
        at its place before the other branches could come to it."""
        if found is not None and found == self.at_place_of(wait):
            self._kept[wait.given] = found
            if found.old != wait.listed:
                self._changed[found.old] = wait
        if (kept := self._kept.get(wait.given)) is None:
            return None
        wait.widened = max(kept.listed, wait.listed, key=len)
        return self._counted.count(kept.old, (), None)

    def check(self, wait: Wait, name: str) -> None:
        """Raises Trouble unless the wait may go on under this name."""
        if wait.given in self._changed:
            raise self._changed[wait.given].misfit(
                wait.given, "the function still has such a wait")
        if name in self._steps or wait.given in self._kept:
            return
        for one in self._ahead(wait):
            if one.is_next or one.is_alike and not wait.own:
                raise wait.misfit(one.old, "the run has not come to that")

    def check_end(self, wait: Wait, name: str, step: Step) -> None:
        """No later step bears out the last one. A deployment may have removed
        it, so its deadline counts only if it is that of this wait."""
        if (name == self._last and name in self._changed
                and "result" not in step and wait.deadline not in (
                    str(step["until"]), f"+{step['until'] - step['start']}")):
            raise wait.misfit(name, "has another timeout")

    def has_kept(self) -> bool:
        return bool(self._kept)

    def is_unproven(self) -> bool:
        return bool(self._changed) and not self._counted.has_begun(self._last)

    def disproof(self) -> Trouble | None:
        """Is told that the stored outcomes have had their turns."""
        if not self.is_unproven():
            return None
        old, wait = next(iter(self._changed.items()))
        return wait.misfit(
            old, "the run has not come to step %s behind that" % self._last)
