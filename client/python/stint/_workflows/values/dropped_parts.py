# SPDX-License-Identifier: MIT
"""Keeps what an annotation drops of a step's value: the zone of a time, the
name of a numbered enum, the private attributes of a model, the relations that a
row lacks, and what it has generated. These are stored beside the step's result,
so whoever reads the steps gets the plain JSON of the annotation."""
from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterator
from datetime import datetime
from enum import Enum
from typing import Any
from uuid import UUID

from ..._functions.typed_values import _LEAVES, _is_same, _members
from . import orm_rows
from .instances import is_kept, private_changes

# The keys, indexes and field names that lead to a part, as texts.
Path = list[str]
Part = tuple[Path, Any]
_UNDECLARED = object()  # stands for a member that a TypedDict leaves out
_COMPARED = str, int, float, UUID, datetime


def _items(value: Any) -> dict[str, tuple[Any, Any]]:
    """Returns each key and each member of a value, by the text of the key."""
    members = _members(value)
    return {str(key): (key, one) for key, one in (
        members.items() if isinstance(members, dict)
        else enumerate(members) if isinstance(members, list) else ())}


def nested(value: Any) -> dict[str, Any]:
    """Returns each member that is no scalar of JSON, by the text of its key."""
    members = _members(value)
    return {str(key): one for key, one in (
        members.items() if isinstance(members, dict)
        else enumerate(members) if isinstance(members, list) else ())
        if type(one) not in _LEAVES}


def _has_zone(value: Any) -> bool:
    return isinstance(value, datetime) and getattr(
        value.tzinfo, "key", "UTC") != "UTC"


def words_for(path: Path, part: Any) -> str:
    if path[-1:] == [orm_rows.SAVED]:
        return "the relation %s of a row" % " and ".join(part["unloaded"])
    if part is _UNDECLARED:
        return "the undeclared key " + path[-1]
    if path and path[-1].startswith("_"):
        return "the private attribute " + path[-1]
    return ("the time zone %s" % part.tzinfo if _has_zone(part)
            else "the name of %r" % part if isinstance(part, Enum)
            else "the default of " + path[-1])


def found(value: Any, read: Any) -> Iterator[Part]:
    """Yields each part that `read` lacks, with its path."""
    if isinstance(value, datetime):
        # A validator may have changed the time on purpose.
        if _has_zone(value) and _is_same(value, read):
            yield [], value
        return
    if value is read and isinstance(value, Enum) and type(value.value) is int:
        yield [], value  # A deployment may renumber its members.
    if orm_rows.is_saved(value):
        yield [orm_rows.SAVED], orm_rows.facts_of(value)
    for name, one in private_changes(value, read).items():
        yield [name], one
    if type(value) is type(read) is dict and len(read) < len(value):
        for name in sorted(_items(value).keys() - _items(read).keys()):
            yield [name], _UNDECLARED
    if members := nested(value):
        others = nested(read)
        for name in members.keys() & others.keys():
            for path, part in found(members[name], others[name]):
                yield [name, *path], part


def instances_in(data: Any, value: Any) -> Iterator[tuple[Any, Any]]:
    """Yields each model and each dataclass within a value, with its data."""
    if is_kept(type(value)) and type(data) is dict:
        yield value, data
    given = nested(data)
    for name, one in nested(value).items():
        yield from instances_in(given.get(name), one)


def has_renamed(instance: Any, data: dict[str, Any]) -> bool:
    """Tells whether it has ignored a member of its data, and has given a field
    its default."""
    members = _items(instance).keys()
    read = members & {*data, *getattr(instance, "model_fields_set", ())}
    return len(read) < min(len(data), len(members))


def made_anew(data: Any, value: Any) -> list[str]:
    """Returns the fields of a model or a dataclass that a factory has filled
    when the value was read from the data."""
    if hasattr(value, "__pydantic_fields_set__"):
        return [name for name, field in type(value).__pydantic_fields__.items()
                if field.default_factory and name not in value.model_fields_set
                and not (type(data) is dict and name in data)]
    return [field.name for field in dataclasses.fields(value)
            if callable(field.default_factory) and field.name not in data
            ] if dataclasses.is_dataclass(value) and type(data) is dict else []


def _generated(data: Any, first: Any, second: Any,
               value: Any) -> Iterator[Part]:
    for name, one in private_changes(first, second).items():
        if isinstance(one, _COMPARED):
            yield [name], getattr(value, name, one)
    made = made_anew(data, first)
    given, seconds, own = _items(data), _items(second), _items(value)
    for name, (_, one) in _items(first).items():
        if name not in own or name not in seconds:
            continue
        if isinstance(_members(one), (dict, list, set)):
            if one is seconds[name][1]:  # No annotation has read it.
                continue
            below = given[name][1] if name in given else {} if (
                name in made) else None
            for path, part in _generated(below, one, seconds[name][1],
                                          own[name][1]):
                yield [name, *path], part
        elif name in made or isinstance(one, _COMPARED) and (
                one != seconds[name][1]):
            yield [name], own[name][1]


def generated(data: Any, value: Any,
              read: Callable[[Any], Any]) -> Iterator[Part]:
    """Yields each part of a value, such as an id or the time, that another
    reading of its data would make anew: by a factory, or by other code if two
    readings differ. The workflow may fill a collection itself."""
    return _generated(data, read(data), read(data), value)


def restored(value: Any, parts: list[Part]) -> Any:
    """Returns the value with the parts. It skips one whose path a deployment
    has removed, and one that the annotation now reads as another type."""
    below: dict[str, list[Part]] = {}
    for path, part in parts:
        if not path:
            return part if isinstance(value, type(part)) or (
                type(value) in (set, frozenset) and value == part) else value
        below.setdefault(path[0], []).append((path[1:], part))
    if orm_rows.SAVED in below:
        orm_rows.guard(value, below[orm_rows.SAVED][0][1])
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
