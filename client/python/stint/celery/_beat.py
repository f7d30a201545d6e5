# SPDX-License-Identifier: MIT
"""Turns beat_schedule into schedules of Stint.

A schedule does what `celery beat` does: it sends the entry's task. So each run
has its own Celery id, routes and options, and a slow task delays no later one.
Each entry is a function of its own, so a worker of another release takes only
the entries that it knows."""
from __future__ import annotations

import copy
import uuid
from datetime import datetime
from typing import Any

from celery import beat, schedules
from celery.app.routes import MapRoute
from celery.exceptions import ImproperlyConfigured

from .. import Run
from . import _names
from ._settings import flag_of
from ._switch import chosen_queues

_DEFAULT_SCHEDULERS = ("celery.beat:PersistentScheduler",
                       "celery.beat.PersistentScheduler",
                       "celery.beat:Scheduler", "celery.beat.Scheduler")


class _Scheduler(beat.Scheduler):  # type: ignore[misc]
    """Sentry watches apply_entry, which only logs an error. This keeps it."""

    is_of_a_worker = True
    error: Exception | None = None

    def apply_async(self, *args: Any, **kwargs: Any) -> Any:
        try:
            return super().apply_async(*args, **kwargs)
        except Exception as e:
            self.error = e
            raise


def is_wanted(app: Any, has_beat: bool = False) -> bool:
    """Another scheduler, as that of django-celery-beat, needs `celery beat`.
    So does an application that moves only some of its queues. `has_beat` says
    that the team has kept Celery's commands."""
    conf, setting = app.conf, flag_of(app, "stint_beat")
    if setting is not None:
        return setting
    return (not has_beat and conf.beat_scheduler in _DEFAULT_SCHEDULERS
            and chosen_queues(conf.broker_transport_options) is None)


def entries_of(app: Any) -> list[Any]:
    scheduler = _Scheduler(app, lazy=True)
    scheduler.merge_inplace(app.conf.beat_schedule)
    scheduler.install_default_entries(scheduler.schedule)
    return sorted(scheduler.schedule.values(), key=lambda entry: entry.name)


def entries_for_workers(app: Any) -> list[Any]:
    """Beat adds an entry that deletes old results. A team without entries of
    its own may never have run beat, and so may count on keeping those."""
    if app.conf.beat_schedule or flag_of(app, "stint_beat"):
        return entries_of(app)
    return []


def owner_for(app: Any, queue: Any) -> str:
    name = str(getattr(queue, "name", queue))
    return _names.owner_of(app, _names.group_of(name))


def owner_of(app: Any, entry: Any) -> str:
    """Asks no router that is a function, because all workers have to agree."""
    routes = (router(entry.task) or {} for router in app.amqp.routes
              if isinstance(router, MapRoute))
    queue = (entry.options.get("queue")
             or getattr(app.tasks.get(entry.task), "queue", None)
             or next(filter(None, routes), {}).get("queue")
             or app.conf.task_default_queue)
    return owner_for(app, queue)


def function_of(app: Any, entry: Any) -> str:
    to = owner_of(app, entry).removeprefix(_names.beat_of(app))
    return _names.function_of("beat%s:%s" % (to, entry.name))


def _refusal(entry: Any, why: str) -> ImproperlyConfigured:
    return ImproperlyConfigured(
        "Stint cannot express the entry %r of beat_schedule: %s. Change the "
        "entry, or set stint_beat = False and keep running `celery beat`."
        % (entry.name, why))


def _field(values: set[int], all_of_them: int) -> str:
    return "*" if len(values) == all_of_them else ",".join(
        map(str, sorted(values)))


def _needs_weekday_check(when: Any) -> bool:
    """With both day fields, Celery wants both to match, and a cronline one."""
    return (isinstance(when, schedules.crontab)
            and len(when.day_of_month) < 31 and len(when.day_of_week) < 7)


def _times(entry: Any) -> dict[str, Any]:
    when = entry.schedule
    if type(when) not in (schedules.crontab, schedules.schedule):
        raise _refusal(entry, "its schedule is a %s, and neither a crontab nor "
                       "an interval" % type(when).__name__)
    if when.nowfun is not None:
        raise _refusal(entry, "it has a nowfun")
    if isinstance(when, schedules.schedule):
        if when.relative:
            raise _refusal(entry, "it has relative=True")
        if when.seconds < 0.001:
            raise _refusal(entry, "its interval is under a millisecond")
        return {"period": when.run_every, "start_time": when.run_every}
    zone = getattr(when.tz, "key", None) or getattr(when.tz, "zone", None)
    if zone is None and str(when.tz) != "UTC":
        raise _refusal(entry, "its time zone has no name; set `timezone`")
    return {"timezone": zone or "UTC", "cronline": " ".join((
        _field(when.minute, 60), _field(when.hour, 24),
        _field(when.day_of_month, 31), _field(when.month_of_year, 12),
        "*" if _needs_weekday_check(when) else _field(when.day_of_week, 7)))}


def id_of(app: Any, entry: Any) -> str:
    return _names.id_of("%s:%s" % (owner_of(app, entry), entry.name))


def declaration_of(app: Any, entry: Any) -> dict[str, Any]:
    """Raises ImproperlyConfigured."""
    return {"id": id_of(app, entry), "function": function_of(app, entry),
            "group_name": _names.beat_of(app),
            "retry_failed": 3, "retry_delay": 1, **_times(entry)}


def publish(app: Any, entry: Any, id: str) -> None:
    entry = copy.copy(entry)
    entry.options = {"task_id": id, **entry.options, "delivery_tag": id,
                     "headers": dict(entry.options.get("headers") or {})}
    scheduler = _Scheduler(app, {entry.name: entry}, lazy=True)
    scheduler.apply_entry(entry)
    if scheduler.error is not None:
        raise scheduler.error


def send(app: Any, entry: Any, run: Run) -> str | None:
    """Sends the entry's task, and returns its id. A run that is repeated after
    a fault sends the same message, which is then not queued again."""
    when = entry.schedule
    if _needs_weekday_check(when):
        meant = run.scheduled_time or datetime.now(when.tz)
        if meant.astimezone(when.tz).isoweekday() % 7 not in when.day_of_week:
            return None
    id: str = run.state or str(uuid.uuid4())
    if not run.save(id):
        return None
    publish(app, entry, id)
    return id
