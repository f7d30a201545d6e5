# SPDX-License-Identifier: MIT
"""Keeps the last tick of each entry of beat_schedule in Redis, for this rule:
`celery beat` and the workers send no tick that the other has sent. So both may
run at once, and either goes on where the other has stopped.

Nobody is held to their own last tick, because each has its own timer. Beat
notes a tick by its clock and a worker by that of Redis, so that the time is
never before the match for which it stands."""
from __future__ import annotations

import contextlib
import functools
import heapq
import logging
from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

import billiard
import click

from celery import _state, beat
from celery.utils.saferepr import saferepr
from celery.utils.time import maybe_make_aware

from . import _beat
from ._broker import Broker
from ._message import Message

BEAT, WORKERS = "beat", "workers"
NOBODY = "nobody"  # beat has begun to wait for the first tick at that time
KEEP_S = 3 * 365 * 86400

# True while a scheduler sends an entry whose tick has been looked at.
_is_claimed = ContextVar("stint.celery.tick", default=False)

_log = logging.getLogger("stint.celery")


class Tick(NamedTuple):
    sender: str
    time: datetime


def now_of(broker: Broker) -> datetime:
    seconds, us = broker.redis.time()
    return datetime.fromtimestamp(seconds + us / 1e6, UTC)


def time_left(entry: Any, since: datetime, now: datetime) -> timedelta:
    """Asks Celery's schedule, but not by the clock of this host."""
    when: Any = object.__new__(type(entry.schedule))
    zone = entry.schedule.tz
    vars(when).update(vars(entry.schedule), nowfun=lambda: now.astimezone(zone))
    left: timedelta = when.remaining_estimate(since.astimezone(zone))
    return left


def is_due(entry: Any, since: datetime, now: datetime) -> bool:
    return time_left(entry, since, now).total_seconds() <= 0


def _key(broker: Broker, entry: Any) -> str:
    return broker.key("tick", _beat.id_of(entry.app, entry))


def _parsed(text: Any) -> Tick | None:
    if text is None:
        return None
    sender, _, time = text.decode().partition(" ")
    return Tick(sender, datetime.fromisoformat(time))


def last_of(broker: Broker, entry: Any) -> Tick | None:
    return _parsed(broker.redis.get(_key(broker, entry)))


def forget(broker: Broker, entry: Any) -> None:
    broker.redis.delete(_key(broker, entry))


def note_if(broker: Broker, entry: Any, tick: Tick,
            holds: Callable[[Tick | None], bool]) -> bool:
    """Notes the tick if `holds` is true of the last one, in one step."""
    key = _key(broker, entry)

    def note(pipe: Any) -> bool:
        if not holds(_parsed(pipe.get(key))):
            return False
        pipe.multi()
        pipe.set(key, "%s %s" % (tick.sender, tick.time.isoformat()), ex=KEEP_S)
        return True

    return bool(broker.redis.transaction(note, key, value_from_callable=True))


def claim(broker: Broker, entry: Any, tick: Tick) -> bool:
    """Returns False if the other sender has sent this tick."""
    return note_if(broker, entry, tick, lambda last: (
        last is None or last.sender in (tick.sender, NOBODY)
        or is_due(entry, last.time, tick.time)))


def is_sent_as(entry: Any, headers: dict[str, Any]) -> bool:
    """Tells if a message has the entry's task and arguments."""
    amqp = entry.app.amqp
    return bool(
        headers["task"] == entry.task
        and headers.get("periodic_task_name", entry.name) == entry.name
        and headers.get("argsrepr") == saferepr(list(entry.args or ()) or (),
                                                amqp.argsrepr_maxsize)
        and headers.get("kwargsrepr") == saferepr(entry.kwargs,
                                                  amqp.kwargsrepr_maxsize))


# ---- In `celery beat` -------------------------------------------------------

def _broker_of(scheduler: Any) -> Broker | None:
    """Returns None unless this is a beat with Stint's transport."""
    if hasattr(scheduler, "is_of_a_worker") or not hasattr(
            scheduler.connection.transport, "takes"):
        return None
    scheduler.connection.ensure_connection(max_retries=0)
    broker: Broker = scheduler.connection.default_channel.broker
    return broker


def _shared(app: Any, entries: Iterable[Any]) -> Iterator[Any]:
    """Yields the entries that workers know. A database may have millions more.
    """
    for entry in entries:
        if (entry.name in app.conf.beat_schedule
                or entry.name == "celery.backend_cleanup"):
            entry.app = app  # one from beat's file has none
            yield entry


