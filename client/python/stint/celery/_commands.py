# SPDX-License-Identifier: MIT
"""Answers the commands of app.control, with what Stint knows. Celery's own
handlers answer those that need only the application, and custom commands."""
from __future__ import annotations

import contextlib
import logging
import os
import time
from collections.abc import Callable, Iterator
from datetime import datetime
from typing import TYPE_CHECKING, Any

from celery import states
from celery.utils.functional import maybe_list
from celery.worker import control
from celery.worker import state as worker_state

from . import _message, _revoking
from ._request import request_of
from ._url import address_of

if TYPE_CHECKING:
    from ._node import Node

LISTED_MAX = 1000  # tasks of a group in a reply
_NOT_SUPPORTED = (
    "add_consumer", "autoscale", "cancel_consumer", "election", "pool_grow",
    "pool_restart", "pool_shrink", "time_limit")

_log = logging.getLogger("stint.celery")


def _request(node: Node, task: dict[str, Any]) -> Any:
    name = node.names.get(task["function"])
    return request_of(node, _message.message_of(task, name))


def _requests(node: Node, groups: list[str],
              **filter: Any) -> Iterator[tuple[dict[str, Any], Any]]:
    for group in groups:
        for task in node.broker.client.search(group=group, limit=LISTED_MAX,
                                              **filter):
            if task["status"] == "QUEUED" or node.is_named(task["worker"]):
                try:
                    yield task, _request(node, task)
                except Exception:  # it is not a task of this application
                    continue


def _seconds_of(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def active(state: Any, safe: bool = False, **_: Any) -> list[Any]:
    node = state.consumer
    return [{**request.info(safe=safe), "acknowledged": True,
             "time_start": _seconds_of(task["last_run_time"])}
            for task, request in _requests(node, node.groups, status="RUNNING")]


def _listed_groups(node: Node) -> list[str]:
    """Tasks wait in Redis. One worker of each group tells of them."""
    workers = sorted((one["name"], one["groups"].split(","))
                     for one in node.broker.client.workers()
                     if one["status"] != "DEAD")
    return [group for group in node.groups if node.is_named(next(
        (name for name, served in workers if group in served), ""))]


def scheduled(state: Any, **_: Any) -> list[Any]:
    node = state.consumer
    return [{"eta": (request.eta.isoformat() if request.eta
                     and not task["times_failed"] else task["next_run_time"]),
             "priority": 6, "request": request.info()}
            for task, request in _requests(node, _listed_groups(node),
                                           status="QUEUED", since="+0.001s")]


def _waiting(node: Node, ids: list[str]) -> Iterator[tuple[str, Any]]:
    groups = _listed_groups(node)
    for task in (one for id in ids
                 for one in _revoking.tasks_of(node.broker, id)):
        if (task["status"] in ("QUEUED", "ASSIGNED")
                and task["group_name"] in groups):
            start = task["next_run_time"]
            is_later = start and _seconds_of(start) > time.time()
            with contextlib.suppress(Exception):  # of another application
                yield ("scheduled" if is_later else "reserved",
                       _request(node, task).info())


def query_task(state: Any, ids: Any, **_: Any) -> dict[str, Any]:
    """It looks at the running tasks last, so it finds one that starts."""
    ids = maybe_list(ids) or []
    found = [*_waiting(state.consumer, ids),
             *(("active", one) for one in active(state))]
    return {info["id"]: (how, info) for how, info in found if info["id"] in ids}


def stats(state: Any, **_: Any) -> dict[str, Any]:
    node = state.consumer
    address = address_of(node.channel.connection.client)
    return {"pid": os.getpid(), "clock": str(node.app.clock), "total": {},
            "uptime": round(time.monotonic() - node.began),
            "broker": {"transport": "redis", "port": address["port"],
                       "hostname": address["hostname"],
                       "virtual_host": str(address["db"])},
            "pool": {"implementation": "stint", "processes": [],
                     "max-concurrency": node.row()["concurrency"]}}


def active_queues(state: Any, **_: Any) -> list[Any]:
    return [dict(queue.as_dict(recurse=True))
            for queue in state.consumer.queues]


def revoke(state: Any, task_id: Any, **how: Any) -> Any:
    """The sender has done the work, unless it lacks our transport."""
    node, ids = state.consumer, set(maybe_list(task_id) or ())
    worker_state.revoked.update(ids)
    new = [id for id in ids if not _revoking.is_revoked(node.broker, id)]
    if new:
        _revoking.revoke(node.broker, new, **how)
    node.may_have_endings.set()
    for id in ids:  # a message may never come, and `get` must not wait for it
        if not any(_revoking.tasks_of(node.broker, id)):
            with contextlib.suppress(Exception):  # there may be no backend
                if node.app.backend.get_state(id) in (states.PENDING,
                                                      states.RETRY):
                    node.app.backend.mark_as_revoked(id, "revoked")
    return control.ok("tasks %s flagged as revoked" % ids)


def terminate(state: Any, signal: Any, task_id: Any, **_: Any) -> Any:
    return revoke(state, task_id, terminate=True, signal=signal)


def revoke_by_stamped_headers(state: Any, headers: Any, terminate: bool = False,
                              **how: Any) -> Any:
    _revoking.revoke_by_stamped_headers(state.consumer.broker, headers,
                                        terminate, **how)
    state.consumer.may_have_endings.set()
    return control.ok("headers %s %s" % (headers, "revoked" if terminate else
                                         "flagged as revoked, but not "
                                         "terminated"))


def rate_limit(state: Any, task_name: str, rate_limit: Any, **_: Any) -> Any:
    if task_name not in state.app.tasks:
        _log.error("Rate limit attempt for unknown task %s", task_name)
        return control.nok("unknown task")
    if not state.app.conf.worker_disable_rate_limits:
        state.consumer.command_rate(task_name, rate_limit)
    return control.ok("new rate limit set successfully")


def enable_events(state: Any, **_: Any) -> Any:
    """Flower asks every few seconds."""
    events = state.consumer.events
    if events.enabled:
        return control.ok("task events already enabled")
    events.enable(True)
    events.send_heartbeat()
    return control.ok("task events enabled")


def disable_events(state: Any, **_: Any) -> Any:
    events = state.consumer.events
    if not events.enabled:
        return control.ok("task events already disabled")
    events.enable(False)
    return control.ok("task events disabled")


def heartbeat(state: Any, **_: Any) -> None:
    state.consumer.events.send_heartbeat(is_asked=True)


def shutdown(state: Any, **_: Any) -> Any:
    node = state.consumer
    node.broker.client.command("terminate", worker=node.row()["name"])
    return control.ok("shutting down")


def handlers() -> dict[str, Callable[..., Any]]:
    ours: tuple[Callable[..., Any], ...] = (
        active, active_queues, disable_events, enable_events, heartbeat,
        query_task, rate_limit, revoke, revoke_by_stamped_headers, scheduled,
        shutdown, stats, terminate)
    return {**control.Panel.data, **{one.__name__: one for one in ours},
            "reserved": lambda *_, **__: [],
            **dict.fromkeys(_NOT_SUPPORTED, lambda *_, **__: control.nok(
                "Stint does not support this command"))}
