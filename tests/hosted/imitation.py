# SPDX-License-Identifier: MIT
"""Imitates a hosted Redis on this machine, with redis-server and openssl.

    with Imitation(folder, "tls", "no-config", "failover") as service:
        ... service.url ...
        service.failover()

Each word is one of TRAITS or SERVICES. ./imitate does the same for a shell.
The imitations follow the public documents of the services, not the services."""
import hashlib
import os
import re
import secrets
import ssl

from forwarder import Forwarder
from server import Server, certificate, free_port, until

HOST = "localhost"
TOKEN_BYTES = 8191  # the longest password

TRAITS = {
    "tls": "accepts only TLS, with a certificate for the host name alone",
    "self-signed": "accepts only TLS, with a certificate that signs itself and "
                   "is for another name",
    "sni": "accepts only TLS, and only from clients that send the host name",
    "no-config": "has no CONFIG",
    "no-function": "has neither FUNCTION nor FCALL",
    "no-load": "answers FUNCTION LOAD with \"unknown subcommand\"",
    "failover": "has a replica, and one name for whichever is the primary",
    "shards": "refuses commands that span slots, and has no CLUSTER",
    "cluster": "is a cluster of three nodes, which go by host name",
    "addresses": "with `cluster` or `sentinel`: nodes go by IP address",
    "sentinel": "is found through a sentinel",
    "token": "takes a long password from a file, which rotate() changes",
    "valkey": "prints URLs that begin with valkey",
    "durable": "writes each change to its append-only file before it answers",
    "idle-timeout": "closes connections that are idle for two seconds",
}
SERVICES = {
    "elasticache": ("tls", "no-config", "failover"),
    "elasticache-cluster": ("tls", "no-config", "cluster"),
    "elasticache-serverless": ("tls", "no-config", "no-function", "cluster"),
    "azure": ("tls", "no-config", "shards", "token"),
    "heroku": ("self-signed", "no-config"),
    "aiven": ("tls", "no-config", "valkey"),
    "upstash": ("sni", "no-config", "no-function", "idle-timeout"),
    "dragonfly": ("no-load",),
}
_HIDDEN = {"no-config": ["CONFIG"], "shards": ["CLUSTER"],
           "no-function": ["FUNCTION", "FCALL", "FCALL_RO"],
           "no-load": ["FUNCTION"]}


