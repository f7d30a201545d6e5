# SPDX-License-Identifier: MIT
"""Checks the arguments of run.step, run.sleep, run.wait_for, run.wait_any,
run.call and run.map, and hands each step to the run's Workflow."""
from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from functools import lru_cache, partial
from types import FrameType
from typing import Any

from .._base.generated import MAP_CHILDREN_MAX, STEP_NAME_BYTES_MAX, TEN_YEARS_S
from .._base.time import date_read, time_read
from .._queueing.options import Wrong, _time
from .._runs.run import Run
from .branches.loop_closures import of_this_round
from .children.children import Call, Callee, Children
from .journal.journal import Line, Manner
from .steps.blobs import with_tags
from .steps.retries import rules_from
from .steps.work import do_step
from .undo import Noted, Undos
from .values.sorted_sets import needs_sorting
from .warn import refusal
from .workflow import Workflow, checked_name


def _span(seconds: Any, what: str) -> str:
    """Returns +MS. A span that is over already counts as none."""
    if isinstance(seconds, timedelta):
        seconds = seconds.total_seconds()
    elif isinstance(seconds, str) and (
            found := time_read("+" + seconds.removeprefix("+"))):
        seconds = found[0] / 1000
    if (isinstance(seconds, bool) or not isinstance(seconds, (int, float))
            or not seconds <= TEN_YEARS_S):
        raise refusal(ValueError(
            "%s must be seconds or a timedelta, or a string such as 90s, 5m, "
            "2h or 7d, at most ten years, or a time with a zone, not %.40r"
            % (what, seconds)))
    return "+%d" % round(max(0, seconds) * 1000)


# Each replay of a loop asks for the same span in each round.
_usual_span = lru_cache(maxsize=64, typed=True)(_span)


def _end(until: Any, what: str) -> str:
    """Returns when a sleep or a wait ends."""
    if type(until) in (int, float, timedelta):
        return _usual_span(until, what)
    if not (isinstance(until, datetime)
            or isinstance(until, str) and date_read(until, True) is not None):
        return _span(until, what)
    try:
        return _time(until)
    except Wrong as why:
        raise refusal(ValueError("the end of %s %s" % (
            what, str(why) or "needs a time zone"))) from None


def _deadline(timeout: Any) -> str:
    return "" if timeout is None else _end(timeout, "the timeout")


def _check_listed(names: Sequence[str]) -> None:
    if not names or not all(isinstance(one, str) and one and "|" not in one
                            for one in names):
        raise refusal(ValueError(
            "the wait takes one or more names without |, and its timeout as "
            "timeout=, not %.120r" % (names,)))
    if len("|".join(set(names)).encode(errors="replace")) > STEP_NAME_BYTES_MAX:
        raise refusal(ValueError(
            "the signals of a wait may have %d bytes together. Use fewer names,"
            " and tell the signals apart by their data" % STEP_NAME_BYTES_MAX))


