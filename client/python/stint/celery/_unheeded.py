# SPDX-License-Identifier: MIT
"""Finds what an application uses of Celery that has no effect on Stint. A
worker names all of it in one warning. docs/reference/celery.md lists the same
names, and a test compares the two."""
from __future__ import annotations

import json
import os
import weakref
from collections.abc import Container, Iterator, Sequence
from typing import Any

from celery import Task, signals
from celery.app.defaults import DEFAULTS

from . import _beat, _bootsteps
from ._names import option_for
from ._time_limits import limit_of

#: What to know or do instead, and the names for which that holds. They are
#: settings, entries of broker_transport_options, or signals.
TABLE = {
    "A worker shares its processes between its queues. Give urgent tasks a "
    "priority within one queue, or workers of their own, or name their queue "
    "several times with --group": "queue_order_strategy",
    "All ten priorities count": "priority_steps",
    "Stint delivers a task again only if its worker is lost":
        "visibility_timeout",
    "Stint's own connections follow stint_url":
        "socket_timeout socket_connect_timeout socket_keepalive "
        "socket_keepalive_options max_connections health_check_interval "
        "retry_on_timeout client_name",
    "The worker uses only broker_write_url or the first broker_url":
        "broker_read_url broker_failover_strategy",
    "The worker keeps its runs and connects again for as long as it takes":
        "broker_connection_retry broker_connection_retry_on_startup "
        "broker_connection_max_retries "
        "worker_cancel_long_running_tasks_on_connection_loss",
    "Stint decides how many tasks a worker takes in advance":
        "worker_prefetch_multiplier worker_disable_prefetch "
        "worker_enable_prefetch_count_reduction worker_eta_task_limit",
    "Use --shutdown":
        "worker_soft_shutdown_timeout worker_enable_soft_shutdown_on_idle",
    "Name the worker's own queue with --group": "worker_direct",
    "A task whose name no worker knows waits, and one that cannot be decoded "
    "fails": "task_unknown task_rejected",
    "Workers run the schedules, and there is no process for beat":
        "beat_init beat_embedded_init beat_cron_starting_deadline "
        "beat_max_loop_interval beat_schedule_filename beat_sync_every",
    "Stint has no pool of eventlet":
        "eventlet_pool_started eventlet_pool_preshutdown "
        "eventlet_pool_postshutdown eventlet_pool_apply",
    "Stint's worker does not get the options that the application adds":
        "user_options user_preload_options",
}
_ADVICE = {name: advice for advice, names in TABLE.items()
           for name in names.split()}
_OTHERWISE = "Stint's worker does not have that part of Celery's"

#: Any other setting of the worker or of beat has no effect, also one that a
#: later release of Celery adds.
HEEDED = frozenset("""
    beat_schedule beat_scheduler worker_concurrency
    worker_deduplicate_successful_tasks worker_disable_rate_limits
    worker_enable_remote_control worker_hijack_root_logger worker_log_color
    worker_log_datefmt worker_log_format worker_max_memory_per_child
    worker_max_tasks_per_child worker_pool worker_redirect_stdouts
    worker_redirect_stdouts_level worker_send_task_events worker_state_db
    worker_task_log_datefmt worker_task_log_format""".split())
# Stint behaves as these values ask.
_AS_STINT = {"queue_order_strategy": "round_robin",
             "broker_connection_retry_on_startup": True,
             "broker_connection_max_retries": None}
#: The worker reads these before it imports `include` and sends its signals.
READ_EARLY = ("broker_url", "broker_write_url", "task_default_queue",
              "task_queues", "worker_concurrency", "worker_pool",
              "worker_max_tasks_per_child", "worker_max_memory_per_child")


def _names(queues: Any) -> list[str]:
    return [option_for(one) for one in queues or ()]


def early_settings(app: Any) -> dict[str, str]:
    """Only the names of queues count, because Celery fills in the rest."""
    return {**{name: repr(getattr(app.conf, name)) for name in READ_EARLY},
            "task_queues": repr(_names(app.conf.task_queues))}


