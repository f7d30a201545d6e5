# SPDX-License-Identifier: MIT
"""Makes this process the child of a worker (worker/PROTOCOL.md)."""
from __future__ import annotations

import asyncio
import contextlib
import importlib
import json
import os
import socket
import sys
import threading
import time
import traceback
from typing import NoReturn

from . import _loop, _output, _preload
from ._registry import handlers
from ._session import GRACE_S, Session

_HERE = os.path.dirname(os.path.abspath(__file__)) + os.sep


class Child(Session):
    def _lost(self, text: str) -> NoReturn:
        """Ends the process at once, from any thread."""
        _output.flush()
        with contextlib.suppress(OSError):
            os.write(2, ("stint: %s\n" % text).encode("utf-8", "replace"))
        os._exit(1)

    def _abandon(self) -> NoReturn:
        os._exit(0)


def tell(e: BaseException) -> None:
    """Prints why the process cannot start, without the frames of import and of
    this package: the worker keeps only a few lines as evidence."""
    lines = traceback.TracebackException.from_exception(e)
    lines.stack = traceback.StackSummary.from_list(
        [at for at in lines.stack if at.filename != importlib.__file__
         and not at.filename.startswith(("<frozen", _HERE))])
    print("".join(lines.format()), end="", file=sys.stderr)


def flush_lines() -> None:
    """Has each line reach the worker when it is printed."""
    for stream in (sys.stdout, sys.stderr):
        if hasattr(stream, "reconfigure"):
            stream.reconfigure(line_buffering=True)


def _end_after(seconds: float) -> None:
    def end() -> None:
        time.sleep(seconds)
        os._exit(0)

    threading.Thread(target=end, daemon=True).start()


def _socket() -> socket.socket:
    fd = os.environ.pop("STINT_CHILD_FD", None)
    os.environ.pop("STINT_CHILD_SERVE", None)
    if fd is None:
        print("stint: this is started by a Stint worker. It has: %s"
              % (", ".join(handlers) or "no tasks"), file=sys.stderr)
        sys.exit(2)
    try:
        os.set_inheritable(int(fd), False)
        return socket.socket(fileno=int(fd))
    except (OSError, ValueError) as why:
        print("stint: STINT_CHILD_FD=%s: %s" % (fd, why), file=sys.stderr)
        sys.exit(2)


def _serve() -> None:
    sock = _socket()
    options = json.loads(os.environ.pop("STINT_CHILD_OPTIONS", "{}"))
    if options.get("preload"):
        sock = _preload.forked(sock)
        asyncio.set_event_loop(asyncio.new_event_loop())  # none is shared
    os.register_at_fork(after_in_child=sock.close)
    grace = options.get("grace", GRACE_S)
    child = Child(sock, _loop.Loop(_loop.of_the_import()), grace=grace,
                  threads=bool(options.get("threads")))
    try:
        child.start()
    except Exception as e:
        tell(e)
        sys.exit(1)
    child.serve()
    # Neither a stop hook nor threads that tasks left may keep the process.
    _end_after(max(GRACE_S, grace))
    child.stop()


def run() -> None:
    """Runs @task functions for the worker that started this process, until it
    says exit."""
    if threading.current_thread() is not threading.main_thread():
        raise RuntimeError("stint.run() is for the main thread")
    flush_lines()
    try:
        _serve()
    except KeyboardInterrupt:
        sys.exit(130)
