# SPDX-License-Identifier: MIT
"""Turns Celery's names, which may be any text, into names that Stint takes. A
name that Stint takes stays as it is."""
from __future__ import annotations

import hashlib
import re
from typing import Any

_NOT_OF_GROUPS = re.compile("[^A-Za-z0-9_.-]")
_NOT_OF_IDS = re.compile("[^A-Za-z0-9_.:-]")
_NOT_OF_FUNCTIONS = re.compile("[^A-Za-z0-9_.:/-]")


def digest(text: str) -> str:
    return hashlib.sha1(text.encode("utf-8", "replace"),
                        usedforsecurity=False).hexdigest()


def _fitted(name: str, unfit: re.Pattern[str], most: int) -> str:
    """The digest keeps names apart that differ only in what was replaced."""
    if 0 < len(name) <= most and not unfit.search(name):
        return name
    return "%s-%s" % (unfit.sub("_", name)[:most - 11], digest(name)[:10])


def function_of(task_name: str) -> str:
    return _fitted(task_name, _NOT_OF_FUNCTIONS, 128)


def group_of(queue_name: str) -> str:
    return _fitted(queue_name, _NOT_OF_GROUPS, 128)


def worker_of(node_name: str) -> str:
    return _fitted(node_name, _NOT_OF_GROUPS, 100)


def name_of_queue(queue: Any) -> str:
    """A Broadcast has another name in each process, so its exchange counts."""
    is_fanout = queue.exchange is not None and queue.exchange.type == "fanout"
    return str(queue.exchange.name if is_fanout else queue.name)


def group_of_queue(queue: Any) -> str:
    return group_of(name_of_queue(queue))


def option_for(queue: Any) -> str:
    """Returns the name that --group takes. A Broadcast has it as its alias."""
    return str(getattr(queue, "alias", None) or getattr(queue, "name", queue))


def id_of(celery_id: object) -> str:
    """Leaves room for the suffix of a later message with the same id."""
    return _fitted(str(celery_id), _NOT_OF_IDS, 110)


def limit_of(task_name: str) -> str:
    """Returns the name of the limit that stands for a task's rate_limit."""
    return _fitted("rate." + task_name, _NOT_OF_GROUPS, 80)


def owner_of(app: Any, group: str) -> str:
    """Returns the owner of the schedules that send tasks to that group."""
    if group == group_of(app.conf.task_default_queue):
        return beat_of(app)
    return _fitted("%s.to.%s" % (beat_of(app), group), _NOT_OF_GROUPS, 64)


def beat_of(app: Any) -> str:
    """Returns the group of the application's schedules."""
    queue = app.conf.task_default_queue
    return _fitted("beat.%s%s" % (app.main or "celery",
                                  "" if queue == "celery" else "." + queue),
                   _NOT_OF_GROUPS, 64)
