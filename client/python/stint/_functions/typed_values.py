# SPDX-License-Identifier: MIT
"""Turns values into plain JSON and back by their annotation, with pydantic.

Under an annotation that JSON holds by itself, a value travels as it is, and
nobody checks it: Python does not either. A value that is no JSON travels only
if its annotation brings back the same value, so that no type changes silently.
pydantic is imported only when a value needs it."""
from __future__ import annotations

import collections.abc as abc
import contextlib
import copy
import dataclasses
import datetime
import importlib
import json
import re
import sys
import types
import typing
import uuid
from annotationlib import Format
from collections.abc import Callable, Iterable, Iterator
from functools import cache, cached_property, lru_cache
from typing import Any

from .._base import json as _json
from .._base.json import Unfit

NEEDS = "needs a package: pip install 'pydantic>=2.10'"


class _Unknown:
    """Stands for a name that does not exist. Unlike Any, it takes arguments, as
    in Sequence[str]."""

    def __class_getitem__(cls, _: Any) -> type:
        return cls

    @classmethod
    def __get_pydantic_core_schema__(cls, _: Any, handler: Any) -> Any:
        return handler.generate_schema(Any)


_SCALARS = (Any, _Unknown, object, None, type(None), bool, int, float, str,
            Ellipsis)
_LISTS = (list, tuple, abc.Sequence, abc.MutableSequence, abc.Collection,
          abc.Iterable, typing.Union)
_DICTS = (dict, abc.Mapping, abc.MutableMapping)
_LEAVES = frozenset((str, int, float, bool, type(None)))
_MANY = (list, set, frozenset)
_CONFIG = {"ser_json_bytes": "base64", "val_json_bytes": "base64"}

_UNKNOWN_NAME = re.compile(r"name '(\w+)' is not defined")


def _resolve(read: Callable[[dict[str, Any]], Any],
             names: dict[str, Any]) -> Any:
    """Returns read(names), which evaluates annotations. It adds to `names` each
    name that does not exist, as when only type checkers import it."""
    while True:
        try:
            return read(names)
        except NameError as why:
            unknown = _UNKNOWN_NAME.match(str(why))
            if unknown is None or unknown[1] in names:
                raise
            names[unknown[1]] = _Unknown


def hints_of(holder: Any, unknown: dict[str, Any],
             module: dict[str, Any] | None = None) -> Any:
    """Returns the evaluated annotations of an object, and adds the names that
    do not exist to `unknown`."""
    if isinstance(holder, type):
        return typing.get_type_hints(holder, format=Format.FORWARDREF)
    return _resolve(lambda names: typing.get_type_hints(
        holder, module, names or None, include_extras=module is not None),
        unknown)


def _is_plain(kind: Any, outer: tuple[Any, ...] = ()) -> bool:
    """Does JSON hold all values of the annotation by itself?"""
    origin, args = typing.get_origin(kind) or kind, typing.get_args(kind)
    if kind in _SCALARS or kind in outer:
        return True
    if getattr(origin, "_travels_as_json", None) is True:  # a Blob
        return True
    if origin is typing.Literal:
        return all(type(one) in _SCALARS for one in args)
    if origin is typing.Annotated:
        args = args[:1]
    elif hasattr(kind, "__supertype__"):  # NewType
        args = (kind.__supertype__,)
    elif hasattr(kind, "__total__"):  # TypedDict
        args = tuple(hints_of(kind, {}).values())
    elif origin in _DICTS:
        if args and args[0] not in (str, Any, _Unknown):
            return False
    elif origin not in _LISTS:
        return isinstance(kind, (typing.TypeVar, typing.ForwardRef))
    return all(_is_plain(one, (*outer, kind)) for one in args)


def _has_choice(kind: Any) -> bool:
    """Does the annotation have a union of more than a type and None?"""
    args = [one for one in typing.get_args(kind) if one is not type(None)]
    return (typing.get_origin(kind) is typing.Union and len(args) > 1) or any(
        map(_has_choice, args))


def _members(v: Any) -> Any:
    """Returns what a model or a dataclass consists of, or else the value."""
    if type(v) is list or type(v) is dict:
        return v
    if hasattr(v, "__pydantic_fields_set__"):
        own, extra = vars(v), getattr(v, "__pydantic_extra__", None)
        if not extra and own.keys() == v.__pydantic_fields_set__:
            return own
        members = {key: one for key, one in own.items() if key[:1] != "_"}
        members.update(extra or ())
        return members
    if dataclasses.is_dataclass(v):
        return {f.name: getattr(v, f.name) for f in dataclasses.fields(v)}
    if isinstance(v, datetime.datetime):  # == fails in an hour that comes twice
        return v.isoformat()
    if type(v) is _json.FROZEN:
        return dict(v)
    return list(v) if isinstance(v, tuple) else v


