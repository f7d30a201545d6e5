# SPDX-License-Identifier: MIT
"""Stores the exception of a step as JSON, and builds an exception from that.
The first run and every replay get the built one, so that they cannot differ."""
from __future__ import annotations

import contextlib
import json
import sys
from typing import Any

from . import _json

VALUES_BYTES_MAX = 16384  # the arguments and fields together
MESSAGE_CHARS_MAX = 4096
_DEPTH_MAX = 8
# Exceptions of Python itself keep these outside their __dict__.
_SLOTS = ((OSError, ("errno", "strerror", "filename")),)


def _text(e: BaseException) -> str | None:
    try:
        text = str(e)[:MESSAGE_CHARS_MAX].replace("\0", "\ufffd")
    except Exception:
        return None
    return text.encode("utf-8", "replace").decode()


def stored(e: Exception) -> dict[str, Any]:
    """A field that is no JSON, or finds no room, is stored as None."""
    room = VALUES_BYTES_MAX

    def plain(value: Any) -> Any:
        nonlocal room
        with contextlib.suppress(_json.Unfit):
            text = _json.dumps(value, _DEPTH_MAX)
            if (size := len(text.encode("utf-8"))) <= room:
                room -= size
                return json.loads(text)
        return None

    fields = {name: getattr(e, name) for kind, names in _SLOTS
              if isinstance(e, kind) for name in names
              if getattr(e, name) is not None}
    fields.update(vars(e))
    return {
        "classes": ["%s.%s" % (kind.__module__, kind.__qualname__)
                    for kind in type(e).__mro__ if issubclass(kind, Exception)],
        "message": _text(e) or "",
        "fields": {name: plain(value) for name, value in fields.items()
                   if isinstance(name, str) and name.isidentifier()
                   and not name.startswith(("__", "_stint_")) and plain(name)},
        "args": plain(e.args)}


def _class_of(path: str) -> type[Exception] | None:
    """It imports nothing, because the name comes from Redis."""
    words = path.split(".")
    for n in range(len(words) - 1, 0, -1):
        found: Any = sys.modules.get(".".join(words[:n]))
        for word in words[n:]:
            found = getattr(found, "__dict__", {}).get(word)
        if isinstance(found, type) and issubclass(found, Exception):
            return found
    return None


def _instance(kind: type[Exception], cause: dict[str, Any]) -> Exception:
    """It does not call __init__, whose arguments are unknown."""
    e = kind.__new__(kind)
    e.args = tuple(cause["args"] or cause["message"] and [cause["message"]])
    for name, value in cause["fields"].items():
        with contextlib.suppress(AttributeError, TypeError):
            object.__setattr__(e, name, value)
    return e


def built(cause: dict[str, Any]) -> Exception:
    """Returns an exception of the first stored class that this process can make
    one of."""
    for kind in filter(None, map(_class_of, cause["classes"])):
        with contextlib.suppress(Exception):
            e = _instance(kind, cause)
            if _text(e) == cause["message"]:
                return e
            # Its text needs something that is not stored.
            return _instance(type(kind.__name__, (kind,), {
                "__module__": kind.__module__,
                "__str__": lambda _: cause["message"]}), cause)
    return _instance(Exception, cause)
