#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Saves and loads golden data: see README.md.

  golden.py SOCKET save DIR
  golden.py SOCKET load DIR
"""
import json
import socket
import sys

YEAR_MS = 365 * 86400 * 1000


class ReplyError(Exception):
    pass


class Redis:
    def __init__(self, path):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(20)
        self.sock.connect(path)
        self.file = self.sock.makefile("rb")

    def __call__(self, *argv):
        argv = [a if isinstance(a, bytes) else str(a).encode() for a in argv]
        self.sock.sendall(b"*%d\r\n" % len(argv) + b"".join(
            b"$%d\r\n%s\r\n" % (len(a), a) for a in argv))
        reply = self.read()
        if isinstance(reply, ReplyError):
            raise reply
        return reply

    def read(self):
        line = self.file.readline()
        kind, rest = line[:1], line[1:-2]
        if kind == b"$":
            n = int(rest)
            return None if n < 0 else self.file.read(n + 2)[:-2]
        if kind == b"*":
            return [self.read() for _ in range(int(rest))]
        if kind == b":":
            return int(rest)
        return ReplyError(rest.decode()) if kind == b"-" else rest


def to_line(argv):
    return json.dumps([a.decode("latin-1") for a in argv])


def from_line(line):
    return [a.encode("latin-1") for a in json.loads(line)]


def pairs(scored):
    return [x for i in range(0, len(scored), 2)
            for x in (scored[i + 1], scored[i])]


WRITERS = {
    b"string": lambda r, k: [b"SET", k, r("GET", k)],
    b"hash": lambda r, k: [b"HSET", k] + r("HGETALL", k),
    b"set": lambda r, k: [b"SADD", k] + sorted(r("SMEMBERS", k)),
    b"list": lambda r, k: [b"RPUSH", k] + r("LRANGE", k, 0, -1),
    b"zset": lambda r, k: [b"ZADD", k] + pairs(
        r("ZRANGE", k, 0, -1, "WITHSCORES")),
}


def dump(r):
    for key in sorted(r("KEYS", "*")):
        left_ms = r("PTTL", key)
        if left_ms == -1 or left_ms > YEAR_MS:  # the others are gone by then
            yield to_line(WRITERS[r("TYPE", key)](r, key))
        if left_ms > YEAR_MS:
            yield to_line([b"PEXPIREAT", key, b"%d" % r("PEXPIRETIME", key)])


def load(r, where):
    r("FLUSHALL")
    with open(where + "/data") as f:
        for line in f:
            r(*from_line(line))


def save(r, where):
    with open(where + "/data", "w") as f:
        f.writelines(line + "\n" for line in dump(r))


if __name__ == "__main__":
    {"save": save, "load": load}[sys.argv[2]](Redis(sys.argv[1]), sys.argv[3])
