# SPDX-License-Identifier: MIT
"""Does run.patched. A true answer is a step. A false one leaves no trace, so
the replay is that of the old code: the step that has made it false stays."""
from __future__ import annotations

from collections.abc import Container

from ..journal.journal import Journal, Manner


class Patch:
    def __init__(self, journal: Journal, name: str, before: str) -> None:
        """before: the name of the next such step, with its count."""
        self._journal, self._before = journal, before
        count = before.partition("#")[2]
        #: The name of its step. Each round of a loop has its own.
        self.step_name = "patched:" + name + (" " + count if count else "")

    def is_passed(self, steps: Container[str]) -> bool:
        return self._before in steps and self.step_name not in steps

    async def __call__(self, manner: Manner, name: str) -> bool:
        if name not in self._journal.steps:
            await self._journal.complete(manner, name, 0, "true", {})
        return True
