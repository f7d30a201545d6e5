# SPDX-License-Identifier: MIT
"""Queues a message of Celery as a task of Stint.

The task has Celery's id. Celery may send several messages with one id, as
Task.replace does. A later one becomes the task ID.SUFFIX, unless it is a retry
that its running task can take over."""
from __future__ import annotations

import json
from contextvars import ContextVar
from datetime import UTC, datetime, timedelta
from typing import Any, Protocol

from kombu.exceptions import EncodeError

from celery import _state, current_app, signals
from celery.utils.saferepr import saferepr

from .. import NotFound, Refused
from .._base.ids import id_text
from .._base.time import in_seconds
from . import _bodies, _duplicates, _message, _names
from ._broker import Broker
from ._message import Message
from ._successors import WAITER, Succession

#: Stint's timeout comes this much after the hard time limit. It ends a run that
#: the exception of _time_limits.py has not ended.
BACKSTOP_S = 2
NO_TIMEOUT_S = 3650 * 86400  # the most that a worker takes
_OWN_OPTIONS = ("unique", "unique_for", "on_duplicate", "limits", "tags",
                "task_name", "result_ttl", "failed_ttl", "sync_output",
                "durability")
_UNIQUE = _OWN_OPTIONS[:3]
# After a crash, a timeout or a lost worker, Stint gives the task another run.
# That run decides what follows: see _running.py.
_ALWAYS_AGAIN = {"retry_failed": -1, "retry_delay": 0, "max_crashes": -1}


class Running(Protocol):
    """The run that sends a message."""

    #: None unless a task that Stint has queued depends on this run.
    succession: Succession | None

    def has_id(self, celery_id: str) -> bool: ...

    def raise_if_interrupted(self) -> None: ...

    def take_retry(self, message: Message, group: str) -> bool:
        """Returns True if the message becomes the next run of this task."""

    def note_successor(self, id: str, group: str) -> None:
        """Is told of a new task with the same id of Celery."""


running: ContextVar[Running | None] = ContextVar("stint.celery", default=None)


def definition_of(name: str) -> Any:
    """Returns the Celery task of that name, or None if this process lacks it.
    kombu does not tell a transport whose application sends."""
    for app in (_state.get_current_app(), *_state._get_active_apps()):
        found = app._tasks.get(name)  # `tasks` would finalize the application
        if found is not None and app.conf.broker_transport:
            return found
    return None


def _note_repr(body: Any, headers: Any, properties: dict[str, Any]) -> None:
    """Celery makes the reprs itself unless the sender gives them. Only the
    original arguments can tell which it was, and a transport gets none."""
    if not isinstance(body, tuple) or "argsrepr" not in (headers or ()):
        return  # protocol 1
    apps = (_state.get_current_app(), *_state._get_active_apps())
    for name, value in ("argsrepr", body[0]), ("kwargsrepr", body[1]):
        if not any(headers.get(name) == saferepr(
                value, getattr(app.amqp, name + "_maxsize")) for app in apps):
            properties[_message.HAS_REPR] = True


def _before_publish(body: Any, headers: Any, properties: dict[str, Any],
                    routing_key: str = "", exchange: str = "",
                    **_: Any) -> None:
    _note_repr(body, headers, properties)
    if (run := running.get()) is not None and run.succession is not None:
        run.succession.mark(properties.get("correlation_id", ""), body,
                            properties, routing_key or exchange)


signals.before_task_publish.connect(_before_publish)


def rate_limit_of(task: Any) -> Any:
    """Returns the task's rate_limit, or None if it has none that counts."""
    if task is None or not task.rate_limit:
        return None
    return None if task.app.conf.worker_disable_rate_limits else task.rate_limit


def timeout_of(time_limit: float | None) -> float | None:
    return min(time_limit + BACKSTOP_S, NO_TIMEOUT_S) if time_limit else None


def _own_options(message: Message, task: Any) -> dict[str, Any]:
    """Returns what the application has passed as `stint`."""
    if given := message["properties"].get("stint"):  # They are stored as JSON.
        given = message["properties"]["stint"] = {
            name: in_seconds(value) if isinstance(value, timedelta) else value
            for name, value in given.items()}
    options = {**(getattr(task, "stint", None) or {}), **(given or {})}
    errors = {name: "is not an option for a Celery task; those are "
              + ", ".join(_OWN_OPTIONS)
              for name in options if name not in _OWN_OPTIONS}
    if errors:
        raise Refused(errors)
    if "unique" in options:
        options["unique"] = id_text(options["unique"])
    return options


def _unique_key(message: Message) -> str:
    """Stint's own key would include the envelope, which always differs."""
    found = _message.readable(message)
    if found is None:
        raise Refused({"unique": "needs a key, unless the serializer is JSON"})
    del found[1][_message.ENVELOPE]
    return _names.digest(json.dumps([message["headers"]["task"], *found],
                                    sort_keys=True))


