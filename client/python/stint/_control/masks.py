# SPDX-License-Identifier: MIT
"""Node.js stores a mask for a credential within a result, and another for a
result that JSON cannot hold. Celery's tasks get the second, too. Reading either
raises."""
from __future__ import annotations

import marshal
from typing import Any

from .._base.errors import Error
from .._base.stored_error import TAG

MASK = "(not stored)"
_CREDENTIALS = ("apiKey", "authToken", "password", "secret", "secretAccessKey",
                "privateKey", "authorization", "Authorization")


class _Masked(dict[str, Any]):
    """`lacks` has a message for each key whose value is not stored."""

    lacks: dict[str, str] = {}

    def __getitem__(self, key: str) -> Any:
        if key in self.lacks:
            raise Error(self.lacks[key], "INVALID")
        return super().__getitem__(key)

    def get(self, key: str, default: Any = None) -> Any:
        return self[key] if key in self else default


def _masked(members: dict[str, Any], lacks: dict[str, str]) -> dict[str, Any]:
    made = _Masked(members)
    made.lacks = lacks
    return made


def _guarded(id: str, v: Any) -> Any:
    if isinstance(v, list):
        return [_guarded(id, one) for one in v]
    if not isinstance(v, dict):
        return v
    members = {key: _guarded(id, one) for key, one in v.items()}
    lacks = {key: "%s of the result of task %s was not stored, because it may "
             "be a credential" % (key, id)
             for key in _CREDENTIALS if v.get(key) == MASK}
    return _masked(members, lacks) if lacks else members


def _may_have_mask(result: Any) -> bool:
    """marshal looks at all members much sooner than a walk in Python does."""
    try:
        return MASK.encode() in marshal.dumps(result, 2)
    except ValueError:  # It has an instance of a subclass.
        return True


def lost(why: str) -> dict[str, Any]:
    """Returns the mask for a whole result. `why` stands behind "it"."""
    return {TAG: ["lost", why]}


def loss_of(result: Any) -> str | None:
    """Returns why the result could not be kept, or None if it was."""
    tag = result.get(TAG) if isinstance(result, dict) else None
    is_lost = isinstance(tag, list) and tag[:1] == ["lost"]
    return str(tag[-1]) if tag and is_lost else None


def result_guarded(id: str, result: Any) -> Any:
    """Returns a result whose masks raise. Raises Error if it is lost."""
    if not isinstance(result, (dict, list)):
        return result
    if loss := loss_of(result):
        raise Error("task %s has completed, but its result could not be "
                    "kept: it %s" % (id, loss), "INVALID")
    return _guarded(id, result) if _may_have_mask(result) else result


def parent_guarded(id: str, parent: Any) -> Any:
    """Returns what a run knows of a parent, with such a result."""
    if not isinstance(parent, dict) or "result" not in parent:
        return parent
    try:
        return {**parent, "result": result_guarded(id, parent["result"])}
    except Error as why:
        return _masked(parent, {"result": str(why)})
