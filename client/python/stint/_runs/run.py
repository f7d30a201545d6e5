# SPDX-License-Identifier: MIT
"""What a task's code uses: its run, and exceptions to raise."""
from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import math
import queue
import sys
import threading
import time
import weakref
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from contextvars import ContextVar
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, NoReturn, SupportsFloat, overload

from .._base.errors import Error
from .._base.generated import COST_MAX
from .._base.ids import is_limit
from .._base.own_threads import to_own_thread
from .._base.time import Span, date_read, in_seconds
from .._connection import testing_switch
from .._control.masks import parent_guarded
from .._control.state_and_signals import state_copy, value_copy
from .._functions.untyped_values import without_models
from .._queueing.record import CARRIED
from . import save_order

if TYPE_CHECKING:
    from .._client.client import Client
    from .._client.job import Job
    from .._worker.sessions import RunSessions
    from .._workflows.method_types import (AwaitedSteps, Child, ChildOfOne,
                                           Item, P, T, WithOptions)
    from .._workflows.steps.blobs import Blob
    from .._workflows.warm import Warm
    from .._workflows.workflow import Workflow


class Cancelled(BaseException):
    """Stint raises this in a function whose run has to end. `reason` is
    "timeout", "stopped" or "shutdown". `except Exception` does not catch it. If
    you catch it, clean up and raise it again, because the process is killed
    after the grace period."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


def _seconds_until(at_s: float) -> float:
    test = testing_switch.active
    return max(0.0, at_s - (test._now_ms() / 1000 if test else time.time()))


def _retry_after(after: Span | datetime) -> float:
    """Returns the seconds for a span, a time, or either form of the header
    Retry-After. Returns NaN for another string."""
    if isinstance(after, datetime):
        if after.utcoffset() is None:
            raise ValueError("after needs a time zone, as in "
                             "datetime.now(timezone.utc)")
        return _seconds_until(after.timestamp())
    given: float | str = in_seconds(after)
    if not isinstance(given, str):
        return given
    with contextlib.suppress(ValueError):
        return float(given)
    if (ms := date_read(given, True)) is not None:
        return _seconds_until(ms / 1000)
    from email.utils import mktime_tz, parsedate_tz  # It is slow to import.
    date = parsedate_tz(given)
    return max(0.0, mktime_tz(date) - time.time()) if date else math.nan


class Retry(Exception):
    """Raise this to fail the run, and to start the next retry `after` that many
    seconds, or at once. A task that has retry_failed gets no more retries than
    that allows. Any other task is retried up to 20 times in a row. `after` may
    also be a timedelta, a span such as "5h", a datetime, or the value of the
    header Retry-After in either form."""

    def __init__(self, text: str = "", *, after: Span | datetime | None = 0,
                 limit: str | None = None) -> None:
        if after == 0 and isinstance(text, (int, float, timedelta, datetime)):
            raise TypeError("Retry takes a text first: write Retry(after=30)")
        after = 0 if after is None else _retry_after(after) or 0
        if limit is not None and not is_limit(limit):
            raise ValueError("limit must be NAME or NAME/KEY")
        if not (after >= 0 and math.isfinite(after)):
            raise ValueError("after must be a number of seconds >= 0, a span "
                             "such as 5h, a time, or the header Retry-After")
        super().__init__(text or "asked for another try")
        self.after = after
        #: No task of this limit starts for `after` seconds, and the run costs
        #: no attempt.
        self.limit = limit


class NoRetry(Exception):
    """Raise this to fail the run with a final error, so that no retry
    follows."""

    def __init__(self, text: str = "another try would not help") -> None:
        super().__init__(text)


class Again(BaseException):
    """Raise this to end the run as CONTINUED. The task runs again `after` that
    many seconds, with `state` as its saved state. Without `state`, it keeps the
    present one. With `signal`, it continues as soon as it gets a signal, and
    `after` is the deadline. `except Exception` does not catch it."""

    def __init__(self, *, after: Span | None = None, state: Any = ...,
                 signal: bool = False) -> None:
        super().__init__("the task continues later")
        self.frame: dict[str, Any] = {"type": "again", "signal": bool(signal)}
        if after is not None:
            seconds = in_seconds(after)
            if isinstance(seconds, (str, datetime)) or not (
                    seconds >= 0 and math.isfinite(seconds)):
                raise ValueError("after must be a number of seconds >= 0, or a "
                                 "span such as 5h")
            self.frame["after"] = float(seconds)
        if state is not ...:
            self.frame["state"] = state_copy(without_models(state))


NO_STEPS = "steps need a worker, and a function without collect"
NO_STREAM = "emit needs a worker of 0.4, and a function without collect"


class Run:
    """One execution of a task. `current_run()` returns it."""

    # Python is slow to make an object with 30 attributes or more in its dict.
    __slots__ = ("__dict__", "__weakref__", "_awaited", "_began", "_deadline",
                 "_error", "_has_sessions", "_has_steps",
                 "_is_guest", "_is_in_function", "_is_last", "_is_over",
                 "_may_emit", "_must_leave", "_overlaps", "_read_last_at",
                 "_reason",
                 "_saved", "_saving", "_send", "_started", "_steps_of",
                 "_timeout_s", "_until")

    _flow: Workflow | None = None  # from its first step on
    _warm: Warm | None = None  # if its function may outlast a pause
    _sessions: RunSessions | None = None  # from its first load or store on
    # What its function has got, if annotations have converted that.
    _arguments: tuple[list[Any], dict[str, Any]] | None = None
    _outer: Run | None = None  # for a plain call, the run that makes it
    _n_unawaited = 0  # saves that _workflows/journal/replay.py has sent
    _last_save: asyncio.Future[None] | None = None  # see save_order.py
    _has_read_state = _is_state_old = False
    _is_strict = False  # It only tests a replay, which must not differ.
    # Within an undo: returns undone_value for True, and else undone_status.
    _undone: Callable[[bool], Any] | None = None
    _knows_cancel = False  # Any of the task's code may have learnt of it.
    _interrupted: int | None = None  # the thread that the cancel has reached
    # The asyncio task that awaits its function.
    _main: weakref.ref[asyncio.Task[Any]] | None = None
    # Returns the client for its children, unless that is the default one.
    _client: Callable[[], Client] | None = None

    def __init__(self, frame: dict[str, Any],
                 send: Callable[[Run, dict[str, Any]], None],
                 steps_of: Callable[[Run, bool | None], Any] | None = None
                 ) -> None:
        task = frame["task"]
        #: The whole task, as a program gets it on its standard input.
        self.task: dict[str, Any] = task
        #: The id of this run.
        self.run_id: str = frame["run"]
        #: The positional arguments, in their JSON form.
        self.args: list[Any] = task["args"]
        #: The keyword arguments, in their JSON form.
        self.vars: dict[str, Any] = task["vars"]
        #: The id of the task.
        self.id: str = task["id"]
        #: The name of the task's function.
        self.function: str = task["function"]
        #: The task's group. `group` is the same.
        self.group_name: str = task.get("group_name", "main")
        self.group = self.group_name
        #: A number that grows with every run of the task. Store it with what
        #: the run writes, and refuse writes that have a lower one.
        self.fence: int = task.get("fence", 0)
        self._attempt: int = task.get("attempt", 1)
        self._is_last: bool = task.get("is_last_attempt", False)
        self._read_last_at: float | None = None  # when it was read as true
        scheduled = task.get("scheduled_time")
        #: The time that this run of a schedule stands for, in UTC, however late
        #: it starts. Its retries have the same. It is None for other tasks.
        self.scheduled_time: datetime | None = (
            datetime.fromisoformat(scheduled)
            if scheduled else None)
        #: What the on_queue hooks have added to the task.
        self.context: dict[str, Any] = task.get("context") or {}
        if CARRIED in self.context:
            self.context = dict(self.context)
            del self.context[CARRIED]
        #: The data of the signal that began this step, or None.
        self.signal_data: Any = task.get("step", {}).get("signal")
        # False in a plain call, and in a function with collect.
        self._has_steps = frame.get("steps") is True
        self._has_sessions = "sessions" in frame
        self._may_emit = frame.get("emits") is True
        self._must_leave = "leave" in frame  # it begins no new step
        self._saving = threading.Lock()
        # True for each state that Redis has; False: no answer will come.
        self._saved: queue.SimpleQueue[bool] = queue.SimpleQueue()
        self._reason: str | None = None  # cancel_reason, for our own code
        self._began = time.monotonic()
        self._until: float | None = None
        self._timeout_s: float = 0
        if isinstance(frame.get("timeout"), (int, float)):
            self._timeout_s = frame["timeout"]
            self._until = self._began + self._timeout_s
        ms = frame.get("deadline")
        self._deadline: tuple[float | None, float | None] = (
            ms / 1000 if isinstance(ms, (int, float)) else None, self._until)
        self._send = send
        self._steps_of = steps_of  # makes what does the methods of workflows
        self._overlaps = False  # with other work of its process
        self._is_guest = False  # its process is an application's
        self._awaited: list[Any] = []  # programs that its cancel kills
        self._is_in_function = False
        self._is_over = False
        self._error: BaseException | None = None  # that it was answered with
        # See leftovers.py. Each has the number of steps that began before it.
        self._started: dict[weakref.ref[Any], int] = {}
        #: With `collect`, the runs of all tasks in this call.
        self.runs = [Run(one, send, steps_of) for one in frame.get("runs", ())]

    @functools.cached_property
    def _state(self) -> Any:
        return self.task.get("step", {}).get("state")

    @functools.cached_property
    def _state_step(self) -> str | None:
        """The step of a workflow to which `_state` belongs."""
        saver: str | None = self.task.get("step", {}).get("saver")
        return saver

    def _step_name(self) -> str | None:
        return self._flow.step_name() if self._flow is not None else None

    @property
    def state(self) -> Any:
        """The state that an earlier run has saved, or None. A step of a
        workflow does not see what another step has saved."""
        self._has_read_state = True
        if self._flow is not None and self._flow.hides_state(self._state_step):
            return None
        if self._is_state_old and self._flow is not None:
            self._flow.note_old_state()
        return self._state

    @state.setter
    def state(self, state: Any) -> None:
        self._state, self._has_read_state = state, True
        self._is_state_old, self._state_step = False, self._step_name()

    @state.deleter
    def state(self) -> None:  # as mock.patch.object does
        vars(self).pop("_state", None)

    @functools.cached_property
    def parents(self) -> dict[str, Any]:
        """The status and the result of each parent, by its id. Raises Error if
        the worker could not get them."""
        parents: dict[str, Any] | str = self.task.get("parents") or {}
        if isinstance(parents, str):
            raise Error(parents, "NOTFOUND")
        return {id: parent_guarded(id, one) for id, one in parents.items()}

    def answer(self, value: Any = None) -> None:
        """Ends one run of a function with `collect`. Pass its result, or an
        exception to fail it. The first answer counts, whatever the function
        does later."""
        self._send(self, {"type": "answer", "value": value})

    def _current_try(self) -> tuple[int, bool]:
        if self._warm and not (self._flow and self._flow.step_name()):
            self._warm.read_tries.add((self._attempt, self._is_last))
        return (self._flow and self._flow.current_try()
                or (self._attempt, self._is_last))

    @property
    def attempt(self) -> int:
        """The number of this attempt, which is 1 for the first. Within a step
        of a workflow, it counts the attempts of that step."""
        return self._current_try()[0]

    @attempt.setter
    def attempt(self, number: int) -> None:
        self._attempt = number

    @property
    def is_last_attempt(self) -> bool:
        """True if the task has no retry left, should this run fail. Within a
        step of a workflow, it tells that of the step."""
        if self._is_last and self._flow is None:
            self._read_last_at = time.monotonic()
        return self._current_try()[1]

    @is_last_attempt.setter
    def is_last_attempt(self, is_last: bool) -> None:
        self._is_last = is_last

    @property
    def cancel_reason(self) -> str | None:
        """Is "timeout", "stopped" or "shutdown", once the run has to end."""
        if reason := self._reason:
            self._knows_cancel = True
        return reason

    @cancel_reason.setter
    def cancel_reason(self, reason: str | None) -> None:
        self._reason = reason

    @cancel_reason.deleter
    def cancel_reason(self) -> None:  # as mock.patch.object does
        self._reason = None

    def is_cancelled(self) -> bool:
        """Returns True once the run has to end."""
        return self.cancel_reason is not None

    def time_left(self) -> float | None:
        """Returns the seconds until the run times out, by this host's clock. In
        a workflow, that is the time which the latest step has left."""
        if self._until is None:
            return None
        return max(0.0, self._until - time.monotonic())

    @property
    def deadline(self) -> float | None:
        """When the run times out, in seconds since the epoch by Redis's clock.
        In a workflow it moves whenever a step begins or ends."""
        at, until = self._deadline
        if at is None or until is None or self._until is None:
            return at
        return at + (self._until - until)

    @deadline.setter
    def deadline(self, at: float | None) -> None:
        self._deadline = at, self._until

    def _restart_clock(self) -> None:
        self._until = time.monotonic() + self._timeout_s

    def _is_replayed(self, frame: dict[str, Any]) -> bool:
        """Returns True if a replay holds the frame back."""
        return bool(self.task.get("workflow", {}).get("steps")
                    and self._steps._flow.replay.holds(frame))

    def _note_effect(self, call: str, verb: str) -> None:
        """Is told of a call that a replay should not repeat."""
        if self.task.get("workflow", {}).get("steps"):
            self._steps._flow.replay.note_effect(
                f"{call}() stands outside a step, so each replay {verb} it "
                "again. Put it into a step, or use run.call.")

    def progress(self, percent: SupportsFloat | None = None,
                 text: str | None = None) -> None:
        """Reports how far the run is, for the dashboard and `task_status`. Any
        thread may call it. It does nothing once the run is over, or while a
        workflow replays or pauses. A percent that is no number is ignored."""
        frame: dict[str, Any] = {"type": "progress"}
        with contextlib.suppress(Exception):  # A report never fails its task.
            if percent is not None and math.isfinite(percent):
                frame["percent"] = (percent if type(percent) is int
                                    and abs(percent) <= 100 else float(percent))
        with contextlib.suppress(Exception):
            if text is not None:
                frame["text"] = str(text)
        if not (self._flow is not None and self._flow.is_unwinding()
                or self._is_replayed(frame)):
            self._send(self, frame)

    def emit(self, value: Any) -> None:
        """Adds a value to the task's stream, which `Job.follow` reads. It is
        JSON of up to 64 KiB, or else this raises Error. Any thread may call it,
        and it does not wait for Redis. It does nothing once the run is over. A
        workflow that replays emits nothing twice."""
        if not self._may_emit:
            raise RuntimeError(NO_STREAM)
        frame = {"type": "emit", "value": value_copy(without_models(value))}
        flow = self._flow
        steps = flow.emitting_steps() if flow is not None else []
        if flow is not None and not steps and flow.is_unwinding():
            return  # The replay comes here again.
        if len(steps) == 1:
            frame["step"] = steps[0]
        elif steps or self._reason or (self._has_read_state and "state" in
                                       self.task.get("step", ())):
            frame["new"] = True  # A replay would take another path.
        self._send(self, frame)

    def save(self, state: Any) -> bool:
        """Saves a state for later runs, and waits until Redis has it. Returns
        False if the run is cancelled or over. A workflow that replays does not
        save its old states again."""
        frame = self._state_frame(state)
        if frame is None:
            return False
        if self._is_replayed(frame):
            return not (self.is_cancelled() or self._is_over)
        return self._save(frame)

    def _state_frame(self, state: Any) -> dict[str, Any] | None:
        """Returns None if the state is not to be saved now."""
        if not self._has_steps:
            raise RuntimeError(NO_STEPS)
        frame = {"type": "save", "state": state_copy(without_models(state))}
        self._is_state_old = state is not self._state
        if (step := self._step_name()) is not None:
            frame["step"] = step
        if not self._is_state_old:
            self._state_step = step
        return frame if self._flow is None or self._flow.may_save() else None

    def _save(self, frame: dict[str, Any]) -> bool:
        with self._saving:
            self._send(self, frame)
            n_answers, self._n_unawaited = self._n_unawaited + 1, 0
            if not self.is_cancelled() and all(
                    self._saved.get() for _ in range(n_answers)):
                return True
            self._saved.put(False)  # for the next call
            self._knows_cancel = True
            return False

    async def asave(self, state: Any) -> bool:
        """The same as `save`, for asyncio. Other runs go on meanwhile."""
        frame = self._state_frame(state)
        if frame is None:
            return False
        is_replayed = self._is_replayed(frame)
        with self._flow.turn_kept() if self._flow else contextlib.nullcontext():
            async with save_order.in_order(self):
                if is_replayed:
                    return not (self.is_cancelled() or self._is_over)
                return await to_own_thread(self._save, frame)

    def spend(self, limit: str, cost: int) -> None:
        """Says what the run has really cost at the rate of one of its limits.
        The calls of one run add up, and their sum replaces the task's `costs`
        when the run ends. Within a step that has the limit, the same holds for
        that step."""
        if not is_limit(limit) or type(cost) is not int or cost < 0:
            raise ValueError("spend takes a limit and a whole number >= 0")
        if not (self._flow and self._flow.spend(limit, cost)):
            self._send(self, {"type": "spend", "limit": limit,
                              "cost": min(cost, COST_MAX)})

    def log(self, text: str) -> None:
        """Adds a line to the run's output. If the task has `sync_output`,
        `!clear!` in the text drops all earlier output."""
        self._send(self, {"type": "output", "text": "%s\n" % text})

    def _hang_up(self) -> None:
        """Ends the waits for the worker's answers."""
        self._saved.put(False)
        if self._flow is not None:
            self._flow.hang_up()
        if self._sessions is not None:
            self._sessions.hang_up()

    # ---- Workflows ----------------------------------------------------------

    def _drop_workflow(self) -> None:
        """A run and its workflow refer to each other. Freeing them at once
        costs less than a collection does."""
        if not self._started:  # What it has started may still use them.
            for name in "_flow", "_steps", "aio", "_warm":
                vars(self).pop(name, None)

    def _steps_make(self, is_async: bool | None) -> Any:
        if not self._has_steps or self._steps_of is None:
            raise RuntimeError(NO_STEPS)
        return self._steps_of(self, is_async)

    @functools.cached_property
    def _steps(self) -> Any:
        return self._steps_make(None)

    @functools.cached_property
    def aio(self) -> AwaitedSteps:
        """Has `step`, `blob`, `sleep`, `wait_for`, `wait_any`, `call` and `map`
        with the types that they have in an `async def`, for type checkers."""
        steps: AwaitedSteps = self._steps_make(True)
        return steps

    @property
    def step_key(self) -> str:
        """Within the function of a step: 32 hex digits that are the same for
        each try of this step, and differ from those of any other. Pass them to
        services that deduplicate."""
        key: str = self._steps._flow.key()
        return key

    @overload
    def step(self, name: str, fn: Callable[P, Job[Any]], /, *args: P.args,
             **vars: P.kwargs) -> str: ...
    @overload
    def step(self, name: str, fn: Callable[P, Coroutine[Any, Any, Job[Any]]], /,
             *args: P.args, **vars: P.kwargs) -> Coroutine[Any, Any, str]: ...
    @overload
    def step(self, name: str, fn: Callable[P, T], /, *args: P.args,
             **vars: P.kwargs) -> T: ...
    @overload
    def step(self, name: str, fn: WithOptions[P, Any], /, *args: P.args,
             **vars: P.kwargs) -> Any: ...
    def step(self, name: str, fn: Any, /, *args: Any, **vars: Any) -> Any:
        """Calls the function with the arguments, and returns its value once
        Redis has it. Later runs get that value without a call. If the function
        raises, times out or crashes, the step is tried again, as `retry_failed`
        allows. After the last try it raises StepFailed. A function under @task
        has its own timeout, retries and limits, also with `options`. In an
        `async def`, await this method and the next six."""
        return self._steps.step_from(sys._getframe(1), name, fn, args, vars)

    def blob(self, name: str, fn: Callable[P, T], /, *args: P.args,
             **vars: P.kwargs) -> Blob[T]:
        """Does what `step` does, but returns a handle, whose `get()` loads the
        value. A replay does not load it, and children can get the handle as an
        argument."""
        blob: Blob[T] = self._steps.blob_from(sys._getframe(1), name, fn, args,
                                              vars)
        return blob

    @overload
    def undo(self, name: str, task: Child[P, Any], /, *args: P.args,
             **vars: P.kwargs) -> Awaitable[None]: ...
    @overload
    def undo(self, name: str, task: str, /, *args: Any,
             **vars: Any) -> Awaitable[None]: ...
    def undo(self, name: str, task: Any, /, *args: Any, **vars: Any) -> Any:
        """Stores the task that undoes the next step with this name. If the
        workflow is stopped, expires, or ends with StepFailed, NoRetry or an
        error that is raised from one of them, its undos run, the newest first.
        Each is a step with the timeout and the retries of its function. You
        need not await it."""
        return self._steps.undo(name, task, *args, **vars)

    @property
    def undone_value(self) -> Any:
        """Within an undo: the value of its step, or None if that step did not
        complete. It raises if a step with the undo's name came before the first
        such undo, or if undos were given ahead and outnumber their steps."""
        return self._undone and self._undone(True)

    @property
    def undone_status(self) -> str | None:
        """Within an undo: "COMPLETED" or "FAILED", as its step has ended. It is
        None if that step has not begun, or was cut off. It raises as
        undone_value does."""
        return self._undone(False) if self._undone else None

    def patched(self, name: str, *, before: str) -> Any:
        """Tells whether the workflow gets the change `name` of its code.
        `before` is the first step or wait that the old code would do from here.
        The answer is false if the workflow has stored that already. A true
        answer is stored, and once a step of the new way has followed it, the
        old code does not begin `before`: the workflow waits for new code."""
        return self._steps.patched(name, before=before)

    def sleep(self, name: str,
              until: float | str | timedelta | datetime) -> Any:
        """Lets the workflow go on after so many seconds, after a span such as
        "90s" or "2h", or at that time. Meanwhile it occupies no worker."""
        return self._steps.sleep(name, until)

    def wait_for(self, name: str,
                 timeout: float | str | timedelta | datetime | None = None,
                 *, step: str | None = None) -> Any:
        """Waits for a signal with this name, and returns its data. Returns None
        after `timeout`, which is seconds, a span or a time. Meanwhile the
        workflow occupies no worker. The step is named after the signal, unless
        you pass `step`."""
        return self._steps.wait_for(name, timeout, step=step)

    def wait_any(self, *names: str | Iterable[str],
                 timeout: float | str | timedelta | datetime | None = None,
                 step: str | None = None) -> Any:
        """Waits for the first signal with one of these names, and returns its
        name and its data. Returns None after `timeout` seconds. The step is
        named after the signals, unless you pass `step`."""
        return self._steps.wait_any(*names, timeout=timeout, step=step)

    @overload
    def call(self, name: str, task: Child[P, T], /, *args: P.args,
             **vars: P.kwargs) -> T: ...
    @overload
    def call(self, name: str, task: str | Mapping[str, Any], /, *args: Any,
             **vars: Any) -> Any: ...
    def call(self, name: str, task: Any, /, *args: Any, **vars: Any) -> Any:
        """Queues one task, waits without occupying a worker, and returns its
        result. Raises ChildFailed if it does not complete. `task` is a function
        under @task, what its `options` returns, the name of a function, or a
        dict with "function" and options."""
        return self._steps.call(name, task, *args, **vars)

    @overload
    def map(self, name: str, task: ChildOfOne[Item, T], items: Iterable[Item],
            *, until: str | None = None,
            timeout: float | str | timedelta | datetime | None = None
            ) -> list[T]: ...
    @overload
    def map(self, name: str, task: str | Mapping[str, Any],
            items: Iterable[Any], *, until: str | None = None,
            timeout: float | str | timedelta | datetime | None = None
            ) -> list[Any]: ...
    def map(self, name: str, task: Any, items: Iterable[Any], *,
            until: str | None = None,
            timeout: float | str | timedelta | datetime | None = None) -> Any:
        """Does what `call` does for each item, all at once. Returns the results
        in the order of the items. When the signal `until` or the `timeout`
        comes, it stops the children, waits for them, and raises ChildFailed
        with the results so far."""
        return self._steps.map(name, task, items, until=until, timeout=timeout)

    def start_over(self, /, *args: Any, **vars: Any) -> NoReturn:
        """Ends the run. The workflow begins again under the same id, with these
        arguments, and without steps or a saved state. It keeps the signals that
        it has not read. The task fails if another branch is still open."""
        raise self._steps._flow.start_over(args, vars)


