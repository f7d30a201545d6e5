# SPDX-License-Identifier: MIT
"""Reads the URLs of stint(1), as core/redis/url/conf.c does
(tests/vectors/urls.json). No message repeats the URL: it may hold a
password."""
from __future__ import annotations

import codecs
import os
import re
from typing import NoReturn
from urllib.parse import unquote

from .._base.errors import Error
from .._base.ids import GROUP

_PASSWORD_BYTES_MAX = 8191

# Parameters behind the ?: for which URLs, and the environment variable that
# sets them if the URL does not.
_QUERIES: dict[str, tuple[str, str | None]] = {
    "namespace": ("", None),
    "password_file": ("", "STINT_PASSWORD_FILE"),
    "sentinel_user": ("redis+sentinel://", None),
    "sentinel_password": ("redis+sentinel://", None),
    "sentinel_password_file": ("redis+sentinel://", None),
    "tls_ca": ("rediss://", "STINT_TLS_CA"),
    "tls_cert": ("rediss://", "STINT_TLS_CERT"),
    "tls_key": ("rediss://", "STINT_TLS_KEY"),
    "tls_name": ("rediss://", "STINT_TLS_NAME"),
    "tls_verify": ("rediss://", "STINT_TLS_VERIFY"),
    "tls_fingerprint": ("rediss://", "STINT_TLS_FINGERPRINT"),
    "server_durability": ("", "STINT_SERVER_DURABILITY"),
    "eviction": ("", None),
}
# What other clients call them.
# Parameters of other clients that change neither where nor how safely a client
# connects.
_HARMLESS = re.compile(
    "family=0$|(socket_timeout|socket_connect_timeout|socket_keepalive|"
    "retry_on_timeout|health_check_interval|max_connections|decode_responses|"
    "client_name|connectTimeout|commandTimeout|keepAlive|maxRetriesPerRequest|"
    "connectionName)=")
_SYNONYMS = {"ssl_ca_certs": "tls_ca", "ssl_ca_path": "tls_ca",
             "ssl_certfile": "tls_cert", "ssl_keyfile": "tls_key",
             "ssl_cert_reqs": "tls_verify", "ssl_check_hostname": "tls_verify"}
# The ways to say tls_verify: words for a message, and what each value means.
_VERIFY = {
    "tls_verify": ("full, ca or none",
                   {"full": "full", "ca": "ca", "none": "none"}),
    "ssl_cert_reqs": ("required or none", {
        "none": "none", "cert_none": "none", "optional": "full",
        "cert_optional": "full", "required": "full", "cert_required": "full"}),
    "ssl_check_hostname": ("true or false", {"true": "full", "false": "ca"}),
}
_FINGERPRINTS = re.compile("[0-9a-f]{64}(,[0-9a-f]{64}){0,7}")
_SCHEMES = ("redis", "rediss", "unix", "redis+cluster", "rediss+cluster",
            "redis+sentinel", "rediss+sentinel")
_NODES_MAX = 16
# A /, ? or # stands between a : and an @, which is not in a parameter's value.
_PASSWORD_CUT = re.compile("[^/?#:]*:[^/?#]*(?=[/?#])[^?]*([?][^=]*)?@")


def _refuse(text: str) -> NoReturn:
    raise Error(text, "INVALID")


def _decode(text: str, what: str) -> str:
    if re.search("%(?![0-9A-Fa-f]{2})", text):
        _refuse("the %s of the URL has a %% that two hex digits do not follow"
                % what)
    plain = unquote(text)
    if "\0" in plain:
        _refuse("the %s of the URL has a NUL in it" % what)
    return plain


def _number(text: str, least: int, most: int, what: str) -> int:
    if not re.fullmatch("[0-9]{1,6}", text) or not least <= int(text) <= most:
        _refuse("the %s of the URL must be a number from %d to %d"
                % (what, least, most))
    return int(text)


def _address(text: str, port: int) -> tuple[str, int]:
    """Reads host[:port]."""
    if text.startswith("["):
        host, closed, rest = text[1:].partition("]")
        if not closed:
            _refuse("the host of the URL has a [ without a ]")
    else:
        host = text.partition(":")[0]
        rest = text[len(host):]
    if not host:
        _refuse("the URL has no host")
    if rest and rest[0] != ":":
        _refuse("after the host of the URL a :PORT or a /DB is expected")
    return (_decode(host, "host"),
            _number(rest[1:], 1, 65535, "port") if rest else port)


