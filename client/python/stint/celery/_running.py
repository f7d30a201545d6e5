# SPDX-License-Identifier: MIT
"""Does one run of a Celery task.

Stint gives a task another run whenever one does not end by itself. A task of
Celery may not be safe to run twice. So a run saves its id before it calls the
function, and a run that finds an id does what Celery's worker does when it has
lost a process. A task that a worker had only taken in advance has none.

The saved state has these keys, all optional:
    started   the id of the run that has called the function
    lost      how many runs in a row have not ended by themselves
    retry     the message that Task.retry has sent, in place of the task's own
    again     the message is delivered again, as after Reject(requeue=True)
    failed    the task has failed with this error, which a breaker has counted
    ended     the id of the run that has set out to make the task FAILED
    error     the error of that run
    late      the run has killed its process at the hard time limit
    told      the run that has ended the task has told Celery how
    waiter    Stint has queued the task, and it waits: see _successors.py
    pause     the seconds of its last wait
"""
from __future__ import annotations

import contextlib
import datetime
import functools
import json
import logging
import os
import signal
import time
import traceback
from collections.abc import Callable, Iterator, Set
from decimal import Decimal
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn
from uuid import UUID

from billiard.exceptions import WorkerLostError

from celery import signals, states
from celery.app import trace
from celery.exceptions import TimeLimitExceeded
from celery.worker import state as worker_state

from .. import Again, Cancelled, NoRetry, Retry, Run
from .._base import json as _json
from .._base.generated import LARGE_BYTES_MAX
from .._control import masks
from .._functions.untyped_values import json_of
from .._runs import outcome
from . import (
    _bodies,
    _duplicates,
    _message,
    _names,
    _revoking,
    _sending,
    _successors,
    _time_limits,
)
from ._message import ENVELOPE, Message
from ._outages import close_databases, patiently
from ._request import (
    hard_limit,
    request_of,
    send_received,
    tell_failure,
    tell_revoked,
    tell_timeout,
)
from ._skipping import Skipped
from ._successors import WAITER, Succession, Waiter

if TYPE_CHECKING:
    from ._node import Node

LOST_MAX = 5                 # then even a task that may run twice fails
RETRY_CHARS_MAX = 100_000    # a saved state has up to 256 KiB
PAUSE_S = 1.0                # before a task that could not begin is tried again
HANDLERS_MS = 600_000        # for errbacks and on_failure after a time limit
WAIT_S_MIN, WAIT_S_MAX = 0.05, 60.0  # between two checks of a successor
# A worker of 0.5 knows no waiter. It cannot read this retry, so it gives the
# task back instead of calling the function again.
_NOT_FOR_0_5 = {"retry": "{}"}

_log = logging.getLogger("celery.worker.strategy")


def _text_of(error: BaseException | None) -> str:
    name = type(error).__name__
    try:
        return "%s: %s" % (name, error) if str(error) else name
    except Exception:
        return name


def _shown(text: str | None) -> str | None:
    """Returns the repr of a result as text that Stint can store."""
    if text is None or text == "None":
        return None
    return text[:10_000].replace("\0", "").encode("utf-8", "replace").decode()


def _plain(value: Any) -> Any:
    """Returns the JSON that Stint's own tasks have for such a value. The usual
    ones need no pydantic here, because Celery needs none."""
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat().replace("+00:00", "Z")
    if isinstance(value, (Decimal, UUID)):
        return str(value)
    data = json_of(value, lambda one: not isinstance(one, Set))
    _json.check(data)
    return data


def _stored(value: Any) -> Any:
    """Returns the value as JSON, or else the mask at which its readers raise.
    The task completes either way, because Celery has told of its success."""
    try:  # It makes strings of keys, as Celery does.
        data = json.loads(json.dumps(value, default=_plain))
        if (size := outcome.size_of(_json.dumps(data))) <= LARGE_BYTES_MAX:
            return data
        return masks.lost(outcome.TOO_LARGE % size)
    except _json.Unfit as why:
        return masks.lost(str(why))
    except Exception as why:  # A value may refer to itself, or run code.
        return masks.lost("is no JSON (%s)" % outcome.clean(_text_of(why), 200))


def _chord_warning(request: Any) -> str | None:
    """For a task that is requeued. A chain may be the member of the chord."""
    steps = request._context.chain or ()
    body = next(filter(None, (request.chord, *(
        step.get("options", {}).get("chord") for step in steps))), None)
    return body and (
        "Requeueing %s does not fix its chord, which has counted it as failed."
        " To run the chord's body %s, send the chord again."
        % (request.id, body.get("task")))


