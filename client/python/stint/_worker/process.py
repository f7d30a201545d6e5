# SPDX-License-Identifier: MIT
"""Makes this process the child of a worker (worker/PROTOCOL.md)."""
from __future__ import annotations

import contextlib
import importlib
import json
import os
import socket
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import NoReturn

from .._base import check_mode
from .._base.files import PACKAGE
from .._client.declared_schedules import sync_loaded
from .._functions.registry import Handler, check_environment, handlers
from .._runs import hooks, tracing
from . import output, preload
from .event_loop import Loop
from .frames import frame
from .protocol import GRACE_S, Session
from .sigterm import Sigterm


class Child(Session):
    def sigterm(self) -> Sigterm:
        return Sigterm(lambda: self._is_terminating, lambda: self._send(
            {"type": "retire", "reason": "it has got SIGTERM"}))

    def _lost(self, text: str) -> NoReturn:
        """Ends the process at once, from any thread."""
        output.flush()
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
         and not at.filename.startswith(("<frozen", PACKAGE))])
    print("".join(lines.format()), end="", file=sys.stderr)


def flush_lines() -> None:
    """Has each line reach the worker when it is printed."""
    for stream in (sys.stdout, sys.stderr):
        if hasattr(stream, "reconfigure"):
            stream.reconfigure(line_buffering=True)


def _pass_breakpoint(*args: object, **vars: object) -> None:
    """The debugger would find no input here, and fail the run."""
    print("stint: breakpoint() is passed over, because this process has no "
          "terminal. To stop there, run the task in a program of your own: "
          "with stint.testing(): your_task.delay().get()", file=sys.stderr)


def _end_after(seconds: float) -> None:
    def end() -> None:
        time.sleep(seconds)
        os._exit(0)

    threading.Thread(target=end, daemon=True).start()


def _socket() -> socket.socket:
    fd = os.environ.pop("STINT_CHILD_FD", None)
    os.environ.pop("STINT_CHILD_SERVE", None)
    if fd is None:
        print("stint: only a Stint worker can start this program. Its tasks "
              "are: %s" % (", ".join(handlers) or "no tasks"), file=sys.stderr)
        sys.exit(2)
    try:
        os.set_inheritable(int(fd), False)
        return socket.socket(fileno=int(fd))
    except (OSError, ValueError) as why:
        print("stint: STINT_CHILD_FD=%s: %s" % (fd, why), file=sys.stderr)
        sys.exit(2)


def _rehearse() -> None:
    """Serves an empty run. Python fills its caches at the first use of code,
    and forks that did so themselves would each copy those pages."""
    for handler in handlers.values():
        handler.signature  # noqa: B018
    with contextlib.ExitStack() as stack:
        stack.callback(handlers.update, dict(handlers))
        stack.callback(handlers.clear)
        stack.enter_context(hooks.starts.suspended())
        stack.enter_context(hooks.arounds.suspended())
        stack.enter_context(tracing.rehearsal())
        handlers.clear()
        handlers["f"] = Handler(lambda: 1, name="f", polls=False,
                                collects=False, retry_on=None, settings={})
        task = {"function": "f", "id": "a", "args": [], "vars": {}}
        frames = b"".join(frame(json.dumps(o)) for o in (
            {"type": "run", "run": "a@0", "task": task}, {"type": "exit"}))
        for _ in range(10):
            ours, theirs = map(stack.enter_context, socket.socketpair())
            theirs.sendall(frames)
            child = Child(ours, Loop(), threads=False, grace=GRACE_S)
            child.start()
            child.serve()
            child.hang_up()


def _serve(on_terminating: Callable[[], object] | None) -> None:
    sock = _socket()
    options = json.loads(os.environ.pop("STINT_CHILD_OPTIONS", "{}"))
    try:
        check_environment()
        sync_loaded()
    except Exception as e:
        tell(e)
        sys.exit(1)
    if options.get("preload"):
        _rehearse()
    grace = options.get("grace", GRACE_S)
    loop = Loop()
    child = Child(sock, loop, grace=grace,
                  threads=bool(options.get("threads")))
    sigterm = child.sigterm()
    before, in_parent, in_child = sigterm.hooks
    if options.get("preload"):
        sigterm.install()  # Each fork would copy pages for that.
        preload.fork_children(sock, on_terminating)
        loop.owner = threading.current_thread()  # gevent has made it anew
    elif any(handler.is_async for handler in handlers.values()):
        loop.open()  # only this thread finds a loop that the import has used
    os.register_at_fork(after_in_child=sock.close)
    os.register_at_fork(before=before, after_in_parent=in_parent,
                        after_in_child=in_child)
    try:
        child.start()
    except Exception as e:
        tell(e)
        sys.exit(1)
    sigterm.install()
    with contextlib.ExitStack() as stack:
        if check_mode.is_on:  # Its replays are no runs.
            stack.enter_context(hooks.arounds.suspended())
            stack.enter_context(tracing.rehearsal())
        child.serve(options.get("threads") or 0)
    # Neither a stop hook nor threads that tasks left may keep the process.
    _end_after(max(GRACE_S, grace))
    child.stop()


def run(*, on_terminating: Callable[[], object] | None = None) -> None:
    """Runs the @task functions for the worker that has started this process,
    until the worker tells it to exit. Call it in a program that is the `child`
    of a worker's configuration.

    With `preload`, the process that has loaded the tasks calls `on_terminating`
    when the worker begins to shut down. Runs may still go on then."""
    if threading.current_thread() is not threading.main_thread():
        raise RuntimeError("call stint.run() in the main thread")
    flush_lines()
    if sys.breakpointhook is sys.__breakpointhook__ and \
            not os.environ.get("PYTHONBREAKPOINT"):
        sys.breakpointhook = _pass_breakpoint
    try:
        _serve(on_terminating)
    except KeyboardInterrupt:
        sys.exit(130)
