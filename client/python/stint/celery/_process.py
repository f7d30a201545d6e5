# SPDX-License-Identifier: MIT
"""The processes of `stint worker --celery`.

One process loads the application, as Celery's main process does. Stint forks
the processes that run tasks from it. One more fork is the listener, because a
process that forks must have no threads."""
from __future__ import annotations

import contextlib
import fcntl
import gc
import itertools
import logging
import multiprocessing.util
import os
import signal
import sys
import tempfile
import threading
import time
import warnings
from collections.abc import Sequence
from typing import Any, NoReturn

import billiard
from kombu.exceptions import OperationalError
from redis import RedisError

from celery import _state, platforms, signals
from celery.app import trace

from .. import Unreachable, on_start, on_stop, run
from .._worker import preload
from ._listening import Listener
from ._node import Node
from ._outages import close_databases
from ._ticker import Ticker
from ._unheeded import early_settings

STOP_S = 4.0  # for the handlers of worker_shutdown; Stint waits five seconds
PAUSE_S = 2.0  # before a listener that has died is replaced

_log = logging.getLogger("stint.celery")


def _after_fork() -> None:
    """Celery and kombu drop their connections in these hooks, which only
    multiprocessing calls."""
    util: Any = multiprocessing.util
    util._finalizer_registry.clear()
    util._run_after_forkers()


def _default_options(app: Any) -> dict[str, Any]:
    """Returns the options of a `celery worker` that has no flags."""
    if not signals.celeryd_init.receivers:  # the import takes time
        return {}
    from celery.bin.base import CLIContext
    from celery.bin.worker import worker as command

    pool = app.conf.worker_pool
    # Celery imports the pool, and Stint runs gevent and eventlet as threads.
    words = ["--pool", pool if pool in ("prefork", "solo") else "threads"]
    context = command.make_context("worker", words,
                                   obj=CLIContext(app, False, None))
    return {"pool_cls": None, "no_color": False, "quiet": False,
            **context.params}


def _load(app: Any, hostname: str, level: str, queues: Sequence[str],
          launched_with: dict[str, Any] | None) -> Node:
    """Sends the signals of Celery's start in their order."""
    early = early_settings(app)
    app.loader.init_worker()
    trace.setup_worker_optimizations(app, hostname)
    node = Node(app, hostname, os.environ["STINT_WORKER"], queues)
    node.is_launched = launched_with is not None
    answers = signals.celeryd_init.send(
        sender=hostname, instance=node, conf=app.conf,
        options={**_default_options(app), "queues": list(queues),
                 "loglevel": logging.getLevelName(level),
                 **(launched_with or {}), "hostname": hostname})
    if {"pickle", "application/x-python-serialize"} & set(
            app.conf.accept_content):
        platforms.check_privileges(app.conf.accept_content)
    answers += signals.worker_init.send(sender=node)
    app.log.setup(level, None, app.conf.worker_redirect_stdouts,
                  app.conf.worker_redirect_stdouts_level, hostname=hostname)
    for receiver, answer in answers:  # Celery has logged them to no handler
        if isinstance(answer, Exception):
            _log.error("Signal handler %r raised: %r", receiver, answer,
                       exc_info=answer)
    node.make_bootsteps()
    signals.celeryd_after_setup.send(sender=hostname, instance=node,
                                     conf=app.conf)
    node.register()
    node.warn(early)
    return node


def _take_index(file: int) -> int:
    """Numbers this process as Celery's pool does. It locks the first byte of
    the file that is free, and the kernel frees that when the process ends."""
    for index in itertools.count():
        with contextlib.suppress(BlockingIOError, PermissionError):
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, index)
            break
    for module in billiard, multiprocessing:
        process: Any = module.current_process()
        process.index, process.name = index, "ForkPoolWorker-%d" % (index + 1)
    return index


def _nameless_file() -> int:
    """Some builds of Python, such as conda's, lack memfd_create. It is
    preferred, because a container may have no folder that it can write."""
    if hasattr(os, "memfd_create"):
        return os.memfd_create("indexes")
    with tempfile.TemporaryFile() as file:
        return os.dup(file.fileno())


