# SPDX-License-Identifier: MIT
"""Reads the times of a task that have no offset, such as 2027-03-04 09:30, in
the task's timezone."""
from __future__ import annotations

import contextlib
from collections.abc import Mapping
from typing import Any

from ._cron import NoDatabase, ZoneError, first_s, zone_open
from ._text import date_read, time_write


def times_localized(given: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns the options with those times in UTC. A task without a cronline
    then loses its timezone. What is wrong stays, for the checks to refuse."""
    if not isinstance(given.get("timezone"), str):
        return given
    times = {}
    for name in "start_time", "stop_time":
        text = given.get(name)
        ms = date_read(text, False) if isinstance(text, str) else None
        if ms is not None:
            with contextlib.suppress(ZoneError, NoDatabase, OverflowError):
                at_s = first_s(zone_open(given["timezone"]), ms // 1000)
                times[name] = time_write(at_s * 1000 + ms % 1000)
    options = {**given, **times}
    if times and "cronline" not in given:
        del options["timezone"]
    return options
