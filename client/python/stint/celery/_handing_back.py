# SPDX-License-Identifier: MIT
"""Gives the calls of a task that Stint cannot run to Celery's worker, once the
application sends new calls there. Otherwise they would wait for good."""
from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .. import NoRetry, Run
from . import _bodies, _message, _names, _switch
from ._successors import WAITER, Succession

if TYPE_CHECKING:
    from ._node import Node


def queues_for(node: Node, own: Any, task: Any) -> dict[str, str] | None:
    """Returns Celery's queue for the calls in each group of the worker. A call
    keeps its queue if that has not moved, and otherwise follows the task's
    route. Returns None if some calls have nowhere to go. `own` is the
    application's connection."""
    route = node.app.amqp.router.route(dict(task._get_exec_options()),
                                       task.name, task_type=task).get("queue")
    targets = {_names.group_of_queue(queue):
               route if _switch.has_moved(own, queue) else queue
               for queue in node.queues
               if _names.name_of_queue(queue) == queue.name}
    if any(one is None or _switch.has_moved(own, one)
           for one in targets.values()):
        return None
    return {group: one.name for group, one in targets.items()} or None


def hand_back(node: Node, name: str, queues: dict[str, str], run: Run) -> str:
    if run.group not in queues:
        raise NoRetry("Stint cannot run the broadcast %s" % name)
    message, queue = _message.message_of(run.task, name), queues[run.group]
    message["properties"]["delivery_info"].update(exchange="",
                                                  routing_key=queue)
    _bodies.fetch(node.broker, message)
    node.channel.put_in_list(queue, message)
    if waiter := message["properties"].get(WAITER):
        Succession(node.broker, run, waiter).note_away(queue)
    return "handed to Celery's worker, in the queue " + queue
