# SPDX-License-Identifier: MIT
"""Sends the commands that every task needs with less work than redis-py's
client, which spends more time on its pool than Redis on the task. One
connection stays out of the pool between such commands. It goes back before any
other command, and after any trouble, so that the pool checks it."""
from __future__ import annotations

import contextlib
import functools
import os
import select
from collections.abc import Sequence
from typing import Any

_VERBS = ("stint_queue_task", "stint_watch", "stint_task_status")
_HEAD_WORDS = 6  # of FCALL, which are the same for all calls of a verb and part


def is_frequent(command: Sequence[Any]) -> bool:
    """With MGET, a run of a Celery task asks whether the task is revoked."""
    return bool(command[0] in ("BZPOPMIN", "MGET") or
                (command[0] == "FCALL" and command[1] in _VERBS))


def _pack_words(words: Sequence[Any]) -> bytes:
    parts = []
    for word in words:
        if type(word) is not bytes:
            # As in redis-py, an enum that is a text gives its value.
            word = (word if isinstance(word, str) else str(word)).encode()
        parts.append(b"$%d\r\n%b\r\n" % (len(word), word))
    return b"".join(parts)


_pack_kept = functools.lru_cache(256)(_pack_words)


def pack(command: Sequence[Any]) -> bytes:
    """Writes a command in Redis's protocol."""
    if len(command) == 13 and command[1] == "stint_queue_task":
        # From one task to the next, mostly only the id and the text change.
        id, text = command[7].encode(), command[12]
        return b"*13\r\n%b$%d\r\n%b\r\n%b$%d\r\n%b\r\n" % (
            _pack_kept(tuple(command[:7])), len(id), id,
            _pack_kept(tuple(command[8:12])), len(text), text)
    n = _HEAD_WORDS if command[0] == "FCALL" else 0
    return b"*%d\r\n%b%b" % (len(command), _pack_kept(tuple(command[:n])),
                             _pack_words(command[n:]))


def _has_news(connection: Any) -> bool:
    """Tells whether Redis has closed an idle connection, or sent something."""
    if connection._sock is None or not hasattr(select, "poll"):
        return True  # on Windows and with eventlet, the pool has to check
    poll = select.poll()
    poll.register(connection._sock, select.POLLIN)
    return bool(poll.poll(0))


@functools.cache
def client_class() -> Any:
    """Returns a class of redis-py's clients for one server."""
    import redis

    version = tuple(map(int, redis.__version__.split(".")[:2]))
    pool_args = ["FCALL"] if version < (5, 3) else []

    class Quick(redis.Redis):  # type: ignore[misc]
        def __init__(self, **options: Any) -> None:
            super().__init__(**options)
            self._spare: list[Any] = []  # threads share it: pop is atomic

        def _take(self) -> Any:
            pool = self.connection_pool
            try:
                one = self._spare.pop()
            except IndexError:
                return pool.get_connection(*pool_args)
            if one.pid == os.getpid():  # after a fork it is the parent's
                if not _has_news(one):
                    return one
                pool.release(one)
            return pool.get_connection(*pool_args)

        def _give_back(self) -> None:
            """Otherwise the pool would open one connection more."""
            with contextlib.suppress(IndexError):
                one = self._spare.pop()
                if one.pid == os.getpid():
                    self.connection_pool.release(one)

        def pipeline(self, *args: Any, **options: Any) -> Any:
            self._give_back()
            return super().pipeline(*args, **options)

        def execute_command(self, *command: Any, **options: Any) -> Any:
            if not is_frequent(command):
                self._give_back()
                return super().execute_command(*command, **options)
            packed, one = pack(command), self._take()
            try:
                one._sock.sendall(packed)  # it is connected
                reply = one.read_response()
            except BaseException as why:
                if type(why) is not redis.ResponseError:  # a reply may be due
                    one.disconnect()
                self.connection_pool.release(one)
                raise
            if self._spare:
                self.connection_pool.release(one)
            else:
                self._spare.append(one)
            return reply

    return Quick
