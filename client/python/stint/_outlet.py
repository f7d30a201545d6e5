# SPDX-License-Identifier: MIT
"""Writes to the worker's socket, and notices if a task has closed it.

Python hands the interpreter to another thread at each system call, and where
many threads have quick runs, that costs more than the runs. So they make the
calls that cannot block without letting go of it."""
from __future__ import annotations

import os
import socket
from collections.abc import Callable

_SO_COOKIE = 57  # Linux gives no two sockets the same one
_AT_ONCE = int(socket.MSG_DONTWAIT | socket.MSG_NOSIGNAL)
_SHORT_BYTES = 4096


def _libc_send() -> Callable[[int, bytes, int, int], int] | None:
    try:
        import ctypes  # few processes need it
        send = ctypes.PyDLL(None).send
    except (ImportError, OSError, AttributeError):
        return None
    send.argtypes = ctypes.c_int, ctypes.c_char_p, ctypes.c_size_t, ctypes.c_int
    send.restype = ctypes.c_ssize_t
    return send


class Outlet:
    def __init__(self, sock: socket.socket, *, threads: bool) -> None:
        self._sock = sock
        self._send = _libc_send() if threads else None
        self._identity = self._cookie
        try:
            self.adopt()
        except OSError:  # some sandboxes have no cookies
            self._identity = self._inode
            self.adopt()

    def _cookie(self) -> object:
        return self._sock.getsockopt(socket.SOL_SOCKET, _SO_COOKIE, 8)

    def _inode(self) -> object:
        s = os.fstat(self._sock.fileno())
        return s.st_dev, s.st_ino

    def adopt(self) -> None:
        """Takes the socket that has the number now for the worker's."""
        self._id = self._identity()

    def check(self) -> None:
        """Raises OSError if a task has closed the socket. Its number may belong
        to another file by then."""
        try:
            if self._identity() == self._id:
                return
        except OSError:
            pass
        raise OSError("the task has closed it")

    def write(self, data: bytes) -> None:
        """Raises OSError. The caller keeps other threads from writing."""
        self.check()
        if self._send is not None and len(data) <= _SHORT_BYTES:
            n = self._send(self._sock.fileno(), data, len(data), _AT_ONCE)
            if n == len(data):
                return
            data = data[max(n, 0):]
        self._sock.sendall(data)
