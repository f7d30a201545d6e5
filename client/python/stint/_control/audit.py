# SPDX-License-Identifier: MIT
"""Writes the entries of the audit log, as client/lib/handle/audit.c does."""
from __future__ import annotations

import contextlib
import json
import os
import socket
from typing import Any

from .._base.errors import Error
from .._connection.routing import Link


def who() -> tuple[str, str, str]:
    """Returns the method, the user and the address of an entry."""
    import getpass  # few processes need it
    user = "unknown"
    with contextlib.suppress(KeyError, OSError, ImportError):
        user = getpass.getuser()
    return "Python", user, socket.gethostname()


def record(link: Link, action: str, path: str, part: str | None = None,
           tasks: int | None = None, *, continues: bool = False,
           **more: Any) -> None:
    """Adds an entry, whose details are those of `more` that are not None. It
    raises nothing: the change is done, and not every user of Redis may write
    the log."""
    group = (part or "main").partition("~")[0]
    details = {"action": action,
               "group_name": None if group == "main" else group, **more}
    method, user, address = who()
    with contextlib.suppress(Error):
        link.call("fleet_add_audit", None, json.dumps({
            "id": os.urandom(8).hex(), "user": user, "address": address,
            "method": method, "path": path,
            "details": {k: v for k, v in details.items() if v is not None},
            "status": 200, "tasks": tasks, "continues": continues},
            separators=(",", ":"), default=str))
