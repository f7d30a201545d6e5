# SPDX-License-Identifier: MIT
"""Writes a value that no annotation describes as JSON, with a tag for each part
that JSON lacks, and reads it back."""
from __future__ import annotations

import contextlib
import json
from collections import deque, namedtuple
from collections.abc import ItemsView, KeysView, Mapping, Sequence, ValuesView
from enum import Enum
from functools import lru_cache, partial
from types import SimpleNamespace
from typing import Any

from ..._base import error_copy, json as _json, stored_error
from ..._base.generated import JSON_DEPTH_MAX, RESULT_BYTES_MAX
from ..._base.json import DICTS, Unfit
from ..._base.stored_error import COLLECTIONS, TAG
from ..._client.job import Job
from ..._connection import testing_switch
from ..._functions.signature import _are_json
from . import instances, orm_rows, stand_ins
from .sorted_sets import in_order

# So many stand-ins may be within others. More would find no room in a step.
RELATED_MAX = RESULT_BYTES_MAX // 64
_LISTED_MAX = RESULT_BYTES_MAX // 2  # items of a lazy collection


class TooMany(Unfit):
    """A lazy collection is so long that it might not fit in the memory."""


def _is_odd(scalar: Any) -> bool:
    """Tells whether JSON lacks this value of one of its own types: NaN, a huge
    integer, or a text with a NUL or with half a surrogate pair."""
    try:
        _json.check(scalar)
        return False
    except Unfit:
        return True


def is_mock(value: Any) -> bool:
    return type(value).__module__ == "unittest.mock"


def _listed(value: Any) -> Any:
    """Returns the items of a lazy collection, or else the value."""
    if isinstance(value, (deque, KeysView, ValuesView, ItemsView)):
        return list(value)
    if not (isinstance(value, range)
            or hasattr(type(value), "_fetch_all")):  # a QuerySet of Django
        return value
    items = list(value[:_LISTED_MAX + 1])
    if len(items) > _LISTED_MAX:
        raise TooMany("holds a %s of more than %d items. Return ids, or make a "
                      "list of it" % (type(value).__name__, _LISTED_MAX))
    return items


class Tagger:
    """Writes a value with the id of each Job in its place, and with a tag for
    each datetime, Decimal, dataclass and the like."""

    def __init__(self, n_related: int = 0) -> None:
        """Within a stand-in, only a row or a namespace gets another, and only
        `n_related` of these. Any other object may be a client or a pool."""
        self.has_tag = False
        self.n_related = n_related
        self._is_within = False  # a stand-in
        self._outer: list[int] = []  # the ids of the objects being written
        self.has_stand_in = False

    def data_of(self, value: Any, is_field: bool) -> Any:
        return self._write(value, JSON_DEPTH_MAX, is_field)

    def _write(self, one: Any, room: int, is_field: bool) -> Any:
        write = self._write
        if testing_switch.active and is_mock(one):
            self.has_tag = True
            return {TAG: ["mock", testing_switch.active._keep(one)]}
        if isinstance(one, Job):
            return one.id
        if type(one).__module__ == "numpy" and getattr(one, "ndim", 1) == 0:
            one = one.item()
        if room == 0:
            raise Unfit("must not be nested deeper than %d" % JSON_DEPTH_MAX)
        # The methods of an instance may rely on its tuples.
        if isinstance(one, (set, frozenset)) or is_field and type(one) is tuple:
            self.has_tag = True
            kind = next(kind for kind in COLLECTIONS if isinstance(one, kind))
            return {TAG: [kind.__name__, write(list(one), room, True)]}
        if is_field and isinstance(one, DICTS) and not isinstance(one, dict):
            self.has_tag = True  # It may be a key, or a member of a set.
            return {TAG: ["frozendict", write(dict(one), room, True)]}
        if not is_field:  # The field of a row may be a relation.
            one = _listed(one)
        if isinstance(one, (list, tuple)):
            return [write(item, room - 1, is_field) for item in one]
        if type(one).__name__ == "RowMapping" and isinstance(one, Mapping):
            one = dict(one)  # It is SQLAlchemy's, as is the Row below.
        tag = stored_error.tag_of(one)
        if isinstance(one, DICTS):
            if all(isinstance(key, str) and key != TAG and not _is_odd(key)
                   for key in one):
                return {key: write(item, room - 1, is_field)
                        for key, item in one.items()}
            tag = {TAG: ["pairs", [
                [write(key, room - 1, True), write(item, room - 1, is_field)]
                for key, item in one.items()]]}
        elif isinstance(one, (str, int, float)) and _is_odd(one):
            tag = {TAG: ["scalar", json.dumps(one)]}
        elif isinstance(one, Enum) and (
                is_field or not isinstance(one, (str, int, float))):
            tag = stored_error.enum_tag(one, write(one.value, room - 1, False))
            if stored_error.untagged(tag) is not one:  # a local class
                tag = None
        elif isinstance(one, Sequence) and hasattr(one, "_fields"):
            tag = {TAG: ["row", list(one._fields),
                         write(list(one), room, True)]}
        elif (type(one).__module__, type(one).__name__) == ("sqlite3", "Row"):
            tag = {TAG: ["sqlite", one.keys(), write(list(one), room, True)]}
        elif parts := instances.parts_of(one):
            fields = parts[2]
            self._outer.append(id(one))
            if orm_rows.is_saved(one):
                fields = {name: field for name, field in fields.items()
                          if not self._leads_back(field)}
                fields[orm_rows.SAVED] = orm_rows.facts_of(one)
            fields = write(fields, room, True)
            self._outer.pop()
            tag = ({TAG: ["instance", *parts[:2], fields]} if _are_json(fields)
                   else self._stand_in(one, room))
        elif isinstance(one, Exception) and not self._is_within:
            self.has_stand_in = True
            tag = {TAG: ["error", json.dumps(stored_error.stored(one))]}
        elif tag is None and not isinstance(one, (str, int, float)):
            tag = self._stand_in(one, room)
        self.has_tag |= tag is not None
        return one if tag is None else tag

    def _leads_back(self, field: Any) -> bool:
        """Tells whether it is the other side of a relation."""
        return any(id(one) in self._outer for one in (
            field if isinstance(field, list) else [field]))

    def _stand_in(self, one: Any, room: int) -> dict[str, Any] | None:
        was_within, kind = self._is_within, type(one)
        if was_within:
            if not (self.n_related and id(one) not in self._outer and (
                    orm_rows.is_table(kind) or kind is SimpleNamespace)):
                return None
            self.n_related -= 1
        fields = {}
        self._is_within = not stored_error.is_record(one)
        self._outer.append(id(one))
        for name, field in stand_ins.fields_of(one).items():
            data = self._write(field, room - 1, True)
            with contextlib.suppress(Unfit):
                _json.check({name: data})
                fields[name] = data
        self._outer.pop()
        self._is_within = was_within
        if not (fields or stored_error.is_record(one)):
            return None
        self.has_stand_in = True
        path = stored_error.path_of(one.__class__)
        origin = orm_rows.origin_of(one, fields)
        if origin and stored_error.class_of(path, object) is kind:
            return {TAG: ["saved", path, origin, fields]}
        return {TAG: ["fields", path, {**fields, **stand_ins.answers_of(one)}]}