def _options(message: Message, task: Any, is_broadcast: bool) -> dict[str, Any]:
    headers, options = message["headers"], _own_options(message, task)
    run = running.get()
    if headers.get("retries") or (run and run.has_id(headers["id"])):
        for name in _UNIQUE:  # it would be a duplicate of itself
            options.pop(name, None)
    if options.get("unique", bool(options.get("unique_for"))) is True:
        options["unique"] = _unique_key(message)
    options["start_time"] = _message.eta_of(
        message, current_app if task is None else task.app)
    options["timeout"] = timeout_of((headers.get("timelimit") or [None])[0])
    options["priority"] = -priority_of(message) or None
    if is_broadcast:
        return {**options, "broadcast": True}
    if rate_limit_of(task) or "stint_rate" in message["properties"]:
        limit = _names.limit_of(headers["task"])
        options["limits"] = [*options.get("limits", ()), limit]
        message["properties"]["stint_rate"] = True
    return {**options, **_ALWAYS_AGAIN}


def priority_of(message: Message) -> int:
    """Returns 0 to 9. As with Celery on Redis, 0 goes first."""
    try:
        return max(0, min(9, int(message["properties"].get("priority") or 0)))
    except (TypeError, ValueError):
        return 0


def _queue(broker: Broker, message: Message,
           options: dict[str, Any]) -> list[str]:
    """Returns the id of the task that was kept in place of this one, if any."""
    kept: list[str] = []

    def duplicate(how: str, id: str, _: int) -> None:
        if how == "kept" and id != options["id"]:
            kept.append(id)

    function = _names.function_of(message["headers"]["task"])
    forms = [] if _message.is_concealed(message) else [_message.readable]
    for form in *forms, _message.opaque, None:
        try:
            if form is None:
                _bodies.queue(broker, function, message, duplicate=duplicate,
                              **options)
            elif arguments := form(message):
                broker.client.queue_task(function, *arguments,
                                         duplicate=duplicate, **options)
            else:
                continue
            return kept
        except Refused as why:  # too big, or with a value such as NaN
            if not why.errors.keys() & {"args", "vars"}:
                raise
            refusal = why
    raise EncodeError("Stint cannot store the headers of a message of %s: %s"
                      % (function, refusal))


def _is_taken(why: Refused) -> bool:
    return why.code == "EXISTS" and "unique" not in why.errors


def _is_queued(broker: Broker, message: Message, group: str, id: str) -> bool:
    """Tells if the task is this very message, which kombu has sent again."""
    try:
        task = broker.client.task_status(id, group=group)
    except NotFound:
        return False
    return task["vars"] is not None and bool(
        _message.message_of(task)["properties"].get("delivery_tag")
        == message["properties"]["delivery_tag"])


def _later_id(message: Message) -> str:
    return "%s.%s" % (_names.id_of(message["headers"]["id"]), _names.digest(
        str(message["properties"]["delivery_tag"]))[:8])


def _queue_later_one(broker: Broker, message: Message,
                     options: dict[str, Any]) -> list[str]:
    first, id = options["id"], _later_id(message)
    # Commands find it by this key. It may outlast the one that `revoke` leaves.
    key, start = broker.key("later", first), options["start_time"]
    broker.redis.pipeline().sadd(key, id).expireat(
        key, start + timedelta(days=14) if start
        else datetime.now(UTC) + timedelta(days=1)).execute()
    try:
        return _queue(broker, message, {**options, "id": id})
    except Refused as why:
        if not _is_taken(why):
            raise
        return []


def _send(broker: Broker, message: Message, group: str,
          is_broadcast: bool) -> str | None:
    """Returns the id of the message's task, or None if it has become the next
    run of its sender."""
    run, celery_id = running.get(), message["headers"]["id"]
    if run is not None and run.has_id(celery_id):
        run.raise_if_interrupted()  # a bare `except` may ask for a retry
        if run.take_retry(message, group):
            return None
    task = definition_of(message["headers"]["task"])
    id = _names.id_of(celery_id)
    options = {**_options(message, task, is_broadcast), "id": id,
               "group": group}
    if (run and run.succession and WAITER in message["properties"]
            and options.get("limits")):
        options["limits"] = run.succession.limits_for(group, options["limits"])
    if options.get("on_duplicate") == "replace" and options.get("unique"):
        _duplicates.join(broker, message, group, options["unique"])
    if run is not None and run.has_id(celery_id):  # also in another group
        _queue_later_one(broker, message, options)
        run.note_successor(_later_id(message), group)
        return _later_id(message)
    try:
        kept = _queue(broker, message, options)
    except Refused as why:
        if not _is_taken(why):
            raise
        if _is_queued(broker, message, group, id):
            return id
        kept = _queue_later_one(broker, message, options)
        id = _later_id(message)
    if kept:
        _duplicates.tell_kept((task or current_app).backend, message, kept[0])
    return id


def send(broker: Broker, message: Message, group: str, *,
         is_broadcast: bool = False) -> None:
    """Does nothing if the message is queued already."""
    succession = run.succession if (run := running.get()) else None
    if succession:
        succession.note_seen(message)
    id = _send(broker, message, group, is_broadcast)
    if succession and id:
        succession.note_queued(message, group, id)
