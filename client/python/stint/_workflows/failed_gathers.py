# SPDX-License-Identifier: MIT
"""Finds a `gather` that has raised a step's failure while its other branches go
on. An undo may then miss their steps. asyncio has no public names for any of
this, so only a warning may depend on it."""
from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Any

from .lost_races import waiters

WARNING = (
    "a step begins after a gather has failed, while its other branches go on. "
    "An undo may miss their steps, or come before them. Use "
    "return_exceptions=True.")


def gathers_above(future: Any) -> Iterator[Any]:
    """Yields each gather that an exception of the future may reach."""
    for callback, _ in waiters(future):
        if asyncio.isfuture(task := getattr(callback, "__self__", None)):
            yield from gathers_above(task)
        elif getattr(callback, "__qualname__", "").startswith("gather."):
            for cell in callback.__closure__ or ():
                if hasattr(cell.cell_contents, "_children"):
                    yield cell.cell_contents
                    yield from gathers_above(cell.cell_contents)


def _goes_on(branch: Any) -> bool:
    awaited = getattr(branch, "_fut_waiter", None)
    return not (branch.done() or getattr(branch, "_must_cancel", False)
                or awaited is not None and awaited.cancelled()
                or getattr(branch, "cancelling", int)())


def has_left_branches(gathers: set[Any]) -> bool:
    """Tells whether the caller goes on without branches of one of these
    gathers. Removes those that are over."""
    task = asyncio.current_task()
    for one in [one for one in gathers if one.done()]:
        if not any(map(_goes_on, one._children)):
            gathers.remove(one)
        elif task not in one._children:
            return True
    return False
