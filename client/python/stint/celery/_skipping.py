# SPDX-License-Identifier: MIT
"""Ends a run that has left its work undone on purpose."""
from __future__ import annotations

from .. import Again


class Skipped(Again):
    """The run is STOPPED, and a schedule goes on with its next run. Like Again,
    this is no failure for hooks and Sentry."""

    def __init__(self, why: str) -> None:
        BaseException.__init__(self, why)
        self.frame = {"type": "failed", "error": why, "retry": "never",
                      "skipped": True}