class Imitation:
    """folder: an empty one, with a short path. program: the server.
    url: all that a client needs. address: the URL without its parameters.
    servers: the primaries come first."""

    def __init__(self, folder, *words, program="redis-server"):
        self.folder, self._program = os.path.abspath(folder), program
        self.traits = {trait for word in words
                       for trait in SERVICES.get(word, [word])}
        if not self.traits <= TRAITS.keys():
            raise ValueError("unknown: %s" % (self.traits - TRAITS.keys()))
        self.is_tls = bool(self.traits & {"tls", "self-signed", "sni"})
        self.servers, self._sentinel, self._forwarder = [], None, None
        self.ca = self.fingerprint = self.password_file = None
        try:
            self._start()
        except BaseException:
            self.stop()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    # ---- Starting -----------------------------------------------------------

    def _path(self, name):
        return os.path.join(self.folder, name)

    def _certify(self):
        if "self-signed" in self.traits:
            certificate(self._path("server"), "elsewhere.invalid")
            self.ca = self._path("server.crt")
        else:
            certificate(self._path("ca"))
            certificate(self._path("server"), HOST, self._path("ca"))
            self.ca = self._path("ca.crt")
        with open(self._path("server.crt")) as f:
            self.fingerprint = hashlib.sha256(
                ssl.PEM_cert_to_DER_cert(f.read())).hexdigest()

    def _listening(self, port):
        if not self.is_tls:
            return ["port %d" % port]
        return ["port 0", "tls-port %d" % port, "tls-auth-clients no",
                "tls-replication yes", "tls-ca-cert-file " + self.ca,
                "tls-cert-file " + self._path("server.crt"),
                "tls-key-file " + self._path("server.key")]

    def _settings(self, port):
        has = self.traits.__contains__
        lines = [*self._listening(port), 'save ""', "masteruser staff",
                 "masterauth staff", "repl-diskless-sync-delay 0"]
        for name in {name for t in self.traits for name in _HIDDEN.get(t, ())}:
            lines.append("rename-command %s STAFF-%s" % (name, name))
        if has("no-load"):  # a command with subcommands, but without LOAD
            lines.append("rename-command LATENCY FUNCTION")
        if has("cluster") or has("shards"):
            lines += ["cluster-enabled yes", "cluster-port %d" % free_port(),
                      "tls-cluster " + ("yes" if self.is_tls else "no"),
                      "cluster-announce-ip 127.0.0.1"]
        if has("cluster") and not has("addresses"):
            lines += ["cluster-announce-hostname " + HOST,
                      "cluster-preferred-endpoint-type hostname"]
        if has("durable"):
            lines += ["appendonly yes", "appendfsync always"]
        if has("idle-timeout"):
            lines.append("timeout 2")
        return lines

    def _start(self):
        has = self.traits.__contains__
        if self.is_tls:
            self._certify()
        for n in range(3 if has("cluster") else 2 if has("failover") else 1):
            self.servers.append(Server(self._path(str(n)), self._program,
                                       self._settings))
        for server in self.servers:
            until("Redis answers", server.answers)
        port = self.servers[0].port
        if has("cluster") or has("shards"):
            self._slots_share()
        elif has("failover"):
            self.servers[1].call("REPLICAOF", "127.0.0.1", port)
            self._replica_wait()
        if has("sentinel"):
            self._sentinel = Server(self._path("sentinel"), self._program,
                                    self._sentinel_settings, "--sentinel")
            until("the sentinel answers", self._sentinel.answers)
            port = self._sentinel.port
        elif has("failover") or has("sni"):
            port = free_port()
            self._forwarder = Forwarder(port, self.servers[0].port,
                                        HOST if has("sni") else None)
        if has("token"):
            self.password_file = self._path("token")
            self.rotate()
        self._url_make(port)

    def _sentinel_settings(self, port):
        host = "127.0.0.1" if "addresses" in self.traits else HOST
        return [*self._listening(port), "sentinel resolve-hostnames yes",
                "sentinel announce-hostnames yes",
                "sentinel monitor main %s %d 1" % (host, self.servers[0].port),
                "sentinel auth-user main staff",
                "sentinel auth-pass main staff"]

    def _slots_share(self):
        cluster = "STAFF-CLUSTER" if "shards" in self.traits else "CLUSTER"
        n, first = len(self.servers), self.servers[0]
        bus = re.search("@([0-9]+)", first.call(cluster, "NODES"))[1]
        for i, server in enumerate(self.servers):
            server.call(cluster, "ADDSLOTSRANGE", 16384 * i // n,
                        16384 * (i + 1) // n - 1)
            if server is not first:
                server.call(cluster, "MEET", "127.0.0.1", first.port, bus)
        until("the cluster is whole", lambda: all(
            "cluster_state:ok" in server.call(cluster, "INFO") and
            all(row[2][0] != "?" for row in server.call(cluster, "SLOTS"))
            for server in self.servers))

    def _replica_wait(self):
        until("the replica follows", lambda: "state=online" in
              self.servers[0].info("replication").get("slave0", "") and
              self.servers[1].info("replication")["master_link_status"] == "up")

    def _url_make(self, port):
        has = self.traits.__contains__
        self.address = "%s%s%s://%s%s:%d%s" % (
            "valkey" if has("valkey") else "redis", "s" if self.is_tls else "",
            "+cluster" if has("cluster") else "+sentinel" if has("sentinel")
            else "", "app@" if has("token") else "", HOST, port,
            "/main" if has("sentinel") else "")
        parameters = []
        if has("self-signed"):
            parameters.append("tls_fingerprint=" + self.fingerprint)
        elif self.is_tls:
            parameters.append("tls_ca=" + self.ca)
        if has("token"):
            parameters.append("password_file=" + self.password_file)
        self.url = "?".join(filter(None, [self.address, "&".join(parameters)]))

    # ---- What the service does to its users ---------------------------------

    def failover(self, before_the_name_moves=lambda: None):
        """Lets primary and replica swap roles, without losing a write. The old
        primary keeps its connections."""
        self._replica_wait()
        old, new = self.servers
        old.call("FAILOVER")
        until("the roles are swapped", lambda: old.info("replication")[
            "master_failover_state"] == "no-failover")
        assert new.info("replication")["role"] == "master"
        self.servers = [new, old]
        before_the_name_moves()
        self._forwarder.target = new.port

    def silence(self):
        """Lets the open connections get no more answers, as those to a host
        that is gone. It needs `failover` or `sni`."""
        self._forwarder.silence()

    def rotate(self):
        """Writes a new token, lets the old one expire, and closes the
        connections that used it."""
        # In lower case, it never has the APP that Trial.order replaces.
        token = secrets.token_urlsafe(TOKEN_BYTES)[:TOKEN_BYTES].lower()
        for server in self.servers:
            server.call("ACL", "SETUSER", "default", "resetpass", ">unknown")
            server.call("ACL", "SETUSER", "app", "on", "~*", "&*", "+@all",
                        ">" + token)
        with open(self.password_file + ".new", "w") as f:
            f.write(token + "\n")
        os.replace(self.password_file + ".new", self.password_file)
        for server in self.servers:
            server.call("ACL", "SETUSER", "app", "resetpass", ">" + token)
            server.call("CLIENT", "KILL", "USER", "app")

    def flush_scripts(self):
        """Forgets the scripts of EVALSHA, as a restart does."""
        for server in self.servers:
            server.call("SCRIPT", "FLUSH")

    def errors(self, word):
        """Returns how many error replies began with the word, such as
        CROSSSLOT."""
        return sum(int(server.info("errorstats").get(
            "errorstat_" + word, "count=0")[6:]) for server in self.servers)

    def stop(self):
        if self._forwarder:
            self._forwarder.close()
        for server in filter(None, [*self.servers, self._sentinel]):
            server.stop()
