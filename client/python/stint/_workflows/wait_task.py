# SPDX-License-Identifier: MIT
"""A wait in an asyncio task of its own takes its signal even while nothing
awaits it, because the function may ask whether that task is done. If the
function has not looked by the time it starts over, the signal goes back."""
from __future__ import annotations

import asyncio
import sys
from typing import Any

from .journal import Step


class WaitTask(asyncio.Task):  # type: ignore[type-arg]
    #: Its step, from when that has a signal until the function looks at it.
    unseen: Step | None = None

    def _note_look(self, *others: str) -> None:
        if self.unseen is not None and super().done():
            caller = str(sys._getframe(2).f_globals.get("__name__"))
            if caller.partition(".")[0] not in ("stint", *others):
                self.unseen = None

    def done(self) -> bool:
        self._note_look("asyncio")  # as in all_tasks
        return super().done()

    def result(self) -> Any:
        self._note_look()
        return super().result()

    def add_done_callback(self, *args: Any, **named: Any) -> None:
        self._note_look()
        super().add_done_callback(*args, **named)

    def __await__(self) -> Any:
        self._note_look()
        return super().__await__()
