# SPDX-License-Identifier: MIT
"""Keeps Celery's own worker from waiting for tasks that go to Stint. If all its
queues have moved, it starts Stint's worker. If only some have, it exits.

Celery's worker imports the transport, and so this, just before worker_init."""
from __future__ import annotations

import functools
import sys
from typing import Any

from celery import signals
from celery.exceptions import ImproperlyConfigured

from . import _names
from ._switch import has_moved


def _moved(app: Any) -> list[str]:
    with app.connection_for_read() as connection:
        return [_names.option_for(queue)
                for queue in app.amqp.queues.consume_from.values()
                if has_moved(connection, queue)]


def _refuse(app: Any) -> None:
    """Celery logs the exceptions of a receiver, but lets SystemExit pass."""
    if moved := ",".join(_moved(app)):
        print("stint: `celery worker` would get no task of %s, because "
              "broker_transport sends those to Stint. They need `stint worker "
              "--celery APP --group %s`, or a `celery worker` that has only "
              "queues that have moved. To keep other queues on this worker, "
              "name the queues that move as stint_queues in "
              "broker_transport_options, and the others with -Q."
              % (moved, moved), file=sys.__stderr__, flush=True)
        raise SystemExit(1)


def _check_worker(instance: Any = None, **_: Any) -> None:
    if hasattr(instance, "blueprint"):  # Stint's worker has none
        _refuse(instance.app)


def _check_worker_of_tests(worker: Any) -> None:
    """The worker of Celery's fixtures does not send celeryd_after_setup."""
    if (hasattr(worker, "Blueprint") and not hasattr(worker, "emit_banner")
            and (moved := ",".join(_moved(worker.app)))):
        raise ImproperlyConfigured(
            "Celery's worker for tests would get no task of %s, because "
            "broker_transport sends those to Stint. In place of start_worker "
            "or the fixture celery_worker, use `with stint.celery.Worker(app):"
            "`. Or set broker_url to memory:// in the tests." % moved)


def _is_launcher(worker: Any) -> bool:
    return hasattr(worker, "emit_banner") and (
        0 < len(_moved(worker.app)) == len(worker.app.amqp.queues.consume_from))


def watch() -> None:
    plain = signals.worker_init.send

    @functools.wraps(plain)
    def send(sender: Any, **named: Any) -> Any:
        """The receivers may open a port or load a model, so a launcher leaves
        the signal to the worker that it starts."""
        _check_worker_of_tests(sender)  # as a receiver, it could not raise
        if not _is_launcher(sender):
            return plain(sender, **named)
        from ._launcher import take_over  # a mere sender need not load it
        take_over(sender)
        return []

    signals.worker_init.send = send
    signals.celeryd_after_setup.connect(_check_worker)
