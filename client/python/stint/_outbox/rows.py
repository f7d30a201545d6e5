# SPDX-License-Identifier: MIT
"""Writes a task as a row of the outbox, and reads it back. The column `task`
has the JSON of `stint queue-task --file`, and `token` tells the row from all
others. lib/outbox/rows.js does the same in Node.js."""
from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any

from .._base import ids, json as _json
from .._base.errors import Refused
from .._base.generated import JSON_DEPTH_MAX
from .._base.time import time_write
from .._client.declared_schedules import OF_THE_SCHEDULE, not_of_one_run
from .._functions.registry import Handler, handlers
from .._queueing import inheritance
from .._queueing.encryption import Keys, keys_load, unseal
from .._queueing.record import Task
from .._runs.hooks import hooked

_TOKEN = re.compile("[A-Za-z0-9-]{8,64}")


class KeyMissing(Exception):
    """The row is encrypted with a key that this process lacks."""


def with_defaults(handler: Handler, own: Mapping[str, Any]) -> dict[str, Any]:
    """Adds the options of the function. If these declare a schedule, the task
    is one run of it."""
    dropped = not_of_one_run(handler, own)
    return {**{name: None if name in dropped else value
               for name, value in handler.defaults.items()}, **own}


def _given(options: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in options.items() if value is not None}


def row_write(options: Mapping[str, Any]) -> tuple[Task, str, str]:
    """Checks a task, and calls the hooks. Returns the task, its token and its
    JSON. An option that is None stays, so that a relay of 0.3.0 adds no
    default."""
    (given, context), token = hooked(_given(options)), ids.id_make()
    t = Task(given, 0, keys := keys_load(), context, new_id=token)
    row = {**dict.fromkeys(options), **t.form.options}
    if t.made and t.form.customer is not None:
        row["id"] = t.id = ids.id_make_for(t.form.customer)
    for name in row.keys() & given.keys() & {"start_time", "stop_time"}:
        ms = row[name]
        row[name] = ms + "ms" if ms[0] in "+-" else time_write(int(ms))
    for name in given.keys() & {"args", "vars", "traceparent"}:
        row[name] = given[name]
    if context or "context" in given:
        row["context"] = {**context, **given.get("context", {})}
    text = _json.dumps(row, JSON_DEPTH_MAX + 1)
    if keys:  # The statements of schema/outbox.toml rely on this order.
        text = _json.dumps({"sealed": keys.seal(t.function, token, text),
                            "function": t.function})
    return t, token, text


def _unsealed(row: dict[str, Any], keys: Keys | None) -> dict[str, Any]:
    sealed = str(row["sealed"])
    own = unseal(sealed, str(row.get("function")))
    if "locked" not in own:
        return own
    id = re.match(r"([1-9]\d{0,8})\.", sealed)
    if id and not (keys and id[1] in keys.secrets):
        raise KeyMissing("a row is " + own["locked"])
    raise Refused({"task": own["locked"]})


def _from_insert(time: str, age_ms: int) -> str:
    return "%+d" % (int(time) - age_ms) if time[0] in "+-" else time


def task_read(token: str, text: str, age_ms: int, keys: Keys | None) -> Task:
    """Returns the task of a row, with its receipt. Raises Refused and
    KeyMissing."""
    if not _TOKEN.fullmatch(token):
        raise Refused({"token": "must be 8 to 64 of A-Za-z0-9-"})
    try:
        own = json.loads(text)
    except (TypeError, ValueError, RecursionError):
        own = None
    if not isinstance(own, dict):
        raise Refused({"task": "must be a JSON object"})
    if "sealed" in own:
        own = _unsealed(own, keys)
    own = _given(own)
    if "group" in own:
        own.setdefault("group_name", own["group"])
    handler = handlers.get(str(own.get("function")))
    defaults = handler.defaults if handler else {}
    options = _given({**{name: value for name, value in defaults.items()
                         if name not in OF_THE_SCHEDULE},
                      **inheritance.over(defaults, own)})
    t = Task(options, 0, keys, new_id=token)
    if "start_time" in options:
        t.start = _from_insert(t.start, age_ms)
    if "stop_time" in options:
        t.stop = _from_insert(t.stop, age_ms)
    t.rules = ("receipt=%s %s" % (token, t.rules)).rstrip()
    return t
