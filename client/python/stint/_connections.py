# SPDX-License-Identifier: MIT
"""Finds the open connections of this process, whichever library has made them.
Forks that shared one would get each other's answers."""
from __future__ import annotations

import contextlib
import os
import socket
import stat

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
