# SPDX-License-Identifier: MIT
"""Keeps the defaults that factories have made for the arguments of a workflow.
The first run stores them as a step of their own, before any other, and a replay
reads them before it calls the function."""
from __future__ import annotations

from typing import Any

from .._base import json as _json
from .._base.generated import RESULT_BYTES_MAX
from .._functions.signature import Arguments
from .._runs.run import Run
from . import dropped_parts
from .journal import DEFAULTS, Journal, Manner
from .step_values import parts_read, parts_written


def generated(run: Run, given: Arguments) -> list[dropped_parts.Part]:
    return list(dropped_parts.generated((run.args, run.vars), given))


def value_of(run: Run, given: Arguments) -> str | None:
    """Returns the value of that step, if the arguments need one."""
    parts = parts_written(run, DEFAULTS, generated(run, given),
                          RESULT_BYTES_MAX)
    return _json.dumps({"dropped": parts}) if parts else None


async def store(journal: Journal, manner: Manner, value: str) -> None:
    # It undoes nothing, so it must not make a requeue keep a failure.
    await journal.ask(manner, "complete", DEFAULTS, "0 seen=0", value)


def restored(run: Run, journal: Journal, given: Arguments) -> Any:
    """An edit may have given a value for a default since. That value stays."""
    places = {tuple(place) for place, _ in generated(run, given)}
    return dropped_parts.restored(given, [
        (place, part) for place, part in parts_read(DEFAULTS, journal.defaults)
        if tuple(place) in places])
