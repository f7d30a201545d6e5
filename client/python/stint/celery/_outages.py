# SPDX-License-Identifier: MIT
"""Gets the adapter through a restart of Redis or of Django's database.

The worker keeps its runs while Redis is away. But Celery soon gives up sending
a message or storing a result, and then fails a task whose function has ended.
So within a run, those calls wait for Redis until the run is interrupted."""
from __future__ import annotations

import contextlib
import functools
import itertools
import logging
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any, TypeVar

import redis
from kombu import Producer
from kombu.exceptions import OperationalError

from celery.backends.redis import RedisBackend

from .. import Unreachable
from . import _sending
from ._transport import Transport

PAUSE_S = 0.5     # between two tries
WARN_EVERY = 120  # tries
_AWAY = (OperationalError, Unreachable, redis.ConnectionError,
         redis.TimeoutError, redis.ReadOnlyError)
_BACKEND_CALLS = ("get", "mget", "set", "on_chord_part_return")

_T = TypeVar("_T")
_log = logging.getLogger("stint.celery")


def patiently(call: Callable[[], _T]) -> _T:
    """Repeats the call while Redis is away. Outside a run, it calls once."""
    run, tries = _sending.running.get(), itertools.count()
    while True:
        try:
            return call()
        except _AWAY as why:
            if run is None:
                raise
            if next(tries) % WARN_EVERY == 0:
                _log.warning("A task waits for Redis: %r", why)
        run.raise_if_interrupted()
        time.sleep(PAUSE_S)


def _patient(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def patient(*args: Any, **kwargs: Any) -> Any:
        return patiently(lambda: method(*args, **kwargs))

    return patient


def _patient_publish(publish: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(publish)
    def patient(producer: Any, *args: Any, **options: Any) -> Any:
        if _sending.running.get() is None or not isinstance(
                getattr(producer.connection, "transport", None), Transport):
            return publish(producer, *args, **options)
        # By its tag, a message that is sent twice is queued once. kombu's own
        # retries would leave the producer with a closed channel.
        options = {"delivery_tag": str(uuid.uuid4()), **options, "retry": False}
        return patiently(lambda: publish(producer, *args, **options))

    return patient


@functools.cache
def make_runs_wait() -> None:
    """Changes the classes, because each thread makes its own backend and each
    fork its own producers."""
    Producer.publish = _patient_publish(Producer.publish)
    for name in _BACKEND_CALLS:
        setattr(RedisBackend, name, _patient(getattr(RedisBackend, name)))


def close_databases() -> None:
    """Closes Django's connections of this thread. Django never replaces a
    broken one by itself, and Celery closes them only around a task."""
    if "django.db" in sys.modules:
        with contextlib.suppress(Exception):  # Django may have no settings
            sys.modules["django.db"].connections.close_all()
