# SPDX-License-Identifier: MIT
"""Makes the context of TLS that a URL asks for, for sockets and for asyncio."""
from __future__ import annotations

import hashlib
import ipaddress
import os
import ssl
from typing import Any

from .._base.errors import Error
from .url import Url


def _pinned(kind: Any, fingerprints: list[str]) -> Any:
    """Makes a class whose handshake fails with any other certificate, so that
    nothing is sent to such a server."""

    class Pinned(kind):  # type: ignore[misc]
        def do_handshake(self, *args: Any, **named: Any) -> None:
            super().do_handshake(*args, **named)
            seen = hashlib.sha256(self.getpeercert(True) or b"").hexdigest()
            if seen not in fingerprints:
                raise ssl.SSLCertVerificationError(
                    ssl.SSL_ERROR_SSL, "the certificate has the fingerprint "
                    "%s, which tls_fingerprint does not name" % seen)

    return Pinned


def _is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def tls_names(url: Url, host: str) -> list[str]:
    """Returns the names to try for a server. Clusters and sentinels often
    announce addresses, while the certificates have the URL's first host."""
    first = url.nodes[0][0]
    if "tls_name" in url.own:
        return [url.own["tls_name"]]
    return [first, host] if _is_address(host) and not _is_address(first) else [
        host]


def tls_files_check(url: Url) -> None:
    """Raises Error if a file is missing. ssl would not say which."""
    own = url.own
    for parameter in "tls_ca", "tls_cert", "tls_key":
        if parameter in own and not os.path.exists(own[parameter]):
            raise Error("%s %s: No such file or directory"
                        % (parameter, own[parameter]), "INVALID")


def _trust_host(context: ssl.SSLContext) -> None:
    """Raises SSLError if the host has no certificates."""
    context.load_default_certs()
    folder = ssl.get_default_verify_paths().capath  # it is read when needed
    if not context.cert_store_stats()["x509"] and not (folder and (
            not os.access(folder, os.R_OK) or os.listdir(folder))):
        raise ssl.SSLError(ssl.SSL_ERROR_SSL,
                           "this host trusts no certificate: install "
                           "ca-certificates, or set tls_ca in the URL")


def tls_context(url: Url, name: str) -> ssl.SSLContext:
    """name: what connections of asyncio expect, whichever host they have."""
    class Named(ssl.SSLContext):
        def wrap_bio(self, *args: Any, **named: Any) -> Any:
            return super().wrap_bio(*args, **{**named, "server_hostname": name})

    own = url.own
    context, ca = Named(ssl.PROTOCOL_TLS_CLIENT), own.get("tls_ca")
    verify = "none" if url.fingerprints else url.verify
    context.check_hostname = verify == "full"
    if verify == "none":
        context.verify_mode = ssl.CERT_NONE
    elif not ca:
        _trust_host(context)
    elif os.path.isdir(ca):
        context.load_verify_locations(capath=ca)
    else:
        context.load_verify_locations(ca)
    if url.fingerprints:
        context.sslsocket_class = _pinned(ssl.SSLSocket, url.fingerprints)
        context.sslobject_class = _pinned(ssl.SSLObject, url.fingerprints)
    if own.get("tls_cert"):
        context.load_cert_chain(own["tls_cert"], own.get("tls_key"))
    return context
