# SPDX-License-Identifier: MIT
"""A worker as the Celery application sees it. Signals get it as their sender,
in place of Celery's worker and consumer."""
from __future__ import annotations

import functools
import inspect
import logging
import mmap
import os
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any

from kombu.serialization import prepare_accept_content

from celery.app import trace
from celery.exceptions import ImproperlyConfigured
from celery.utils.time import RATE_MODIFIER_MAP, rate
from celery.worker.request import Request

from .. import NotFound, current_run, task
from .._control.limits import limit_set, limit_words
from .._functions.registry import handlers
from .._functions.signature import positional_names
from . import (
    _beat,
    _bootsteps,
    _handing_back,
    _names,
    _outages,
    _revoking,
    _sending,
    _switch,
    _unheeded,
)
from ._broker import Broker
from ._events import Events
from ._running import Delivery, guard
from ._schedules import Schedules
from ._settings import flag_of
from ._time_limits import limit_of
from ._transport import Transport
from ._url import url_of

_POOLS_THAT_WAIT = ("threads", "gevent", "eventlet")

_log = logging.getLogger("stint.celery")
# What each function does. Stint's registry lasts as long as the process, in
# which a test may start several workers in turn.
_functions: dict[str, Callable[[], Any]] = {}


def connect(app: Any) -> Any:
    """Returns a connection of our transport, even if the application has
    another."""
    url = app.conf.broker_write_url
    if isinstance(url, str):
        url = url.removeprefix("redis+")  # that would choose kombu's transport
    return app.connection_for_write(url, transport=Transport)


def queues_of(app: Any, names: Sequence[str]) -> list[Any]:
    """Returns the queues of these names, or those of the settings."""
    chosen = _switch.chosen_queues(app.conf.broker_transport_options)
    try:
        app.amqp.queues.select(names or chosen)
    except KeyError as why:
        raise ImproperlyConfigured(
            "task_queues has no queue %s, and task_create_missing_queues is "
            "off" % why) from None
    return list(app.amqp.queues.consume_from.values())


def groups_of(app: Any, queues: list[Any]) -> list[str]:
    return [*dict.fromkeys(map(_names.group_of_queue, queues)),
            _names.beat_of(app)]


def shares_of(app: Any, names: Sequence[str]) -> list[str]:
    """Returns the worker's groups. One that is named twice is there twice."""
    return [*groups_of(app, queues_of(app, names)),
            *(_names.group_of_queue(app.amqp.queues[name])
              for i, name in enumerate(names) if name in names[:i])]


def described(app: Any, queues: Sequence[str],
              overrides: dict[str, Any]) -> dict[str, Any]:
    """Returns what client/cli/commands/fleet/worker_celery.c has to know of the
    settings."""
    def setting(name: str) -> Any:
        return overrides.get(name, app.conf.get(name))

    concurrency = str(1 if setting("worker_pool") == "solo"
                      else setting("worker_concurrency"))
    return {"url": url_of(connect(app)),
            "groups": shares_of(app, queues),
            "concurrency": int(concurrency) if concurrency.isdigit() else 0,
            "has_threads": setting("worker_pool") in _POOLS_THAT_WAIT,
            "max_tasks": int(setting("worker_max_tasks_per_child") or 0),
            "max_rss_kb": int(setting("worker_max_memory_per_child") or 0)}


def _serve(name: str, module: str, timeout: float,
           perform: Callable[[], Any], *, runs_once: bool = False) -> None:
    def function(*_args: Any, **_vars: Any) -> Any:
        return _functions[name]()

    function.__module__ = module
    if name not in _functions:
        task(name=name, timeout=timeout)(function)
    if runs_once:
        handlers[name].settings["irreplaceable"] = True
    _functions[name] = perform


