# SPDX-License-Identifier: MIT
"""Writes Celery's settings for its broker as a URL of Stint."""
from __future__ import annotations

import re
import ssl
from typing import Any
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

from kombu.utils.url import parse_url

from celery.exceptions import ImproperlyConfigured

_SCHEMES = ("redis", "rediss", "sentinel", "socket")
_FILES = {"ssl_ca_certs": "tls_ca", "ssl_ca_path": "tls_ca",
          "ssl_certfile": "tls_cert", "ssl_keyfile": "tls_key"}


def address_of(connection: Any) -> dict[str, Any]:
    """Returns the parts of a kombu connection's URL, as its parse_url names
    them, with `ssl` as a dict or None. Raises ImproperlyConfigured."""
    url = connection.hostname or ""
    if url.partition("://")[0] not in _SCHEMES:
        raise ImproperlyConfigured(
            "Stint needs a Redis: broker_url must begin with %s"
            % ", ".join(one + "://" for one in _SCHEMES))
    is_socket = url.startswith("socket://")  # its database is in the query
    found = {key: value for key, value in parse_url(
        url.partition("?")[0] if is_socket else url).items()
        if value is not None}
    address = {"hostname": "127.0.0.1", "port": connection.port,
               "userid": connection.userid, "password": connection.password,
               "virtual_host": connection.virtual_host,
               "ssl": connection.ssl or None, **found}
    if address["ssl"] is True:  # kombu ignores this, and speaks no TLS
        address["ssl"] = None
    if address["transport"] == "rediss" and not address["ssl"]:
        address["ssl"] = {"ssl_cert_reqs": ssl.CERT_NONE}  # as kombu does
    if is_socket:
        parts = urlsplit(url)
        address.update(path=parts.path, virtual_host=dict(
            parse_qsl(parts.query)).get("virtual_host"))
    address["db"] = int(str(address["virtual_host"] or "").strip("/") or 0)
    return address


def _node(host: str, port: object) -> str:
    return ("[%s]:%s" if ":" in host else "%s:%s") % (host, port)


def _tls(options: dict[str, Any]) -> dict[str, str]:
    query = {ours: str(options[theirs]) for theirs, ours in _FILES.items()
             if options.get(theirs)}
    if options.get("ssl_cert_reqs", ssl.CERT_REQUIRED) in (
            None, ssl.CERT_NONE, "none", "CERT_NONE"):
        query["tls_verify"] = "none"
    elif str(options.get("ssl_check_hostname")).lower() == "false":
        query["tls_verify"] = "ca"
    return query


def _sentinels(connection: Any, query: dict[str, str]) -> str:
    options = connection.transport_options
    if not options.get("master_name"):
        raise ImproperlyConfigured("broker_transport_options needs master_name")
    for theirs, ours in (("username", "sentinel_user"),
                         ("password", "sentinel_password")):
        if (options.get("sentinel_kwargs") or {}).get(theirs):
            query[ours] = options["sentinel_kwargs"][theirs]
    nodes = map(parse_url, connection.alt or [connection.hostname])
    return "%s/%s" % (",".join(_node(one["hostname"], one["port"] or 26379)
                               for one in nodes),
                      quote(options["master_name"], safe=""))


def url_of(connection: Any) -> str:
    """Returns the URL for a connection of our transport."""
    options, address = connection.transport_options, address_of(connection)
    if options.get("stint_url"):
        return str(options["stint_url"])
    if (address.get("credential_provider")
            or getattr(connection, "credential_provider", None)):
        raise ImproperlyConfigured(
            "Stint cannot use a credential_provider: set stint_url in "
            "broker_transport_options")
    query = _tls(address["ssl"]) if address["ssl"] else {}
    if options.get("global_keyprefix"):  # it keeps applications apart
        query["namespace"] = re.sub(
            "[^A-Za-z0-9_.-]", "_", options["global_keyprefix"]) + "stint"
    scheme = "rediss" if address["ssl"] else "redis"
    if address["transport"] == "socket":
        scheme, endpoint = "unix", quote(address["path"])
    elif address["transport"] == "sentinel":
        scheme, endpoint = scheme + "+sentinel", _sentinels(connection, query)
    else:
        endpoint = _node(address["hostname"], address["port"] or 6379)
    login = "%s:%s@" % (quote(address["userid"] or "", safe=""),
                        quote(address["password"] or "", safe=""))
    return "%s://%s%s?%s" % (
        scheme, login if address["password"] else "", endpoint,
        urlencode({"db": address["db"], **query}, quote_via=quote))
