# SPDX-License-Identifier: MIT
"""Finds the inputs of a step: its arguments, the object of a method, and the
variables that its function shares with the workflow. A function among these is
followed in the same way, so a wrapper or a decorator hides nothing."""
from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from inspect import CO_VARARGS, CO_VARKEYWORDS
from types import (BuiltinMethodType, CellType, CodeType, FrameType,
                   FunctionType, MethodType)
from typing import Any

from .._functions.registry import handlers

_FUNCTIONS_MAX = 20
CALLABLES = frozenset((FunctionType, MethodType, BuiltinMethodType, partial))
ARGUMENT = "a {} among its arguments"


def content_of(value: Any) -> Any:
    """Returns what a variable holds, or any other value as it is."""
    try:
        return value.cell_contents if type(value) is CellType else value
    except ValueError:  # It is empty.
        return None


def _cells_of(fn: FunctionType,
              names: Sequence[str]) -> list[tuple[str, CellType]]:
    return [one for one in zip(fn.__code__.co_freevars, fn.__closure__ or ())
            if one[0] in names]


def variables_of(fn: Any, caller: FrameType) -> list[Any]:
    """Returns the values that a closure takes from the caller of run.step."""
    return [content_of(cell)
            for _, cell in _cells_of(fn, caller.f_code.co_cellvars)]


def _variables_in(function: str) -> tuple[str, ...]:
    """Returns the names of those that a task shares with its closures."""
    fn = getattr(handlers.get(function), "fn", None)
    code = getattr(getattr(fn, "__wrapped__", fn), "__code__", None)
    return code.co_cellvars if type(code) is CodeType else ()


def _frames(caller: FrameType) -> list[FrameType]:
    """The caller of run.step may be a wrapper."""
    return [caller, caller.f_back] if caller.f_back else [caller]


def is_named(kind: type, caller: FrameType) -> bool:
    return any(kind.__name__ in one.f_code.co_names for one in _frames(caller))


def is_local(value: object, caller: FrameType, function: str) -> bool:
    """Tells whether a variable of the workflow has the value."""
    return any(one is value and (name not in frame.f_code.co_freevars
                                 or name in _variables_in(function))
               for frame in _frames(caller)
               for name, one in list(frame.f_locals.items()))


def _starred(code: CodeType) -> tuple[str, ...]:
    """Returns the names of a function's *args and **kwargs."""
    n = bool(code.co_flags & CO_VARARGS) + bool(code.co_flags & CO_VARKEYWORDS)
    return code.co_varnames[code.co_argcount + code.co_kwonlyargcount:][:n]


def _within(fn: Any, names: Sequence[str],
            caller: FrameType) -> list[tuple[str, Any]]:
    if type(fn) is partial and not hasattr(fn, "__self__"):  # not a method
        return [(ARGUMENT, one)
                for one in (fn.func, *fn.args, *fn.keywords.values())]
    if type(fn) is not FunctionType:
        return [("its {}", getattr(fn, "__self__", None))]
    found, given = [], [fn.__wrapped__] if hasattr(fn, "__wrapped__") else []
    if "<" in fn.__qualname__:  # as in lambda row=row:
        given += fn.__defaults__ or ()
    for name, cell in _cells_of(fn, names):
        value = content_of(cell)
        if type(value) in (tuple, dict) and name in _starred(caller.f_code):
            given += value.values() if type(value) is dict else value
        else:
            found.append(("the variable " + name, cell))
    return [*[(ARGUMENT, one) for one in given], *found]


def is_bare(fn: object) -> bool:
    """Tells whether a function has no inputs but its arguments."""
    return type(fn) is type or type(fn) is FunctionType and not (
        fn.__closure__ or fn.__defaults__)


def reached_by(fn: object, given: Sequence[Any], caller: FrameType,
               function: str) -> list[tuple[str, Any]]:
    """Returns each input, with words for it in which {} stands for its class.
    It gives a variable as its cell. `function` is the name of the task."""
    found = [(ARGUMENT, one) for one in given]
    if is_bare(fn) and CALLABLES.isdisjoint(map(type, given)):
        return found
    names = _variables_in(function)
    for frame in _frames(caller):
        names += frame.f_code.co_cellvars
    found += _within(fn, names, caller)
    followed = {id(fn)}
    for _, one in found:  # which grows
        value = content_of(one)
        if (type(value) in CALLABLES and id(value) not in followed
                and len(followed) < _FUNCTIONS_MAX):
            followed.add(id(value))
            found += _within(value, names, caller)
    return found
