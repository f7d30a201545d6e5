# SPDX-License-Identifier: MIT
"""A worker inside the application. The program `stint` runs beside it, and the
application's process is that worker's child in the protocol."""
from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import os
import socket
import subprocess
import sys
import threading
import weakref
from collections.abc import Sequence
from concurrent.futures import Future

from .._base.errors import Error
from .._base.own_threads import to_own_thread
from .._base.time import Span, in_seconds
from .._client.client import Client
from .._client.declared_schedules import sync_again
from .._client.default_client import _PROGRAM, _embedded_url
from .._connection import testing_switch
from .._control import declaring
from .._functions.registry import check_environment, handlers
from .event_loop import SIGNAL_S, Loop
from .protocol import GRACE_S, Session

_one = threading.Lock()  # the hooks of a process are for one worker at a time
_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()


def _close_sockets() -> None:
    """The worker ends when its socket closes, so a fork must not keep that."""
    for sock in _sockets:
        sock.close()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_close_sockets)


def _program() -> str:
    import shutil  # few processes need it, and importing it is slow
    found = str(_PROGRAM) if _PROGRAM.exists() else shutil.which("stint")
    if found is None:
        raise Error("stint.Worker needs the program stint: put it on PATH, or "
                    "pass program=", "SYSTEM")
    return found


class _Guest(Session):
    is_guest = True

    def __init__(self, sock: socket.socket, loop: Loop, grace: float,
                 started: Future[None]) -> None:
        super().__init__(sock, loop, threads=True, grace=grace)
        self._started = started

    def _ready(self, worker: str) -> None:
        declaring.own_worker = worker
        self._declare()  # in the worker's name
        self._started.set_result(None)

    def _declare(self) -> None:
        threading.Thread(target=sync_again, daemon=True).start()

    def _lost(self, text: str) -> None:
        with contextlib.suppress(OSError):
            self._sock.shutdown(socket.SHUT_RDWR)  # the reader ends the runs

    def _abandon(self) -> None:
        pass


