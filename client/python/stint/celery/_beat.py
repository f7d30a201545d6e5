# SPDX-License-Identifier: MIT
"""Turns beat_schedule into schedules of Stint.

A schedule does what `celery beat` does: it sends the entry's task. So each run
has its own Celery id, routes and options, and a slow task delays no later one.
Each entry is a function of its own, so a worker of another release takes only
the entries that it knows.

Two applications on one Redis may have the same name, but they differ in their
queues. So the entries of each queue have an owner of their own, and a worker
leaves those alone whose queue it neither serves nor has an entry for.

`celery beat` leaves out the entries that are schedules of Stint. So it may run
while the schedules move in either direction."""
from __future__ import annotations

import copy
import functools
import logging
import os
import sys
import uuid
from collections.abc import Mapping
from datetime import datetime
from typing import Any

from celery import beat, schedules
from celery.app.routes import MapRoute
from celery.exceptions import ImproperlyConfigured

from .. import Client, Error, Run
from . import _names
from ._switch import chosen_queues

_DEFAULT_SCHEDULERS = ("celery.beat:PersistentScheduler",
                       "celery.beat.PersistentScheduler",
                       "celery.beat:Scheduler", "celery.beat.Scheduler")

_log = logging.getLogger("stint.celery")


class _Scheduler(beat.Scheduler):  # type: ignore[misc]
    """Sentry watches apply_entry, which only logs an error. This keeps it."""

    error: Exception | None = None

    def apply_async(self, *args: Any, **kwargs: Any) -> Any:
        try:
            return super().apply_async(*args, **kwargs)
        except Exception as e:
            self.error = e
            raise


def is_wanted(app: Any) -> bool:
    """Another scheduler, as that of django-celery-beat, needs `celery beat`.
    So does an application that moves only some of its queues."""
    conf = app.conf
    by_default = (conf.beat_scheduler in _DEFAULT_SCHEDULERS
                  and chosen_queues(conf.broker_transport_options) is None)
    return bool(conf.get("stint_beat", by_default))


def _has_database() -> bool:
    """Tells if Django has installed django-celery-beat."""
    return "django_celery_beat.apps" in sys.modules


def _is_disabled(entry: Any) -> bool:
    """django-celery-beat copies the entries, and people may disable one."""
    if not _has_database():
        return False
    try:
        tasks = sys.modules["django_celery_beat.models"].PeriodicTask.objects
        return bool(tasks.filter(name=entry.name, enabled=False).exists())
    except Exception as why:  # the table may never have been made
        _log.warning("django-celery-beat does not say whether %r is disabled, "
                     "so it is sent: %r", entry.name, why)
        return False


def advice(app: Any) -> str | None:
    """Returns why `celery beat` must go on, or None if it need not."""
    if not is_wanted(app):
        return "Stint leaves the schedules to `celery beat`, which must go on."
    if _has_database():
        return ("`celery beat` must go on, because django-celery-beat is "
                "installed. Stint runs only the entries of beat_schedule, and "
                "none of the periodic tasks in the database. It ignores edits "
                "of its entries there, except for `enabled`.")
    return None


def entries_of(app: Any) -> list[Any]:
    scheduler = _Scheduler(app, lazy=True)
    scheduler.merge_inplace(app.conf.beat_schedule)
    scheduler.install_default_entries(scheduler.schedule)
    return sorted(scheduler.schedule.values(), key=lambda entry: entry.name)


def _owner_for(app: Any, queue: Any) -> str:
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
    return _owner_for(app, queue)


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


def _id_of(app: Any, entry: Any) -> str:
    return _names.id_of("%s:%s" % (owner_of(app, entry), entry.name))


def declaration_of(app: Any, entry: Any) -> dict[str, Any]:
    """Raises ImproperlyConfigured."""
    return {"id": _id_of(app, entry), "function": function_of(app, entry),
            "group_name": _names.beat_of(app),
            "retry_failed": 3, "retry_delay": 1, **_times(entry)}