def _is_in_a_task(frame: FrameType | None) -> bool:
    return any(at.f_code.co_name == "guarded" and at.f_globals is globals()
               for at, _ in traceback.walk_stack(frame))


def _guarded(function: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(function)
    def guarded(*args: Any, **kwargs: Any) -> Any:
        try:
            return function(*args, **kwargs)
        finally:
            if (delivery := _sending.running.get()) is not None:
                delivery.raise_if_interrupted()

    vars(guarded)["is_guarded_by_stint"] = True
    return guarded


def guard(task: Any) -> None:
    """Celery kills a task at its hard time limit and at `terminate`, but Stint
    raises an exception, which a bare `except` catches. This raises it again
    before Celery's tracer can store a result or send the task's links."""
    has_call = trace.task_has_custom(task, "__call__")
    owner, name = (type(task), "__call__") if has_call else (task, "run")
    function = getattr(owner, name)
    if not hasattr(function, "is_guarded_by_stint"):
        setattr(owner, name, _guarded(function))


class Delivery:
    def __init__(self, node: Node, task: Any, run: Run) -> None:
        self.node, self.task, self.run = node, task, run
        self.state: dict[str, Any] = run.state or {}
        is_single = not run.task.get("broadcast") and "@" not in run.id
        # Only then does the task have the options of _sending.py.
        self.has_more_runs = is_single and ENVELOPE in run.vars
        # Stint has queued it. It may have no retries, so it continues instead.
        self.is_by_name = is_single and ENVELOPE not in run.vars
        self.retry: Message | None = None
        self.successor: str | None = None
        self.succession: Succession | None = None
        self.is_requeued = False
        self.is_told = False  # Celery knows how the task has ended
        self.request: Any = None
        self._hard_limit: BaseException | None = None  # once it is raised

    # ---- The saved state ----------------------------------------------------

    def _save(self, **state: Any) -> None:
        self.state = {key: value for key, value in state.items() if value}
        if self.has_more_runs and not self.run.save(self.state):
            raise Cancelled(self.run.cancel_reason or "shutdown")

    def has_id(self, celery_id: str) -> bool:
        return bool(self.message["headers"]["id"] == celery_id)

    def _note_hard_limit(self, error: BaseException) -> None:
        self._hard_limit = error

    def _is_over_at_its_limit(self) -> bool:
        """Tells whether a hard time limit leaves nothing for another run to
        do: no breaker has to count it, and Celery will not requeue it."""
        task = self.task
        is_acked = not task.acks_late or getattr(
            task, "acks_on_timeout", task.acks_on_failure_or_timeout)
        return bool(is_acked and self.has_more_runs and self.retry is None
                    and not self.node.has_breaker(self.run.group))

    def _kill_process(self) -> None:
        """Ends a task that goes on after its hard time limit, as Celery does.
        The task may hold locks that its errbacks need, so another process tells
        Celery: that of _endings.py if the task is over, or else its next run.
        """
        try:
            self._save(**self.state, late=True)
            if self._is_over_at_its_limit():
                self._end_process()
                error = TimeLimitExceeded(hard_limit(self.request))
                self._fail(_text_of(error))
        except NoRetry as why:
            self.run._send(self.run, {**outcome.failed(why), "traceback": "",
                                      "lingers": True})
        finally:
            os.kill(os.getpid(), signal.SIGKILL)

    def raise_if_interrupted(self) -> None:
        if self._hard_limit is not None:
            raise self._hard_limit
        if self.run.cancel_reason is not None:
            raise Cancelled(self.run.cancel_reason)

    def note_successor(self, id: str, group: str) -> None:
        self.successor = "goes on as the task %s of the group %s" % (id, group)

    def take_retry(self, message: Message, group: str) -> bool:
        """Makes a retry the next run of this task, if it needs no other
        options. The task then keeps its history, key and place at a limit. One
        that was queued by name keeps the options that it got from Stint."""
        old, new = self.message["headers"], message["headers"]
        fits = self.is_by_name or (
            self.has_more_runs and _sending.priority_of(message)
            == _sending.priority_of(self.message)
            and (new.get("timelimit") or [None])[0]
            in (None, (old.get("timelimit") or [None])[0]))
        if not (fits and self.retry is None and group == self.run.group
                and (new["id"], new["task"]) == (old["id"], old["task"])
                and (new.get("retries") or 0) > (old.get("retries") or 0)):
            return False
        envelope = _message.opaque(message)[1][ENVELOPE]
        if len(envelope) > RETRY_CHARS_MAX:
            return False
        self._save(retry=envelope)
        self.retry = message
        return True

    # ---- Endings ------------------------------------------------------------

    def _on_reject(self, _logger: Any, _errors: Any, requeue: bool) -> None:
        self.is_requeued = requeue

    def _fail(self, error: str) -> NoReturn:
        """If Celery has not been told, _endings.py does that later."""
        self._save(error=error[:10_000], ended=self.run.run_id,
                   told=self.is_told, late=self.state.get("late"))
        if self.is_by_name and self.run.state:  # a requeue has all retries
            self.run.save({})
        raise NoRetry(error)

    def _end_failed(self, error: str) -> NoReturn:
        """Ends a run whose function has not succeeded."""
        if self.retry is not None:
            eta = _message.eta_of(self.retry, self.node.app)
            is_due = eta is None or patiently(
                lambda: _revoking.is_revoked(self.node.broker, self.request.id)
                and not self._is_pardoned())
            after = max(0, eta.timestamp() - time.time()) if (
                eta and not is_due) else 0
            if self.is_by_name:
                raise Again(after=after, state={"retry": self.state["retry"]})
            raise Retry(error, after=after)
        if self.is_requeued and self.has_more_runs:
            self._save(retry=self.state.get("retry"), again=True,
                       lost=self.state.get("lost"))
            raise Retry(error)
        if self.has_more_runs and patiently(
                lambda: self.node.has_breaker(self.run.group)):
            # A breaker counts no final error.
            self._save(failed=error[:10_000], told=self.is_told)
            raise Retry(error)
        self._fail(error)

    def _end_stopped(self, why: str) -> NoReturn:
        self._save(told=True)
        patiently(lambda: _revoking.stop_now(self.node.broker, self.run.group,
                                             self.run.id))
        raise Skipped(why)

    def _end_process(self) -> None:
        """Has the process end after this run, with the threads and programs
        that the task has left. Celery kills it."""
        self.node.has_timed_out = True
        self.run._send(self.run, {"type": "retire", "reason":
                                  "a task has passed its hard time limit"})

    @contextlib.contextmanager
    def _outside_the_timeout(self) -> Iterator[None]:
        """Celery calls these handlers in its main process, where the task's
        time limit does not hold. So they get a step's own timeout."""
        self._send_step(op="begin", timeout_ms=HANDLERS_MS)
        try:
            yield
        finally:
            self._send_step(op="abandon")

    def _send_step(self, **members: Any) -> None:
        run = self.run
        if run._has_steps and not run.is_cancelled():
            run._send(run, {"type": "step", "n": 0, "name": "handlers",
                            **members})

    def _end_timed_out(self) -> NoReturn:
        with self._outside_the_timeout():
            tell_timeout(self.node, self.request)
        self.is_told = True
        self._end_failed(_text_of(TimeLimitExceeded(hard_limit(self.request))))

    def _end_lost(self, why: str) -> NoReturn:
        error = WorkerLostError("Worker exited prematurely: %s." % why)
        with self._outside_the_timeout():
            tell_failure(self.request, error,
                         is_final=self.state.get("lost", 0) >= LOST_MAX)
        self.is_told = True
        self._end_failed(_text_of(error))

    # ---- After a run that did not end by itself -----------------------------

    def _has_succeeded(self) -> bool:
        with contextlib.suppress(Exception):  # there may be no result backend
            return bool(self.task.backend.get_state(self.request.id)
                        == states.SUCCESS)
        return False

    def _end_of(self, run_id: str) -> tuple[str, str]:
        """Returns the status and the error of an earlier run. The status is
        FINAL if the run has ended the task, which somebody has then requeued.
        A run that its worker has released counts as LOST."""
        runs = self.node.broker.client.task_status(
            self.run.id, group=self.run.group, runs=True)["runs"]
        run = next((one for one in runs if one["run_id"] == run_id), None)
        if run is None:
            return "LOST", ""
        status, why = run["status"], run["error"] or ""
        if status == "STOPPED":
            return "LOST" if why.startswith("released") else "FINAL", why
        raised = (run["evidence"] or {}).get("error_class", "")
        return "FINAL" if raised.endswith(".NoRetry") else status, why

    def _is_settled(self, started: str) -> bool:
        """Returns False if the function has to be called, and True if it has
        succeeded before. Otherwise it ends the run."""
        close_databases()
        status, why = self._end_of(started)
        if status == "FINAL":
            return False
        if self._has_succeeded():
            return True
        if status == "TIMEOUT" or "late" in self.state:
            self._end_timed_out()
        if self.state["lost"] < LOST_MAX and (self.node.reruns_lost or (
                self.task.acks_late and status != "FAILED")):
            return False
        self._end_lost(why or "the worker was lost")

    # ---- A task that Stint has queued, and its successors -------------------

    def _join_succession(self) -> None:
        run = self.run
        waiter = (Waiter(group=run.group, id=run.id, run=run.run_id)
                  if self.is_by_name
                  else self.message["properties"].get(WAITER))
        if waiter:
            self.succession = Succession(self.node.broker, run, waiter)

    def _gives_value(self) -> bool:
        """Tells whether a caller in Stint gets the result of this run."""
        return ENVELOPE not in self.run.vars or bool(
            self.succession and self.has_id(self.succession.waiter["id"]))

    def _await_successor(self, waiter: Waiter) -> Any:
        run = self.run
        found = patiently(
            lambda: _successors.outcome_for(self.node.broker, run, waiter))
        if found is None:  # A signal comes just before its sender has ended.
            pause = (WAIT_S_MIN if run.signal_data
                     else min(2 * self.state.get("pause", 0.5), WAIT_S_MAX))
            raise Again(after=pause, signal=True, state={
                "waiter": waiter, "pause": pause, **_NOT_FOR_0_5})
        if found["status"] == "COMPLETED":
            return found["result"]
        if found["status"] != "STOPPED":
            self._fail(found["error"])
        run.save({})  # A requeue resumes the successor.
        raise Skipped(found["error"])

    def _wake_waiter(self, has_failed: bool) -> None:
        """The members of a chord do not wake it one by one."""
        succession = self.succession
        if succession and not self.is_by_name and (
                has_failed or succession.is_away
                or self._gives_value() and not succession.has_handed_on):
            _successors.wake(self.node.broker, succession.waiter)

    # ---- The run ------------------------------------------------------------

    def _receive(self) -> None:
        """Decodes the message. If that fails, the task fails."""
        try:
            self.request = request_of(self.node, self.message,
                                      on_reject=self._on_reject)
        except Exception as e:
            with contextlib.suppress(Exception):
                context = _message.context_of(self.message)
                self.task.backend.mark_as_failure(context.id, e,
                                                  request=context)
                self.is_told = True
            self._fail(_text_of(e))
        if self.state.get("started") == self.run.run_id:  # no run has had it
            send_received(self.request)

    def _is_pardoned(self) -> bool:
        return _revoking.was_stopped(self.node.broker, self.run.group,
                                     self.run.id)

    def _drop_if_revoked(self) -> None:
        request = self.request
        if (("stint_revoked" in self.message["properties"]
             or self.node.is_revoked(self.node.broker, request))
                and not self._is_pardoned()):
            tell_revoked(request)
            self._end_stopped("revoked")
        if request.expires and request.maybe_expire():
            request.revoked()
            worker_state.revoked.discard(request.id)
            self._end_stopped("expired")

    def _lacks_its_rate(self) -> bool:
        """A sender that does not import the task cannot name its limit, and no
        sender knows of a rate that a command has set."""
        return bool(self.has_more_runs and self.node.has_rate(self.task.name)
                    and not self.state.get("retry")
                    and "stint_rate" not in self.message["properties"])

    def _trace(self) -> Any:
        request, task = self.request, self.task
        if _log.isEnabledFor(logging.INFO):
            about = {"id": request.id, "name": request.name, "eta": request.eta,
                     "args": request.argsrepr, "kwargs": request.kwargsrepr}
            _log.info(trace.LOG_RECEIVED, about, extra={"data": about})
        if signals.task_received.receivers:
            signals.task_received.send(sender=self.node, request=request)
        request.on_accepted(os.getpid(), time.monotonic())
        hard = hard_limit(request)
        soft = request.time_limits[1] or _time_limits.limit_of(
            task, "soft_time_limit")
        context = request.request_dict
        context.update(request._payload[2] or {}, is_eager=False)
        with (_time_limits.enforced(soft, hard, self._note_hard_limit,
                                    _is_in_a_task, self._kill_process)
              if soft or hard else contextlib.nullcontext()):
            return task.__trace__(request.id, request.args, request.kwargs,
                                  context)

    def _call(self) -> Any:
        pid = os.getpid()
        self.node.events.count_start()
        try:
            value, info, seconds, shown = self._trace()
        except _time_limits.HardLimit:
            self._hard_limit = None  # errbacks and receivers may call tasks
            self._end_process()
            self._end_timed_out()
        except (SystemExit, MemoryError) as e:
            if os.getpid() != pid:  # the task has forked
                raise
            self._save(**{**self.state, "lost": self.state.get("lost", 0) + 1})
            self._end_lost(_text_of(e))
        except Exception as e:  # the result backend may be away
            with contextlib.suppress(Exception):
                tell_failure(self.request, e)
                self.is_told = True
            self._end_failed(_text_of(e))
        finally:
            self.node.events.count_end()
            worker_state.task_ready(self.request)
        self.request.on_success((1, value, seconds) if info
                                else (0, shown, seconds))
        if self.retry is None and (info is None or info.state in (
                states.IGNORED, states.RETRY)):  # another task goes on
            if succession := self.succession:
                patiently(succession.close)
                if self.is_by_name and succession.has_handed_on:
                    return self._await_successor(succession.waiter)
            if self.successor or self.request.ignore_result:
                return self.successor
            if info is None and self._gives_value():
                return _stored(value)
            return _shown(shown)
        self.is_told = True
        if info is None:
            self._end_failed("it has asked for a retry")
        self._end_failed(_text_of(
            info.state == states.RETRY and info.retval.exc or info.retval))

    def _perform(self) -> Any:
        state, run = self.state, self.run
        if "waiter" in state:
            return self._await_successor(state["waiter"])
        if self.is_by_name and (waiter := patiently(
                lambda: _successors.resume(self.node.broker, run))):
            return self._await_successor(waiter)
        if "failed" in state or "ended" in state and self._end_of(
                state["ended"])[0] != "FINAL":
            self.is_told = "told" in state
            self._fail(state.get("failed") or state["error"])
        was_ended = "ended" in state or "told" in state
        if was_ended:  # somebody has requeued it
            state = self.state = {}
        self.message = _message.message_of(
            {"vars": {ENVELOPE: state["retry"]}} if "retry" in state
            else run.task, self.task.name)
        self._join_succession()
        if "started" in state or "again" in state:
            self.message["properties"]["delivery_info"]["redelivered"] = True
        if "started" in state:  # counted first: decoding may be what crashes
            self._save(**{**state, "lost": state.get("lost", 0) + 1})
            if self.state["lost"] > 2 * LOST_MAX:
                self._fail("WorkerLostError: it ends each process that gets it")
        elif self._lacks_its_rate():
            self.message["properties"]["delivery_tag"] += ".rate"
            self.message["properties"]["stint_rate"] = True
            _bodies.fetch(self.node.broker, self.message)
            _sending.send(self.node.broker, self.message, run.group)
            return "queued again, under the limit " + _names.limit_of(
                self.task.name)
        else:
            self._save(**state, started=run.run_id)
        self._receive()
        if "started" in state:
            if self._is_settled(state["started"]):
                self.request.send_event("task-succeeded", result=None,
                                        runtime=None)
                if not self._gives_value():
                    return None
                return _stored(self.task.backend.get_result(self.request.id))
            self._save(**{**self.state, "started": run.run_id, "late": False})
        _duplicates.tell_replaced(self.node.broker, self.task.backend,
                                  self.message)
        self._drop_if_revoked()
        if was_ended and not self._gives_value() and (
                warning := _chord_warning(self.request)):
            logging.getLogger("stint.celery").warning("%s", warning)
            return " ".join(filter(None, (self._call(), warning)))
        return self._call()

    def perform(self) -> Any:
        """Returns the result for Stint, or raises Retry, NoRetry, Again or
        Skipped."""
        token = _sending.running.set(self)
        before = self.state
        try:
            result = self._perform()
            self._wake_waiter(has_failed=False)
            return result
        except (NoRetry, Skipped):
            self._wake_waiter(has_failed=True)
            raise
        except Retry:
            raise
        except Exception as e:
            logging.getLogger("stint.celery").exception(
                "Task %s[%s] could not be handled", self.task.name, self.run.id)
            close_databases()
            if self.request is not None and self.request.time_start:
                self._end_failed(_text_of(e))
            if self.run.attempt > 2 * LOST_MAX + _retries(self.request):
                self._fail(_text_of(e))
            self._save(**before)  # the function has not been called
            raise Retry(_text_of(e), after=PAUSE_S * self.run.attempt) from None
        finally:
            _sending.running.reset(token)


def _retries(request: Any) -> int:
    return int(request and request.request_dict.get("retries") or 0)
