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
from .orm_rows import is_table

_SEEN_MAX = 200  # members of one input
_SCALARS = frozenset((str, int, float, bool, type(None)))
_DATA = frozenset((str, int, float, bool, dict, list, tuple))

# What an input is called, the input itself, and its snapshot.
Input = tuple[str, Any, tuple[list[int], list[Any]]]


class _Fields(NamedTuple):
    """Some attributes of an object, as an input."""

    owner: object
    names: list[str]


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


def variables_of(fn: object, caller: CodeType) -> Sequence[Any]:
    """Returns what a step has instead of arguments: the owner of a method, what
    a partial binds, or the values that a lambda takes from the function that
    calls the step."""
    if type(fn) is not FunctionType:
        return ([fn.__self__] if type(fn) is MethodType else
                [*fn.args, *fn.keywords.values()] if type(fn) is partial
                else ())
    bound = fn.__defaults__ or () if "<" in fn.__qualname__ else ()
    if not fn.__closure__:
        return bound
    return [*bound, *[value for _, cell in _cells_of(fn, caller.co_cellvars)
                      for value in _members(cell)[1]]]


def _is_public(name: object) -> bool:
    """A client fetches its token again when it lacks one."""
    return str(name)[:1] != "_" and name not in ("token", "access_token")


def _attributes(value: object) -> Mapping[str, Any]:
    """Does what `vars` does, but loads no lazy object."""
    try:
        fields = object.__getattribute__(value, "__dict__")
    except Exception:  # A proxy may hide them.
        return {}
    return fields if isinstance(fields, dict) else {}


def _count_set(value: object) -> int:
    """Returns how many public attributes of an object have plain data. Counters
    and the like do not change that, and descriptors may only load or cache."""
    fields = list(islice(_attributes(value).items(), _SEEN_MAX))
    return sum(type(one) in _DATA and one != "" and _is_public(name)
               and not any(hasattr(type(vars(kind).get(name)), "__get__")
                           for kind in type(value).__mro__)
               for name, one in fields)


def _members(value: Any) -> tuple[int, Iterator[Any]]:
    """Returns how many members plain data has, and the members. It calls no
    code of the user's, which could load a lazy object."""
    kind = type(value)
    if kind is CellType:
        with contextlib.suppress(ValueError):  # it is empty
            return 1, iter([value.cell_contents])
    elif kind is _Fields:
        return len(value.names), map(_attributes(value.owner).get, value.names)
    elif issubclass(kind, dict):
        return dict.__len__(value), iter(dict.values(value))
    elif issubclass(kind, set):
        return set.__len__(value), set.__iter__(value)
    elif kind in (list, tuple):
        return len(value), iter(value)
    elif kind.__dictoffset__ and (is_kept(kind) or is_table(kind)):
        return _members(vars(value))
    elif kind.__dictoffset__ and not issubclass(kind, (type, ModuleType)):
        return _count_set(value), iter(())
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


def _fields_of(owner: object, caller: FrameType, function: str) -> list[Any]:
    """Returns all attributes of an object that the workflow is a method of, the
    public data of one whose class it names, or the public lists of one in its
    variables. The rest may be the state of a client, or only a counter."""
    kind, code = type(owner), caller.f_code
    if not kind.__dictoffset__ or is_kept(kind):
        return []
    fields = _attributes(owner)
    method = getattr(kind, "__dict__", {}).get(code.co_name)
    if getattr(method, "__code__", None) is code:
        return [fields]
    is_named = kind.__name__ in code.co_names
    kinds = (str, bool, dict, list, set) if is_named else (list,)
    names = [name for name, one in islice(fields.items(), _SEEN_MAX)
             if type(one) in kinds and _is_public(name)]
    if names and (is_named or _is_local(owner, caller, function)):
        return [_Fields(owner, names)]
    return []


def _variables_in(function: str) -> tuple[str, ...]:
    """Returns the names of those that a task shares with its closures."""
    fn = getattr(handlers.get(function), "fn", None)
    code = getattr(getattr(fn, "__wrapped__", fn), "__code__", None)
    return code.co_cellvars if type(code) is CodeType else ()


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
            names = caller.f_code.co_cellvars + _variables_in(function)
            for name, cell in _cells_within(functions, names).items():
                found.append(("the variable " + name, cell, _snapshot(cell)))
        for whole in found[:]:
            if type(value := value_of(whole)) not in _DATA:
                objects.append(value)
                found += [(whole[0], one, _snapshot(one))
                          for one in _fields_of(value, caller, function)]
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
