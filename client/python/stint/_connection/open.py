# SPDX-License-Identifier: MIT
"""Opens a URL of stint(1) with redis-py."""
from __future__ import annotations

import os
import sys
import threading
from typing import Any, NamedTuple
from collections.abc import Callable

from .._base.errors import Error
from . import testing_switch
from .deadline import REPLY_S, Deadline, timely
from .driver import client_class
from .tls import tls_context, tls_files_check, tls_names
from .url import Url, password_read

SENTINEL_S = 1.0  # for each sentinel
KEY_AT = {"HGET": 1, "FCALL": 3, "EVALSHA": 3, "BZPOPMIN": 1}  # in the command
#: These are called before the import of redis-py, which blocks an event loop.
before_import: list[Callable[[], None]] = []


class Opened(NamedTuple):
    redis: Any
    is_made: bool  # by this module, which has to close it
    repeats: bool  # it may repeat calls by itself
    namespace: str | None
    shown: str     # the URL for messages; "" if the client was passed in
    url: Url | None = None
    deadline: Deadline | None = None  # its own, which the client has to use


def _own(kind: Any, url: Url, password_file: str | None,
         deadline: Deadline) -> Any:
    """Makes a class of redis-py's connections that reads the password file at
    each connect, and speaks TLS. redis-py's own class for TLS cannot check a
    fingerprint, and its older clusters drop the check of the name."""
    import redis

    tls_files_check(url)
    if password_file:
        password_read(password_file)  # raises what is wrong with it now

    class Own(kind):  # type: ignore[misc]
        def _connect(self) -> Any:
            if password_file:
                self.password = password_read(password_file)
            if not url.is_tls:
                return super()._connect()
            refusal = ""
            for name in tls_names(url, self.host):
                with super()._connect() as plain:  # wrap_socket detaches it
                    try:
                        return tls_context(url, name).wrap_socket(
                            plain, server_hostname=name)
                    except OSError as why:  # redis-py would show only a number
                        refusal = refusal or "TLS with %s: %s" % (name, why)
            deadline.refusal = refusal  # clusters and sentinels drop the error
            raise redis.ConnectionError(refusal)

    return Own


class _Opener:
    """options: for each of redis-py's connections."""

    def __init__(self, url: Url, deadline: Deadline) -> None:
        if "redis" not in sys.modules:
            for note in before_import:
                note()
        import redis
        from redis.backoff import NoBackoff
        from redis.retry import Retry

        self.url, self.deadline = url, deadline
        self.options: dict[str, Any] = {}
        if int(redis.__version__.partition(".")[0]) >= 5:
            self.options["protocol"] = 2  # 3 needs more rights
        self.retry = Retry(NoBackoff(), 0)

    def _options(self, kind: Any, who: str = "") -> dict[str, Any]:
        """who: "sentinel_" for a connection to a sentinel."""
        url = self.url
        own = {**url.own, "user": url.user, "password": url.password}
        return {"connection_class": timely(
                    _own(kind, url, own.get(who + "password_file"),
                         self.deadline),
                    self.deadline, SENTINEL_S if who else REPLY_S),
                "username": own.get(who + "user") or None,
                "password": own.get(who + "password") or None, **self.options}

    def _one(self, **options: Any) -> Any:
        import redis
        return client_class()(connection_pool=redis.ConnectionPool(
            retry=self.retry, **options))

    def redis(self) -> Any:
        from redis.connection import Connection
        host, port = self.url.nodes[0]
        return self._one(host=host, port=port, db=self.url.db,
                         **self._options(Connection))

    def unix(self) -> Any:
        from redis.connection import UnixDomainSocketConnection
        return self._one(path=self.url.path, db=self.url.db,
                         **self._options(UnixDomainSocketConnection))

    def sentinel(self) -> Any:
        from redis.connection import Connection
        from redis.sentinel import Sentinel, SentinelManagedConnection
        url = self.url
        sentinels = Sentinel([])
        sentinels.sentinels = [
            self._one(host=host, port=port,
                      **self._options(Connection, "sentinel_"))
            for host, port in url.nodes]
        return sentinels.master_for(url.master, retry=self.retry, db=url.db,
                                    **self._options(SentinelManagedConnection))

    def cluster(self) -> Cluster:
        from redis.connection import Connection
        options = self._options(Connection)
        return Cluster(lambda: self._cluster(options))

    def _cluster(self, options: dict[str, Any]) -> Any:
        """Passes a URL: only then redis-py uses our connection class."""
        from redis.cluster import ClusterNode, RedisCluster

        (host, port), *others = self.url.nodes
        return RedisCluster(
            url=("redis://[%s]:%d" if ":" in host else "redis://%s:%d")
            % (host, port), startup_nodes=[ClusterNode(*one) for one in others],
            **options)


