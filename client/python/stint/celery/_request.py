# SPDX-License-Identifier: MIT
"""Makes Celery's Request of a message. That class tells the result backend and
the signals of whatever happens to a task outside its function."""
from __future__ import annotations

import functools
import signal
from typing import TYPE_CHECKING, Any

from billiard.einfo import ExceptionInfo
from kombu.message import Message as KombuMessage
from kombu.utils.imports import symbol_by_name

from celery import signals
from celery.exceptions import TimeLimitExceeded

from . import _bodies
from ._message import Message
from ._outages import patiently
from ._time_limits import limit_of

if TYPE_CHECKING:
    from ._node import Node

_class_of = functools.cache(symbol_by_name)


def request_of(node: Node, message: Message, **callbacks: Any) -> Any:
    """Raises ContentDisallowed if the serializer is not accepted."""
    task = node.app.tasks[message["headers"]["task"]]
    patiently(lambda: _bodies.fetch(node.broker, message))
    properties = message["properties"]
    return _class_of(task.Request)(
        KombuMessage(message["body"], properties.get("delivery_tag"),
                     message["content-type"], message["content-encoding"],
                     properties.get("delivery_info"), properties,
                     message["headers"], accept=node.accept),
        app=node.app, task=task, hostname=node.hostname, utc=node.is_utc,
        eventer=node.events, **callbacks)


def send_received(request: Any) -> None:
    """Only this event tells a monitor the task's name and arguments."""
    if request.eventer.enabled:
        request.send_event(
            "task-received", name=request.name, args=request.argsrepr,
            kwargs=request.kwargsrepr, root_id=request.root_id,
            parent_id=request.parent_id,
            retries=request.request_dict.get("retries", 0),
            eta=request.eta and request.eta.isoformat(),
            expires=request.expires and request.expires.isoformat())


def tell_failure(request: Any, error: BaseException, *,
                 is_final: bool = False) -> None:
    """Does what Celery's worker does when its pool reports an error. With
    `is_final`, no setting of Celery requeues or retries the task."""
    try:
        raise error
    except BaseException:
        info = ExceptionInfo()
    if not is_final:
        request.on_failure(info)
        return
    request.task.backend.mark_as_failure(
        request.id, error, request=request._context,
        store_result=request.store_errors)
    signals.task_failure.send(
        sender=request.task, task_id=request.id, exception=error,
        args=request.args, kwargs=request.kwargs, traceback=info.traceback,
        einfo=info)
    request.send_event("task-failed", exception=repr(error),
                       traceback=info.traceback)


def hard_limit(request: Any) -> float | None:
    limit: float | None = request.time_limits[0] or limit_of(
        request.task, "time_limit")
    return limit


def tell_timeout(node: Node, request: Any) -> None:
    """Does what Celery's worker does at a hard time limit."""
    request.on_timeout(False, hard_limit(request))
    if not node.fails_at_timeout:
        request._context.errbacks = None  # on_timeout has called them
        tell_failure(request, TimeLimitExceeded(hard_limit(request)))


def tell_revoked(request: Any, *, was_running: bool = False,
                 is_expired: bool = False) -> None:
    request._announce_revoked(
        "expired" if is_expired else "terminated" if was_running else "revoked",
        was_running, signal.SIGTERM if was_running else None, is_expired)
