# SPDX-License-Identifier: MIT
"""Keeps the client with the primary.

With Sentinel it checks that a reply came from the primary. A primary that hung
does not know that another has replaced it, and what it acknowledges is lost. So
the client asks Sentinel after a reply, at most once a second, and again after a
failed call.

Without Sentinel, a failover moves the host name. The old primary keeps its
connections and answers READONLY, so the client closes them."""
from __future__ import annotations

import time
from typing import Any

ASK_S = 1.0


class Primary:
    def __init__(self, redis: Any) -> None:
        pool = getattr(redis, "connection_pool", None)
        #: Only then are `address` and `is_still` of use.
        self.by_sentinel = hasattr(pool, "get_master_address")
        self._pool: Any = pool
        self._asked = float("-inf")
        self._redis = redis

    def leave(self) -> None:
        """Closes the connections that nobody uses, after READONLY. New ones
        resolve the name again."""
        pool = getattr(self._redis, "connection_pool", None)
        if hasattr(self._redis, "reconnect"):  # of stint.aio
            self._redis.reconnect()
        elif getattr(self._redis, "connection", None) is not None:
            self._redis.connection.disconnect()  # it uses only this one
        elif pool is None:
            return
        elif hasattr(pool, "pool"):  # BlockingConnectionPool would close all
            with pool.pool.mutex:
                for one in filter(None, pool.pool.queue):
                    one.disconnect()
        else:
            pool.disconnect(inuse_connections=False)

    def doubt(self) -> None:
        """Asks Sentinel before the next call."""
        self._asked = float("-inf")

    def _ask(self) -> None:
        self._asked = time.monotonic()
        self._pool.get_master_address()  # and connects anew if it is another

    def address(self) -> Any:
        if self._asked == float("-inf"):
            self._ask()
        return self._pool.master_address

    def is_still(self, address: Any, sent: float) -> bool:
        """Judges a reply that just came. If no Sentinel answers, only a quick
        reply counts."""
        now = time.monotonic()
        if now - self._asked > ASK_S:
            try:
                self._ask()
            except Exception:
                return now - sent < ASK_S
        return bool(self._pool.master_address == address)
