# SPDX-License-Identifier: MIT
"""The client with which `delay` queues tasks."""
from __future__ import annotations

import os
from functools import cache
from urllib.parse import quote

from ._client import Client

_chosen: Client | None = None


def _embedded_url() -> str | None:
    """Returns the URL of the user's embedded Redis, if it runs. A run gets only
    the Redis that its worker names."""
    state = os.environ.get("XDG_STATE_HOME", "")
    if not os.path.isabs(state):
        state = os.path.expanduser("~/.local/state")
    home = os.environ.get("STINT_HOME") or os.path.join(state, "stint")
    socket = os.path.abspath(os.path.join(home, "redis/redis.sock"))
    if os.environ.get("STINT_WORKER") or not os.path.exists(socket):
        return None
    return "unix://" + quote(socket)


@cache
def _own() -> Client:
    return Client(None if os.environ.get("STINT_URL") else _embedded_url())


os.register_at_fork(after_in_child=_own.cache_clear)


def default_client() -> Client:
    """Returns the client that was set. Otherwise each process makes one for
    $STINT_URL, or else for the embedded Redis, when it first needs it."""
    return _own() if _chosen is None else _chosen


def set_default_client(client: Client | None) -> Client | None:
    """Sets the client of `delay` and `adelay`, and returns the one that was set
    before. None stands for that of $STINT_URL."""
    global _chosen
    if client is not None and not isinstance(client, Client):
        raise TypeError("pass a stint.Client or None, not %s.%s" % (
            type(client).__module__, type(client).__name__))
    before, _chosen = _chosen, client
    return before