def _is_same(a: Any, b: Any) -> bool:
    return _are_same((a,), (b,))


@cache
def _whole() -> frozenset[object]:
    """Returns the types whose values have no members, and that == compares."""
    from decimal import Decimal  # importing it is slow
    return _LEAVES | {bytes, datetime.date, datetime.time, datetime.timedelta,
                      Decimal, uuid.UUID}


def _are_same(these: Iterable[Any], those: Iterable[Any]) -> bool:
    """Compares two rows of equal length. It makes no call for a scalar."""
    whole = _whole()
    for a, b in zip(these, those):
        kind = type(a)
        if kind in whole and type(b) in whole:
            if a != b:
                return False
            continue
        if kind is datetime.datetime is type(b) and a == b and \
                a.utcoffset() == b.utcoffset():
            continue
        x, y = _members(a), _members(b)
        if kind is not type(b) and (
                isinstance(x, dict) != isinstance(a, _json.DICTS)
                or isinstance(a, datetime.datetime)
                != isinstance(b, datetime.datetime)):
            return False
        if isinstance(x, dict) and isinstance(y, dict):
            is_same = x.keys() == y.keys() and _are_same(
                x.values(), map(y.__getitem__, x))
        elif isinstance(x, list) and isinstance(y, list):
            is_same = len(x) == len(y) and _are_same(x, y)
        else:
            is_same = x == y
        if not is_same:
            return False
    return True


def _may_be_left_out(model: Any, name: Any, even_if_set: bool) -> bool:
    """Is the field unset, and would the reader fill in the same value? A
    Literal of one value may be what tells the members of a union apart."""
    if name in model.__pydantic_fields_set__ and not even_if_set:
        return False
    field = type(model).__pydantic_fields__.get(name)
    if field is None or (
            typing.get_origin(field.annotation) is typing.Literal
            and len(typing.get_args(field.annotation)) == 1):
        return False
    make = field.default_factory
    return _is_same(getattr(model, name),
                    make() if make in (list, dict, set) else field.default)


def _unset(v: Any, even_if_set: bool = False) -> dict[Any, Any]:
    """Returns the fields that need not travel, as pydantic's `exclude`. So a
    model arrives with the same fields set."""
    given, x = getattr(v, "__pydantic_fields_set__", None), _members(v)
    if given is not None and getattr(v, "__pydantic_root_model__", False):
        return _unset(v.root, even_if_set)
    unset: dict[Any, Any] = {}
    whole = _whole()
    for key, one in (x.items() if isinstance(x, dict)
                     else enumerate(x) if isinstance(x, list) else ()):
        if given is not None and (even_if_set or key not in given) and \
                _may_be_left_out(v, key, even_if_set):
            unset[key] = True
        elif type(one) not in whole and type(one) is not datetime.datetime \
                and (below := _unset(one, even_if_set)):
            unset[key] = below
    return unset


def _pruned(data: Any, pattern: Any) -> Any:
    """Returns JSON without the keys that the pattern lacks."""
    if isinstance(data, dict) and isinstance(pattern, dict):
        return {key: _pruned(one, pattern[key]) for key, one in data.items()
                if key in pattern}
    if (isinstance(data, list) and isinstance(pattern, list)
            and len(data) == len(pattern)):
        return list(map(_pruned, data, pattern))
    return data


def _changes(a: Any, b: Any) -> Iterator[tuple[type, type]]:
    """Yields the types at each path where two values have different ones."""
    if a is b:
        return
    x, y = _members(a), _members(b)
    if isinstance(x, dict) and isinstance(y, dict):
        for key in x.keys() & y.keys():
            yield from _changes(x[key], y[key])
        if isinstance(b, dict):
            yield from _changes(list(x), list(y))
    elif isinstance(x, _MANY) and isinstance(y, _MANY):
        for one, other in zip(x, y):
            yield from _changes(one, other)
    elif type(a) is not type(b):
        yield type(a), type(b)


