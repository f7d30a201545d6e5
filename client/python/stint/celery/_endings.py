# SPDX-License-Identifier: MIT
"""Tells Celery of the tasks that have ended without a run that did so: those
that `revoke` or an operator has stopped, and those that Stint has ended itself.
Otherwise `get` and chords would wait for ever.

Stint counts the endings of a group, and two keys say which we have seen:
    endings:GROUP   `count` of them, and `since` when there may be others
    seen:GROUP      the recent ones, each with the time when we saw it
While the counts differ, one worker searches the ended tasks, newest first."""
from __future__ import annotations

import logging
import time
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from celery import states
from celery.app.task import Context
from celery.backends.base import DisabledBackend
from celery.exceptions import TimeLimitExceeded

from .. import NotFound
from . import _duplicates, _message, _successors
from ._request import (
    request_of,
    send_received,
    tell_failure,
    tell_revoked,
    tell_timeout,
)

if TYPE_CHECKING:
    from ._node import Node

STATUSES = ("FAILED", "TIMEOUT", "STOPPED", "EXPIRED")
LOCK_S = 30     # then another worker takes over from one that has died
MARGIN_S = 600  # for a step of Redis's clock
REST = 4        # after a search, the workers rest so many times as long

_log = logging.getLogger("stint.celery")


def _count(node: Node, group: str) -> int:
    row, = node.broker.client.stats(group=group)
    return sum(row[status.lower()] for status in STATUSES)


def _was_killed(task: dict[str, Any]) -> bool:
    """Tells whether its run has killed its process at the hard time limit."""
    return task["status"] == "FAILED" and "late" in (task.get("state") or ())


def _announce(node: Node, task: dict[str, Any],
              message: _message.Message) -> None:
    status, backend = task["status"], node.app.backend
    error = (TimeLimitExceeded(task["timeout"]) if status == "TIMEOUT"
             else RuntimeError(task["error"] or task["reason"]))
    try:
        request = request_of(node, message)
    except Exception:  # this worker lacks the task, or its serializer
        context = _message.context_of(message)
        if status in ("STOPPED", "EXPIRED"):
            _duplicates.revoke_with_chain(backend, context, "revoked")
        else:
            backend.mark_as_failure(context.id, error, request=context)
        return
    if not task["worker"]:
        send_received(request)
    if status in ("STOPPED", "EXPIRED"):
        if chain := request._context.chain:
            _duplicates.revoke_with_chain(
                request.task.backend, Context(id=request.id, chain=chain),
                "revoked")
        tell_revoked(request, is_expired=status == "EXPIRED",
                     was_running=status == "STOPPED" and bool(task["worker"]))
    elif _was_killed(task):
        tell_timeout(node, request)
    else:
        tell_failure(request, error, is_final=True)


def _tell(node: Node, group: str, id: str) -> None:
    """Raises an error if Redis or the result backend is away."""
    try:
        task = node.broker.client.task_status(id, group=group, output=True)
    except NotFound:
        return
    if (task["status"] not in STATUSES or "told" in (task.get("state") or ())
            or _message.ENVELOPE not in (task["vars"] or ())
            or task["broadcast"] and task["status"] == "FAILED"):
        return
    try:
        message = _message.message_of(task)
    except Exception:  # somebody has edited the envelope
        _log.exception("Celery cannot be told that %s has ended", id)
        return
    if waiter := message["properties"].get(_successors.WAITER):
        _successors.wake(node.broker, waiter)
    _duplicates.tell_replaced(node.broker, node.app.backend, message)
    backend = node.app.backend
    if (_was_killed(task) or isinstance(backend, DisabledBackend)
            or backend.get_state(message["headers"]["id"])
            not in states.READY_STATES):
        try:
            _announce(node, task, message)
        except Exception:  # an errback may fail, and must not block the others
            _log.exception("Telling Celery that %s has ended has failed", id)


def _search(node: Node, group: str, lock: str, told_s: list[float]) -> None:
    """Adds to `told_s` how long it has taken to tell each ending."""
    redis = node.broker.redis
    book, seen = (node.broker.key(kind, group) for kind in ("endings", "seen"))
    now, total = redis.time()[0], _count(node, group)
    count, since = (int(n or 0) for n in redis.hmget(book, "count", "since"))
    if count > total:  # Stint has begun to count anew
        count = 0
    for task in node.broker.client.search(
            group=group, status=",".join(STATUSES), limit=None,
            since=datetime.fromtimestamp(since, UTC) if since else 0):
        ending = " ".join(str(task[key]) for key in (
            "id", "status", "queued_time", "last_run_time"))
        if redis.zscore(seen, ending) is None:
            began = time.monotonic()
            _tell(node, group, task["id"])
            told_s.append(time.monotonic() - began)
            count += 1
            redis.pipeline().zadd(seen, {ending: redis.time()[0]}).hset(
                book, "count", count).expire(lock, LOCK_S).execute()
        if count >= total:
            if count != _count(node, group):
                return  # we may have seen a later ending in place of an earlier
            break
    # If the count is still lower, tasks were requeued or deleted meanwhile.
    redis.hset(book, mapping={"count": max(count, total),
                              "since": now - MARGIN_S})
    redis.zremrangebyscore(seen, 0, now - 2 * MARGIN_S)


def _look(node: Node, group: str) -> None:
    redis, lock = node.broker.redis, node.broker.key("searching", group)
    count = int(redis.hget(node.broker.key("endings", group), "count") or 0)
    if count == _count(node, group) or not redis.set(lock, 1, nx=True,
                                                     ex=LOCK_S):
        return
    began, told_s = time.monotonic(), list[float]()
    try:
        _search(node, group, lock, told_s)
    finally:  # The application's handlers do not count as a search.
        rest_s = min(LOCK_S, REST * (time.monotonic() - began - sum(told_s)))
        redis.pexpire(lock, int(1000 * rest_s))


def tell(node: Node) -> None:
    """May take seconds in a group that keeps a million ended tasks."""
    for group in node.groups[:-1]:
        try:
            _look(node, group)
        except Exception as why:
            _log.warning("%s could not look for finished tasks of %s: %r", node,
                         group, why)
