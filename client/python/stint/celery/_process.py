# SPDX-License-Identifier: MIT
"""The processes of `stint worker --celery`.

One process loads the application, as Celery's main process does. Stint forks
the processes that run tasks from it. One more fork is the listener, because a
process that forks must have no threads."""
from __future__ import annotations

import contextlib
import gc
import logging
import multiprocessing.util
import os
import signal
import sys
import time
from collections.abc import Sequence
from typing import Any, NoReturn

from kombu.exceptions import OperationalError
from redis import RedisError

from celery import _state, platforms, signals
from celery.app import trace
from celery.utils.nodenames import default_nodename, gethostname

from .. import Unreachable, on_start, on_stop, run
from ._listening import Listener
from ._node import Node

STOP_S = 4.0  # for the handlers of worker_shutdown; Stint waits five seconds


def _after_fork() -> None:
    """Celery and kombu drop their connections in these hooks, which only
    multiprocessing calls."""
    util: Any = multiprocessing.util
    util._finalizer_registry.clear()
    util._run_after_forkers()


def _load(app: Any, name: str | None, level: str,
          queues: Sequence[str]) -> Node:
    """Sends the signals of Celery's start in their order."""
    hostname = default_nodename(name and "%s@%s" % (name, gethostname()))
    app.loader.init_worker()
    trace.setup_worker_optimizations(app, hostname)
    node = Node(app, hostname, os.environ["STINT_WORKER"], queues)
    signals.celeryd_init.send(
        sender=hostname, instance=node, conf=app.conf,
        options={"hostname": hostname, "queues": list(queues),
                 "loglevel": logging.getLevelName(level), "logfile": None})
    if {"pickle", "application/x-python-serialize"} & set(
            app.conf.accept_content):
        platforms.check_privileges(app.conf.accept_content)
    signals.worker_init.send(sender=node)
    app.log.setup(level, None, app.conf.worker_redirect_stdouts,
                  app.conf.worker_redirect_stdouts_level, hostname=hostname)
    signals.celeryd_after_setup.send(sender=hostname, instance=node,
                                     conf=app.conf)
    node.register()
    node.warn()
    return node


def _add_hooks(node: Node) -> None:
    @on_start
    def start() -> None:
        _after_fork()
        _state._set_task_join_will_block(True)
        node.app.loader.init_worker_process()
        node.build_tracers()
        signals.worker_process_init.send(sender=node.hostname)

    @on_stop
    def stop() -> None:
        signals.worker_process_shutdown.send(sender=node.hostname,
                                             pid=os.getpid(), exitcode=0)


def _listen(node: Node, listener: Listener, parent: int) -> NoReturn:
    def end(*_: object) -> None:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        raise SystemExit

    try:
        os.close(int(os.environ["STINT_CHILD_FD"]))
        _after_fork()
        with contextlib.suppress(SystemExit):
            signal.signal(signal.SIGTERM, end)
            listener.run(lambda: os.getppid() == parent)
        signals.worker_shutting_down.send(sender=node.hostname, sig="SIGTERM",
                                          how="Warm", exitcode=0)
        node.app.loader.shutdown_worker()
        signals.worker_shutdown.send(sender=node)
        logging.shutdown()
    finally:
        os._exit(0)


def _end(pid: int) -> None:
    with contextlib.suppress(OSError):
        os.kill(pid, signal.SIGTERM)
        until = time.monotonic() + STOP_S
        while not os.waitpid(pid, os.WNOHANG)[0] and time.monotonic() < until:
            time.sleep(0.01)


def serve(app: Any, name: str | None, level: str,
          queues: Sequence[str]) -> None:
    """Runs tasks until the worker ends."""
    node = _load(app, name, level, queues)
    listener, parent = Listener(node), os.getpid()
    # The limits have to hold for the first task. If Redis is away, no task
    # comes, and the listener declares them.
    with contextlib.suppress(OperationalError, RedisError, Unreachable):
        listener.declare()
    node.disconnect()
    _add_hooks(node)
    for stream in (sys.__stdout__, sys.__stderr__):
        if stream is not None:
            stream.flush()
    gc.freeze()  # a collection in the listener would copy most pages
    pid = os.fork()
    if pid == 0:
        _listen(node, listener, parent)
    try:
        run()
    finally:
        if os.getpid() == parent:
            _end(pid)
