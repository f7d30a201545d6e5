# SPDX-License-Identifier: MIT
"""Reads and writes frames on the worker's socket. A frame is a length of four
bytes and a JSON object (worker/PROTOCOL.md)."""
from __future__ import annotations

import io
import os
import re
import socket
import struct
from collections.abc import Callable
from functools import partial
from typing import Any

from .._base.generated import LARGE_FRAME_BYTES_MAX
from .._base.json import loads

_HEAD = struct.Struct(">I")
# A longer text is encoded in slices, which saves a copy of it.
_SLICE = 1 << 20
# A workflow waits for such a frame at each step, and JSON is slower to read.
_STORED = re.compile(rb'{"type":"stepped","run":"([\w.:@-]+)",'
                     rb'"n":([1-9]\d{0,15}),"stored":true}')


class BrokenFrame(Exception):
    """The bytes are no frame. kind: length, json or type. before: the frames in
    front of it."""

    def __init__(self, kind: str, text: str) -> None:
        super().__init__(text)
        self.kind = kind
        self.before: list[dict[str, Any]] = []


def frame(text: str) -> bytes:
    """Makes a frame of the text of a JSON object."""
    if len(text) <= _SLICE:
        data = text.encode()
        return _HEAD.pack(len(data)) + data
    out = io.BytesIO()
    out.seek(_HEAD.size)
    size = sum(out.write(text[at:at + _SLICE].encode())
               for at in range(0, len(text), _SLICE))
    out.seek(0)
    out.write(_HEAD.pack(size))
    return out.getvalue()


def decode(data: bytes | bytearray) -> dict[str, Any]:
    """Empties a bytearray, so that its memory is free for the value."""
    if found := _STORED.fullmatch(data):
        return {"type": "stepped", "run": found[1].decode(), "n": int(found[2]),
                "stored": True}
    try:
        text = data.decode("utf-8")
        if type(data) is bytearray:
            data.clear()
        o = loads(text)
    except (ValueError, RecursionError) as why:
        raise BrokenFrame("json", "is not JSON: %s" % why) from None
    if not isinstance(o, dict):
        raise BrokenFrame("json", "is not a JSON object")
    if not isinstance(o.get("type"), str):
        raise BrokenFrame("type", "has no type")
    return o


class Frames:
    """Puts frames together from pieces."""

    def __init__(self) -> None:
        self.rest = bytearray()

    def feed(self, data: bytes) -> list[dict[str, Any]]:
        """Returns the frames that are complete. Raises BrokenFrame."""
        found: list[dict[str, Any]] = []
        rest = self.rest
        rest += data
        try:
            while len(rest) >= 4:
                (size,) = _HEAD.unpack_from(rest)
                if not 1 <= size <= LARGE_FRAME_BYTES_MAX:
                    raise BrokenFrame("length", "has %d bytes" % size)
                end = 4 + size
                if len(rest) < end:
                    break
                body = rest[4:end]
                del rest[:end]
                found.append(decode(body))
        except BrokenFrame as why:
            why.before = found
            raise
        return found


_SO_COOKIE = 57  # Linux gives no two sockets the same one
_AT_ONCE = int(socket.MSG_DONTWAIT | socket.MSG_NOSIGNAL)
_SHORT_BYTES = 2048  # Linux takes so many whole, or else not at all.


def _libc_send() -> Callable[[int, bytes, int, int], int] | None:
    """It has no argtypes, which would take longer than the system call. So
    each number has to fit into an int."""
    try:
        import ctypes  # few processes need it
        return ctypes.PyDLL(None).send
    except (ImportError, OSError, AttributeError):
        return None


class Outlet:
    """Writes to the worker's socket, and notices if a task has closed it.

    Python hands the interpreter to another thread at each system call, and
    where threads or an event loop have quick runs, that costs more than the
    runs. So with `threads`, it makes the calls that cannot block without
    letting go of the interpreter."""

    def __init__(self, sock: socket.socket, *, threads: bool) -> None:
        self._sock, self._fd = sock, sock.fileno()
        self._send = _libc_send() if threads else None
        self._identity: Callable[[], object] = partial(
            sock.getsockopt, socket.SOL_SOCKET, _SO_COOKIE, 8)
        try:
            self.adopt()
        except OSError:  # some sandboxes have no cookies
            self._identity = self._inode
            self.adopt()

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

    def write_at_once(self, data: bytes) -> bool:
        """Writes a short frame by one system call, which no cancel can cut in
        half. Returns False if it has written nothing."""
        send, identity, size = self._send, self._identity, len(data)
        try:
            if size > _SHORT_BYTES or identity() != self._id:
                return False
            n = (self._sock.send(data, _AT_ONCE) if send is None
                 else send(self._fd, data, size, _AT_ONCE))
            if n == size:
                return True
            if n > 0:  # A sandbox may differ from Linux.
                self._sock.sendall(data[n:])
        except OSError:
            return False
        return n > 0

    def write(self, data: bytes) -> None:
        """Raises OSError. The caller keeps other threads from writing."""
        if not self.write_at_once(data):
            self.check()
            self._sock.sendall(data)