def _refuse_text_for_bytes(given: Any, read: Any) -> None:
    """Text for a date means that date. Text for bytes would become others."""
    if (str, bytes) in _changes(given, read):
        raise Unfit("holds text where its annotation has bytes: pass "
                    "text.encode(), or annotate str")


class WouldChange(Unfit):
    """The value fits its annotation, but another would arrive, or none."""


def _difference(a: Any, b: Any, path: str) -> str:
    """Says where a value differs from the one that would arrive, and how."""
    x, y = _members(a), _members(b)
    if type(a) is not type(b):
        return "%s would change its class from %s to %s" % (
            path, type(a).__name__, type(b).__name__)
    if isinstance(x, list) and isinstance(y, list):
        x, y = dict(enumerate(x)), dict(enumerate(y))
    if isinstance(x, dict) and isinstance(y, dict):
        for key in x:
            if key not in y:
                return "%s.%s would be missing" % (path, key)
            if not _is_same(x[key], y[key]):
                return _difference(x[key], y[key], "%s.%s" % (path, key))
    return "%s would arrive as another value" % path


def _not_brought_back(value: Any, read: Any) -> Unfit:
    for was, arrives in _changes(value, read):
        return WouldChange("holds a %s that would arrive as a %s: convert it "
                           "yourself, or annotate its place as a %s alone"
                           % (was.__name__, arrives.__name__, was.__name__))
    return WouldChange("holds a value that its annotation would not bring back:"
                       " %s. Change the class or the annotation, or use plain "
                       "data" % _difference(value, read, "value"))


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
        "%s: %s" % (path, text) if path else text for path, text in faults))


class Codec:
    """For the values of one annotation. Its methods raise Unfit."""

    def __init__(self, kind: Any = Any,
                 unknown: dict[str, Any] | None = None) -> None:
        self._unknown = unknown or {}  # names that could not be resolved
        self._kind = kind
        self._needs = ""  # what would give it an adapter
        self.is_plain = _is_plain(kind)
        self._has_choice = _has_choice(kind)

    @cached_property
    def _adapter(self) -> Any:
        """None if pydantic is not needed, missing, or does not know it."""
        pydantic = None if self.is_plain else _pydantic()
        if pydantic is None:
            self._needs = "" if self.is_plain else NEEDS
            return None
        try:  # in a list, since a class by itself takes no config
            adapter = pydantic.TypeAdapter(
                types.GenericAlias(list, self._kind), config=_CONFIG)
            _resolve(lambda names: adapter.rebuild(_types_namespace=names),
                     self._unknown)
            return adapter
        except (TypeError, NameError, pydantic.PydanticUserError):
            return None

    @cached_property
    def _lacks_package(self) -> bool:
        lacks = self._adapter is None and bool(self._needs)
        if lacks:
            print("stint: values for %s stay plain JSON. The annotation %s"
                  % (self._kind, self._needs), file=sys.stderr)
        return lacks

    def remedy(self, why: Unfit, what: str) -> str | None:
        """Returns the remedy for a refusal, if that is an annotation."""
        if self.is_plain and (str(why).endswith("JSON cannot represent")
                              or str(why).startswith("holds a key")):
            return "Convert it, or name its type in the annotation of " + what
        return None

    def check(self, data: Any) -> None:
        """Refuses JSON that is no value of the annotation."""
        if self._adapter is not None:
            _refuse_text_for_bytes(data, self._read(data))

    def encode(self, value: Any) -> Any:
        """Returns the value as plain JSON."""
        try:
            return self._encode(value)
        except RecursionError:
            raise WouldChange("holds objects that refer to each other, as "
                              "related rows do: pass an id instead") from None
        except Unfit as why:
            if not self._unknown:
                raise
            raise Unfit("%s. Its annotation names %s, which must be imported "
                        "at run time, and not only under TYPE_CHECKING"
                        % (why, " and ".join(self._unknown))) from None

    def _encode(self, value: Any) -> Any:
        try:
            _json.check(value)
            return value
        except Unfit as why:
            if self._adapter is None and not self._needs:
                raise
            if self._adapter is None:
                raise Unfit("%s. Its annotation %s"
                            % (why, self._needs)) from None
        try:
            boxed = self._adapter.validate_python([value])
        except ValueError as e:
            raise _misfit(e) from None
        _refuse_text_for_bytes(value, boxed[0])
        try:
            return self._write(boxed, _unset(boxed) or None)
        except Unfit:
            raise
        except ValueError as e:
            raise WouldChange(*_misfit(e).args) from None

    def encode_result(self, value: Any) -> Any:
        """A result that is plain JSON need not fit: the task's work is done."""
        data = self.encode(value)
        if data is value and self._adapter is not None:
            try:
                read = self._read(data)
            except Unfit:
                return data
            _refuse_text_for_bytes(data, read)
        return data

    def _write(self, boxed: list[Any], unset: dict[Any, Any] | None) -> Any:
        read, misfit = boxed[0], None
        for by_alias in True, False:  # a model may read only one of them
            text = self._adapter.dump_json(
                boxed, by_alias=by_alias, exclude=unset, round_trip=True,
                warnings="error")
            data = json.loads(text)[0]
            _json.check(data)
            try:
                read = self._read(data, text)
            except Unfit as why:
                misfit = why
                continue
            if _is_same(boxed[0], read):
                return data
        if read is boxed[0] and misfit:
            raise WouldChange("holds a value that its annotation would not "
                              "bring back: its JSON %s" % misfit)
        raise _not_brought_back(boxed[0], read)

    def shortest(self, data: Any) -> Any:
        """Returns encoded JSON without the fields of models that have their
        defaults, if the rest is read as the same value."""
        if self._adapter is None or not isinstance(data, (dict, list)):
            return data
        with contextlib.suppress(Unfit, ValueError):
            boxed = [self._read(data)]
            defaults = _unset(boxed, even_if_set=True)
            for by_alias in (True, False) if defaults else ():
                short = _pruned(data, json.loads(self._adapter.dump_json(
                    boxed, by_alias=by_alias, exclude=defaults,
                    round_trip=True, warnings=False))[0])
                with contextlib.suppress(Unfit):
                    if _is_same(boxed[0], self._read(short)):
                        return short
        return data

    def _fits_as_it_is(self, data: Any) -> bool:
        """Text stays text under `Path | str`; pydantic would take the first."""
        try:
            return self._has_choice and _is_same(
                self._adapter.validate_python([data], strict=True)[0], data)
        except ValueError:
            return False

    def _read(self, data: Any, text: bytes = b"") -> Any:
        """text: the JSON of [data], if the caller has it."""
        if self._adapter is None or self._fits_as_it_is(data):
            return data
        try:
            value = self._adapter.validate_json(text or json.dumps([data]))[0]
        except ValueError as e:
            raise _misfit(e) from None
        if "sqlmodel" in sys.modules:
            _read_tables(value)
        return value

    def decode(self, data: Any) -> Any:
        """Returns the value that `encode` made this JSON of."""
        if self.is_plain or data is None or self._lacks_package:
            return data
        return self._read(data)