class Url:
    """kind: redis, unix, cluster or sentinel. own: the parameters. shown: for
    messages, without the password."""

    def __init__(self, text: str) -> None:
        scheme, found, rest = text.partition("://")
        scheme = re.sub("^valkey", "redis", scheme)
        if not found or scheme not in _SCHEMES:
            _refuse("the URL of Redis must start with redis://, rediss://, "
                    "unix://, redis+sentinel:// or redis+cluster://")
        self.is_tls = scheme.startswith("rediss")
        self.kind = scheme.partition("+")[2] or scheme.replace("ss", "s")
        self.path = self.master = ""
        self.nodes: list[tuple[str, int]] = []
        self.db = 0
        self.own: dict[str, str] = {}
        try:
            self._read(scheme, rest)
        except Error:
            if not _PASSWORD_CUT.match(rest):
                raise
            raise Error("the password of the URL has a /, ? or # in it: write "
                        "them as %2F, %3F and %23", "INVALID") from None

    @property
    def verify(self) -> str:
        return self.own.get("tls_verify", "full")

    @property
    def fingerprints(self) -> list[str]:
        return re.findall("[^,]+", self.own.get("tls_fingerprint", ""))

    def _read(self, scheme: str, rest: str) -> None:
        authority = re.split("[/?#]", rest, maxsplit=1)[0]
        path = re.split("[?#]", rest[len(authority):], maxsplit=1)[0]
        end = rest[len(authority) + len(path):]
        user, _, hosts = authority.rpartition("@")
        user, colon, password = user.partition(":")
        self.user = _decode(user, "user")
        self.password = _decode(password, "password")
        if len(self.password.encode(errors="replace")) > _PASSWORD_BYTES_MAX:
            _refuse("the password of the URL is too long (at most %d bytes)"
                    % _PASSWORD_BYTES_MAX)
        if colon and self.user and not self.password:
            _refuse("the URL has a user with an empty password")
        self._read_endpoint(hosts, path, end)
        self._read_query(end)
        for name, (_, variable) in _QUERIES.items():
            value = os.environ.get(variable or "")
            if value and self._has_use(name) and name not in self.own and not (
                    name == "password_file" and self.password):
                self.own[name] = (self._weakest(name, value)
                                  if name == "tls_verify" else value)
        if "tls_fingerprint" in self.own:
            self.own["tls_fingerprint"] = self.own["tls_fingerprint"].replace(
                ":", "").lower()
        self._check()
        end = ":***@" if self.password else "@" if user else ""
        self.shown = "%s://%s%s%s" % (scheme, user[:60], end, self._endpoint())

    def _read_endpoint(self, hosts: str, path: str, end: str) -> None:
        if self.kind == "unix":
            if hosts or not path:
                _refuse("the path of a unix:// URL must start with / "
                        "(unix:///path)")
            self.path = _decode(path, "path")
            return
        several = hosts.split(",") if self.kind != "redis" else [hosts]
        if len(several) > _NODES_MAX:
            _refuse("the URL names more than %d nodes (it need not name all)"
                    % _NODES_MAX)
        port = 26379 if self.kind == "sentinel" else 6379
        self.nodes = [_address(one, port) for one in several]
        db = path[1:]
        if self.kind == "cluster" and (db or end[:1] == "#"):
            _refuse("nothing but a ? may follow the nodes of a "
                    "redis+cluster:// URL (a cluster has database 0 only)")
        if self.kind == "sentinel":
            master, _, db = db.partition("/")
            if not master:
                _refuse("the URL must name the primary after the sentinels "
                        "(redis+sentinel://h1,h2/NAME)")
            self.master = _decode(master, "primary's name")
        if db:
            self.db = _number(db, 0, 999999, "db")

    def _has_use(self, name: str) -> bool:
        use = _QUERIES[name][0]
        return not use or (self.is_tls if use == "rediss://"
                           else self.kind == "sentinel")

    def _read_query(self, text: str) -> None:
        if text[:1] not in ("", "?"):
            _refuse("the URL ends with something unknown")
        if text == "?":
            _refuse("nothing follows the ? of the URL")
        for part in text[1:].split("&") if text else []:
            name, _, value = part.partition("=")
            if name == "db" and self.kind != "cluster":
                self.db = _number(value, 0, 999999, "db")
                continue
            ours = _SYNONYMS.get(name, name)
            if ours not in _QUERIES and self._read_foreign(part):
                continue
            if ours not in _QUERIES:
                _refuse("the URL %s (%ssee stint(1))" % (
                    "has the unknown parameter " + name
                    if re.match(r"\w{1,40}=", part, re.ASCII)
                    else "ends with something unknown",
                    "" if self.kind == "cluster"
                    else "?db=NUMBER is known, and others: "))
            if not self._has_use(ours):
                _refuse("%s is of no use in this URL (it is for %s)"
                        % (name, _QUERIES[ours][0]))
            if not value or (ours in self.own and ours != "tls_verify"):
                _refuse("the URL has %s %s"
                        % (name, "twice" if value else "without a value"))
            self.own[ours] = (self._weakest(name, value) if ours == "tls_verify"
                              else _decode(value, name))

    def _read_foreign(self, part: str) -> bool:
        """Takes a parameter that is meant for a client of Redis, and returns
        False if Stint would not do what it says. Programs may have such
        parameters in the URL of a single server."""
        name, _, value = part.partition("=")
        if self.kind in ("cluster", "sentinel") or not re.match(r"\w+=", part):
            return False
        if name == "username":
            self.user = self.user or _decode(value, "user")
            return self.user == _decode(value, "user")
        if name == "password":
            self.password = self.password or _decode(value, "password")
            return self.password == _decode(value, "password")
        return bool(_HARMLESS.match(part))

    def _weakest(self, name: str, value: str) -> str:
        """Of several ways to say tls_verify, the weakest holds."""
        words, means = _VERIFY[name]
        if value.lower() not in means:
            _refuse("%s must be %s" % (name, words))
        return max(self.verify, means[value.lower()],
                   key=["full", "ca", "none"].index)

    def _check(self) -> None:
        own = self.own
        password = bool(self.password)
        for is_wrong, text in (
                (password and "password_file" in own,
                 "the URL has a password and a password_file"),
                (self.user and not password and "password_file" not in own,
                 "the URL has a user without a password (a password alone is "
                 "written :PASSWORD@)"),
                ({"sentinel_password", "sentinel_password_file"} <= own.keys(),
                 "the URL has a sentinel_password and a "
                 "sentinel_password_file"),
                ("sentinel_user" in own and not own.keys() & {
                    "sentinel_password", "sentinel_password_file"},
                 "the URL has a sentinel_user without a password"),
                (not GROUP.fullmatch(own.get("namespace", "stint")),
                 "the namespace of the URL must be 1 to 128 of A-Za-z0-9_.-"),
                (("tls_cert" in own) != ("tls_key" in own),
                 "a certificate and its key come together: tls_%s is missing"
                 % ("key" if "tls_cert" in own else "cert")),
                ("tls_fingerprint" in own and
                 not _FINGERPRINTS.fullmatch(own["tls_fingerprint"]),
                 "tls_fingerprint must be the 64 hex digits of a SHA-256, or "
                 "up to 8 of these with commas between them"),
                (own.get("server_durability", "0") not in ("0", "1", "2", "3"),
                 "server_durability must be 0, 1, 2 or 3"),
                (own.get("eviction", "accept") != "accept",
                 "eviction must be accept")):
            if is_wrong:
                _refuse(text)

    def _endpoint(self) -> str:
        if self.kind == "unix":
            return self.path + ("?db=%d" % self.db if self.db else "")
        text = ",".join(("[%s]:%d" if ":" in host else "%s:%d") % (host, port)
                        for host, port in self.nodes)
        if self.kind == "sentinel":
            text += "/" + self.master
        return text if self.kind == "cluster" else "%s/%d" % (text, self.db)


def password_read(path: str) -> str:
    """Reads the first line, as core/text/text_file.c does. Some editors save a
    byte-order mark, or UTF-16."""
    try:
        with open(path, "rb") as f:
            line = f.readline(2 * _PASSWORD_BYTES_MAX)
    except OSError as why:
        raise Error("cannot read the password file %s: %s"
                    % (path, why.strerror), "NOAUTH") from why
    if line.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        raise Error("the password file %s is UTF-16: save it as UTF-8" % path,
                    "NOAUTH")
    line = line.removeprefix(codecs.BOM_UTF8).rstrip(b"\r\n")
    if len(line) > _PASSWORD_BYTES_MAX:
        raise Error("the first line of the password file %s is too long"
                    % path, "NOAUTH")
    try:
        return line.decode()
    except UnicodeDecodeError:
        raise Error("the password file %s is not UTF-8" % path,
                    "NOAUTH") from None
