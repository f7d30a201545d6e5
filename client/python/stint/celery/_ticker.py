# SPDX-License-Identifier: MIT
"""Runs the schedules of beat_schedule on threads of the listener, so that a
tick waits for no process that runs tasks. For that, the listener is the child
of a second worker, which knows only the entries."""
from __future__ import annotations

import contextlib
import json
import logging
import os
import time

from .. import Error, Worker
from .._control import declaring
from .._functions.registry import handlers
from .._runs import hooks
from . import _names
from ._node import Node, connect
from ._url import url_of

THREADS = 4
SHUTDOWN_S = 1.0  # for a tick that is being sent; another worker repeats it
PAUSE_S = 2.0     # between two starts

_log = logging.getLogger("stint.celery")


class Ticker:
    def __init__(self, node: Node) -> None:
        """Call this only in the listener, which runs no other function."""
        self._node = node
        # client/cli/commands/fleet/worker_celery.c names the first worker's
        # program, and the options that the two share.
        self._program, *self._options = json.loads(
            os.environ.get("STINT_CELERY_WORKER", "[null]"))
        self._worker: Worker | None = None
        self._due = 0.0
        #: Set it when the worker shuts down, since its code may be outdated.
        self.is_ending = False
        handlers.clear()
        self._stack = contextlib.ExitStack()
        for of_the_tasks in hooks.starts, hooks.stops:
            self._stack.enter_context(of_the_tasks.suspended())

    def keep_alive(self) -> None:
        node = self._node
        if self.is_ending:
            self.close()
            return
        if (not node.schedules.are_on_stint or time.monotonic() < self._due
                or self._worker and not self._worker._ended.is_set()):
            return
        self._due = time.monotonic() + PAUSE_S
        node.serve_entries()
        group = _names.beat_of(node.app)
        self._worker = Worker(
            concurrency=THREADS, groups=[group], url=url_of(connect(node.app)),
            shutdown=SHUTDOWN_S, grace=SHUTDOWN_S, program=self._program,
            options=["--name", "beat-%d" % os.getpid(), *self._options])
        try:
            self._worker.start()
        except Error as why:
            _log.error("%s sends no ticks, and tries again: %s", node, why)
        finally:
            declaring.own_worker = ""  # the first worker declares

    def close(self) -> None:
        if self._worker is not None:
            self._worker.close()
