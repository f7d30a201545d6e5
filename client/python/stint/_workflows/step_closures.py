# SPDX-License-Identifier: MIT
"""Gives the function of an async step the variables that it had at run.step.
Such a step begins only when it is awaited. A loop has gone on by then, so each
`lambda: send(user)` would get the last user."""
from __future__ import annotations

import contextlib
import dis
import functools
from collections.abc import Iterable, Mapping, Sequence
from types import CellType, CodeType, FunctionType
from typing import Any

# For each function, the values of its variables by their names.
Closures = dict[FunctionType, dict[str, Any]]


def _values_of(fn: FunctionType) -> dict[str, Any]:
    values = {}
    for name, cell in zip(fn.__code__.co_freevars, fn.__closure__ or ()):
        with contextlib.suppress(ValueError):  # It has no value yet.
            values[name] = cell.cell_contents
    return values


def closures_among(given: Iterable[object], caller: CodeType) -> Closures:
    """Notes the lambdas, and the functions that the caller defines. The
    variables of other functions are their own state."""
    found = {}
    for fn in given:
        if type(fn) is FunctionType and fn.__closure__ and (
                fn.__name__ == "<lambda>" or fn.__code__ in caller.co_consts):
            found[fn] = _values_of(fn)
    return found


@functools.lru_cache(maxsize=256)
def _nonlocals_of(code: CodeType) -> frozenset[str]:
    """Returns the variables that the functions within the code assign to, and
    so share on purpose."""
    names: set[str] = set()
    for inner in code.co_consts:
        if type(inner) is CodeType:
            names |= _nonlocals_of(inner).union(
                one.argval for one in dis.get_instructions(inner)
                if one.opname == "STORE_DEREF").intersection(inner.co_freevars)
    return frozenset(names)


def _as_noted(fn: Any, closures: Closures, caller: CodeType) -> Any:
    """Returns a copy of a function whose variables have changed since they were
    noted. It returns anything else as it is."""
    if type(fn) is not FunctionType or fn not in closures:
        return fn
    now = _values_of(fn)
    cells = {name: CellType(value) for name, value in closures[fn].items()
             if (name not in now or now[name] is not value)
             and name not in _nonlocals_of(caller)}
    if not cells:
        return fn
    copy = FunctionType(
        fn.__code__, fn.__globals__, fn.__name__, fn.__defaults__,
        tuple(cells.get(name, cell) for name, cell in zip(
            fn.__code__.co_freevars, fn.__closure__ or ())))
    copy.__kwdefaults__ = fn.__kwdefaults__
    return functools.update_wrapper(copy, fn)


def call_as_noted(fn: Any, args: Sequence[Any], vars: Mapping[str, Any],
                  closures: Closures, caller: CodeType,
                  ) -> tuple[Any, Sequence[Any], Mapping[str, Any]]:
    """An argument may be such a function too, as that of asyncio.to_thread."""
    return (_as_noted(fn, closures, caller),
            args and [_as_noted(one, closures, caller) for one in args],
            vars and {key: _as_noted(one, closures, caller)
                      for key, one in vars.items()})
