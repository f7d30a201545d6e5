# SPDX-License-Identifier: MIT
"""Keeps a program from reaching any other host: it runs in a new network
namespace that has nothing but loopback. This needs unshare and nsenter, and
either root or user namespaces.

As a program, this file is the first in that namespace. It turns loopback on,
and becomes the program that its arguments name. It refuses to do so if it sees
another interface."""

import fcntl
import os
import socket
import struct
import sys

SIOCSIFFLAGS, IFF_UP = 0x8914, 1


def confined(argv: list[str]) -> list[str]:
    """Returns the command that runs argv in a new namespace."""
    user = ["--user", "--map-root-user"] if os.geteuid() else []
    return ["unshare", *user, "--net", sys.executable,
            os.path.abspath(__file__), *argv]


def beside(pid: int) -> list[str]:
    """Returns the words that put a command into the namespace of a process."""
    user = ["--user", "--preserve-credentials"] if os.geteuid() else []
    return ["nsenter", f"--target={pid}", *user, "--net"]


def main() -> None:
    names = [name for _, name in socket.if_nameindex()]
    if names != ["lo"]:
        sys.exit(f"the network namespace has more than loopback: {names}")
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS,
                    struct.pack("16sH22x", b"lo", IFF_UP))
    os.execvp(sys.argv[1], sys.argv[1:])


if __name__ == "__main__":
    main()
