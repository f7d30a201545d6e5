# SPDX-License-Identifier: MIT
"""Says which queues have moved to Stint, and tells whoever has made only half
of the move: a `celery worker` whose queue has moved, and a sender whose queue
has no worker."""
from __future__ import annotations

import logging
import sys
import time
from collections.abc import Mapping
from typing import Any

from celery import signals
from celery.exceptions import ImproperlyConfigured

from .. import Error
from . import _names
from ._broker import Broker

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
    names = (options or {}).get("stint_queues")
    if names is None:
        return None
    if not (isinstance(names, (list, tuple, set, frozenset))
            and all(isinstance(name, str) for name in names)):
        raise ImproperlyConfigured(
            'stint_queues must be a list of names, such as ["mail"]')
    return list(names)


def has_moved(connection: Any, queue: Any) -> bool:
    """Tells if this connection of kombu sends the queue's tasks to Stint."""
    takes = getattr(connection.transport, "takes", None)
    return takes is not None and bool(takes(_names.name_of_queue(queue)))


def _refuse_worker(app: Any) -> None:
    """Celery logs the exceptions of a receiver, but lets SystemExit pass."""
    with app.connection_for_read() as connection:
        moved = ",".join(
            _names.option_for(queue)
            for queue in app.amqp.queues.consume_from.values()
            if has_moved(connection, queue))
    if moved:
        print("stint: `celery worker` would get no task of %s, because "
              "broker_transport sends those to Stint. They need `stint worker "
              "--celery APP --group %s`. To keep other queues on this worker, "
              "name the queues that move in broker_transport_options = "
              '{"stint_queues": [...]}, and the others with -Q.'
              % (moved, moved), file=sys.__stderr__, flush=True)
        raise SystemExit(1)


def _check_worker(instance: Any = None, **_: Any) -> None:
    """Celery's worker has imported the transport before it sends this."""
    if hasattr(instance, "blueprint"):  # Stint's worker has none
        _refuse_worker(instance.app)


def _check_worker_of_tests(sender: Any = None, **_: Any) -> None:
    """The worker of Celery's fixtures does not send celeryd_after_setup."""
    if hasattr(sender, "Blueprint") and not hasattr(sender, "emit_banner"):
        _refuse_worker(sender.app)


signals.celeryd_after_setup.connect(_check_worker)
signals.worker_init.connect(_check_worker_of_tests)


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
                "serves them. `celery worker` does not see them. Start `stint "
                "worker --celery APP --group %s`.", queue, queue)