class Node:
    pool_cls = "prefork"  # Celery's fix-up for Django asks
    is_launched = False   # by `celery worker`

    def __init__(self, app: Any, hostname: str, worker: str,
                 queues: Sequence[str]) -> None:
        """`worker` is the name of Stint's worker, or its beginning."""
        if app.conf.task_protocol == 1 and (
                app.conf.task_serializer != "json"
                or app.conf.task_compression):
            raise ImproperlyConfigured(
                "Stint takes task_protocol = 1 only as plain JSON")
        self.app, self.hostname, self._worker = app, hostname, worker
        self.controller = self
        self.queues = queues_of(app, queues)
        self.began = time.monotonic()
        self.is_revoked = _revoking.Check()
        self.events = Events(app, hostname, lambda: self.channel)
        #: Set it to have the listener look for ended tasks at once.
        self.may_have_endings = threading.Event()
        #: Celery's name of each function.
        self.names: dict[str, str] = {}
        #: The tasks whose calls this worker gives to Celery's worker.
        self.handed_back: set[str] = set()
        #: Newer releases of Celery do all for a hard time limit in on_timeout.
        self.fails_at_timeout = "task_failure" in inspect.unwrap(
            Request.on_timeout).__code__.co_names
        self._broker: tuple[int, Any, Any] | None = None
        self._lock = threading.Lock()
        #: True once a run has passed its hard time limit in this process.
        self.has_timed_out = False

    def __str__(self) -> str:
        return self.hostname

    def register(self) -> None:
        """Makes each task a function of Stint, and reads beat_schedule.
        Raises ImproperlyConfigured."""
        app = self.app
        self.accept = prepare_accept_content(app.conf.accept_content)
        self.is_utc: bool = app.uses_utc_timezone()
        self.reruns_lost = bool(flag_of(app, "stint_rerun_lost_tasks"))
        self.events.follow_the_setting()
        self.groups = groups_of(app, self.queues)
        # For each task, whether a command has given it a rate. The listener
        # shares these bytes with the processes that run tasks.
        self._places = {name: i for i, name in enumerate(app.tasks)}
        self._commanded = mmap.mmap(-1, len(self._places) + 1)
        app.conf.include = tuple({*app.conf.include, *(  # as Celery's worker
            type(one).__module__ for one in app.tasks.values())})
        with app.connection_for_write() as own:
            self.is_switched = isinstance(own.transport, Transport)
            #: The queues whose tasks the application sends to Stint.
            self.moved = [queue for queue in self.queues
                          if _switch.has_moved(own, queue)]
            for name, one in app.tasks.items():
                self.names[_names.function_of(name)] = name
                if _unheeded.can_run(one):
                    self._register_task(name, one)
                elif queues := _handing_back.queues_for(self, own, one):
                    self._register_handing_back(name, queues)
        self.schedules = Schedules(app, self.groups[:-1], self.is_switched,
                                   self.is_launched)

    def _register_task(self, name: str, one: Any) -> None:
        _serve(_names.function_of(name), type(one).__module__,
               _sending.timeout_of(limit_of(one, "time_limit"))
               or _sending.NO_TIMEOUT_S,
               lambda: Delivery(self, one, current_run()).perform(),
               runs_once=not (one.acks_late or self.reruns_lost))
        handlers[_names.function_of(name)].settings["parameters"] = (
            positional_names(one.run))

    def _register_handing_back(self, name: str, queues: dict[str, str]) -> None:
        self.handed_back.add(name)
        _serve(_names.function_of(name), __name__, _sending.NO_TIMEOUT_S,
               lambda: _handing_back.hand_back(self, name, queues,
                                               current_run()))

    def serve_entries(self) -> None:
        """Makes each entry of beat_schedule a function of Stint."""
        for entry in self.schedules.entries:
            _serve(_beat.function_of(self.app, entry), "celery.beat", 60,
                   functools.partial(self._send_entry, entry))

    def _send_entry(self, entry: Any) -> str | None:
        try:
            return self.schedules.tick(self.broker, entry, current_run())
        finally:
            _outages.close_databases()

    def make_bootsteps(self) -> None:
        self._steps = _bootsteps.make(self)

    def build_tracers(self) -> None:
        """Sentry replaces build_tracer, so it is looked up only now."""
        _outages.make_runs_wait()
        for name, one in self.app.tasks.items():
            guard(one)
            one.__trace__ = trace.build_tracer(name, one, self.app.loader,
                                               self.hostname, app=self.app)

    # ---- Redis --------------------------------------------------------------

    @property
    def channel(self) -> Any:
        """This process's channel of our transport."""
        with self._lock:
            if self._broker is None or self._broker[0] != os.getpid():
                connection = connect(self.app)
                connection.ensure_connection(max_retries=0)
                self._broker = (os.getpid(), connection,
                                connection.default_channel)
            return self._broker[2]

    @property
    def broker(self) -> Broker:
        broker: Broker = self.channel.broker
        return broker

    def disconnect(self) -> None:
        if self._broker is not None:
            _, connection, channel = self._broker
            self._broker = None
            channel.broker.client.close()
            connection.release()

    def is_named(self, worker: str) -> bool:
        return worker.startswith(self._worker)

    def row(self) -> dict[str, Any]:
        """Returns what `stint workers` says of this worker."""
        for row in self.broker.client.workers():
            if self.is_named(row["name"]):
                return row
        raise NotFound("the worker has not sent its first heartbeat")

    def has_breaker(self, group: str) -> bool:
        return bool(self.broker.client.breakers(group=group)["failures"])

    def has_rate(self, name: str) -> bool:
        return bool(_sending.rate_limit_of(self.app.tasks.get(name))
                    or self._commanded[self._places.get(name, -1)])

    def command_rate(self, name: str, rate_limit: Any) -> None:
        """Raises KeyError for a task that this worker does not know."""
        place = self._places[name]
        self.set_rate(name, rate_limit)
        self._commanded[place] = bool(rate(rate_limit))

    def set_rate(self, name: str, rate_limit: Any) -> None:
        """Spreads the starts evenly, as Celery does."""
        per_second = rate(rate_limit)
        unit = str(rate_limit).partition("/")[2] or "s"
        seconds = round(1 / RATE_MODIFIER_MAP[unit](1))
        count = round(per_second * seconds, 6)
        if count % 1:
            count, seconds = 1, 1 / per_second
        words = limit_words({"rate": int(count), "per": seconds, "burst": 1}
                            ) if count else []
        for group in self.groups[:-1]:  # without an entry in the audit log
            limit_set(self.broker.client._link, group, _names.limit_of(name),
                      words)

    def _declare_rates(self) -> None:
        """A rate that has left the code, or that this worker has disabled, must
        not hold the tasks that wait."""
        existing = {row["limit"] for group in self.groups[:-1]
                    for row in self.broker.client.limits(group=group)}
        for name, one in self.app.tasks.items():
            rate_limit = _sending.rate_limit_of(one)
            if (one.rate_limit or self.has_rate(name)
                    or _names.limit_of(name) in existing):
                self.set_rate(name, rate_limit or 0)

    def declare(self) -> None:
        """Tells Redis the rate limits and the schedules."""
        self._declare_rates()
        self.schedules.declare(self.broker)

    def warn_of_new_queues(self) -> None:
        """A reload loads the application again, but the worker keeps its
        groups."""
        for row in self.broker.client.workers():
            if self.is_named(row["name"]) and row["status"] != "DEAD" and (
                    new := set(self.groups) - set(row["groups"].split(","))):
                _log.warning("A reload does not change the worker's queues. "
                             "Restart it to serve %s.", ", ".join(sorted(new)))

    def warn(self, early: dict[str, str]) -> None:
        """Logs what the application may expect, and does not get. `early` has
        the settings as the worker has read them."""
        if not self.is_switched:
            _log.warning(
                "The application sends its tasks to Celery's lists. This worker"
                " runs only those that Stint has already, which is right on the"
                " way back to Celery. Otherwise set "
                'broker_transport = "stint.celery:Transport", and write a '
                "broker_url with redis+socket:// as socket://.")
        elif left := [one for one in self.queues if one not in self.moved]:
            _log.warning(
                "stint_queues lacks %s, so the application sends those tasks to"
                " `celery worker`. This worker runs only those that Stint has "
                "already.", ", ".join(map(_names.name_of_queue, left)))
        if text := _unheeded.warning_for(self.app, early, self.queues,
                                         has_beat=self.is_launched,
                                         handed_back=self.handed_back):
            _log.warning("%s", text)
