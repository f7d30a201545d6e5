# SPDX-License-Identifier: MIT
"""Declared tasks: queue_task with the rule `declare` creates the task of an id,
or changes it if it differs."""
from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Literal

from ._errors import Refused
from ._seal import keys_load
from ._task import Task

Declared = Literal["created", "changed", "unchanged"]
_TIES = ("depends_on", "batch", "after_batch", "unique", "unique_for")


def declaration(id: str, options: Mapping[str, Any]) -> Task:
    """Raises Refused."""
    errors = {name: "has no meaning for a declared task" for name in _TIES
              if options.get(name)}
    if errors:
        raise Refused(errors)
    task = Task({**options, "id": id}, 0, keys_load())
    task.rules = ("declare=%s %s" % (task.start, task.rules)).rstrip()
    return task


def declared(task: Task) -> Declared:
    """Returns what became of a declaration that is queued."""
    if task.duplicate is None:
        return "created"
    return "unchanged" if task.duplicate[0] == "KEPT" else "changed"
