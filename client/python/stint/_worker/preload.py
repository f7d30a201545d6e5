# SPDX-License-Identifier: MIT
"""The template of --preload: it has imported the tasks, and forks the worker's
children, which share its memory (worker/PROTOCOL.md). It does not fork while a
connection is open: forks that shared one would get each other's answers. Nor
does it fork beside native threads, for which a fork would wait for ever."""
from __future__ import annotations

import _thread
import contextlib
import gc
import os
import select
import signal
import socket
import stat
import sys
import threading
import time
import warnings
from collections.abc import Callable
from typing import Any

from .._base import json as _json
from .._client import default_client
from . import output
from .event_loop import SIGNAL_S
from .frames import Frames, frame

_SQLITE = b"SQLite format 3\0"  # how a database's file begins


def _peer(fd: int) -> str:
    """Returns the other end of a stream. The sockets of a pair, such as the
    worker's and those of an event loop, have no name."""
    sock = socket.socket(fileno=fd)
    try:
        peer = sock.getpeername() if sock.type == socket.SOCK_STREAM else ""
    finally:
        sock.detach()
    if isinstance(peer, tuple):
        return ("[%s]:%s" if ":" in str(peer[0]) else "%s:%s") % peer[:2]
    return ascii(os.fsdecode(peer))[1:-1]


def _name(fd: int) -> str:
    """Returns "" if it is no connection. Raises OSError."""
    mode = os.fstat(fd).st_mode
    if stat.S_ISSOCK(mode):
        is_blocking = os.get_blocking(fd)
        try:
            return _peer(fd)
        finally:
            os.set_blocking(fd, is_blocking)  # a default timeout changes that
    if stat.S_ISREG(mode) and os.pread(fd, len(_SQLITE), 0) == _SQLITE:
        return ascii(os.readlink("/proc/self/fd/%d" % fd))[1:-1]
    return ""


def find() -> list[str]:
    """Returns the addresses of connected streams, and the paths of open
    databases of SQLite."""
    names = set()
    for fd in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):  # it is not connected, or closed
            names.add(_name(int(fd)))
    return sorted(names - {""})


_DESCRIPTORS = 3  # of a new child: its socket, stdout and stderr

#: Functions that close what the import has opened and children must not share.
before_forks: list[Callable[[], None]] = []
#: True under Celery, whose applications rely on the fork, and drop inherited
#: connections in worker_process_init.
always_forks = False
#: Functions that the template calls about once a second, between its forks.
while_idle: list[Callable[[], None]] = []


def _send(sock: socket.socket, **o: Any) -> None:
    sock.sendall(frame(_json.dumps(o)))


def _fork() -> int:
    """Forks twice, so that the worker adopts the new process. Returns its pid,
    and 0 in it. Raises OSError."""
    output.flush()
    read, write = os.pipe()
    try:
        middle = os.fork()
        if middle == 0:
            try:
                pid = os.fork()
            except OSError:
                pid = -1
            if pid == 0:
                return 0
            os.write(write, b"%d" % pid)
            os._exit(0)
        if os.waitpid(middle, 0)[1] != 0 or (pid := int(os.read(read, 32))) < 0:
            raise OSError("the second fork has failed")
        return pid
    finally:
        os.close(read)
        os.close(write)


def _become_child(sock: socket.socket, fds: list[int],
                  env: dict[str, str]) -> None:
    os.setpgid(0, 0)
    for fd, to in zip(fds, (sock.fileno(), 1, 2)):
        os.dup2(fd, to, inheritable=to <= 2)
        os.close(fd)
    sock.setblocking(True)
    for name, value in env.items():
        os.environ[name] = value
    if "numpy.random" in sys.modules:  # Python seeds only its own anew
        sys.modules["numpy.random"].seed()


def _connections_left() -> list[str]:
    """Closes what Stint can close, and returns what forks would share."""
    for close in before_forks:
        close()
    if always_forks or not find():
        return []
    default_client._own.cache_clear()  # each process makes its own
    gc.collect()
    return find()


def _count_native_threads() -> int:
    """Leaves out those of jemalloc, which pandas loads with pyarrow. They only
    free memory, and a fork does without them."""
    n = 0
    for thread in os.listdir("/proc/self/task"):
        with contextlib.suppress(OSError), open(  # It may have ended.
                "/proc/self/task/%s/comm" % thread, "rb") as name:
            n += not name.read().startswith(b"jemalloc")
    return max(n - 1 - _thread._count(), 0)


def _threads_left() -> int:
    """Returns how many native threads a fork would lack. A library that is
    prepared for forks ends its threads at the first one, as numpy's does."""
    if always_forks or not _count_native_threads():
        return 0
    with contextlib.suppress(OSError):
        if (pid := os.fork()) == 0:
            os._exit(0)
        os.kill(pid, signal.SIGKILL)  # A hook of the fork may hang.
        os.waitpid(pid, 0)
    for _ in range(50):  # A thread is listed for a moment after its end.
        if not (n := _count_native_threads()):
            break
        time.sleep(0.02)
    return n


def _prepare() -> None:
    others = [t.name for t in threading.enumerate()
              if t is not threading.current_thread()]
    if others:
        print("stint: with --preload, runs lack the threads that the import "
              "has started (%s). Start them in an on_start hook."
              % ", ".join(others), file=sys.stderr)
    gc.freeze()  # a collection would copy every page that holds objects


def fork_children(sock: socket.socket,
                  on_terminating: Callable[[], object] | None) -> None:
    """Forks children for the worker. It returns only in those, where `sock` has
    become their own socket. Each object that they touch costs them a page, so
    prepare all that can be prepared before."""
    # Stint tells of threads itself. Under -W error this would end the template.
    warnings.filterwarnings("ignore", "This process .* is multi-threaded",
                            DeprecationWarning, r"stint\.")
    if connections := _connections_left():
        _send(sock, type="hello", protocol=1,
              connections=", ".join(connections))
    elif threads := _threads_left():
        _send(sock, type="hello", protocol=1, connections="", threads=threads)
    else:
        _prepare()
        _send(sock, type="hello", protocol=1, forks=True)
    frames = Frames()
    fds: list[int] = []
    room = socket.CMSG_LEN(4 * _DESCRIPTORS)
    poll = select.poll()
    poll.register(sock, select.POLLIN)
    while True:
        for call in () if fds else while_idle:
            call()
        if not poll.poll(SIGNAL_S * 1000):
            continue
        # Whatever this loop touches costs each fork a page, too. So it does
        # without socket.recv_fds, which goes through an import at each call,
        # and without the encoder of JSON.
        data, passed, _, _ = sock.recvmsg(65536, room)
        for _, _, numbers in passed:
            fds += memoryview(numbers).cast("i")
        if not data:
            sys.exit(0)
        for o in frames.feed(data):
            if o["type"] == "exit":
                sys.exit(0)
            if o["type"] == "terminating" and on_terminating is not None:
                on_terminating()
            if o["type"] != "fork":
                continue
            try:
                if len(fds) != _DESCRIPTORS:
                    raise OSError("the worker's file descriptors have not "
                                  "arrived")
                pid = _fork()
                answer = '{"type":"forked","pid":%d}' % pid
            except OSError as why:
                pid = -1
                answer = _json.dumps({"type": "forked", "error": str(why)})
            if pid == 0:
                _become_child(sock, fds, o.get("env", {}))
                return
            while fds:
                os.close(fds.pop())
            sock.sendall(frame(answer))
