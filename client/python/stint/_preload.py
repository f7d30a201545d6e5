# SPDX-License-Identifier: MIT
"""The template of --preload: it has imported the tasks, and forks the worker's
children, which share its memory (worker/PROTOCOL.md)."""
from __future__ import annotations

import gc
import json
import os
import socket
import sys
import threading
from collections.abc import Callable
from typing import Any

from . import _output
from ._frames import Frames, frame

_DESCRIPTORS = 3  # of a new child: its socket, stdout and stderr

#: Functions that close what the import has opened and children must not share.
before_forks: list[Callable[[], None]] = []


def _send(sock: socket.socket, **o: Any) -> None:
    sock.sendall(frame(json.dumps(o)))


def _fork() -> int:
    """Forks twice, so that the worker adopts the new process. Returns its pid,
    and 0 in it. Raises OSError."""
    _output.flush()
    read, write = os.pipe()
    with open(read, "rb") as up, open(write, "wb", buffering=0) as down:
        middle = os.fork()
        if middle == 0:
            try:
                pid = os.fork()
            except OSError:
                os._exit(1)
            if pid == 0:
                return 0
            down.write(b"%d" % pid)
            os._exit(0)
        down.close()
        os.waitpid(middle, 0)
        told = up.read()
    if not told:
        raise OSError("the second fork has failed")
    return int(told)


def _become_child(fds: list[int], env: dict[str, str]) -> socket.socket:
    os.setpgid(0, 0)
    for fd, to in zip(fds[1:], (1, 2)):
        os.dup2(fd, to)
        os.close(fd)
    os.environ.update(env)
    if "numpy.random" in sys.modules:  # Python seeds only its own anew
        sys.modules["numpy.random"].seed()
    os.set_inheritable(fds[0], False)
    return socket.socket(fileno=fds[0])


def _prepare() -> None:
    for close in before_forks:
        close()
    others = [t.name for t in threading.enumerate()
              if t is not threading.current_thread()]
    if others:
        print("stint: with --preload, runs lack the threads that the import "
              "has started (%s). Start them in an on_start hook."
              % ", ".join(others), file=sys.stderr)
    gc.collect()
    gc.freeze()  # a collection would copy every page that holds objects


def forked(sock: socket.socket) -> socket.socket:
    """Forks children for the worker. It returns only in those, with their own
    socket."""
    _prepare()
    sock.setblocking(True)
    _send(sock, type="hello", protocol=1, forks=True)
    frames = Frames()
    fds: list[int] = []
    while True:
        data, more, _, _ = socket.recv_fds(sock, 65536, _DESCRIPTORS)
        fds += more
        if not data:
            sys.exit(0)
        for o in frames.feed(data):
            if o["type"] == "exit":
                sys.exit(0)
            if o["type"] != "fork":
                continue
            answer: dict[str, Any]
            try:
                if len(fds) != _DESCRIPTORS:
                    raise OSError("the descriptors have not arrived")
                answer = {"pid": _fork()}
            except OSError as why:
                answer = {"error": str(why)}
            if answer.get("pid") == 0:
                sock.close()
                return _become_child(fds, o.get("env", {}))
            while fds:
                os.close(fds.pop())
            _send(sock, type="forked", **answer)
