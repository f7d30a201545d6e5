# SPDX-License-Identifier: MIT
"""Keeps what the annotations of a workflow have generated for its arguments,
such as an id. A run stores new values as a part before its first step, and a
replay reads them before it calls the function."""
from __future__ import annotations

from itertools import count, takewhile
from typing import Any

from .._base import json as _json
from .._base.generated import RESULT_BYTES_MAX
from .._functions.registry import handlers
from .._functions.signature import WrongCall
from .._runs.run import Run
from . import dropped_parts
from .dropped_parts import Part
from .journal import Journal, Step
from .step_values import parts_read, parts_written

_PART = "arguments#defaults%d"


def _stored(journal: Journal) -> list[Step]:
    return list(takewhile(bool, (journal.steps.get(_PART % n, {})
                                 for n in count())))


def _known(journal: Journal) -> list[Part]:
    return [part for step in _stored(journal)
            for part in parts_read("arguments", step)]


def _generated(run: Run) -> dict[tuple[str, ...], Any]:
    """Returns what the function has got at each place with such a value."""
    signature = handlers[run.function].signature
    try:
        return {tuple(place): part for place, part in dropped_parts.generated(
            (run.args, run.vars), run._arguments,
            lambda data: signature.decode(*data))}
    except WrongCall:  # A validator depends on the time. A replay says so.
        return {}


def new_part(run: Run, journal: Journal) -> tuple[str, str] | None:
    """Returns the name and the value of a part that has to be stored."""
    found = _generated(run)
    for place, _ in _known(journal):
        found.pop(tuple(place), None)
    parts = parts_written(run, "the arguments", (
        (list(place), part) for place, part in found.items()), RESULT_BYTES_MAX)
    return (_PART % len(_stored(journal)),
            _json.dumps({"dropped": parts})) if parts else None


def restored(run: Run, journal: Journal) -> Any:
    """An edit may have given a value for a default since. That value stays."""
    known = _known(journal)
    found = _generated(run) if known else {}
    return dropped_parts.restored(run._arguments, [
        (place, part) for place, part in known if tuple(place) in found])
