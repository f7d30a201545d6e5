# SPDX-License-Identifier: MIT
"""Looks at what a workflow gives to a step. A replay does not call the step, so
it lacks what the step has changed there. Only warnings depend on this."""
from __future__ import annotations

import contextlib
from collections.abc import Iterator, Sequence
from itertools import islice
from operator import is_
from types import CellType, FrameType, ModuleType
from typing import Any, NamedTuple

from .instances import is_kept
from .object_fields import data_of, is_own
from .orm_rows import is_table
from .step_reach import CALLABLES, content_of, is_local, is_named

_SEEN_MAX = 200  # members of one input
_SCALARS = frozenset((str, int, float, bool, type(None)))
_DATA = frozenset((str, int, float, bool, dict, list, tuple))

# What an input is called, the input itself, and its snapshot.
Input = tuple[str, Any, tuple[list[int], list[Any]]]


class _Fields(NamedTuple):
    """The attributes of an object, as an input: all data if its class is the
    application's own, and otherwise only the public data of these kinds."""

    owner: object
    is_own: bool
    kinds: tuple[type, ...]

    def values(self) -> list[Any]:
        return [one for one in data_of(self.owner, with_private=self.is_own)
                if self.is_own or type(one) in self.kinds]


def _members(value: Any) -> tuple[int, Iterator[Any]]:
    """Returns how many members plain data has, and the members. It calls no
    code of the user's, which could load a lazy object."""
    kind = type(value)
    if kind is CellType:
        with contextlib.suppress(ValueError):  # it is empty
            return 1, iter([value.cell_contents])
    elif kind is _Fields:
        return _members(value.values())
    elif issubclass(kind, dict):
        return dict.__len__(value), iter(dict.values(value))
    elif issubclass(kind, set):
        return set.__len__(value), set.__iter__(value)
    elif kind in (list, tuple):
        return len(value), iter(value)
    elif kind.__dictoffset__ and (is_kept(kind) or is_table(kind)):
        return _members(vars(value))
    elif kind.__dictoffset__ and not issubclass(kind, (type, ModuleType)):
        # A counter does not change how many attributes are set.
        return sum(type(one) is not str or one != "" for one in
                   data_of(value, with_private=False)), iter(())
    return 0, iter(())


def _snapshot(value: Any) -> tuple[list[int], list[Any]]:
    """Returns the first parts of a value, level by level, and their sizes."""
    sizes, parts = [], [value]
    for part in parts:  # which grows
        kind = type(part)
        if kind in _SCALARS:
            continue
        room = _SEEN_MAX - len(parts)
        if (kind is dict or kind is list) and len(part) <= room:  # for speed
            sizes.append(len(part))
            parts += part.values() if kind is dict else part
        else:
            size, members = _members(part)
            sizes.append(size)
            parts.extend(islice(members, room))
    return sizes, parts


def _fields_of(one: Input, caller: FrameType, function: str) -> list[Any]:
    """Returns the attributes of an object that the run may have made: one in
    its variables, or one whose class it names."""
    owner = value_of(one)
    kind = type(owner)
    if not kind.__dictoffset__ or is_kept(kind) or is_table(kind):
        return []
    named = is_named(kind, caller)
    fields = _Fields(owner, is_own(kind, caller),
                     (str, bool, dict, list, set) if named else (list,))
    return [fields] if (fields.is_own or fields.values()) and (
        type(one[1]) is CellType or named
        or is_local(owner, caller, function)) else []


def inputs_of(reached: list[tuple[str, Any]], caller: FrameType,
              function: str) -> tuple[list[Input], list[Any]]:
    """Returns what the workflow shares with a step, before the step runs, and
    the objects among that which are no plain data. `function` is the name of
    its task."""
    found, objects = [], []
    try:
        for words, value in reached:
            kind = type(value)
            if kind in _SCALARS or kind in CALLABLES:
                continue
            whole = words, value, _snapshot(value)
            found.append(whole)
            if kind not in _DATA and type(content_of(value)) not in _DATA:
                objects.append(value_of(whole))
                found += [(words, one, _snapshot(one))
                          for one in _fields_of(whole, caller, function)]
    except RuntimeError:  # Another thread changes it.
        return [], []
    return found, objects


def defaults_of(fn: Any) -> list[Input]:
    """Returns the data among the defaults of a workflow's function."""
    fn = getattr(fn, "__wrapped__", fn)
    return [("the {} that is a default argument", one, _snapshot(one))
            for one in (*(getattr(fn, "__defaults__", None) or ()),
                        *(getattr(fn, "__kwdefaults__", None) or {}).values())
            if type(one) in (dict, list, set) or is_kept(type(one))]


def value_of(one: Input) -> Any:
    """Returns the input itself, or what its variable held before the step."""
    _, value, (_, parts) = one
    if type(value) is _Fields:
        return value.owner
    return parts[1] if type(value) is CellType and parts[1:] else value


def number_among(value: object, inputs: list[Input]) -> int:
    """Returns which of the inputs it is, counted from 1, or else 0."""
    return 0 if type(value) in _SCALARS else next(
        (n for n, one in enumerate(inputs, 1) if value_of(one) is value), 0)


def change_of(inputs: list[Input], returned: Any) -> tuple[str, bool] | None:
    """Returns what has changed since, in words, and whether the step has
    returned that. Another change comes first."""
    found = None
    for words, value, (sizes, parts) in inputs:
        try:
            sizes_now, parts_now = _snapshot(value)
        except RuntimeError:
            return None
        if sizes != sizes_now or not all(map(is_, parts, parts_now)):
            now = value_of((words, value, (sizes_now, parts_now)))
            words = words.format(type(now).__name__)
            if now is not returned:
                return words, False
            found = words, True
    return found


def stream_among(objects: Sequence[Any]) -> object:
    """Returns a file or an iterator, whose position no snapshot shows, or None.
    The cursor of a database begins anew with each query, and a mock has no
    position. Only the class is asked, because an object may be a lazy proxy."""
    return next((one for one in objects
                 if hasattr(type(one), "__next__")
                 and not hasattr(type(one), "execute")
                 and not hasattr(type(one), "assert_called")), None)
