# SPDX-License-Identifier: MIT
"""What one worker does with beat_schedule: it declares the schedules, and sends
the ticks that `celery beat` has not sent (_ticks.py).

Two applications on one Redis may have the same name, but they differ in their
queues. So the entries of each queue have an owner of their own, and a worker
leaves those alone whose queue it neither serves nor has an entry for."""
from __future__ import annotations

import contextlib
import functools
import logging
import os
import uuid
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime, timedelta
from typing import Any

from celery.app.routes import MapRoute
from celery.schedules import crontab

from .. import NoRetry, NotFound, Run
from . import _beat, _names, _stored, _ticks
from ._broker import Broker
from ._message import Message
from ._settings import flag_of
from ._skipping import Skipped
from ._ticks import BEAT, WORKERS, Tick

OWNERS_S = 3 * 365 * 86400  # for which Redis remembers whose entries were ours
SLACK = timedelta(seconds=1)  # between a run's start and its noted time
LATE = timedelta(minutes=1)   # then a tick that nobody has sent is a trouble

_FILE = ("A `celery beat` without Stint's transport does not know which ticks "
         "Stint has sent, and sends the last ones again. So delete beat's file "
         "(celerybeat-schedule) %s.")

_log = logging.getLogger("stint.celery")


def _ask(question: Callable[[], bool], otherwise: bool) -> bool:
    try:
        return question()
    except Exception as why:
        _log.warning("The database of django-celery-beat does not answer: %r",
                     why)
        return otherwise


def _is_disabled(entry: Any) -> bool:
    return _ask(lambda: _stored.is_disabled(entry.name), False)


def _named_owners(app: Any) -> set[str]:
    """Returns the owners for the queues that the application's code names."""
    routes = [route for router in app.amqp.routes
              if isinstance(router, MapRoute)
              for route in (*router.map.values(), *router.patterns.values())]
    queues = [app.conf.task_default_queue, *(app.conf.task_queues or ()),
              *(getattr(task, "queue", None) for task in app.tasks.values()),
              *(one.get("queue") if isinstance(one, Mapping) else one
                for one in routes)]
    return {_beat.owner_for(app, queue) for queue in queues if queue}


@contextlib.contextmanager
def _without_advice() -> Iterator[None]:
    """The client warns if a later set is in force, and says how to undo that.
    But when the workers of that set have gone, ours applies by itself."""
    def passes(record: logging.LogRecord) -> bool:
        return not str(record.msg).startswith("later schedules")

    logger = logging.getLogger("stint")
    logger.addFilter(passes)
    try:
        yield
    finally:
        logger.removeFilter(passes)