class Cluster:
    """Makes the RedisCluster at the first call, since that asks the nodes and
    may have to be repeated. Names the node for each call: otherwise redis-py
    repeats calls by itself, and older versions ask Redis each time."""

    def __init__(self, make: Callable[[], Any]) -> None:
        self._make = make
        self._lock = threading.Lock()
        self._redis: Any = None

    def execute_command(self, *args: Any) -> Any:
        with self._lock:
            if self._redis is None:
                self._redis = self._make()
            redis = self._redis
        at = KEY_AT.get(args[0])
        if at is None:
            return redis.execute_command(*args)
        try:
            return redis.execute_command(
                *args, target_nodes=redis.get_node_from_key(args[at]))
        except AttributeError as why:  # redis-py 4 without any node
            raise ConnectionError("no node answers") from why
        except IndexError as why:
            # redis-py 4 keeps the old roles of nodes. After failovers and moves
            # it may so know no primary, until it is made anew.
            self._redis = None
            raise ConnectionError("the nodes have other roles") from why

    def close(self) -> None:
        if self._redis is not None:
            self._redis.close()


def _target() -> str:
    """Returns $STINT_URL."""
    target = os.environ.get("STINT_URL")
    if target:
        return target
    if os.environ.get("STINT_WORKER"):
        raise Error("this run has no access to Redis: \"may_queue\": true for "
                    "%s in the worker's configuration gives it"
                    % os.environ.get("STINT_FUNCTION", "its function"),
                    "NOAUTH")
    if target is not None:
        raise Error("STINT_URL is empty: set it, or unset it to use the "
                    "embedded Redis", "INVALID")
    raise Error("no Redis is named: give a URL or a client, or set STINT_URL "
                "(`stint embedded url` prints that of the embedded one)",
                "INVALID")


def _for_tests(target: Any) -> Opened:
    is_url = isinstance(target, str) and target not in ("", "memory:")
    return Opened(testing_switch.Nowhere(), False, False,
                  Url(target).own.get("namespace") if is_url else None, "")


def connect(target: Any, deadline: Deadline) -> Opened:
    """target: a URL, a client, or None for $STINT_URL."""
    if target is None and not testing_switch.active:
        target = _target()
    if testing_switch.active or target == "memory:":
        return _for_tests(target or os.environ.get("STINT_URL"))
    if not isinstance(target, str):
        if not hasattr(target, "execute_command"):
            raise TypeError("pass a URL or a client of redis-py, not %r"
                            % type(target).__name__)
        if hasattr(target, "get_node_from_key"):
            return Opened(Cluster(lambda: target), False, True, None, "")
        return Opened(target, False, True, None, "")
    url = Url(target)
    try:
        opener = _Opener(url, deadline)
    except ImportError:
        raise Error("queueing needs redis-py: pip install redis",
                    "SYSTEM") from None
    return Opened(getattr(opener, url.kind)(), True, url.kind == "cluster",
                  url.own.get("namespace"), url.shown, url)
