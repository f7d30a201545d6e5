# SPDX-License-Identifier: MIT
"""Gives the function of an async step the variables of its own round of a loop.
The loop goes on before such a step has ended, so each `lambda: send(user)`
would get the last user. All other variables stay shared, as Python has them."""
from __future__ import annotations

import contextlib
import dis
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache, partial, update_wrapper
from types import CellType, CodeType, FrameType, FunctionType
from typing import Any

_FRAMES_MAX = 4  # The loop may call run.step by a comprehension or a helper.
_FUNCTIONS_MAX = 50  # that are followed from one step
_WITHIN_TARGET = ("STORE_", "UNPACK_", "EXTENDED_ARG")

# For the code of each function, its variables that belong to a round.
Rounds = dict[CodeType, frozenset[str]]


def _within(code: CodeType) -> Iterator[CodeType]:
    for inner in code.co_consts:
        if type(inner) is CodeType:
            yield inner
            yield from _within(inner)


@lru_cache(maxsize=1024)
def _rounds_at(code: CodeType, offset: int) -> Rounds:
    """Looks at the loops around a call. A round has the targets of `for`, and
    what the loop assigns before the call, unless other code does so too."""
    ops = list(dis.get_instructions(code))
    start = min((op.argval for op in ops if "JUMP" in op.opname
                 and op.offset > offset), default=offset)
    n_stores = Counter(op.argval for op in ops if op.opname == "STORE_DEREF")
    n_stores.update(
        code.co_varnames[:code.co_argcount + code.co_kwonlyargcount])
    names = set[str]()
    is_target = False
    for op in ops:
        is_target = op.opname == "FOR_ITER" or (
            is_target and op.opname.startswith(_WITHIN_TARGET))
        if (op.opname == "STORE_DEREF" and op.argval in code.co_cellvars
                and start <= op.offset < offset
                and (is_target or n_stores[op.argval] == 1)):
            names.add(op.argval)
    if not names:
        return {}
    names -= {op.argval for inner in _within(code)  # These are nonlocal.
              for op in dis.get_instructions(inner)
              if op.opname == "STORE_DEREF" and op.argval in inner.co_freevars}
    return dict.fromkeys(_within(code), frozenset(names))


def _has_variables(fn: Any) -> bool:
    if type(fn) is FunctionType:
        return fn.__closure__ is not None
    return type(fn) is partial or type(fn).__name__.endswith("SyncToAsync")


class _Copier:
    """Copies the functions that use variables of a round, and those that wrap
    them. It returns anything else as it is."""

    def __init__(self, loops: list[Rounds]) -> None:
        self._loops = loops
        self._done: dict[object, Any] = {}

    def copy(self, fn: Any) -> Any:
        if not _has_variables(fn):
            return fn
        if fn not in self._done and len(self._done) < _FUNCTIONS_MAX:
            self._done[fn] = fn
            if type(fn) is FunctionType:
                self._closure(fn)
            elif type(fn) is partial:
                self._partial(fn)
            elif (inner := self.copy(fn.func)) is not fn.func:  # sync_to_async
                self._done[fn] = object.__new__(type(fn))
                vars(self._done[fn]).update(vars(fn), func=inner)
        return self._done.get(fn, fn)

    def _partial(self, fn: partial[Any]) -> None:
        if any(self.copy(one) is not one for one in (fn.func, *fn.args)):
            self._done[fn] = partial(self.copy(fn.func),
                                     *map(self.copy, fn.args), **fn.keywords)
            vars(self._done[fn]).update(vars(fn))

    def _closure(self, fn: FunctionType) -> None:
        code, own = fn.__code__, {}
        cells = dict(zip(code.co_freevars, fn.__closure__ or ()))
        names = [one for loop in self._loops for one in loop.get(code, ())]
        for name, cell in cells.items():
            with contextlib.suppress(ValueError):  # It has no value yet.
                value = cell.cell_contents
                if name in names or self.copy(value) is not value:
                    own[name] = CellType(value)
        if not own:
            return
        copy = FunctionType(code, fn.__globals__, fn.__name__, fn.__defaults__,
                            tuple((cells | own).values()))
        copy.__kwdefaults__ = fn.__kwdefaults__
        self._done[fn] = update_wrapper(copy, fn)
        for cell in own.values():  # Only now, because it may call itself.
            cell.cell_contents = self.copy(cell.cell_contents)


def of_this_round(caller: FrameType | None, fn: Any, args: Sequence[Any],
                  vars: Mapping[str, Any],
                  ) -> tuple[Any, Sequence[Any], Mapping[str, Any]]:
    """An argument may be such a function too, as that of asyncio.to_thread."""
    loops = []
    if any(map(_has_variables, (fn, *args, *vars.values()))):
        for _ in range(_FRAMES_MAX):
            if caller is None:
                break
            if caller.f_code.co_cellvars and (
                    rounds := _rounds_at(caller.f_code, caller.f_lasti)):
                loops.append(rounds)
            caller = caller.f_back
    if not loops:
        return fn, args, vars
    copy = _Copier(loops).copy
    return (copy(fn), tuple(map(copy, args)),
            {key: copy(one) for key, one in vars.items()})