class Schedules:
    def __init__(self, app: Any, groups: list[str], is_switched: bool,
                 is_launched: bool) -> None:
        """`groups` are those of the worker's queues. Raises
        ImproperlyConfigured."""
        self._app, self._is_switched = app, is_switched
        self._is_launched = is_launched
        self._served = {_names.owner_of(app, group) for group in groups}
        self._is_wanted = is_switched and _beat.is_wanted(app)
        # Under `celery worker`, or with tasks in the database of
        # django-celery-beat, the default moves nothing either way.
        self._stay = (self._is_wanted and flag_of(app, "stint_beat") is None
                      and (is_launched or _ask(_stored.has_tasks, True)))
        self._by_owner: dict[str, list[dict[str, Any]]] = {
            owner: [] for owner in self._served}
        self._of_beat: list[Any] = []
        #: The entries that this worker can send.
        self.entries: list[Any] = []
        #: True once this worker has declared an entry.
        self.are_on_stint = False
        self._began: datetime | None = None  # at the first declaration
        self._unchecked: list[Any] = []      # for a tick to make up for
        self._warned: set[str] = set()       # of an old beat, by the task
        if self._is_wanted and not self._stay:
            self._take_entries()
        with contextlib.suppress(Exception):  # they may be another scheduler's
            self._of_beat = _beat.entries_of(app)
            for entry in self._of_beat:  # so that their schedules go
                self._by_owner.setdefault(_beat.owner_of(app, entry), [])

    def _take_entries(self) -> None:
        self.entries = _beat.entries_for_workers(self._app)
        for entry in self.entries:
            owner = _beat.owner_of(self._app, entry)
            self._by_owner.setdefault(owner, []).append(
                _beat.declaration_of(self._app, entry))

    # ---- Declaring ----------------------------------------------------------

    def _recall_owners(self, broker: Broker) -> None:
        """An entry may send to a queue that no worker of the application
        serves. Redis notes its owner under the queues that we do serve, so that
        their next worker removes the entry if it has left the code."""
        keys = [broker.key("owners", owner) for owner in self._served]
        others = self._by_owner.keys() - self._served
        with broker.redis.pipeline() as pipe:
            for key in keys if others else ():
                pipe.sadd(key, *others).expire(key, OWNERS_S)
            for owner in pipe.sunion(keys).execute()[-1]:
                self._by_owner.setdefault(owner.decode(), [])

    def _sync(self, broker: Broker) -> Iterator[dict[str, Any]]:
        """Yields the changes. A change of one entry makes those of all owners
        count as new, as if they were one set.

        Redis remembers even an empty set, so that an old worker cannot bring it
        back. But a queue that only --group names may be new for each host, and
        would use up the owners that Redis allows."""
        named = _named_owners(self._app)
        release = _names.digest(repr((os.environ.get("STINT_RELEASE"), [
            own for _, own in sorted(self._by_owner.items()) if own])))
        # On the way back, a worker that was just killed must not keep its set.
        sync = functools.partial(broker.client.sync_schedules, release=release,
                                 allow_empty=True,
                                 rollback=not self._is_switched)
        for owner, own in self._by_owner.items():
            if (own or owner in named
                    or sync(owner, [], dry_run=True)["changes"]):
                yield from sync(owner, own)["changes"]

    def _forget(self, broker: Broker, ids: list[str]) -> None:
        """Beat sends the ticks from here on. So a schedule that comes back must
        not go on from the time that Redis keeps after its removal."""
        link, group = broker.client._link, _names.beat_of(self._app)
        for id in ids:
            with link.deadline.call():
                link.refresh(group)
                base = link.caller.key(link.route(group, id))
                link.caller.command("UNLINK", f"{base}:removed:{id}")

    def _tell_removed(self, ids: list[str]) -> None:
        for id in ids:
            _log.warning("The schedule %s is removed, because %s.", id,
                         "it is not in this worker's beat_schedule"
                         if self._is_wanted else
                         "this worker leaves the schedules to `celery beat`")
        if ids and not self._is_switched:
            _log.warning(_FILE, "before you start it")

    def _tell_unsent(self, removed: list[dict[str, Any]],
                     now: datetime) -> None:
        """Names the first tick of each entry that Stint does not send. To send
        it would double it if an old beat runs already, which nothing shows."""
        entries = {_beat.id_of(self._app, one): one for one in self._of_beat}
        for task in removed:
            entry = entries.get(task["id"])
            if entry is None or task["status"] != "QUEUED" or task["disabled"]:
                continue
            due = _time(task["next_run_time"])
            if isinstance(entry.schedule, crontab):  # the weekday may not fit
                since = due - SLACK
                due = since + _ticks.time_left(entry, since, since)
            _log.warning(
                "Stint does not send the tick of the entry %r that %s due at "
                "%s. Unless `celery beat` has started before that time, send "
                "the task %s yourself, as with `celery call`.", entry.name,
                "was" if due <= now else "is", due.isoformat(" ", "seconds"),
                entry.task)

    def _tell_moved(self, broker: Broker) -> None:
        _log.warning(
            "The workers run beat_schedule from here on. Its ticks may run "
            "twice while a beat without broker_transport runs, too. " + _FILE,
            "when you stop it")
        if unknown := [_beat.id_of(self._app, entry) for entry in self.entries
                       if isinstance(entry.schedule, crontab)
                       and _ticks.last_of(broker, entry) is None]:
            _log.warning(
                "No `celery beat` with Stint's transport has noted the last "
                "tick of %s. If one was due since beat has stopped, send it "
                "with `stint run-now ID --group %s`.", ", ".join(unknown),
                _names.beat_of(self._app))

    def _advise(self) -> None:
        if self._stay:
            if not self._is_launched:
                _log.warning(
                    "django-celery-beat has periodic tasks, so Stint leaves the"
                    " schedules to `celery beat`, which must go on.")
        elif self._is_switched and not self._is_wanted:
            _log.warning("Stint leaves the schedules to `celery beat`, which "
                         "must go on.")
        elif self._is_wanted and _ask(lambda: _stored.has_enabled_tasks_besides(
                ["celery.backend_cleanup",
                 *(entry.name for entry in self.entries)]), True):
            _log.warning(
                "`celery beat` must go on, because django-celery-beat has "
                "periodic tasks that are not in beat_schedule. Stint runs only "
                "the entries of beat_schedule, and ignores edits of them in the"
                " database, except for `enabled`.")

    def declare(self, broker: Broker) -> None:
        is_first = self._began is None
        now = _ticks.now_of(broker)
        had = broker.client.schedules(group=_names.beat_of(self._app))
        if self._stay and had and is_first:
            self._stay = False
            self._take_entries()
        if not self._stay:
            self._recall_owners(broker)
            with _without_advice():
                changes = list(self._sync(broker))
            gone = [one["id"] for one in changes if one["change"] == "removed"]
            self._tell_removed(gone)
            if not (self._is_wanted and self._is_switched):
                self._forget(broker, gone)
            if not self._is_switched:
                self._tell_unsent([one for one in had if one["id"] in gone],
                                  now)
            if is_first and changes and not had:
                self._tell_moved(broker)
        if not self._is_switched:  # the next beat will note no tick
            for entry in self._of_beat:
                _ticks.forget(broker, entry)
        if is_first:
            self._advise()
            self._began, self._unchecked = now, list(self.entries)
        self.are_on_stint = bool(self.entries)

    # ---- Ticks --------------------------------------------------------------

    def _make_up_for(self, broker: Broker, entry: Any) -> None:
        now = _ticks.now_of(broker)

        def is_missed(last: Tick | None) -> bool:
            if (last is None or last.sender == WORKERS
                    or not _ticks.is_due(entry, last.time, now)):
                return False
            task = broker.client.task_status(_beat.id_of(self._app, entry),
                                             group=_names.beat_of(self._app))
            return (task["status"] == "QUEUED" and not task["disabled"]
                    and _time(task["next_run_time"]) > now
                    and not _is_disabled(entry))

        last = _ticks.last_of(broker, entry)
        with contextlib.suppress(NotFound):  # a later set is in force
            if last and _ticks.note_if(broker, entry, Tick(WORKERS, now),
                                       is_missed):
                _log.warning("The entry %r has been due since `celery beat` has"
                             " last noted it at %s, so this worker sends it.",
                             entry.name, last.time.isoformat(" ", "seconds"))
                _beat.publish(self._app, entry, str(uuid.uuid4()))

    def make_up(self, broker: Broker) -> None:
        """Sends the ticks that lie between beat's last one and the first run of
        their new schedule. It looks at each entry once."""
        while self._unchecked:
            self._make_up_for(broker, self._unchecked[-1])
            self._unchecked.pop()

    def remind(self, broker: Broker) -> None:
        """Warns if beat has not taken over the entries that workers have left
        to it."""
        if self._is_wanted and not self._stay or not self._is_switched:
            return
        now = _ticks.now_of(broker)
        if late := [entry.name for entry in self._of_beat
                    if (last := _ticks.last_of(broker, entry))
                    and last.sender == WORKERS
                    and _ticks.is_due(entry, last.time, now - LATE)
                    and not _is_disabled(entry)]:
            _log.warning(
                "Nobody sends the ticks of %s. This worker leaves them to "
                "`celery beat`, so start one with Stint's transport.",
                ", ".join(late))

    def _is_extra(self, broker: Broker, entry: Any, run: Run,
                  meant: datetime) -> bool:
        """Tells if the run comes before its time, by `stint run-now`."""
        task = broker.client.task_status(run.id, group=run.group, runs=True)
        before = next((one["start_time"] for one in task["runs"]
                       if one["run_id"] != run.run_id), task["queued_time"])
        return not _ticks.is_due(entry, _time(before) - SLACK, meant)

    def tick(self, broker: Broker, entry: Any, run: Run) -> str:
        """Does one run of the entry's schedule, and returns the task's id."""
        if _is_disabled(entry):
            raise NoRetry("it is not sent, because django-celery-beat has it "
                          "disabled. Enable it there, or run: stint "
                          "disable-task %s --group %s" % (run.id, run.group))
        now = _ticks.now_of(broker)
        meant = run.scheduled_time or now
        if not (run.state or _ticks.claim(broker, entry, Tick(WORKERS, now))
                or self._is_extra(broker, entry, run, meant)):
            raise Skipped("`celery beat` has sent this tick")
        if (isinstance(entry.schedule, crontab) and self._began
                and meant < self._began - SLACK):
            _log.warning(
                "The entry %r makes up for its tick of %s. If a `celery beat` "
                "without Stint's transport ran then, the task runs twice.",
                entry.name, meant.isoformat(" ", "seconds"))
        if id := _beat.send(self._app, entry, run):
            return id
        raise Skipped("the entry does not name this day of the week")

    def is_repeated(self, broker: Broker, message: Message) -> bool:
        """Takes a message from Celery's lists. A beat without Stint's transport
        notes no tick, so this does it in that beat's place."""
        headers = message["headers"]
        if (not headers.get("celery_beat_task") or headers.get("retries")
                or "stint_tick" in message["properties"]):
            return False
        alike = [one for one in self.entries if one.task == headers["task"]]
        if alike and headers["task"] not in self._warned:
            self._warned.add(headers["task"])
            _log.warning(
                "A `celery beat` without Stint's transport has sent %s, which "
                "this worker schedules, too. Workers revoke the ticks that they"
                " recognize as repeated, but others run twice. Stop that beat, "
                "or give it broker_transport.", headers["task"])
        same = [one for one in alike if _ticks.is_sent_as(one, headers)]
        return len(same) == 1 and not _ticks.claim(
            broker, same[0], Tick(BEAT, _ticks.now_of(broker)))


def _time(text: str) -> datetime:
    return datetime.fromisoformat(text)
