# SPDX-License-Identifier: MIT
"""Notices functions from a loop that become steps only after that loop, as a
list of undo lambdas does. Python has given each of them the last item by then,
so step_closures.py comes too late."""
from __future__ import annotations

import contextlib
import dis
from functools import lru_cache
from inspect import unwrap
from itertools import takewhile
from types import CodeType, FunctionType

from .._functions.registry import handlers
from .._runs.run import Run
from .step_closures import WITHIN_TARGET
from .step_names import StepNames


@lru_cache(maxsize=1024)
def _targets(outer: CodeType, code: CodeType) -> tuple[str, ...]:
    """Returns what `code` uses of the targets of the innermost loop around it.
    """
    if code not in outer.co_consts:
        return tuple(name for one in outer.co_consts if type(one) is CodeType
                     for name in _targets(one, code))
    ops = [op for op in dis.get_instructions(outer)
           if op.opname != "EXTENDED_ARG"]
    at = next((op.offset for op in ops if op.argval == code), 0)
    start = max((op.argval for op in ops if "JUMP" in op.opname
                 and "NO_INTERRUPT" not in op.opname  # an await, or a handler
                 and op.argval <= at < op.offset), default=at)
    head, *rest = (op for op in ops if op.offset >= start)
    stores = takewhile(lambda op: op.opname.startswith(WITHIN_TARGET), rest)
    return tuple(op.argval for op in stores if head.opname == "FOR_ITER"
                 and op.argval in code.co_freevars)


class LateClosures:
    def __init__(self, run: Run, names: StepNames) -> None:
        self._warn = names.warn_once
        handler = handlers.get(run.function)
        self._own = handler and getattr(unwrap(handler.fn), "__code__", None)
        # For each code, its last function and the items that it had then.
        self._last: dict[CodeType, tuple[FunctionType, list[object]]] = {}

    def check(self, fn: FunctionType, caller: CodeType) -> None:
        """Warns if an earlier step has had the same item. It looks for the loop
        in the caller of run.step, and in the task's function."""
        code = fn.__code__
        names = _targets(caller, code) or (
            self._own and _targets(self._own, code))
        if not names:
            return
        cells = dict(zip(code.co_freevars, fn.__closure__ or ()))
        with contextlib.suppress(ValueError):  # A variable was deleted.
            items = [cells[name].cell_contents for name in names]
            last, before = self._last.get(code, (fn, []))
            self._last[code] = fn, items
            if last is not fn and all(a is b for a, b in zip(items, before)):
                self._warn(
                    "several steps get the same %s. After a loop, all "
                    "functions from it have its last item. Bind the item with "
                    "functools.partial." % names[0])
