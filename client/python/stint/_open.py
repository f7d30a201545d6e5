# SPDX-License-Identifier: MIT
"""Opens a URL of stint(1) with redis-py."""
from __future__ import annotations

import os
import threading
from typing import Any, Callable, NamedTuple

from . import _memory
from ._deadline import REPLY_S, Deadline, timely
from ._errors import Error
from ._url import Url, password_read

SENTINEL_S = 1.0  # for each sentinel


class Opened(NamedTuple):
    redis: Any
    is_made: bool  # by this module, which has to close it
    repeats: bool  # it may repeat calls by itself
    namespace: str | None
    shown: str     # the URL for messages; "" if the client was passed in
    url: Url | None = None
    deadline: Deadline | None = None  # its own, which the client has to use


def _credentials(user: str, password: str, path: str) -> dict[str, Any]:
    """Reads a password file for each new connection, from redis-py 4.5 on."""
    if path:
        password_read(path)  # raises what is wrong with it now
        try:
            from redis.credentials import CredentialProvider
        except ImportError:
            password = password_read(path)
        else:
            class FromFile(CredentialProvider):  # type: ignore[misc]
                def get_credentials(self) -> tuple[str, ...]:
                    now = password_read(path)
                    return (user, now) if user else (now,)

            return {"credential_provider": FromFile()}
    both = {"username": user, "password": password}
    return {key: value for key, value in both.items() if value}


def _user(url: Url) -> dict[str, Any]:
    return _credentials(url.user, url.password,
                        url.own.get("password_file", ""))


def _sentinel_user(url: Url) -> dict[str, Any]:
    own = url.own
    return _credentials(own.get("sentinel_user", ""),
                        own.get("sentinel_password", ""),
                        own.get("sentinel_password_file", ""))


def _tls(own: dict[str, str]) -> dict[str, Any]:
    ca = own.get("tls_ca")
    is_dir = ca is not None and os.path.isdir(ca)
    options = {"ssl_ca_path" if is_dir else "ssl_ca_certs": ca,
               "ssl_certfile": own.get("tls_cert"),
               "ssl_keyfile": own.get("tls_key")}
    given: dict[str, Any] = {k: v for k, v in options.items() if v}
    given["ssl_check_hostname"] = True
    return given


def _named(kind: Any, name: str | None) -> Any:
    """Makes a connection that expects another name in the certificate than the
    host's: the host has that name during the handshake."""
    if not name:
        return kind
    from redis.connection import Connection

    class Below(Connection):  # type: ignore[misc]
        def _connect(self) -> Any:
            sock = super()._connect()
            self.host = name
            return sock

    class Named(kind, Below):  # type: ignore[misc]
        def _connect(self) -> Any:
            host = self.host
            try:
                return super()._connect()
            finally:
                self.host = host

    return Named


class _Opener:
    """options: for each of redis-py's connections."""

    def __init__(self, url: Url, deadline: Deadline) -> None:
        import redis
        from redis.backoff import NoBackoff
        from redis.retry import Retry

        self.url, self.deadline = url, deadline
        self.options: dict[str, Any] = {}
        if int(redis.__version__.partition(".")[0]) >= 5:
            self.options["protocol"] = 2  # 3 needs more rights
        if url.is_tls:
            self.options.update(_tls(url.own))
        self.retry = Retry(NoBackoff(), 0)

    def _kind(self, kind: Any, most_s: float = REPLY_S) -> Any:
        return timely(_named(kind, self.url.own.get("tls_name")),
                      self.deadline, most_s)

    def _plain_kind(self, most_s: float = REPLY_S) -> Any:
        from redis.connection import Connection, SSLConnection
        return self._kind(SSLConnection if self.url.is_tls else Connection,
                          most_s)

    def _one(self, **options: Any) -> Any:
        import redis
        return redis.Redis(connection_pool=redis.ConnectionPool(
            retry=self.retry, **self.options, **options))

    def redis(self) -> Any:
        host, port = self.url.nodes[0]
        return self._one(connection_class=self._plain_kind(), host=host,
                         port=port, db=self.url.db, **_user(self.url))

    def unix(self) -> Any:
        from redis.connection import UnixDomainSocketConnection
        return self._one(connection_class=self._kind(
            UnixDomainSocketConnection), path=self.url.path, db=self.url.db,
            **_user(self.url))

    def sentinel(self) -> Any:
        from redis.sentinel import (Sentinel, SentinelManagedConnection,
                                    SentinelManagedSSLConnection)
        url = self.url
        sentinels = Sentinel([])
        sentinels.sentinels = [
            self._one(connection_class=self._plain_kind(SENTINEL_S), host=host,
                      port=port, **_sentinel_user(url))
            for host, port in url.nodes]
        return sentinels.master_for(
            url.master, retry=self.retry, connection_class=self._kind(
                SentinelManagedSSLConnection if url.is_tls
                else SentinelManagedConnection),
            db=url.db, **self.options, **_user(url))

    def cluster(self) -> Cluster:
        return Cluster(self._cluster)

    def _cluster(self) -> Any:
        """Passes a URL: only then redis-py uses our connection class."""
        from redis.cluster import ClusterNode, RedisCluster

        (host, port), *others = self.url.nodes
        return RedisCluster(
            url=("redis://[%s]:%d" if ":" in host else "redis://%s:%d")
            % (host, port), startup_nodes=[ClusterNode(*one) for one in others],
            connection_class=self._plain_kind(), **self.options,
            **_user(self.url))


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
        at = {"FCALL": 3, "BZPOPMIN": 1}.get(args[0])  # its key
        if at is None:
            return self._redis.execute_command(*args)
        try:
            return self._redis.execute_command(
                *args, target_nodes=self._redis.get_node_from_key(args[at]))
        except AttributeError as why:  # redis-py 4 without any node
            raise ConnectionError("no node answers") from why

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
    raise Error("no Redis is named: give a URL or a client, or set STINT_URL "
                "(`stint embedded url` prints that of the embedded one)",
                "INVALID")


def _for_tests(target: Any) -> Opened:
    is_url = isinstance(target, str) and target not in ("", "memory:")
    return Opened(_memory.Nowhere(), False, False,
                  Url(target).own.get("namespace") if is_url else None, "")


def connect(target: Any, deadline: Deadline) -> Opened:
    """target: a URL, a client, or None for $STINT_URL."""
    if target is None and not _memory.active:
        target = _target()
    if _memory.active or target == "memory:":
        return _for_tests(target or os.environ.get("STINT_URL"))
    if not isinstance(target, str):
        if not hasattr(target, "execute_command"):
            raise TypeError("a URL or a client of redis-py is wanted, not %r"
                            % type(target).__name__)
        if hasattr(target, "get_node_from_key"):
            return Opened(Cluster(lambda: target), False, True, None, "")
        return Opened(target, False, True, None, "")
    url = Url(target)
    try:
        opener = _Opener(url, deadline)
    except ImportError:
        raise Error("queueing needs redis-py: install python3-redis, or `pip "
                    "install redis`", "SYSTEM") from None
    return Opened(getattr(opener, url.kind)(), True, url.kind == "cluster",
                  url.own.get("namespace"), url.shown, url)
