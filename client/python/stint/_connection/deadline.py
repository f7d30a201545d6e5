# SPDX-License-Identifier: MIT
"""Bounds the time of a call, with its repetitions and connections."""
from __future__ import annotations

import os
import socket
import sys
import threading
import time
from collections.abc import Hashable
from contextlib import AbstractContextManager, nullcontext
from typing import Any, Protocol

from .._base.generated import CALL_DEADLINE_MS

REPLY_S = CALL_DEADLINE_MS / 1000
_INNER = nullcontext()


class Bell(Protocol):
    """As much of a threading.Event as a sleeper needs."""

    def set(self) -> None: ...

    def wait(self, seconds: float, /) -> object: ...


class Deadline(threading.local):
    """Each thread has its own."""

    def __init__(self, timeout_s: float) -> None:
        self.timeout_s = timeout_s
        self.tries = 0  # of the last call
        self.losses = 0  # of connections: the client of a cluster repeats calls
        self.refusal = ""  # why a handshake of TLS failed in this try
        self.block_s = 0.0  # a reply may take so much longer
        self.has_turn = False  # so its commands need not wait for one
        self._until: float | None = None

    def call(self, spent_s: float = 0) -> AbstractContextManager[None]:
        """Starts the time, unless an outer call has done so."""
        if self._until is not None:
            return _INNER
        self._until = time.monotonic() + self.timeout_s - spent_s
        return self

    def __enter__(self) -> None:
        pass

    def __exit__(self, *_: object) -> None:
        self._until = None

    def restart(self) -> None:
        """Gives a call that makes progress its full time again."""
        self._until = time.monotonic() + self.timeout_s

    def left(self) -> float:
        return (self.timeout_s if self._until is None
                else self._until - time.monotonic())

    def sleep(self, seconds: float) -> None:
        """All sleeps of the client go through here, for stint.aio."""
        time.sleep(seconds)

    def bell(self) -> Bell:
        """Returns a sleep that others of the same scope can end."""
        return threading.Event()

    def scope(self) -> Hashable:
        """Returns the same value to all callers that can wake each other."""
        monkey = sys.modules.get("gevent.monkey")
        if monkey and monkey.is_module_patched("socket") and \
                not monkey.is_module_patched("threading"):
            # A bell would block all greenlets.
            return os.getpid(), id(sys.modules["gevent"].getcurrent())
        return os.getpid()

    def pause(self, tries: int) -> bool:
        """Sleeps after so many tries. Returns False if the time is up."""
        left = self.left()
        # A last try that nobody has time to answer would only hide the reason.
        if left <= 0.1:
            return False
        self.sleep(min(0.05 * 2 ** (tries - 1) if tries < 6 else 1.0,
                       left - 0.1))
        return True


def timely(kind: Any, deadline: Deadline, most_s: float = REPLY_S) -> Any:
    """Makes a class of redis-py's connections that keeps to the deadline, and
    gives no call the reply to an earlier one."""
    from redis.exceptions import ConnectionError, ResponseError, TimeoutError

    class Timely(kind):  # type: ignore[misc]
        _left = 0.0  # what redis-py was told last
        _is_reply_due = False

        def _hurry(self, more_s: float = 0) -> None:
            left = deadline.left()
            left = most_s if left >= most_s else max(0.01, left)
            if left != self._left:
                self._left = left
                self.socket_timeout = self.socket_connect_timeout = left
            if self._sock is not None and \
                    self._sock.gettimeout() != left + more_s:
                self._sock.settimeout(left + more_s)

        def connect(self, *args: Any, **named: Any) -> Any:
            """The pool calls this before each use. If an exception from a
            signal has interrupted a call, redis-py may have kept the
            connection, and the next command would get that call's reply."""
            if self._is_reply_due:
                self._is_reply_due = False
                self.disconnect()
            self._hurry()
            self._last_words = ""
            try:
                return super().connect(*args, **named)
            except ConnectionError:
                if self._last_words:
                    raise ConnectionError(self._last_words) from None
                raise

        def disconnect(self, *args: Any, **named: Any) -> None:
            """Reads why Redis closed the connection: in protected mode, or if
            it is full, it says so before redis-py sends anything."""
            if type(self._sock) is socket.socket:
                try:
                    self._sock.settimeout(0)
                    text = self._sock.recv(1000, socket.MSG_PEEK)
                except OSError:
                    text = b""
                if text.startswith((b"-DENIED", b"-ERR max number")):
                    self._last_words = text[1:].decode().partition("\r")[0]
            super().disconnect(*args, **named)

        def send_packed_command(self, *args: Any, **named: Any) -> None:
            try:
                super().send_packed_command(*args, **named)
            finally:  # not before, as it may connect first
                self._is_reply_due = True

        def read_response(self, *args: Any, **named: Any) -> Any:
            self._is_reply_due = True  # also between the replies of a pipeline
            self._hurry(deadline.block_s)
            try:
                reply = super().read_response(*args, **named)
            except ResponseError as why:
                self._is_reply_due = False
                # redis-py ignores some errors while it connects.
                if str(why).startswith("DENIED"):
                    raise ConnectionError(str(why)) from why
                raise
            except (ConnectionError, TimeoutError):
                deadline.losses += 1
                raise
            self._is_reply_due = False
            return reply

    return Timely