class Steps:
    """is_async True: the methods return coroutines. None: they do so only where
    an event loop runs."""

    def __init__(self, flow: Workflow, is_async: bool | None) -> None:
        self._flow, self._is_async = flow, is_async

    def step(self, name: str, fn: Callable[..., Any], /, *args: Any,
             **vars: Any) -> Any:
        return self.step_from(sys._getframe(1), name, fn, args, vars)

    def blob(self, name: str, fn: Callable[..., Any], /, *args: Any,
             **vars: Any) -> Any:
        return self.blob_from(sys._getframe(1), name, fn, args, vars)

    def blob_from(self, caller: FrameType, name: str, fn: Callable[..., Any],
                  args: Sequence[Any], vars: Mapping[str, Any]) -> Any:
        return self.step_from(caller, name, fn, args, vars,
                              partial(do_step, is_blob=True))

    def step_from(self, caller: FrameType, name: str, fn: Any,
                  args: Sequence[Any], vars: Mapping[str, Any],
                  do: Callable[..., Any] = do_step) -> Any:
        rules = None
        if not callable(fn) and hasattr(fn, "_declared"):  # It has options().
            rules = rules_from(fn._handler, fn._declared)
            fn = fn._handler.public
        if not callable(fn) and not callable(name):  # `begin` checks the name.
            raise refusal(TypeError(
                "step %s needs a function, not %s" % (
                    name, "a Task of Django: use run.call"
                    if hasattr(fn, "enqueue") else "its result: write "
                    "run.step(name, function, argument, ...)")))
        if asyncio._get_running_loop():
            fn, args, vars = of_this_round(caller, fn, args, vars)
        work = partial(do, self._flow, fn, args, vars)
        return self._flow.begin(
            "step", name, partial(work, rules=rules) if rules else work,
            self._is_async)

    def patched(self, name: str, *, before: str) -> Any:
        return self._flow.patched(name, before, self._is_async)

    def sleep(self, name: str,
              until: float | str | timedelta | datetime) -> Any:
        return self._flow.begin(
            "sleep", name, partial(self._flow.sleep, _end(until, "a sleep")),
            self._is_async)

    def wait_for(self, name: str,
                 timeout: float | str | timedelta | datetime | None = None,
                 *, step: str | None = None) -> Any:
        if step is not None:
            _check_listed([name])
        return self._flow.wait([name], step, _deadline(timeout), self._is_async,
                               is_any=False)

    def wait_any(self, *given: str | Iterable[str],
                 timeout: float | str | timedelta | datetime | None = None,
                 step: str | None = None) -> Any:
        names: list[Any] = list(given)
        if len(given) == 1 and isinstance(given[0], Iterable):
            names = names if isinstance(given[0], str) else list(given[0])
        _check_listed(names)
        if (len(given) > 1 and timeout is None and names[-1][-1].isalpha()
                and time_read("+" + names[-1])):
            raise refusal(ValueError(
                "wait_any takes its timeout as timeout=%r. If that is the name "
                "of a signal, pass the names as a list" % names[-1]))
        return self._flow.wait(sorted(set(names)), step, _deadline(timeout),
                               self._is_async, is_any=True)

    def _children(self, name: str, task: Any, calls: list[Call],
                  is_map: bool, is_set: bool = False, end: str = "") -> Any:
        """`end` is the detail of the frame "call"."""
        try:
            callee = Callee(task)
            if len(calls) > MAP_CHILDREN_MAX:
                raise ValueError("a map has at most %d items, not %d"
                                 % (MAP_CHILDREN_MAX, len(calls)))
            if end and callee.options.get("detached"):
                raise ValueError("until and timeout cannot stop children that "
                                 "are detached")
        except (TypeError, ValueError) as why:
            raise refusal(why) from None
        calls = with_tags(calls)
        if callee.options.get("detached"):
            self._flow.detached.add(str(name))
        return self._flow.begin(
            "call", name, lambda manner, counted: self._call(
                manner, counted, callee, calls, is_map, is_set, end),
            self._is_async)

    async def _call(self, manner: Manner, name: str, callee: Callee,
                    calls: list[Call], is_map: bool, is_set: bool,
                    end: str) -> Any:
        return await Children(self._flow, manner, name, callee, calls, is_map,
                              is_set, end).do()

    def call(self, name: str, task: Any, /, *args: Any, **vars: Any) -> Any:
        return self._children(name, task, [(args, vars)], False)

    def map(self, name: str, task: Any, items: Iterable[Any], *,
            until: str | None = None,
            timeout: float | str | timedelta | datetime | None = None) -> Any:
        end = _deadline(timeout)
        if until is not None:
            end += " until=%s#" % checked_name(until)
        return self._children(name, task, [((item,), {}) for item in items],
                              True, needs_sorting(items), end)

    def undo(self, name: str, task: Any, /, *args: Any, **vars: Any) -> Any:
        flow = self._flow
        flow.check_outside(checked_name(name))
        flow.undos = flow.undos or Undos(flow)
        flow.undos.add(name, task, args, vars)
        return Noted()


def steps_of(line: Line, run: Run, is_async: bool | None) -> Steps:
    """Returns the steps of a run that a worker has sent."""
    return Steps(vars(run).setdefault("_flow", Workflow(run, line)), is_async)
