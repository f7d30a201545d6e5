# SPDX-License-Identifier: MIT
"""Keeps what an annotation drops of a step's value: the zone of a time, and the
private attributes of a model. These are stored beside the step's result, so
whoever reads the steps gets the plain JSON of the annotation."""
from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from typing import Any

from .._functions.typed_values import _is_same, _members
from .instances import private_changes

# The keys, indexes and field names that lead to a part, as texts.
Place = list[str]


def _items(value: Any) -> dict[str, tuple[Any, Any]]:
    """Returns each key and each member of a value, by the text of the key."""
    members = _members(value)
    return {str(key): (key, one) for key, one in (
        members.items() if isinstance(members, dict)
        else enumerate(members) if isinstance(members, list) else ())}


def found(value: Any, read: Any) -> Iterator[tuple[Place, Any]]:
    """Yields each part that `read` lacks, with its place."""
    if isinstance(value, datetime):
        # A validator may have changed the time on purpose.
        if _is_same(value, read) and getattr(
                value.tzinfo, "key", "UTC") != "UTC":
            yield [], value
        return
    for name, one in private_changes(value, read).items():
        yield [name], one
    others = _items(read)
    for name, (_, one) in _items(value).items():
        if name in others and type(one) not in (str, int, float):
            for place, part in found(one, others[name][1]):
                yield [name, *place], part


def restored(value: Any, parts: list[tuple[Place, Any]]) -> Any:
    """Returns the value with the parts. It skips one whose place a deployment
    has removed, and a time that the annotation now reads as something else."""
    below: dict[str, list[tuple[Place, Any]]] = {}
    for place, part in parts:
        if not place:
            return part if isinstance(value, datetime) else value
        below.setdefault(place[0], []).append((place[1:], part))
    for name in below.keys() & getattr(value, "__private_attributes__", {}):
        setattr(value, name, below[name][0][1])
    new = {key: restored(one, below[name])
           for name, (key, one) in _items(value).items() if name in below}
    if isinstance(value, tuple):
        return tuple.__new__(type(value), (
            new.get(i, one) for i, one in enumerate(value)))
    for key, one in new.items():
        if isinstance(value, (dict, list)):
            value[key] = one
        elif key in (getattr(value, "__pydantic_extra__", None) or ()):
            value.__pydantic_extra__[key] = one
        else:  # It may be frozen.
            object.__setattr__(value, key, one)
    return value
