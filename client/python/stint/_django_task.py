# SPDX-License-Identifier: MIT
"""Django's Task with Stint's options, and the forms that its values have in
Stint. Pickles name this module, so it cannot move into _integrations/."""
from __future__ import annotations

import dataclasses
import json
import re
from collections.abc import Mapping
from datetime import timedelta
from typing import Any

from asgiref.sync import sync_to_async
from django.db import connections

from . import Options, Refused, task
from ._integrations.django_api import BaseTask, InvalidTask, normalize_json

QUEUE = re.compile(r"[A-Za-z0-9_.-]{1,128}")
# Tags say what Stint's status has no field for.
DEFERRED, BACKEND = "django:run_after", "django:backend:"

_OF_DJANGO = {one.name for one in dataclasses.fields(BaseTask)}
_INSTEAD = {"group": "queue_name", "group_name": "queue_name",
            "start_time": "run_after", "name": "the function's own name",
            "collect": "stint.task"}


def faults_of(options: Mapping[str, Any]) -> list[str]:
    """Returns what is wrong with these options of `stint.task`."""
    faults = ["%s: use %s" % (name, _INSTEAD[name])
              for name in options if name in _INSTEAD]
    try:
        if options and not faults:
            task(**options)
    except (Refused, ValueError) as why:
        faults.append(str(why))
    return faults


def of_tasks(options: Mapping[str, Any]) -> dict[str, Any]:
    """Leaves out the settings of the function, such as retry_on."""
    return {name: value for name, value in options.items()
            if name in Options.__annotations__}


def as_json(value: Any) -> Any:
    """Converts a value as Django does when it stores one in a JSONField."""
    return json.loads(json.dumps(normalize_json(value)))


@dataclasses.dataclass(frozen=True, init=False)
class Task(BaseTask):  # type: ignore[misc]
    """A Task that also takes the options of `stint.task`."""

    stint_options: Mapping[str, Any] = dataclasses.field(
        default_factory=dict, compare=False)

    def __init__(self, *, stint_options: Mapping[str, Any] | None = None,
                 **given: Any) -> None:
        own = {name: given.pop(name) for name in _OF_DJANGO & set(given)}
        if faults := faults_of(given):
            raise InvalidTask("; ".join(faults))
        object.__setattr__(self, "stint_options",
                           {**(stint_options or {}), **given})
        super().__init__(**own)

    def using(self, *, priority: Any = None, queue_name: Any = None,
              run_after: Any = None, backend: Any = None,
              **options: Any) -> Task:
        """Returns a copy with other defaults, which may be Stint's options."""
        if others := sorted(set(options) - set(of_tasks(options))):
            raise InvalidTask("%s: not an option of a single task"
                              % ", ".join(others))
        copy = super().using(priority=priority, queue_name=queue_name,
                             run_after=run_after, backend=backend)
        made: Task = dataclasses.replace(copy, **options) if options else copy
        return made

    def enqueue_in(self, db: Any, /, *args: Any, **kwargs: Any) -> Any:
        """Inserts the task into the outbox, in the transaction of `db`. Its
        result can be refreshed once the row is relayed."""
        return self.get_backend().enqueue_in(db, self, args, kwargs)

    async def aenqueue_in(self, db: Any, /, *args: Any, **kwargs: Any) -> Any:
        """The same as `enqueue_in`, for an async view."""
        alias = db.alias
        return await sync_to_async(
            lambda: self.enqueue_in(connections[alias], *args, **kwargs))()

    def _as_child(self) -> dict[str, Any]:
        """Returns what `run.call` takes for it."""
        backend = self.get_backend()
        return {"function": self.module_path,
                **options_of(self, backend.defaults, backend.alias)}


def options_of(one: Any, defaults: Mapping[str, Any],
               alias: str) -> dict[str, Any]:
    """Returns the options with which the backend `alias` queues a Task."""
    options = of_tasks({**defaults, **getattr(one, "stint_options", {})})
    options.update(group_name=one.queue_name,
                   priority=int(one.priority) or None)
    own_tags = [] if alias == "default" else [BACKEND + alias]
    if one.run_after is not None:
        at = one.run_after.astimezone()  # Django has set the process's zone
        options["start_time"] = at + timedelta(
            microseconds=-at.microsecond % 1000)
        own_tags.append(DEFERRED)
    if own_tags:
        options["tags"] = [*(options.get("tags") or ()), *own_tags]
    return options