def _member(name: str, path: str, member: str | None, value: Any) -> Any:
    return (stored_error.member_of(path, member, value)
            if stored_error.class_of(path, Enum) is not None
            else stand_ins.unknown(name, path, {}))


def _instance(name: str, built: list[Any], path: str, given: list[str],
              fields: dict[str, Any]) -> Any:
    """Without its class, only the fields of an instance can be read. `built`
    gets the instance with its fields."""
    facts = fields.pop(orm_rows.SAVED, None)
    made = instances.built(path, given, fields)
    if facts:
        orm_rows.detach(made, facts)
    built.append((made, fields))
    return stand_ins.unknown(name, path, fields) if made is None else made


def _saved(name: str, path: str, origin: dict[str, Any],
           fields: dict[str, Any]) -> Any:
    kind = stored_error.class_of(path, object)
    return (orm_rows.rebuilt(kind, fields, origin) if orm_rows.is_table(kind)
            else stand_ins.unknown(name, path, fields))


@lru_cache(maxsize=256)
def _row_class(*names: str) -> Any:
    return namedtuple("Row", names, rename=True)


def _row(names: list[str], values: list[Any]) -> Any:
    return _row_class(*names)(*values)


@lru_cache(maxsize=256)
def _sqlite_class(*names: str) -> Any:
    """A row of sqlite3 takes the names of its columns from a cursor."""
    import sqlite3  # Some builds of Python lack it.
    with contextlib.closing(sqlite3.connect(":memory:")) as database:
        cursor = database.execute("SELECT %s WHERE 0" % ",".join(
            '0 AS "%s"' % name.replace('"', '""') for name in names))
    return partial(sqlite3.Row, cursor)


def _mock(key: int) -> Any:
    """A test has one process, so its workflows can get the very mock."""
    return testing_switch.active and testing_switch.active._mocks[key]


def untagged(name: str, data: Any, built: list[Any]) -> Any:
    return stored_error.untagged(data, {
        "scalar": json.loads, "instance": partial(_instance, name, built),
        "enum": partial(_member, name), "mock": _mock,
        "error": lambda text: error_copy.built(json.loads(text)),
        "saved": partial(_saved, name),
        "sqlite": lambda names, values: _sqlite_class(*names)(tuple(values)),
        "set": lambda items: in_order(set(items)),
        "frozenset": lambda items: in_order(frozenset(items)),
        "fields": partial(stand_ins.with_fields, name), "row": _row})
