# SPDX-License-Identifier: MIT
"""Answers the commands of app.control, with what Stint knows. Celery's own
handlers answer those that need only the application, and custom commands."""
from __future__ import annotations

import contextlib
import os
import time
from collections.abc import Callable, Iterator
from datetime import datetime
from typing import TYPE_CHECKING, Any

from celery import states
from celery.utils.functional import maybe_list
from celery.worker import control
from celery.worker import state as worker_state

from . import _message, _revoking, _sending
from ._request import request_of
from ._url import address_of

if TYPE_CHECKING:
    from ._node import Node

LISTED_MAX = 1000  # tasks of a group in a reply
_NOT_SUPPORTED = (
    "add_consumer", "autoscale", "cancel_consumer", "election", "pool_grow",
    "pool_restart", "pool_shrink", "time_limit")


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


def active(state: Any, safe: bool = False, **_: Any) -> list[Any]:
    node = state.consumer
    return [{**request.info(safe=safe), "acknowledged": True,
             "time_start": datetime.fromisoformat(
                 task["last_run_time"].replace("Z", "+00:00")).timestamp()}
            for task, request in _requests(node, node.groups, status="RUNNING")]


def scheduled(state: Any, **_: Any) -> list[Any]:
    """Delayed tasks wait in Redis. One worker of each group lists them."""
    node = state.consumer
    workers = sorted((one["name"], one["groups"].split(","))
                     for one in node.broker.client.workers()
                     if one["status"] != "DEAD")
    groups = [group for group in node.groups if node.is_named(next(
        (name for name, served in workers if group in served), ""))]
    return [{"eta": (request.eta.isoformat() if request.eta
                     and not task["times_failed"] else task["next_run_time"]),
             "priority": 6, "request": request.info()}
            for task, request in _requests(node, groups, status="QUEUED",
                                           since="+0.001s")]


def query_task(state: Any, ids: Any, **_: Any) -> dict[str, Any]:
    found = [*(("scheduled", one["request"]) for one in scheduled(state)),
             *(("active", one) for one in active(state))]
    return {info["id"]: (how, info) for how, info in found
            if info["id"] in maybe_list(ids)}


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
    if not _sending.rate_limit_of(state.app.tasks.get(task_name)):
        return control.nok("Stint changes only the rate of a task that has a "
                           "rate_limit in the code")
    state.consumer.set_rate(task_name, rate_limit)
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