_current: Run | None = None  # it has the process to itself
# The run of a plain call. A worker's run comes first.
plain: ContextVar[Run | None] = ContextVar("stint.plain", default=None)
# The run that this code belongs to, also after its end.
own: ContextVar[Run | None] = ContextVar("stint.run", default=None)
# The step that has submitted this work to a pool of threads.
submitter: ContextVar[str | None] = ContextVar("stint.submitter", default=None)
OF_THREAD = "_stint_run"  # an attribute of the threads that a run starts


def owner() -> Run | None:
    """Returns the run that has started this code. It may have ended."""
    return own.get() or getattr(threading.current_thread(), OF_THREAD, None)


def _running() -> Run | None:
    run = owner()
    if run is not None and not run._is_over:
        return run
    # A branch that outlasts a pause must not touch the steps of the next run.
    is_branch = run and run._flow and own.get() and (
        run._flow._pause or run._warm and run._warm.is_pausing())
    return run if is_branch else _current or run


def current_run() -> Run:
    """Returns the run that this code belongs to, also in the threads and
    asyncio tasks that it starts. Raises RuntimeError if there is none."""
    run = _running() or plain.get()
    if run is None:
        raise RuntimeError("no task is running here")
    return run


@functools.cache  # once
def tag_log_records() -> None:
    """Gives all log records `stint_task_id` and `stint_attempt`, None outside a
    run. Without the prefix, logging would refuse extra={"task_id": ...}."""
    make = logging.getLogRecordFactory()

    def tagged(*args: Any, **kwargs: Any) -> logging.LogRecord:
        record, run = make(*args, **kwargs), _running()
        record.stint_task_id = run and run.id
        record.stint_attempt = run and run.attempt
        return record

    logging.setLogRecordFactory(tagged)


def set_current(run: Run | None) -> None:
    global _current
    _current = run