def _catch_up(broker: Broker, entry: Any) -> bool:
    """Gives the later of their last ticks to both the entry and Redis. Returns
    True if it has changed the entry."""
    own = Tick(BEAT if entry.total_run_count else NOBODY,
               maybe_make_aware(entry.last_run_at))
    if note_if(broker, entry, own, lambda last: (
            last is None or own.sender == BEAT and last.time < own.time)):
        return False
    last = last_of(broker, entry)
    if last is None or last.sender != WORKERS:
        return False
    entry.last_run_at = last.time.astimezone(entry.schedule.tz)
    return True


def _retime(scheduler: Any, entry: Any) -> None:
    """Moves the entry in beat's heap. To have beat build a new heap would make
    django-celery-beat forget the ticks that it has sent of other entries."""
    heap = scheduler._heap or []
    for i, event in enumerate(heap):
        if event.entry.name == entry.name:
            is_due_now, seconds = entry.is_due()
            heap[i] = event._replace(entry=entry, time=scheduler._when(
                entry, 0 if is_due_now else seconds))
    heapq.heapify(heap)


@contextlib.contextmanager
def _optionally() -> Iterator[None]:
    """Beat has to go on without Redis, and with any scheduler or schedule."""
    try:
        yield
    except Exception as why:
        _log.warning("`celery beat` goes on without the ticks that Stint has "
                     "noted: %r", why)


def _is_left_out(broker: Broker, entry: Any) -> bool:
    if claim(broker, entry, Tick(BEAT, datetime.now(UTC))):
        return False
    beat.info("A worker of Stint has sent this tick of %s.", entry.name)
    return True


def _is_from_beat(headers: dict[str, Any]) -> bool:
    """Only newer releases of Celery's own scheduler mark their messages."""
    if headers.get("retries") or headers.get("parent_id"):
        return False
    context = click.get_current_context(silent=True)
    return bool(headers.get("celery_beat_task")
                or context and context.command.name == "beat"
                or billiard.current_process().name == "Beat")  # of -B


def is_repeated(broker: Broker, message: Message) -> bool:
    """Claims a tick in the transport, which every scheduler has to pass. There
    only the task and its arguments show the entry."""
    headers = message["headers"]
    if _is_claimed.get() or not _is_from_beat(headers):
        return False
    with _optionally():
        same = [entry for app in list(_state._get_active_apps())
                if app.configured for entry in _beat.entries_of(app)
                if is_sent_as(entry, headers)]
        return len(same) == 1 and _is_left_out(broker, same[0])
    return False


def _claiming(plain: Callable[..., Any]) -> Callable[..., Any]:
    """Claims a tick before the transport does. Here its entry is certain, and
    no signal or lock of the application has seen the task yet."""
    @functools.wraps(plain)
    def apply_async(scheduler: Any, entry: Any, *args: Any, **more: Any) -> Any:
        with _optionally():
            broker = None if _is_claimed.get() else _broker_of(scheduler)
            if (broker and list(_shared(scheduler.app, [entry]))
                    and _is_left_out(broker, entry)):
                if more.get("advance", True):  # or the entry would stay due
                    scheduler.reserve(entry)
                return scheduler.app.AsyncResult("left-out")  # beat logs its id
        token = _is_claimed.set(True)
        try:
            return plain(scheduler, entry, *args, **more)
        finally:
            _is_claimed.reset(token)

    return apply_async


def _with_subclasses(base: type) -> set[Any]:
    return {base}.union(*map(_with_subclasses, base.__subclasses__()))


@functools.cache
def share_with_beat() -> None:
    """Changes the schedulers of `celery beat`. A subclass may have a copy of
    the base's method, as Sentry gives one to RedBeat's."""
    plain_tick = beat.Scheduler.tick

    @functools.wraps(plain_tick)
    def tick(scheduler: Any, *args: Any, **more: Any) -> Any:
        if not hasattr(scheduler, "has_caught_up"):
            scheduler.has_caught_up = True
            with _optionally():
                if broker := _broker_of(scheduler):
                    for entry in _shared(scheduler.app,
                                         scheduler.schedule.values()):
                        if _catch_up(broker, entry):
                            _retime(scheduler, entry)
        return plain_tick(scheduler, *args, **more)

    beat.Scheduler.tick = tick
    for one in _with_subclasses(beat.Scheduler):
        if "apply_async" in vars(one):
            one.apply_async = _claiming(one.apply_async)