def _named_owners(app: Any) -> set[str]:
    """Returns the owners for the queues that the application's code names."""
    routes = [route for router in app.amqp.routes
              if isinstance(router, MapRoute)
              for route in (*router.map.values(), *router.patterns.values())]
    queues = [app.conf.task_default_queue, *(app.conf.task_queues or ()),
              *(getattr(task, "queue", None) for task in app.tasks.values()),
              *(one.get("queue") if isinstance(one, Mapping) else one
                for one in routes)]
    return {_owner_for(app, queue) for queue in queues if queue}


def declare(app: Any, client: Client,
            schedules: dict[str, list[dict[str, Any]]]) -> None:
    """Takes the declarations by their owners. A change of one entry makes those
    of all owners count as new, as if they were one set.

    Redis remembers even an empty set, so that an old worker cannot bring it
    back. But a queue that only --group names may be new for each host, and
    would use up the owners that Redis allows."""
    named = _named_owners(app)
    release = _names.digest(repr((os.environ.get("STINT_RELEASE"), [
        own for _, own in sorted(schedules.items()) if own])))
    for owner, own in schedules.items():
        if not (own or owner in named or client.sync_schedules(
                owner, [], release=release, allow_empty=True,
                dry_run=True)["changes"]):
            continue
        for change in client.sync_schedules(owner, own, release=release,
                                            allow_empty=True)["changes"]:
            if change["change"] == "removed":
                _log.warning("The schedule %s is removed, because it is not in "
                             "this worker's beat_schedule.", change["id"])


def _is_a_schedule(scheduler: Any, entry: Any) -> bool:
    """If beat's own settings keep the entries, a live worker must know it."""
    app = scheduler.app
    if isinstance(scheduler, _Scheduler) or not hasattr(
            scheduler.connection.transport, "takes"):
        return False
    client = scheduler.connection.default_channel.broker.client
    try:
        task = client.task_status(_id_of(app, entry), group=_names.beat_of(app))
        return is_wanted(app) or any(
            one["status"] != "DEAD"
            and task["function"] in one["functions"].split(",")
            for one in client.workers())
    except Error:  # there is none, or the sending will say that Redis is away
        return False


@functools.cache
def leave_out_schedules() -> None:
    """Changes the base class of all schedulers of `celery beat`."""
    plain, told = beat.Scheduler.apply_async, set()

    @functools.wraps(plain)
    def apply_async(scheduler: Any, entry: Any, *args: Any, **more: Any) -> Any:
        if not _is_a_schedule(scheduler, entry):
            told.discard(entry.name)
            return plain(scheduler, entry, *args, **more)
        if entry.name not in told:
            told.add(entry.name)
            _log.warning("`celery beat` leaves out the entry %r, because the "
                         "workers of Stint run it.", entry.name)
        return scheduler.app.AsyncResult("left-out")  # beat logs its id

    beat.Scheduler.apply_async = apply_async


def send(app: Any, entry: Any, run: Run) -> str | None:
    """Sends the entry's task, and returns its id. A run that is repeated after
    a fault sends the same message, which is then not queued again."""
    when = entry.schedule
    if _needs_weekday_check(when):
        meant = run.scheduled_time or datetime.now(when.tz)
        if meant.astimezone(when.tz).isoweekday() % 7 not in when.day_of_week:
            return None
    if _is_disabled(entry):
        return None
    id: str = run.state or str(uuid.uuid4())
    if not run.save(id):
        return None
    entry = copy.copy(entry)
    entry.options = {"task_id": id, **entry.options, "delivery_tag": id,
                     "headers": dict(entry.options.get("headers") or {})}
    scheduler = _Scheduler(app, {entry.name: entry}, lazy=True)
    scheduler.apply_entry(entry)
    if scheduler.error is not None:
        raise scheduler.error
    return id
