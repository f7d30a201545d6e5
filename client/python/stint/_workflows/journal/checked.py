# SPDX-License-Identifier: MIT
"""Tells `stint check` to which stored steps a replay comes (worker/PROTOCOL.md,
Checks)."""
from __future__ import annotations

import time

from ..._runs.run import Run
from .journal import CANCEL, Journal

_PATIENCE_S = 2  # for a thread to come to its next stored step
_POLL_S = 0.005


class CheckedReplay:
    def __init__(self, run: Run, journal: Journal) -> None:
        """The journal must be loaded."""
        self._run, self._journal = run, journal
        #: The stored steps to which the replay has yet to come. A step that
        #: must not begin lets the other branches go on while there are any.
        self.ahead = {name for name, step in journal.steps.items()
                      if step["kind"] != "part"
                      and not name.startswith(("patched:", CANCEL))}

    def note_step(self, name: str) -> None:
        self._journal.tell_check("came_to", name)
        self.ahead.discard(name)

    def await_threads(self) -> None:
        """Nothing shows whether a thread is between two steps. So this waits
        for as long as threads come to stored steps."""
        n_ahead, until = 0, 0.0
        while self._run._started and self.ahead:
            if len(self.ahead) != n_ahead:
                n_ahead, until = len(self.ahead), time.monotonic() + _PATIENCE_S
            if time.monotonic() > until:
                return
            time.sleep(_POLL_S)
