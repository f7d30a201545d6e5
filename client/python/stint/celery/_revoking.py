# SPDX-License-Identifier: MIT
"""Revokes tasks. The caller of `revoke` does it, so it needs no worker.

- A task that waits in Stint is stopped. A worker then tells the result backend
  and the signal task_revoked: see _endings.py.
- A message may come later, as the next step of a chain does. So a key remembers
  the id or the stamp, and each run looks for such keys before it starts."""
from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator, Mapping
from typing import Any

from celery.utils.functional import maybe_list

from .. import NotFound, StateError
from . import _message, _names
from ._broker import Broker

REMEMBER_S = 3 * 3600  # as long as Celery's workers remember
TRUST_S = 0.1          # for which runs rely on "nothing at all is revoked"


def _stamp_keys(broker: Broker, stamps: Mapping[str, Any]) -> list[str]:
    return [broker.key("stamp", _names.digest(repr((name, value))))
            for name, values in stamps.items()
            for value in maybe_list(values) or ()]


def _remember(broker: Broker, keys: list[str]) -> None:
    """When this returns, each run that starts finds the keys."""
    with broker.redis.pipeline() as pipe:
        pipe.exists(broker.key("revoked"))
        for key in (*keys, broker.key("revoked")):
            pipe.set(key, 1, ex=REMEMBER_S)
        if not pipe.execute()[0]:
            time.sleep(TRUST_S)


def is_revoked(broker: Broker, celery_id: str) -> bool:
    return bool(broker.redis.exists(broker.key("revoked", celery_id)))


class Check:
    """Tells runs if they are revoked. While nothing is, a process that runs
    many short tasks asks Redis only once in TRUST_S. That is not enough for a
    part of a canvas, whose message may be sent right after it is revoked."""

    def __init__(self) -> None:
        self._none_until = 0.0

    def __call__(self, broker: Broker, request: Any) -> bool:
        now, stamps = time.monotonic(), request.stamps
        if now < self._none_until and not (stamps or request.parent_id):
            return False
        anything, *found = broker.redis.mget(
            broker.key("revoked"), broker.key("revoked", request.id),
            *_stamp_keys(broker, stamps))
        if anything is None:
            self._none_until = now + TRUST_S
        return any(found)


def tasks_of(broker: Broker, celery_id: str) -> Iterator[dict[str, Any]]:
    """Yields the first tasks of that id, and the later ones."""
    first = _names.id_of(celery_id)
    later = broker.redis.smembers(broker.key("later", first))
    # A search for an id that no task has would read all tasks.
    for row in broker.client.stats():
        for id in (first, *(one.decode() for one in later)):
            with contextlib.suppress(NotFound):
                yield broker.client.task_status(id, group=row["group"])


def _stopped_key(broker: Broker, group: str, id: str) -> str:
    return broker.key("stopped", "%s/%s" % (group, id))


def was_stopped(broker: Broker, group: str, id: str) -> bool:
    """If a task runs after a revocation has stopped it, somebody has requeued
    it, and wants it to run."""
    return bool(broker.redis.exists(_stopped_key(broker, group, id)))


def stop_now(broker: Broker, group: str, id: str) -> None:
    broker.client.stop_task(id, group=group)
    broker.redis.set(_stopped_key(broker, group, id), 1, ex=REMEMBER_S)


def stop(broker: Broker, task: dict[str, Any], terminate: bool) -> None:
    """Stops a task that waits. With `terminate`, it stops a run, too. If the
    task has started since it was read, that run finds the revocation."""
    id, group = task["id"], task["group_name"]
    if task["status"] == "RUNNING" and not terminate:  # its retry must not run
        broker.redis.delete(_stopped_key(broker, group, id))
    elif task["status"] in ("QUEUED", "ASSIGNED", "RUNNING"):
        with contextlib.suppress(NotFound, StateError):
            stop_now(broker, group, id)


def _running(broker: Broker) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Yields each running task of Celery, with the headers of its message."""
    for task in broker.client.search(status="RUNNING", limit=None):
        if _message.ENVELOPE in (task["vars"] or ()):
            yield task, _message.message_of(task)["headers"]


def revoke(broker: Broker, task_id: Any, terminate: bool = False,
           **_: Any) -> None:
    """Takes the arguments of Celery's command of this name."""
    ids = {str(one) for one in maybe_list(task_id) or () if one}
    _remember(broker, [broker.key("revoked", id) for id in ids])
    for id in ids:
        for task in tasks_of(broker, id):
            stop(broker, task, terminate)
    for task, headers in _running(broker) if terminate else ():
        if headers["id"] in ids:
            stop(broker, task, terminate)


def revoke_by_stamped_headers(broker: Broker, headers: Any,
                              terminate: bool = False, **_: Any) -> None:
    """Takes the arguments of Celery's command of this name."""
    if isinstance(headers, list):  # from Celery's command line
        headers = dict(one.split("=", 1) for one in headers)
    keys = _stamp_keys(broker, headers)
    _remember(broker, keys)
    for task, found in _running(broker) if terminate else ():
        if set(keys) & set(_stamp_keys(broker, found.get("stamps") or {})):
            stop(broker, task, terminate)


def terminate(broker: Broker, task_id: Any, **_: Any) -> None:
    """Takes the arguments of Celery's command of this name."""
    revoke(broker, task_id, True)


COMMANDS = {"revoke": revoke, "terminate": terminate,
            "revoke_by_stamped_headers": revoke_by_stamped_headers}