class Worker:
    """Runs this process's @task functions until it is closed, `concurrency` at
    a time. `def` tasks run on threads. After `async with`, `async def` tasks
    run on the application's event loop; after `with`, on one of their own.

    `url`, `namespace`, `groups`, `grace`, `shutdown` and `release` are as for
    `stint worker`, and `options` are more of its arguments. Within testing() it
    does nothing."""

    def __init__(self, *, concurrency: int = 4, groups: Sequence[str] = (),
                 url: str | None = None, namespace: str | None = None,
                 grace: Span = GRACE_S, shutdown: Span | None = None,
                 options: Sequence[str] = (), release: str | None = None,
                 program: str | None = None) -> None:
        if isinstance(groups, str) or isinstance(options, str):
            raise TypeError("groups and options must be lists")
        values = [("concurrency", concurrency), ("namespace", namespace),
                  ("grace", in_seconds(grace)),
                  ("shutdown", in_seconds(shutdown)),
                  ("release", release),
                  *(("group", group) for group in groups)]
        self._words = [word for name, value in values if value is not None
                       for word in ("--" + name, str(value))]
        if "--log-level" not in options:
            self._words += ["--log-level", "warn"]
        self._words += options
        self._url, self._program = url, program
        self._grace: float = in_seconds(grace)
        self._namespace = namespace
        self._process: subprocess.Popen[bytes] | None = None
        self._thread: threading.Thread | None = None
        self._closing = threading.Event()
        self._ended = threading.Event()
        self._pid: int | None = None  # of the process that has the thread

    def _spawn(self, sock: socket.socket) -> subprocess.Popen[bytes]:
        env = dict(os.environ)
        if self._url is not None:  # a password must not show in `ps`
            env["STINT_URL"] = self._url
        # Ctrl-C is for the application, so the worker needs a session of its
        # own. A given program may be a wrapper, which would not make one. In
        # an interactive session, Ctrl-C ends nothing and excuses no failure.
        is_apart = bool(self._program or hasattr(sys, "ps1")
                        or sys.flags.interactive)
        if not is_apart:
            env["STINT_SETSID"] = "1"
        return subprocess.Popen(
            [self._program or _program(), "worker", "--attach",
             str(sock.fileno()), *self._words], env=env,
            start_new_session=is_apart, stdin=subprocess.DEVNULL,
            pass_fds=[sock.fileno()])

    def _client_make(self) -> Client:
        return Client(self._url or os.environ.get("STINT_URL")
                      or _embedded_url(), namespace=self._namespace)

    def _serve(self, loop: asyncio.AbstractEventLoop | None,
               started: Future[None]) -> None:
        with contextlib.ExitStack() as stack:
            ours, theirs = map(stack.enter_context, socket.socketpair())
            _sockets.update((ours, theirs))
            own = Loop(loop or asyncio.new_event_loop())
            stack.callback(own.close)
            guest = _Guest(ours, own, self._grace, started)
            if self._url is not None or self._namespace is not None:
                guest.client = functools.cache(self._client_make)
            check_environment()
            guest.start()
            stack.callback(guest.stop)
            if self._closing.is_set():
                return
            process = self._process = self._spawn(theirs)
            theirs.close()
            if self._closing.is_set():
                process.terminate()
            guest.serve()
            guest.hang_up()
            status = process.wait()
        if not started.done():
            raise Error("the worker has ended with status %d at its start. It "
                        "says why on stderr" % status, "SYSTEM")
        if not self._closing.is_set():
            print("stint: the worker has ended with status %d, and this "
                  "process runs no more tasks" % status, file=sys.stderr)

    def _main(self, loop: asyncio.AbstractEventLoop | None,
              started: Future[None]) -> None:
        try:
            self._serve(loop, started)
        except BaseException as e:
            if started.done():
                raise
            started.set_exception(e)
        finally:
            declaring.own_worker = ""
            self._ended.set()
            _one.release()

    def _begin(self, loop: asyncio.AbstractEventLoop | None) -> Future[None]:
        started: Future[None] = Future()
        started.set_running_or_notify_cancel()
        if testing_switch.active:
            started.set_result(None)
            return started
        if not handlers:
            raise Error("there are no tasks: import their modules first",
                        "INVALID")
        if not _one.acquire(blocking=False):
            raise Error("this process has a worker already", "STATE")
        self._closing.clear()
        self._ended.clear()
        self._thread = threading.Thread(
            target=contextvars.copy_context().run, name="stint.Worker",
            args=(self._main, loop, started), daemon=True)
        self._thread.start()
        self._pid = os.getpid()
        return started

    def start(self) -> Worker:
        """Returns when the worker takes tasks. Raises what a start hook raises,
        and Error if the worker cannot start."""
        started = self._begin(None)
        try:
            started.result()
        except BaseException:
            self.close()
            raise
        return self

    async def astart(self) -> Worker:
        """The same as `start`, with the application's event loop."""
        started = self._begin(asyncio.get_running_loop())
        try:
            await asyncio.wrap_future(started)
        except BaseException:
            await self.aclose()
            raise
        return self

    def wait(self) -> None:
        """Waits until the worker has ended, as by `stint terminate`."""
        if self._thread is None:
            return
        # After Ctrl-C in join, Python may take a running thread for ended.
        if (self._pid == os.getpid()
                and threading.current_thread() is not self._thread):
            while not self._ended.wait(SIGNAL_S):
                pass
        self._thread.join()

    def close(self) -> None:
        """Takes no more tasks, lets runs finish for `shutdown` seconds, and
        calls the stop hooks."""
        if not self._closing.is_set():  # a second signal would cut the runs
            self._closing.set()
            if self._process is not None:
                self._process.terminate()
        self.wait()

    async def aclose(self) -> None:
        """The same as `close`, after `astart`."""
        await to_own_thread(self.close)

    def __enter__(self) -> Worker:
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Worker:
        return await self.astart()

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()