def _add_hooks(node: Node) -> None:
    """Call this after the listener is forked."""
    template, indexes = os.getpid(), _nameless_file()
    # If all processes get SIGTERM, this one has to stay for the listener.
    on_sigterm = signal.signal(signal.SIGTERM, lambda *_: None)

    def before_fork() -> None:
        if os.getpid() == template:
            signals.worker_before_create_process.send(sender=node)

    os.register_at_fork(before=before_fork)

    @on_start
    def start() -> None:
        signal.signal(signal.SIGTERM, on_sigterm)
        _after_fork()
        node.events.take_index(_take_index(indexes))
        _state._set_task_join_will_block(True)
        node.app.loader.init_worker_process()
        node.build_tracers()
        signals.worker_process_init.send(sender=node.hostname)

    @on_stop
    def stop() -> None:
        if node.has_timed_out:  # Python would wait for the task's threads
            os._exit(0)
        signals.worker_process_shutdown.send(sender=node.hostname,
                                             pid=os.getpid(), exitcode=0)


def _listen(node: Node, listener: Listener, parent: int, channel: int,
            terminating: tuple[int, int]) -> NoReturn:
    """`channel` is the parent's socket to the worker. A byte in the pipe
    `terminating` says that the worker shuts down."""
    def end(*_: object) -> None:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        raise SystemExit

    def tell_shutting_down() -> None:
        os.read(terminating[0], 1)
        ticker.is_ending = True
        signals.worker_shutting_down.send(sender=node.hostname, sig="SIGTERM",
                                          how="Warm", exitcode=0)

    try:
        os.close(channel)
        _after_fork()
        ticker = Ticker(node)
        listener.keep_ticking = ticker.keep_alive
        teller = threading.Thread(target=tell_shutting_down, daemon=True)
        teller.start()
        with contextlib.suppress(SystemExit):
            signal.signal(signal.SIGTERM, end)
            listener.run(lambda: os.getppid() == parent)
        ticker.close()
        os.write(terminating[1], b".")
        teller.join()
        node.app.loader.shutdown_worker()
        signals.worker_shutdown.send(sender=node)
        node.events.send_offline()
        logging.shutdown()
    finally:
        os._exit(0)


class _ListenerProcess:
    """Forks the listener, and forks it again if it dies."""

    def __init__(self, node: Node, listener: Listener) -> None:
        self._node, self._listener = node, listener
        self._parent = os.getpid()
        self._channel = int(os.environ["STINT_CHILD_FD"])
        self._terminating = os.pipe()
        self._is_terminating = False
        self._pid = 0       # while there is none
        self._due = 0.0     # when the next one starts

    def keep_alive(self) -> None:
        if self._is_terminating:
            return
        if self._pid == 0 and time.monotonic() >= self._due:
            self._due = time.monotonic() + PAUSE_S
            with contextlib.suppress(OSError):  # it tries again
                with warnings.catch_warnings(action="ignore"):  # of threads
                    self._pid = os.fork()
                if self._pid == 0:
                    _listen(self._node, self._listener, self._parent,
                            self._channel, self._terminating)
        elif self._pid != 0 and (ended := os.waitpid(self._pid, os.WNOHANG))[0]:
            status = os.waitstatus_to_exitcode(ended[1])
            _log.error("Process %d, which answers commands and sends ticks, "
                       "has ended %s. Another one takes its place.", self._pid,
                       "by signal %d" % -status if status < 0
                       else "with status %d" % status)
            self._pid, self._due = 0, time.monotonic() + PAUSE_S

    def tell_terminating(self) -> None:
        self._is_terminating = True
        os.write(self._terminating[1], b".")

    def end(self) -> None:
        if os.getpid() != self._parent or self._pid == 0:
            return
        with contextlib.suppress(OSError):
            os.kill(self._pid, signal.SIGTERM)
            until = time.monotonic() + STOP_S
            while (not os.waitpid(self._pid, os.WNOHANG)[0]
                   and time.monotonic() < until):
                time.sleep(0.01)


def serve(app: Any, hostname: str, level: str, queues: Sequence[str], *,
          launched_with: dict[str, Any] | None = None) -> None:
    """Runs tasks until the worker ends. If `celery worker` has started it,
    `launched_with` has the options of that."""
    node = _load(app, hostname, level, queues, launched_with)
    listener = Listener(node)
    # The limits have to hold for the first task. If Redis is away, no task
    # comes, and the listener declares them.
    with contextlib.suppress(OperationalError, RedisError, Unreachable):
        listener.declare()
        node.warn_of_new_queues()
    node.disconnect()
    close_databases()  # the listener must not share them
    for stream in (sys.__stdout__, sys.__stderr__):
        if stream is not None:
            stream.flush()
    gc.freeze()  # a collection in the listener would copy most pages
    process = _ListenerProcess(node, listener)
    process.keep_alive()
    try:
        _add_hooks(node)
        preload.always_forks = True
        preload.while_idle.append(process.keep_alive)
        run(on_terminating=process.tell_terminating)
    finally:
        process.end()
