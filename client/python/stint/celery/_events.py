# SPDX-License-Identifier: MIT
"""Sends Celery's events, for Flower and other monitors. A worker sends none
until a setting or a monitor asks for them.

The listener hears that request, and other processes run the tasks. So they
share a few numbers in memory that was mapped before the forks."""
from __future__ import annotations

import contextvars
import logging
import mmap
import threading
from collections.abc import Callable
from typing import Any

from celery.utils.sysinfo import load_average
from celery.worker.state import SOFTWARE_INFO

from ._settings import flag_of

HEARTBEAT_S = 2.0     # as in Celery
PROCESSES_MAX = 4096  # further processes share the counts of the first ones

# The places of the shared numbers. Each process writes only its own counts.
_ENABLED, _CLOCK, _ACTIVE = range(3)
_PROCESSED = _ACTIVE + PROCESSES_MAX

_log = logging.getLogger("stint.celery")


class Events:
    """Celery's Request takes this in place of an EventDispatcher."""

    def __init__(self, app: Any, hostname: str,
                 channel: Callable[[], Any]) -> None:
        self._app, self._hostname, self._channel = app, hostname, channel
        self._shared = memoryview(
            mmap.mmap(-1, 8 * (_PROCESSED + PROCESSES_MAX))).cast("q")
        self._index = 0  # of this process
        self._lock = threading.Lock()
        self._is_online = False

    @property
    def enabled(self) -> bool:
        """Tells if the worker sends the events of tasks."""
        return bool(self._shared[_ENABLED])

    def enable(self, is_wanted: bool) -> None:
        self._shared[_ENABLED] = is_wanted

    def follow_the_setting(self) -> None:
        self.enable(bool(flag_of(self._app, "worker_send_task_events")))

    def send(self, type: str, **fields: Any) -> None:
        """An event that cannot be sent is dropped. It is sent outside the run's
        context, in which it would wait for Redis."""
        clock = self._app.clock
        clock.adjust(self._shared[_CLOCK])  # monitors sort by it
        self._shared[_CLOCK] = clock.value + 1
        try:
            dispatcher = self._app.events.Dispatcher(
                channel=self._channel(), hostname=self._hostname,
                buffer_while_offline=False)
            contextvars.Context().run(dispatcher.send, type, **fields)
        except Exception as why:
            _log.warning("The event %s is not sent: %r", type, why)

    # ---- In the processes that run tasks ------------------------------------

    def take_index(self, index: int) -> None:
        """The last process with this index may have died during a run."""
        self._index = index % PROCESSES_MAX
        self._shared[_ACTIVE + self._index] = 0

    def count_start(self) -> None:
        with self._lock:
            self._shared[_ACTIVE + self._index] += 1
            self._shared[_PROCESSED + self._index] += 1

    def count_end(self) -> None:
        with self._lock:
            self._shared[_ACTIVE + self._index] -= 1

    # ---- In the listener ----------------------------------------------------

    def _send_state(self, type: str) -> None:
        self.send(type, freq=HEARTBEAT_S, loadavg=load_average(),
                  active=sum(self._shared[_ACTIVE:_PROCESSED]),
                  processed=sum(self._shared[_PROCESSED:]), **SOFTWARE_INFO)

    def send_heartbeat(self, *, is_asked: bool = False) -> None:
        """As in Celery, heartbeats go on after disable_events."""
        if not self._is_online and (self.enabled or is_asked):
            self._is_online = True
            self._send_state("worker-online")
        if self._is_online:
            self._send_state("worker-heartbeat")

    def send_offline(self) -> None:
        if self._is_online:
            self._send_state("worker-offline")