_codec_for: Callable[[Any], Codec] = lru_cache(maxsize=256)(Codec)


def fitted(value: Any) -> Any:
    """Returns a copy whose fields have the types of their annotations, as far
    as pydantic converts them. It does not do that when a field is assigned."""
    kind: Any = type(value)
    if kind in (list, tuple):
        return kind(map(fitted, value))
    if kind in _json.DICTS:
        return kind({key: fitted(one) for key, one in value.items()})
    if hasattr(kind, "model_fields") and not hasattr(kind, "__mapper__"):
        hints = {key: one.annotation for key, one in kind.model_fields.items()}
    elif dataclasses.is_dataclass(kind):
        hints = {}
        with contextlib.suppress(NameError):
            hints = typing.get_type_hints(kind)
    else:
        return value
    value = copy.copy(value)
    for name, hint in hints.items():
        with contextlib.suppress(AttributeError, TypeError, ValueError):
            if (adapter := _codec_for(hint)._adapter) is not None:
                boxed = adapter.validate_python([fitted(getattr(value, name))])
                object.__setattr__(value, name, boxed[0])
    return value


def _read_tables(value: Any) -> None:
    """SQLModel does not validate a table, so its fields are still JSON."""
    if type(value) in _LEAVES:
        return
    members = _members(value)
    if hasattr(value, "__mapper__") and hasattr(value, "model_fields_set"):
        for name, field in type(value).__pydantic_fields__.items():
            if name in value.model_fields_set and name in members:
                with contextlib.suppress(TypeError, Unfit):  # It stays JSON.
                    vars(value)[name] = _codec_for(
                        field.annotation).decode(members[name])
    elif isinstance(members, (dict, list)):
        for one in members.values() if isinstance(members, dict) else members:
            _read_tables(one)
