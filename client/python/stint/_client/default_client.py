# SPDX-License-Identifier: MIT
"""The client with which `delay` queues tasks."""
from __future__ import annotations

import os
import subprocess
import threading
import time
from functools import cache
from pathlib import Path
from urllib.parse import quote

from .._base.errors import Error
from .._base.files import PACKAGE
from .client import Client

_PROGRAM = Path(PACKAGE).with_name("stint_program") / "bin" / "stint"
_chosen: Client | None = None
_making = threading.RLock()  # or each thread may make one, with its connections


def _embedded_url() -> str | None:
    """Returns the URL of the user's embedded Redis, if that exists. If it does
    not run, the package's program starts it again. A run gets only the Redis
    that its worker names. With STINT_URL it returns None, even if that is
    empty."""
    if (os.environ.get("STINT_WORKER") or "STINT_URL" in os.environ
            or os.environ.get("STINT_EMBEDDED") == "no"):
        return None
    folder, can_start = _embedded_folder(), _PROGRAM.exists()
    socket = os.path.join(folder, "redis.sock")
    sign = os.path.join(folder, "redis.conf") if can_start else socket
    while not os.path.exists(sign):
        if time.monotonic() >= _wait_end():
            return None
        time.sleep(0.02)
    if can_start:
        started = subprocess.run([_PROGRAM, "embedded", "start"], text=True,
                                 stdin=subprocess.DEVNULL, capture_output=True)
        if started.returncode != 0:
            raise Error(started.stderr.strip().removeprefix("stint: "),
                        "INVALID")
    return "unix://" + quote(socket)


@cache
def _wait_end() -> float:
    """A worker may have been started at the same moment as this process, which
    therefore waits for the embedded Redis, but only once."""
    return time.monotonic() + 5


def _embedded_folder() -> str:
    state = os.environ.get("XDG_STATE_HOME", "")
    if not os.path.isabs(state):
        state = os.path.expanduser("~/.local/state")
    home = os.environ.get("STINT_HOME") or os.path.join(state, "stint")
    return os.path.abspath(os.path.join(home, "redis"))


@cache
def _own() -> Client:
    return Client(_embedded_url())


def _after_fork() -> None:
    global _making
    _making = threading.RLock()
    _own.cache_clear()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_after_fork)


def default_client() -> Client:
    """Returns the client that was set. Otherwise each process makes one for
    $STINT_URL, or else for the embedded Redis, when it first needs it. It never
    creates the embedded Redis."""
    if _chosen is not None:
        return _chosen
    with _making:
        return _own()


def set_default_client(client: Client | None) -> Client | None:
    """Sets the client of `delay` and `adelay`, and returns the one that was set
    before. None stands for that of $STINT_URL."""
    global _chosen
    if client is not None and not isinstance(client, Client):
        raise TypeError("pass a stint.Client or None, not %s.%s" % (
            type(client).__module__, type(client).__name__))
    before, _chosen = _chosen, client
    return before
