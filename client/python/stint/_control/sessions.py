# SPDX-License-Identifier: MIT
"""Reads the value of a session from outside its tasks."""
from __future__ import annotations

from typing import Any

from .._base.errors import Error
from .._connection.routing import Link
from .limits import limit_route
from .status import _object


def session_read(link: Link, group: str, limit: str) -> Any:
    """Returns None if the key has no value."""
    with link.deadline.call():
        while (reply := link.call("session", limit_route(link, group, limit),
                                  limit))[1] == "MOVED":
            link.refresh(group)
    stored = _object(reply[2])
    if "locked" in stored:
        raise Error(f"the session {limit} is {stored['locked']}", "NOAUTH")
    return stored.get("result")