def _settings(app: Any) -> Iterator[str]:
    conf = app.conf
    given = {name: conf.get(name) for name, default in DEFAULTS.items()
             if (name in _ADVICE or name.startswith(("worker_", "beat_")))
             and name not in HEEDED and conf.get(name) != default}
    given.update(item for item in (conf.broker_transport_options or {}).items()
                 if item[0] in _ADVICE)
    return (name for name, value in given.items()
            if (name, value) not in _AS_STINT.items())


def _is_of_the_application(receiver: Any) -> bool:
    """Celery's fix-up for Django and Sentry connect to signals of beat."""
    if isinstance(receiver, weakref.ReferenceType):
        receiver = receiver()
    return receiver is not None and not str(getattr(
        receiver, "__module__", "")).startswith(("celery.", "sentry_sdk."))


def _signals() -> Iterator[str]:
    return (name for name in _ADVICE if hasattr(signals, name) and any(
        _is_of_the_application(receiver)
        for _, receiver in getattr(signals, name).receivers))


def _parts(app: Any) -> Iterator[str]:
    if steps := _bootsteps.left_out(app):
        yield "the bootsteps " + " and ".join(steps)
    if any(app.user_options.values()):
        yield "user_options"


def can_run(task: Any) -> bool:
    """A Strategy decides how Celery's worker calls the function. That of
    celery-batches passes it a list of requests."""
    return bool(task.Strategy == Task.Strategy)


def waiting_tasks(app: Any, handed_back: Container[str]) -> Iterator[str]:
    if names := [name for name, one in app.tasks.items()
                 if not can_run(one) and name not in handed_back]:
        yield ("the Strategy of %s: Stint cannot run such a task, so its calls "
               "wait. Route it to a queue that stint_queues leaves to Celery's "
               "worker, and Stint's worker hands the waiting calls over. If it "
               "works without its Strategy, set that to %r in "
               "task_annotations" % (", ".join(names), Task.Strategy))


def _soft_limits(app: Any) -> Iterator[str]:
    options = json.loads(os.environ.get("STINT_CHILD_OPTIONS", "{}"))
    if options.get("threads") and any(limit_of(task, "soft_time_limit")
                                      for task in app.tasks.values()):
        yield ("soft_time_limit: As in Celery, it does not work on threads. "
               "But time_limit does")


def _late_changes(app: Any, early: dict[str, str],
                  queues: Sequence[Any]) -> Iterator[str]:
    """Yields what the application has changed after the worker read it."""
    if late := [name for name, value in early_settings(app).items()
                if value != early[name]]:
        yield ("the change of %s during the worker's start: Set that where the "
               "application is made, or on the command line" % ", ".join(late))
    wanted = _names(app.amqp.queues.consume_from.values())
    if set(wanted) != set(_names(queues)):
        yield ("the change of the worker's queues during its start: It serves "
               "%s. To serve the new ones, start it with --group %s"
               % (", ".join(_names(queues)), ",".join(wanted)))


def warning_for(app: Any, early: dict[str, str], queues: Sequence[Any], *,
                has_beat: bool = False,
                handed_back: Container[str] = ()) -> str:
    """Returns the warning, or "". `early` is what `early_settings` returned
    when the worker read them, and `queues` are those that it serves.
    `has_beat` is as for _beat.is_wanted."""
    found: dict[str, list[str]] = {}
    for name in (*_settings(app), *_signals(), *_parts(app)):
        if not name.startswith("beat_") or _beat.is_wanted(app, has_beat):
            found.setdefault(_ADVICE.get(name, _OTHERWISE), []).append(name)
    lines = [*waiting_tasks(app, handed_back),
             *_late_changes(app, early, queues),
             *_soft_limits(app), *("%s: %s" % (", ".join(names), advice)
                                   for advice, names in found.items())]
    return "These have no effect on Stint:" + "".join(
        "\n- %s." % line for line in lines) if lines else ""
