# SPDX-License-Identifier: MIT
"""A wait in an asyncio task of its own takes its signal even while nothing
awaits it, because the function may ask whether that task is done. If the
function has not looked by the time it starts over, the signal goes back. If it
may only have been tidying up, nobody can tell whether the signal was read."""
from __future__ import annotations

import asyncio
import sys
from typing import Any

from ..journal.journal import Step


class WaitTask(asyncio.Task):  # type: ignore[type-arg]
    #: Its step, from when that has a signal until the function gets that.
    unseen: Step | None = None
    #: The function knows of the signal, but may not have acted on it.
    is_in_doubt = False
    _was_cancelled = False

    def _caller(self) -> str:
        """Returns the package that looks at an unseen signal."""
        if self.unseen is None or not super().done():
            return "stint"
        return str(sys._getframe(2).f_globals.get("__name__")).partition(".")[0]

    def _note_await(self, caller: str) -> None:
        if caller != "stint" and self._was_cancelled:
            self.is_in_doubt = True
        elif caller != "stint":
            self.unseen = None

    def cancel(self, *args: Any, **named: Any) -> bool:
        self._was_cancelled = True
        return super().cancel(*args, **named)

    def done(self) -> bool:
        self.is_in_doubt |= self._caller() not in ("stint", "asyncio")
        return super().done()

    def result(self) -> Any:
        if (caller := self._caller()) == "asyncio":
            self._note_await(caller)
        elif caller != "stint":
            self.unseen = None
        return super().result()

    def add_done_callback(self, *args: Any, **named: Any) -> None:
        self._note_await(self._caller())
        super().add_done_callback(*args, **named)

    def __await__(self) -> Any:
        self._note_await(self._caller())
        return super().__await__()
