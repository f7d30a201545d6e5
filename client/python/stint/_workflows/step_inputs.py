# SPDX-License-Identifier: MIT
"""Looks at what a workflow gives to a step. A replay does not call the step, so
it lacks what the step has changed there. Only warnings depend on this."""
from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import islice
from operator import is_
from types import (CellType, CodeType, FrameType, FunctionType, MethodType,
                   ModuleType)
from typing import Any, NamedTuple

from .._functions.registry import handlers
from .instances import is_kept
from .object_fields import data_of, is_own
from .orm_rows import is_table

_SEEN_MAX = 200  # members of one input
_SCALARS = frozenset((str, int, float, bool, type(None)))
_DATA = frozenset((str, int, float, bool, dict, list, tuple))

# What an input is called, the input itself, and its snapshot.
Input = tuple[str, Any, tuple[list[int], list[Any]]]


class _Fields(NamedTuple):
    """The attributes of an object, as an input: all data if its class is the
    application's own, and otherwise only the public lists."""

    owner: object
    is_own: bool

    def values(self) -> list[Any]:
        return [one for one in data_of(self.owner, with_private=self.is_own)
                if self.is_own or type(one) is list]


def _cells_of(fn: FunctionType,
              names: Sequence[str]) -> list[tuple[str, CellType]]:
    """Returns the variables of a closure that have one of these names."""
    return [one for one in zip(fn.__code__.co_freevars, fn.__closure__ or ())
            if one[0] in names]


def _cells_within(given: list[Any],
                  names: Sequence[str]) -> dict[str, CellType]:
    """Returns those of each closure that is given, and of their helpers."""
    cells: dict[str, CellType] = {}
    for fn in given:  # which grows
        if type(fn) is FunctionType and fn.__closure__:
            for name, cell in _cells_of(fn, names):
                if name not in cells:
                    cells[name] = cell
                    given.extend(_members(cell)[1])
    return cells


def variables_of(fn: object, names: Sequence[str]) -> Sequence[Any]:
    """Returns what a step has instead of arguments: the owner of a method, what
    a partial binds, or the values of a lambda's variables with these names.
    """
    if type(fn) is not FunctionType:
        return ([fn.__self__] if type(fn) is MethodType else
                [*fn.args, *fn.keywords.values()] if type(fn) is partial
                else ())
    bound = fn.__defaults__ or () if "<" in fn.__qualname__ else ()
    if not fn.__closure__:
        return bound
    return [*bound, *[value for _, cell in _cells_of(fn, names)
                      for value in _members(cell)[1]]]


def wrapped_variables(given: Sequence[Any], caller: FrameType,
                      function: str) -> list[Any]:
    """Returns the variables of the functions among a step's inputs, as when a
    wrapper around run.step has got a lambda."""
    names = _names_around(caller, function)
    return [value for fn in given if type(fn) is FunctionType
            for value in variables_of(fn, names)]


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


def _is_local(value: object, caller: FrameType, function: str) -> bool:
    """Tells whether a variable of the caller or of the task has the value."""
    outer = set(caller.f_code.co_freevars).difference(_variables_in(function))
    return any(one is value and name not in outer
               for name, one in caller.f_locals.items())


def _fields_of(one: Input, caller: FrameType, function: str) -> list[Any]:
    """Returns the attributes of an object that the run may have made: one in
    its variables, or one whose class it names."""
    owner = value_of(one)
    kind = type(owner)
    if not kind.__dictoffset__ or is_kept(kind) or is_table(kind):
        return []
    fields = _Fields(owner, is_own(kind, caller.f_globals.get("__name__", "")))
    return [fields] if (fields.is_own or fields.values()) and (
        type(one[1]) is CellType or kind.__name__ in caller.f_code.co_names
        or _is_local(owner, caller, function)) else []


def _variables_in(function: str) -> tuple[str, ...]:
    """Returns the names of those that a task shares with its closures."""
    fn = getattr(handlers.get(function), "fn", None)
    code = getattr(getattr(fn, "__wrapped__", fn), "__code__", None)
    return code.co_cellvars if type(code) is CodeType else ()


def _names_around(caller: FrameType, function: str) -> tuple[str, ...]:
    """Adds those of the caller, and of its caller, since it may be a wrapper.
    """
    return (*_variables_in(function), *caller.f_code.co_cellvars,
            *(caller.f_back.f_code.co_cellvars if caller.f_back else ()))


def inputs_of(fn: Callable[..., Any], args: Sequence[Any],
              vars: Mapping[str, Any], caller: FrameType,
              function: str) -> tuple[list[Input], list[Any]]:
    """Returns what the workflow shares with a step, before the step runs, and
    the objects among that which are no plain data. `function` is the name of
    its task."""
    found, objects = [], []
    if type(fn) is partial and not hasattr(fn, "__self__"):  # not a method
        args = *args, *fn.args, *fn.keywords.values()
        fn = fn.func
    functions = [fn] if type(fn) is FunctionType and fn.__closure__ else []
    try:
        for value in (*args, *vars.values()) if vars else args:
            if type(value) is FunctionType:  # as for asyncio.to_thread
                functions.append(value)
            elif type(value) not in _SCALARS:
                found.append((f"a {type(value).__name__} among its arguments",
                              value, _snapshot(value)))
        if type(fn) is not FunctionType:
            if (owner := getattr(fn, "__self__", None)) is not None:
                found.append(("its " + type(owner).__name__, owner,
                              _snapshot(owner)))
        if functions:
            names = _names_around(caller, function)
            for name, cell in _cells_within(functions, names).items():
                found.append(("the variable " + name, cell, _snapshot(cell)))
        for whole in found[:]:
            if type(value := value_of(whole)) not in _DATA:
                objects.append(value)
                found += [(whole[0], one, _snapshot(one))
                          for one in _fields_of(whole, caller, function)]
    except RuntimeError:  # Another thread changes it.
        return [], []
    return found, objects


def defaults_of(fn: Any) -> list[Input]:
    """Returns the data among the defaults of a workflow's function."""
    fn = getattr(fn, "__wrapped__", fn)
    return [("the %s that is a default argument" % type(one).__name__, one,
             _snapshot(one))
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
            if value_of((words, value, (sizes_now, parts_now))) is not returned:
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


def has_transaction(objects: Sequence[Any]) -> bool:
    """Tells whether the workflow shares a connection or a session with the step
    that has an open transaction, as those of SQLAlchemy and sqlite3 tell."""
    for shared in objects:
        if hasattr(type(shared), "in_transaction"):
            with contextlib.suppress(Exception):  # It may be closed.
                is_open = shared.in_transaction
                if (is_open() if callable(is_open) else is_open) is True:
                    return True
    return False
