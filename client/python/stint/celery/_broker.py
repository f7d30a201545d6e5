# SPDX-License-Identifier: MIT
"""What the adapter needs of the application's Redis: a client of Stint, and a
plain client for Celery's lists and for the adapter's own few keys."""
from __future__ import annotations

import functools
import os
from typing import Any

from .. import Client
from .._connection.driver import client_class
from ._url import url_of


@functools.lru_cache(maxsize=16)
def _client(url: str, _pid: int) -> Client:
    """The channels of a process share a client, and a fork gets its own."""
    return Client(url)


class Broker:
    def __init__(self, channel: Any) -> None:
        self._url = url_of(channel.connection.client)
        self.redis = client_class()(connection_pool=channel.pool)
        #: What the application wants in front of all keys.
        self.prefix: str = channel.global_keyprefix

    @property
    def client(self) -> Client:
        return _client(self._url, os.getpid())

    def key(self, kind: str, name: object = "") -> str:
        return "%sstint-celery:%s:%s" % (self.prefix, kind, name)
