# SPDX-License-Identifier: MIT
"""Records declarations in the audit log, with the old and the new options. The
entries have the form of those of core/task/audit_entry.c."""
from __future__ import annotations

import contextlib
import json
import os
import socket
from typing import Any

from .._base.errors import Error
from .._connection.routing import Link
from .._connection.scripts import Failed
from .status import State, status_dict

Options = dict[str, Any]

_ENTRY_MAX, _VALUE_MAX = 2048, 200  # bytes of JSON
_LEFT_OUT = ("id", "queued_time", "last_run_time", "times_run", "times_failed",
             "worker", "reason", "kind", "locked", "traceparent", "context")


def options_now(link: Link, group: str, id: str) -> Options:
    """Returns the options of a task, or none if there is no such task."""
    link.refresh(group)
    part = link.route(group, id)
    now, record, text, due = link.call("task_status", part, "1", id)[:4]
    if " " not in text:
        return {}
    status = status_dict(id, part, State(record, due), text, int(now) // 1000)
    return {k: v for k, v in status.items() if k not in _LEFT_OUT}


def _text(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def _shown(name: str, options: Options) -> Any:
    if name in options and name in ("args", "vars"):
        return "(hidden)"
    value = options.get(name)
    return "(too long)" if len(_text(value)) > _VALUE_MAX else value


def _user() -> str:
    import getpass  # few processes need it
    with contextlib.suppress(KeyError, OSError, ImportError):
        return getpass.getuser()
    return "unknown"


def _entry(action: str, group: str, id: str, old: Options, now: Options) -> str:
    changes: dict[str, Any] = {}
    details = {"action": action}
    if group != "main":
        details["group_name"] = group
    entry = {"id": os.urandom(8).hex(), "user": _user(),
             "address": socket.gethostname(), "method": "Python",
             "path": "/tasks/" + id, "details": details, "status": 200,
             "tasks": 1, "continues": False, "changes": changes}
    for name in {**now, **old}:
        if (old.get(name) or None) != (now.get(name) or None):
            changes[name] = {"old": _shown(name, old), "new": _shown(name, now)}
            if len(_text(entry)) > _ENTRY_MAX:
                del changes[name]
    return _text(entry)


def record(link: Link, action: str, group: str, id: str, old: Options) -> None:
    """Raises nothing: the change is done, and not every user of Redis may write
    the log."""
    with contextlib.suppress(Error, Failed):
        now = {} if action == "sync-remove" else options_now(link, group, id)
        link.call("fleet_add_audit", None, _entry(action, group, id, old, now))
