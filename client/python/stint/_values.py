# SPDX-License-Identifier: MIT
"""Turns values into plain JSON and back by their annotation, with pydantic.

What JSON holds by itself travels as it is. Any other value travels only if its
annotation brings back the same value, so that no type changes silently.
pydantic is imported only when a value needs it."""
from __future__ import annotations

import collections.abc as abc
import dataclasses
import datetime
import importlib
import json
import sys
import types
import typing
from functools import cached_property
from typing import Any

from . import _json
from ._json import Unfit

NEEDS = "needs a package: pip install 'pydantic>=2.10'"

_SCALARS = (Any, object, None, type(None), bool, int, float, str, Ellipsis)
_LISTS = (list, tuple, abc.Sequence, abc.MutableSequence, abc.Collection,
          abc.Iterable, typing.Union, getattr(types, "UnionType", list))
_DICTS = (dict, abc.Mapping, abc.MutableMapping)
_CONFIG = {"ser_json_bytes": "base64", "val_json_bytes": "base64"}


def _is_plain(kind: Any, outer: tuple[Any, ...] = ()) -> bool:
    """Does JSON hold all values of the annotation by itself?"""
    origin, args = typing.get_origin(kind) or kind, typing.get_args(kind)
    if kind in _SCALARS or kind in outer:
        return True
    if origin is typing.Literal:
        return all(type(one) in _SCALARS for one in args)
    if origin is typing.Annotated:
        args = args[:1]
    elif hasattr(kind, "__supertype__"):  # NewType
        args = (kind.__supertype__,)
    elif hasattr(kind, "__total__"):  # TypedDict
        args = tuple(typing.get_type_hints(kind).values())
    elif origin in _DICTS:
        if args and args[0] not in (str, Any):
            return False
    elif origin not in _LISTS:
        return isinstance(kind, typing.TypeVar)
    return all(_is_plain(one, (*outer, kind)) for one in args)


def _members(v: Any) -> Any:
    """Returns what a model or a dataclass consists of, or else the value."""
    if dataclasses.is_dataclass(v):
        return {f.name: getattr(v, f.name) for f in dataclasses.fields(v)}
    if hasattr(v, "__pydantic_fields_set__"):
        return dict(v)
    if isinstance(v, datetime.datetime):  # == fails in an hour that comes twice
        return v.isoformat()
    return list(v) if isinstance(v, tuple) else v


def _is_same(a: Any, b: Any) -> bool:
    x, y = _members(a), _members(b)
    if isinstance(x, dict) != isinstance(a, dict) and type(a) is not type(b):
        return False
    if isinstance(a, datetime.datetime) != isinstance(b, datetime.datetime):
        return False
    if isinstance(x, dict) and isinstance(y, dict):
        return x.keys() == y.keys() and all(_is_same(x[k], y[k]) for k in x)
    if isinstance(x, list) and isinstance(y, list):
        return len(x) == len(y) and all(map(_is_same, x, y))
    return bool(x == y)


def _pydantic() -> Any:
    try:
        module = importlib.import_module("pydantic")
    except ImportError:
        return None
    version = tuple(int(n) for n in module.VERSION.split(".")[:2])
    return module if version >= (2, 10) else None


def _misfit(e: Exception) -> Unfit:
    """Says what is wrong without the value, which may be a secret."""
    if not hasattr(e, "errors"):
        return Unfit("does not fit its annotation: %s" % e)
    faults = [(".".join(map(str, one["loc"][1:])), one["msg"])
              for one in e.errors()[:3]]
    return Unfit("does not fit its annotation: " + "; ".join(
        "%s: %s" % (place, text) if place else text for place, text in faults))


class Codec:
    """For the values of one annotation. Its methods raise Unfit."""

    def __init__(self, kind: Any = Any) -> None:
        self._kind = kind
        self.is_plain = _is_plain(kind)

    def _adapt(self, **config: Any) -> Any:
        """Returns None if pydantic is missing, or does not know the type."""
        pydantic = _pydantic()
        if pydantic is None:
            return None
        try:  # in a list, since a class by itself takes no config
            return pydantic.TypeAdapter(
                types.GenericAlias(list, self._kind), config=config)
        except pydantic.PydanticUserError:
            return None

    @cached_property
    def _adapter(self) -> Any:
        return None if self.is_plain else self._adapt(**_CONFIG)

    @cached_property
    def _checker(self) -> Any:
        return self._adapt(coerce_numbers_to_str=True)

    @cached_property
    def _lacks_package(self) -> bool:
        lacks = not self.is_plain and _pydantic() is None
        if lacks:
            print("stint: values for %s stay plain JSON. The annotation %s"
                  % (self._kind, NEEDS), file=sys.stderr)
        return lacks

    def check(self, data: Any) -> None:
        """Refuses JSON that is no value of the annotation."""
        if not self.is_plain:
            self._read(data)
        elif type(data) is not self._kind and self._kind is not Any \
                and self._checker is not None:
            try:
                self._checker.validate_python([data])
            except ValueError as e:
                raise _misfit(e) from None

    def encode(self, value: Any) -> Any:
        """Returns the value as plain JSON."""
        try:
            _json.check(value)
            return value
        except Unfit as why:
            if self.is_plain or (self._adapter is None and _pydantic()):
                raise
            if self._adapter is None:
                raise Unfit("%s. Its annotation %s" % (why, NEEDS)) from None
        try:
            return self._write(self._adapter.validate_python([value]))
        except Unfit:
            raise
        except ValueError as e:
            raise _misfit(e) from None

    def _write(self, boxed: list[Any]) -> Any:
        for by_alias in True, False:  # a model may read only one of them
            data = json.loads(self._adapter.dump_json(
                boxed, by_alias=by_alias, round_trip=True, warnings="error"))[0]
            _json.check(data)
            try:
                if _is_same(boxed[0], self._read(data)):
                    return data
            except Unfit:
                pass
        raise Unfit("holds a value that its annotation would not bring back")

    def _read(self, data: Any) -> Any:
        if self._adapter is None:
            return data
        try:
            return self._adapter.validate_json(json.dumps([data]))[0]
        except ValueError as e:
            raise _misfit(e) from None

    def decode(self, data: Any) -> Any:
        """Returns the value that `encode` made this JSON of."""
        if self.is_plain or data is None or self._lacks_package:
            return data
        return self._read(data)
