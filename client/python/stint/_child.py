# SPDX-License-Identifier: MIT
"""Runs tasks as a child process of a worker (worker/PROTOCOL.md).

The main thread runs the tasks, one after the other. A second thread, the
reader, reads the socket: it answers pings, and passes runs and cancellations
on. To cancel a run it sends SIGURG to the main thread. The signal's handler
raises Cancelled, which ends time.sleep and the like, but only while the task's
own code runs: never while a frame is sent, nor after the run. Processes without
a handler ignore SIGURG.

From a concurrent run until the next other one, the main thread turns the event
loop of _concurrent.py instead."""
from __future__ import annotations

import asyncio
import contextlib
import os
import queue
import select
import signal
import socket
import sys
import threading
import time
import traceback
from types import TracebackType
from typing import Any, NoReturn

from . import _json, _run
from ._concurrent import Concurrent
from ._frames import BrokenFrame, Frames, frame
from ._generated import ERROR_BYTES_MAX, JSON_DEPTH_MAX, RESULT_BYTES_MAX
from ._run import Cancelled, Handler, NoRetry, Retry, Run

TEXT_BYTES_MAX = 256 * 1024  # of output: the worker keeps less
NAG_S = 0.1    # repeats the signal: one just before a system call is missed
GRACE_S = 5.0  # for a run whose worker is gone

_HERE = os.path.dirname(os.path.abspath(__file__)) + os.sep


def _say(text: str) -> None:
    try:
        os.write(2, ("stint: %s\n" % text).encode("utf-8", "replace"))
    except OSError:
        pass


def _die(text: str) -> NoReturn:
    """Ends the process at once, from any thread."""
    _flush()
    _say(text)
    os._exit(1)


def _flush() -> None:
    for stream in (sys.stdout, sys.__stdout__, sys.stderr, sys.__stderr__):
        try:
            if stream is not None:
                stream.flush()
        except (OSError, ValueError):
            pass  # the task has closed it


def _clean(text: str, most: int, end: bool = False) -> str:
    """Returns at most so many bytes of the text, without NUL."""
    data = text.replace("\0", "\ufffd").encode("utf-8", "replace")
    data = data[-most:] if end else data[:most]
    return data.decode("utf-8", "ignore")


# ---- How a run ended --------------------------------------------------------


def _own_traceback(tb: TracebackType | None) -> TracebackType | None:
    """Returns the traceback without the frames of this package."""
    frames: list[TracebackType] = []
    while tb is not None:
        code = tb.tb_frame.f_code
        if code in (Child._call.__code__, Child._call_async.__code__):
            frames.clear()
        elif not os.path.abspath(code.co_filename).startswith(_HERE):
            frames.append(tb)
        tb = tb.tb_next
    for one in reversed(frames):
        tb = TracebackType(tb, one.tb_frame, one.tb_lasti, one.tb_lineno)
    return tb


def _error_of(e: BaseException) -> str:
    name = type(e).__name__
    try:
        text = str(e)
    except Exception:
        text = "(its text cannot be made)"
    if isinstance(e, (Retry, NoRetry)):
        return text
    return "%s: %s" % (name, text) if text else name


def _failed(e: BaseException) -> dict[str, Any]:
    out: dict[str, Any] = {"type": "failed",
                           "error": _clean(_error_of(e), ERROR_BYTES_MAX)}
    tb = _own_traceback(e.__traceback__)
    if isinstance(e, Retry):
        out["retry"] = e.after or "now"
    elif isinstance(e, NoRetry):
        out["retry"] = "never"
    cause = e.__cause__ or (None if e.__suppress_context__ else e.__context__)
    meant = isinstance(e, (Retry, NoRetry))  # its place tells nothing
    if cause is not None or (tb is not None and not meant):
        try:
            lines = traceback.format_exception(type(e), e, tb)
        except Exception:  # its str() fails
            lines = traceback.format_tb(tb)
        out["traceback"] = _clean("".join(lines), TEXT_BYTES_MAX, end=True)
    return out


def _exited(e: SystemExit) -> dict[str, Any]:
    """Treats sys.exit like the end of a program."""
    if e.code is None or (isinstance(e.code, int) and e.code == 0):
        return {"type": "done"}
    if isinstance(e.code, int):
        out: dict[str, Any] = {"type": "failed",
                               "error": "exit status %d" % e.code}
        if e.code > 128:  # a signal, as shells write it
            out["signal"] = e.code - 128
        return out
    return {"type": "failed", "error": _clean(str(e.code), ERROR_BYTES_MAX)}


