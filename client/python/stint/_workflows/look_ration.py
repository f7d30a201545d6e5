# SPDX-License-Identifier: MIT
"""Bounds how often a process looks at the inputs of one step. A look adds a
tenth to an empty step. What it finds is a fault of the code, so samples do."""
from __future__ import annotations

import math
from functools import lru_cache

_LOOK_S = 1 / 20
_BURST_S = 1000 * _LOOK_S


class Ration:
    _next = -math.inf

    def take(self, now: float) -> bool:
        """Tells whether a look may be taken, and counts it."""
        if now < self._next < now + 1:  # A test may have set the clock back.
            return False
        self._next = max(self._next, now - _BURST_S) + _LOOK_S
        return True


@lru_cache(maxsize=1024)
def ration_at(file: str, line: int, is_replayed: bool) -> Ration:
    """Returns that of the call of run.step at this place."""
    return Ration()
