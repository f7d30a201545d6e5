# SPDX-License-Identifier: MIT
"""Says which queues have moved to Stint, and warns a sender whose queue has no
worker there."""
from __future__ import annotations

import logging
import time
from collections.abc import Mapping
from typing import Any

from celery.exceptions import ImproperlyConfigured

from .. import Error
from . import _names
from ._broker import Broker
from ._settings import names_in

REMIND_S = 60.0  # between a sender's looks for the workers of a queue
_OPTIONS = ("stint_queues", "stint_url")

_log = logging.getLogger("stint.celery")


def chosen_queues(options: Mapping[str, Any] | None) -> list[str] | None:
    """Returns stint_queues of the transport's options. None stands for all
    queues. Raises ImproperlyConfigured."""
    for name in options or ():
        if name.startswith("stint_") and name not in _OPTIONS:
            raise ImproperlyConfigured(
                "broker_transport_options has %s, but Stint knows only %s there"
                % (name, " and ".join(_OPTIONS)))
    given = (options or {}).get("stint_queues")
    if given is None:
        return None
    names = names_in(given)
    if names is None:
        raise ImproperlyConfigured(
            'stint_queues must be a list of names, such as ["mail"]')
    return names


def has_moved(connection: Any, queue: Any) -> bool:
    """Tells if this connection of kombu sends the queue's tasks to Stint."""
    takes = getattr(connection.transport, "takes", None)
    return takes is not None and bool(takes(_names.name_of_queue(queue)))


class Reminder:
    """Warns a sender whose tasks wait in a group without a worker."""

    def __init__(self) -> None:
        self._due: dict[str, float] = {}  # by the queue

    def __call__(self, broker: Broker, queue: str) -> None:
        now = time.monotonic()
        if now < self._due.get(queue, now):
            return
        self._due = {name: at for name, at in self._due.copy().items()
                     if at > now} | {queue: now + REMIND_S}
        try:
            row, = broker.client.stats(group=_names.group_of(queue))
        except Error:  # the task is queued, so the sender must get no error
            return
        if not row["workers"]:
            _log.warning(
                "The tasks of the queue %s wait in Stint, where no worker "
                "serves them. Start `celery worker -Q %s` with the same "
                "settings, or `stint worker --celery APP --group %s`.", queue,
                queue, queue)