def _done(value: Any) -> dict[str, Any]:
    if value is None:
        return {"type": "done"}
    try:
        text = _json.dumps(value)
    except _json.Unfit as why:
        return {"type": "failed", "error": "TypeError: the result %s" % why}
    size = len(text.encode("utf-8"))
    if size > RESULT_BYTES_MAX:
        return {"type": "failed", "error": "ValueError: the result has %d "
                "bytes of JSON, more than %d" % (size, RESULT_BYTES_MAX)}
    return {"type": "done", "result": value}


def _invoke(run: Run, handler: Handler) -> Any:
    if handler.collects:
        return handler.fn(list(run.runs or [run]))
    if run.runs:
        raise TypeError("the worker collects tasks of %s: it needs "
                        "@task(collect=True)" % run.function)
    return handler.fn(*run.args, **run.vars)


def _answer_each(runs: list[Run], answers: Any) -> None:
    """Takes what a function that collects has returned."""
    if answers is None:
        return
    if not isinstance(answers, (list, tuple)) or len(answers) != len(runs):
        raise TypeError("the function must return None or a list of %d answers"
                        % len(runs))
    for one, answer in zip(runs, answers):
        one.answer(answer)


class Child:
    def __init__(self, fd: int) -> None:
        os.set_inheritable(fd, False)
        self._sock = socket.socket(fileno=fd)
        self._sock.setblocking(True)
        self._pid = os.getpid()
        self._id = self._identity()
        # For self._run, and to send a frame. A finalizer may print meanwhile.
        self._lock = threading.RLock()
        self._runs: queue.SimpleQueue[Run | Concurrent | None] = (
            queue.SimpleQueue())
        self._concurrent: Concurrent | None = None
        self._turning: Concurrent | None = None  # the same, while it turns
        self._many: dict[str, Run] = {}  # concurrent runs, by run_id
        self._run: Run | None = None  # not answered yet
        self._members: dict[str, Run] = {}  # its runs, by run_id
        self._early: dict[str, Any] | None = None  # by its own `answer`
        self._early_many: dict[Run, dict[str, Any]] = {}  # of concurrent runs
        self._frames = Frames()
        self._quits = False  # Ctrl-C was pressed
        # The main thread and its signal handler use these:
        self._open = False  # the task's code runs, and Cancelled may be raised
        self._sending = 0   # frames being sent
        self._loop: asyncio.AbstractEventLoop | None = None
        self._task: asyncio.Task[Any] | None = None

    # ---- Frames out ---------------------------------------------------------

    def _identity(self) -> tuple[int, int]:
        s = os.fstat(self._sock.fileno())
        return s.st_dev, s.st_ino

    def _send(self, data: bytes) -> None:
        """Needs the lock. A task may have closed the socket, and its number may
        belong to another file."""
        try:
            if self._identity() != self._id:
                raise OSError("the task has closed it")
            self._sock.sendall(data)
        except OSError as why:
            _die("the connection to the worker is lost: %s" % why)

    def _send_frame(self, o: dict[str, Any], run: Run | None = None) -> None:
        """Sends a frame; one of a run only while the run goes on."""
        if run is not None:
            o = dict(o, run=run.run_id)
        data = frame(_json.dumps(o, JSON_DEPTH_MAX + 1))
        self._sending += 1 if self._in_main() else 0
        try:
            with self._lock:
                if (run is None or self._run is run
                        or self._many.get(run.run_id) is run
                        or self._members.get(run.run_id) is run):
                    self._send(data)
        finally:
            if self._in_main():
                self._sending -= 1
                self._raise_if_due()

    def _send_of_run(self, run: Run, o: dict[str, Any]) -> None:
        if os.getpid() != self._pid:
            raise RuntimeError("a forked process is not part of the run")
        if o["type"] == "answer":
            value = o["value"]
            o = (_failed if isinstance(value, BaseException) else _done)(value)
            if run is self._run:  # that frame frees the process: it must wait
                self._early = self._early or o
                return
            if self._many.get(run.run_id) is run:
                self._early_many.setdefault(run, o)
                return
        if "text" in o:
            o["text"] = _clean(o["text"], TEXT_BYTES_MAX)
        self._send_frame(o, run)

    def _in_main(self) -> bool:
        return threading.current_thread() is threading.main_thread()

    # ---- Cancelling ---------------------------------------------------------

    def _raise_if_due(self) -> None:
        """Raises Cancelled in the main thread."""
        run = self._run
        if (self._open and self._sending == 0 and run is not None
                and run.cancel_reason is not None):
            self._open = False  # once
            raise Cancelled(run.cancel_reason)

    def _cancel(self, run: Run, reason: str) -> None:
        """Asks the run to end. The reader calls it."""
        with self._lock:
            first, run.cancel_reason = run.cancel_reason is None, reason
            loop, task = self._loop, self._task
        for one in run.runs:
            one.cancel_reason = one.cancel_reason or reason
        run._saved.put(False)
        if first and loop is not None and task is not None:
            with contextlib.suppress(RuntimeError):  # the loop has ended
                loop.call_soon_threadsafe(task.cancel)

    def _is_nagging(self) -> bool:
        """Signals a cancelled run. Returns True if that has to be repeated."""
        run = self._run
        if run is None or run.cancel_reason is None or not self._open:
            return False
        signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGURG)
        return True

    # ---- Frames in ----------------------------------------------------------

    def _read(self) -> None:
        """Reads frames until the worker is gone."""
        try:
            while self._read_some():
                pass
        except BrokenFrame as why:
            _die("the worker sent what is no frame: it %s" % why)
        except (KeyError, TypeError) as why:
            _die("the worker sent a frame that lacks something: %r" % why)
        except OSError as why:
            _die("the connection to the worker is lost: %s" % why)

    def _read_some(self) -> bool:
        poll = select.poll()
        poll.register(self._sock.fileno(), select.POLLIN)
        while not poll.poll(NAG_S * 1000 if self._is_nagging() else None):
            pass
        if self._identity() != self._id:
            raise OSError("the task has closed it")
        data = self._sock.recv(65536)
        if not data:
            self._on_end()
            return False
        for one in self._frames.feed(data):
            self._on_frame(one)
        return True

    def _loop_turn(self) -> Concurrent:
        """Has the main thread turn the loop of concurrent runs."""
        if self._turning is None:
            if self._concurrent is None:
                self._concurrent = Concurrent(self._do_concurrent)
            self._turning = self._concurrent
            self._runs.put(self._turning)
        return self._turning

    def _hand_over(self, run: Run | None) -> None:
        """Has the main thread do a run by itself, or end."""
        if self._turning is not None:
            self._turning.loop.call_soon_threadsafe(self._turning.loop.stop)
            self._turning = None
        self._runs.put(run)

    def _on_frame(self, o: dict[str, Any]) -> None:
        kind = o["type"]
        of_many = self._many.get(o.get("run", ""))
        if kind == "ping" and self._turning is not None:
            self._turning.loop.call_soon_threadsafe(  # not if it is blocked
                self._send_frame, {"type": "pong", "n": o["n"]})
        elif kind == "ping":
            self._send_frame({"type": "pong", "n": o["n"]})
        elif kind == "run" and o.get("concurrent") is True:
            new = self._many[o["run"]] = Run(o, self._send_of_run)
            self._loop_turn().start(new)
        elif kind == "cancel" and of_many is not None:
            self._loop_turn().cancel(of_many, str(o.get("reason", "stopped")))
        elif kind == "run":
            if self._run is not None:
                _die("the worker sent a run while there was one")
            self._run = Run(o, self._send_of_run)
            self._members = {one.run_id: one for one in self._run.runs}
            self._hand_over(self._run)
        elif kind == "cancel":
            run = self._run
            if run is not None and run.run_id == o["run"]:
                self._cancel(run, str(o.get("reason", "stopped")))
            member = self._members.get(o["run"])
            if member is not None:
                member.cancel_reason = str(o.get("reason", "stopped"))
        elif kind == "saved":
            run = of_many or self._run
            if run is not None and run.run_id == o["run"]:
                run._saved.put(True)
        elif kind == "exit":
            self._hand_over(None)

    def _on_end(self) -> None:
        """Ends the run, since the worker is gone."""
        if self._frames.rest:
            _die("the worker is gone in the middle of a frame")
        for one in list(self._many.values()):
            self._loop_turn().cancel(one, "shutdown")
        until = time.monotonic() + GRACE_S
        while self._many:
            if time.monotonic() >= until:
                os._exit(0)
            time.sleep(NAG_S)
        run = self._run
        self._hand_over(None)
        if run is None:
            return
        self._cancel(run, "shutdown")
        while time.monotonic() < until and self._run is run:
            self._is_nagging()
            time.sleep(NAG_S)
        if self._run is run:
            os._exit(0)

    # ---- Running ------------------------------------------------------------

    async def _call_async(self, run: Run, handler: Handler) -> Any:
        with self._lock:
            self._loop = asyncio.get_running_loop()
            self._task = asyncio.current_task()
            late = run.cancel_reason is not None
        if late and self._task is not None and not handler.polls:
            self._task.cancel()
        if handler.polls:
            with self._lock:
                self._task = None
        try:
            return await _invoke(run, handler)
        except asyncio.CancelledError as e:
            if run.cancel_reason is None:
                raise
            raise Cancelled(run.cancel_reason).with_traceback(
                e.__traceback__) from None
        finally:
            with self._lock:
                self._loop = self._task = None

    def _call(self, run: Run, handler: Handler) -> Any:
        if handler.is_async:
            try:
                return asyncio.run(self._call_async(run, handler))
            except asyncio.CancelledError:
                if run.cancel_reason is None:
                    raise
                raise Cancelled(run.cancel_reason) from None  # before it began
        try:
            self._open = not handler.polls
            self._raise_if_due()
            return _invoke(run, handler)
        finally:
            self._open = False

    def _outcome(self, run: Run) -> dict[str, Any]:
        handler = _run.handlers.get(run.function)
        if handler is None:
            return {"type": "failed", "error":
                    "there is no function %s here" % run.function}
        try:
            value = self._call(run, handler)
            if not handler.collects:
                return _done(value)
            _answer_each(run.runs or [run], value)
            return _done(None)
        except BaseException as e:
            return self._raised(run, e)

    def _raised(self, run: Run, e: BaseException) -> dict[str, Any]:
        if isinstance(e, _run.Again):
            return e.frame if run._has_steps else {"type": "failed",
                                                   "error": _run.NO_STEPS}
        if isinstance(e, SystemExit):
            if os.getpid() != self._pid:
                _flush()
                os._exit(e.code if isinstance(e.code, int) else bool(e.code))
            return _exited(e)
        if isinstance(e, KeyboardInterrupt):
            self._quits = True
            return dict(_failed(e), signal=int(signal.SIGINT))
        return _failed(e)

    def _answer(self, run: Run, o: dict[str, Any]) -> None:
        _flush()
        data = frame(_json.dumps(dict(o, run=run.run_id), JSON_DEPTH_MAX + 1))
        with self._lock:
            self._run = None
            self._members, self._early = {}, None
            self._send(data)
        run._saved.put(False)

    def _do(self, run: Run) -> None:
        _run.set_current(run)
        out = self._outcome(run)
        if os.getpid() != self._pid:  # a fork that came back from the task
            _flush()
            os._exit(0 if out["type"] == "done" else 1)
        _run.set_current(None)
        self._answer(run, self._early or out)
        if self._quits:
            raise KeyboardInterrupt

    async def _do_concurrent(self, run: Run) -> None:
        try:
            out = _done(await _invoke(run, _run.handlers[run.function]))
        except (KeyboardInterrupt, GeneratorExit):
            raise  # the process ends
        except asyncio.CancelledError as e:
            out = _failed(e if run.cancel_reason is None else Cancelled(
                run.cancel_reason).with_traceback(e.__traceback__))
        except BaseException as e:
            out = self._raised(run, e)
        if os.getpid() != self._pid:  # a fork that came back from the task
            os._exit(0 if out["type"] == "done" else 1)
        self._end_concurrent(run, out)

    def _end_concurrent(self, run: Run, o: dict[str, Any]) -> None:
        with self._lock:
            self._send_frame(self._early_many.pop(run, o), run)
            del self._many[run.run_id]
        run._saved.put(False)

    def serve(self) -> None:
        """Runs tasks until the worker says exit or is gone."""
        if not self._in_main():
            raise RuntimeError("stint.run() is for the main thread")
        signal.signal(signal.SIGURG, lambda *_: self._raise_if_due())
        version = "python %d.%d.%d" % sys.version_info[:3]
        self._send_frame({"type": "hello", "protocol": 1, "name": version,
                          "functions": list(_run.handlers), "collect": True,
                          "concurrent": [n for n, h in _run.handlers.items()
                                         if h.is_async and not h.collects]})
        threading.Thread(target=self._read, name="stint", daemon=True).start()
        while True:
            run = self._runs.get()
            if run is None:
                break
            if isinstance(run, Concurrent):
                run.loop.run_forever()
            else:
                self._do(run)
        # Threads that tasks left behind must not keep the process.
        threading.Thread(target=_end_late, daemon=True).start()

    def forget(self) -> None:
        """Closes the socket in a process that a task has forked."""
        self._sock.close()


def _end_late() -> None:
    time.sleep(GRACE_S)
    os._exit(0)


def run() -> None:
    """Runs @task functions for the worker that started this process, until it
    says exit."""
    fd = os.environ.pop("STINT_CHILD_FD", None)
    os.environ.pop("STINT_CHILD_SERVE", None)
    if fd is None:
        print("stint: this is started by a Stint worker. It has: %s"
              % (", ".join(_run.handlers) or "no tasks"), file=sys.stderr)
        sys.exit(2)
    for stream in (sys.stdout, sys.stderr):
        if hasattr(stream, "reconfigure"):
            stream.reconfigure(line_buffering=True)
    try:
        child = Child(int(fd))
    except (OSError, ValueError) as why:
        print("stint: STINT_CHILD_FD=%s: %s" % (fd, why), file=sys.stderr)
        sys.exit(2)
    os.register_at_fork(after_in_child=child.forget)
    try:
        child.serve()
    except KeyboardInterrupt:
        sys.exit(130)
