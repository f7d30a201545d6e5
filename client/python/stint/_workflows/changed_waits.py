# SPDX-License-Identifier: MIT
"""A wait is named after its signals, so a deployment that adds or removes a
signal renames it. This finds the outcome that it has under its old name."""
from __future__ import annotations

from collections.abc import Mapping

from .journal import Step


class ChangedWaits:
    def __init__(self, steps: Mapping[str, Step]) -> None:
        self._steps = steps
        # For each signal, the names of the stored waits, without their counts.
        self._waits: dict[str, set[str]] = {}
        for name, step in steps.items():
            if step.get("kind") == "signal":
                given = name.partition("#")[0]
                for signal in given.split("|"):
                    self._waits.setdefault(signal, set()).add(given)

    def take(self, name: str, counts: dict[str, int]) -> Step | None:
        """Returns the first wait that has ended, that this run has not come to,
        and that has only more or only fewer signals. It counts that wait."""
        signals = set(name.partition("#")[0].split("|"))
        found = []
        for given in {old for one in signals
                      for old in self._waits.get(one, ())}:
            count, old = counts.get(given, 0) + 1, set(given.split("|"))
            step = self._steps.get(given if count == 1 else f"{given}#{count}")
            if (step and (step["kind"], step["status"])
                    == ("signal", "COMPLETED")
                    and (old < signals or old > signals)
                    and ("result" not in step
                         or step.get("signal_name", given) in signals)):
                found.append((step["index"], given, count, step))
        if not found:
            return None
        _, given, counts[given], step = min(found, key=lambda one: one[0])
        return {"signal_name": given, **step}
