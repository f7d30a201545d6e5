# SPDX-License-Identifier: MIT
"""Runs tasks for a worker at the other end of a socket (worker/PROTOCOL.md).

A thread, the reader, reads the frames, and passes runs and cancellations on.
The thread that calls `serve` does the runs that have the process to themselves,
and turns the event loop in between. Runs that overlap are tasks on that loop,
or have a thread each.

Passing a run from one thread to another takes longer than an empty run. So
while there is neither a loop nor a run, the serving thread reads the frames
itself, and the reader does not watch the socket."""
from __future__ import annotations

import _thread
import asyncio
import binascii
import contextlib
import contextvars
import os
import queue
import select
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from functools import cache, partial
from typing import NoReturn

from .._base import check_mode, json as _json
from .._base.generated import JSON_DEPTH_MAX, WARM_MAX
from .._base.own_threads import to_own_thread
from .._client.client import Client
from .._client.declared_schedules import unsynchronized
from .._connection.open import before_import
from .._functions.registry import Handler, handlers, registry
from .._outbox.duty import Duty
from .._outbox.outbox import duties_start
from .._runs import leftovers, outcome, run as _run
from .._runs.outcome import Frame
from .._runs.run import Run
from .._workflows.branches import branch_order
from .._workflows.journal.journal import Box, deliver
from .._workflows.steps.work import is_cancelled
from .._workflows.methods import steps_of
from .._workflows.undo import is_undoing
from .._workflows.warm import MainTask, Warm
from . import cancel, cancel_shield, invoke, output
from .cancel import Gate
from .event_loop import SIGNAL_S, Loop
from .frames import BrokenFrame, Frames, Outlet, decode, frame
from .sessions import FIRST_N
from .threads import Threads

NAG_S = 0.1     # repeats the signal: one just before a system call is missed
GRACE_S = 5.0   # unless the worker names its own
SETTLE_S = 1.0  # for what a failed run has left to end by itself
BRIEF_MS = 1    # An event loop with only one step waits so long for Redis.
_READ_BYTES = 65536
_SAVED = b'{"type":"saved","run":"%s",'  # as the worker writes it
_STEPPED = b'{"type":"stepped","run":"%s","n":%d,'
_FORKED = "a forked process is not part of the run"


def _note_loading() -> None:
    if (run := _run.owner()) is not None:
        run._send(run, {"type": "loading"})


class Lost(Exception):
    """The session cannot go on."""


class _Active:
    """A run that is not answered yet."""

    def __init__(self, run: Run, handler: Handler) -> None:
        self.run, self.handler = run, handler
        self.gate = Gate(run, handler.polls)
        self.early: Frame | None = None  # by its own `answer`
        self.task: object = None  # the loop keeps only a weak reference
        # From its suspension until a warm function goes on: what wakes it, and
        # the frame of its next run.
        self.bell: Box | None = None
        self.next: Frame | None = None


class Session:
    """Subclasses say what the end of the session means for the process."""

    #: The process is an application that has other work, too.
    is_guest = False
    #: Returns the client for the children of workflows. None: the default one.
    client: Callable[[], Client] | None = None

    def __init__(self, sock: socket.socket, loop: Loop, *, threads: bool,
                 grace: float) -> None:
        self._sock, self._loop, self._grace = sock, loop, grace
        self._sock.setblocking(True)
        self._pid = os.getpid()
        self._outlet = Outlet(sock, threads=threads or any(
            one.is_async for one in handlers.values()))
        self._threads = Threads() if threads else None
        self._context = contextvars.copy_context()  # each run gets a copy
        # For the runs, and to send a frame. A finalizer may print meanwhile.
        self._lock = threading.RLock()
        self._active: dict[str, _Active] = {}  # by run_id
        # The suspended functions by group and id, the oldest first.
        self._warm: dict[tuple[str, str], _Active] = {}
        self._away: set[_Active] = set()  # also those that still unwind
        self._members: dict[str, Run] = {}  # of a call that collects
        self._arrived: list[_Active] = []  # async runs for the loop
        self._alone: _Active | None = None  # it has the process to itself
        # For the serving thread. True: look at the loop. False: end.
        self._queue: queue.SimpleQueue[_Active | bool] = queue.SimpleQueue()
        loop.on_open = partial(self._queue.put, True)
        self._duties: list[Duty] = []  # one for each outbox
        self._unsent = b""  # frames that share the next write
        self._flusher: object = None  # the loop that is going to send them
        self._steps_of = partial(steps_of, self)
        self._frames = Frames()
        self._reading = threading.Lock()  # held while the reader runs
        self._receiving = threading.Lock()  # by the thread that takes frames
        self._watch: select.epoll  # what the reader waits for
        # gevent removes epoll. Then only the reader reads, and waits by poll.
        self._has_epoll = hasattr(select, "epoll")
        self._is_watched = True
        self._server = 0  # the ident of the serving thread
        self._poll = select.poll()  # what the serving thread waits for
        self._quits = False  # Ctrl-C was pressed
        self._is_terminating = False  # The worker shuts down.
        self._prepare_hello()
        leftovers.install()
        branch_order.install()
        before_import[:] = [_note_loading]
        cancel_shield.install()
        if not self.is_guest:
            signal.signal(signal.SIGURG, self._raise_if_due)

    def _lost(self, text: str) -> None:
        """Is told that the socket cannot be used any more."""
        raise NotImplementedError

    def _abandon(self) -> None:
        """Is told that runs go on although the worker is gone."""
        raise NotImplementedError

    def _ready(self, worker: str) -> None:
        """Is told that the worker has Redis, and its name."""

    def _declare(self) -> None:
        """Is told to declare the schedules again."""

    # ---- Frames out ---------------------------------------------------------

    def _write(self, data: bytes, *, is_last: bool = False) -> None:
        """Needs the lock. is_last: it ends a run that was alone."""
        data, self._unsent = self._unsent + data, b""
        try:
            if is_last and self._may_read_here():
                self._outlet.check()
                self._set_watched(False)  # first: the answer brings a run
            self._outlet.write(data)
        except OSError as why:
            self._lost("the connection to the worker is lost: %s" % why)

    def _send(self, o: Frame, run: Run | None = None) -> None:
        """Sends a frame; one of a run only while the run goes on."""
        self._send_data(_data_of(o, run), run)

    def _send_data(self, data: bytes, run: Run | None) -> None:
        """A short frame needs no shield, which costs more than the write."""
        try:
            self._lock.acquire()
            if (run is not None and run._is_over or not self._unsent
                    and self._outlet.write_at_once(data)):
                return
        finally:
            try:
                self._lock.release()
            except RuntimeError:  # A cancel has ended the wait for the lock.
                pass
        cancel_shield.enter()
        try:
            with self._lock:
                if run is None or not run._is_over:
                    self._write(data)
        finally:
            cancel_shield.leave()

    def _send_soon(self, data: bytes, run: Run,
                   loop: asyncio.AbstractEventLoop) -> None:
        """Lets a frame share the next write. It is written at the latest
        before the calling task gets its next turn of the event loop."""
        with self._lock:
            if not run._is_over:
                self._unsent += data
        if self._flusher is not loop:
            self._flusher = loop
            loop.call_soon(self._flush, loop)

    def _flush(self, loop: asyncio.AbstractEventLoop, n_turns: int = 0) -> None:
        """Writes the frames that wait, and again in so many turns of the loop.
        """
        self._flusher = None
        if self._unsent:
            self._send_data(b"", None)
        if n_turns:
            self._flusher = loop
            loop.call_soon(self._flush, loop, n_turns - 1)

    def _follow_woken(self) -> None:
        """Runs that have got their answers begin a step in the next turn, and
        may end it in the one after. A write behind them saves a third turn."""
        if len(self._active) > 1:
            self._flush(asyncio.get_running_loop(), 2)

    def tell_step(self, run: Run, text: str,
                  loop: asyncio.AbstractEventLoop | None) -> bool:
        """See Line in _workflows/journal/journal.py."""
        if os.getpid() != self._pid:
            raise RuntimeError(_FORKED)
        if loop and len(self._active) > 1:
            self._send_soon(frame(text), run, loop)
            return True
        self._send_data(frame(text), run)
        return False

    def ask_step(self, run: Run, text: str, n: int,
                 loop: asyncio.AbstractEventLoop | None,
                 is_urgent: bool, is_only: bool) -> Frame | None:
        """See Line in _workflows/journal/. Getting the answer from the reader
        takes longer than an empty step, so this thread reads it if it can."""
        if os.getpid() != self._pid:
            raise RuntimeError(_FORKED)
        if loop and not is_urgent and len(self._active) > 1:
            self._send_soon(frame(text), run, loop)
        elif (is_only and self._has_one_run() if loop
              else self._threads is None and self._is_served_here(run)):
            head = _STEPPED % (run.run_id.encode(), n)
            answer = self._ask_here(run, frame(text), head,
                                    BRIEF_MS if loop else None)
            return decode(answer) if answer else None
        else:
            self._send_data(frame(text), run)
        return None

    def _send_of_run(self, run: Run, o: Frame) -> None:
        if os.getpid() != self._pid:
            raise RuntimeError(_FORKED)
        if o["type"] == "answer":
            o = outcome.answered(o["value"], run, handlers[run.function])
            active = self._active.get(run.run_id)
            if active is not None and active.run is run:
                active.early = active.early or o  # it would free the slot
                return
        if "text" in o:
            o["text"] = outcome.clean(o["text"], outcome.TEXT_BYTES_MAX)
        if run._warm is not None and o["type"] in ("emit", "save", "step"):
            run._warm.send(o, self._send)
        elif o["type"] != "save" or not self._is_served_here(run):
            self._send(o, run)
        elif self._ask_here(run, _data_of(o, run),
                            _SAVED % run.run_id.encode()):
            run._saved.put(True)

    def _has_one_run(self) -> bool:
        """Tells whether the event loop has nobody else to serve."""
        return self._has_epoll and not self.is_guest and len(self._active) == 1

    def _is_served_here(self, run: Run) -> bool:
        return (self._has_epoll and self._threads is None and not run._overlaps
                and threading.get_ident() == self._server)

    def _ask_here(self, run: Run, asked: bytes, head: bytes,
                  within_ms: int | None = None) -> bytes | None:
        """Sends a frame, and takes an answer that begins with `head` without
        waking the reader. Any other frame stays in the socket, for the reader.
        """
        with self._receiving:
            try:
                self._set_watched(False)
                self._send_data(asked, run)
                if run._reason or run._is_over or self._frames.rest:
                    return None
                try:
                    # Linux wakes a thread that waits in recv whenever the
                    # worker reads a frame of ours. It does not do so in poll.
                    if not self._poll.poll(within_ms):
                        return None
                    data = self._sock.recv(1024, socket.MSG_PEEK)
                    size = 4 + int.from_bytes(data[:4], "big")
                    if len(data) < size <= _READ_BYTES:  # as for a replay
                        data = self._sock.recv(size, socket.MSG_PEEK)
                    if len(data) >= size and data.startswith(head, 4):
                        return self._sock.recv(size)[4:]
                except OSError:  # the reader will tell
                    pass
                return None
            finally:
                self._set_watched(True)

    def _answer(self, active: _Active, o: Frame) -> None:
        run = active.run
        output.flush()
        if active.bell is not None:  # It was dropped.
            self._release(active, False)
            self._away.discard(active)
            run._drop_workflow()
            return
        if active.early is not None:
            o = dict(active.early, **({"lingers": True} if "lingers" in o
                                      else {}))
        if run._sessions is not None:
            o = run._sessions.end(o)
        if run._read_last_at is not None and o["type"] == "failed":
            o = dict(o, last=int((time.monotonic() - run._read_last_at) * 1000))
        data = frame(outcome.text_of(o, run))
        with self._lock:
            was_alone = self._alone is active
            for one in (run, *run.runs):
                one._is_over = True
            del self._active[run.run_id]
            if was_alone:
                self._alone, self._members = None, {}
            self._write(data, is_last=was_alone)
        run._hang_up()
        if run._flow is not None and o["type"] in ("done", "again"):
            run._drop_workflow()

    # ---- Warm workflows: see _workflows/warm.py -----------------------------

    def _suspend(self, active: _Active, bell: Box) -> bool:
        run = active.run
        output.flush()
        cancel_shield.enter()
        try:
            with self._lock:
                if (self._is_terminating or run._reason or run._must_leave
                        or active.early):
                    return False
                self._drop_warm((run.group, run.id))
                active.bell, run._is_over = bell, True
                self._warm[run.group, run.id] = self._active.pop(run.run_id)
                self._away.add(active)
                self._write(_data_of({"type": "again", "workflow": True}, run))
                if len(self._warm) > WARM_MAX:
                    self._drop_warm(next(iter(self._warm)))
                return True
        finally:
            cancel_shield.leave()

    def _drop_warm(self, *keys: tuple[str, str]) -> None:
        with self._lock:
            deliver([(one.bell, False) for key in keys
                     if (one := self._warm.pop(key, None)) and one.bell])

    def _resumes(self, o: Frame, new: Run) -> bool:
        """Offers a run to the function that is suspended for its task."""
        with self._lock:
            active = self._warm.pop((new.group, new.id), None)
            if not (active and active.bell and active.run._warm):
                return False
            if fits := (o.get("concurrent") is True
                        and active.run._warm.adopt(new)):
                self._active[new.run_id], active.next = active, o
            deliver([(active.bell, fits)])
            return fits

    def _release(self, active: _Active, goes_on: bool) -> None:
        """Ends a suspension. If the function has been offered a run, and does
        not go on, a replay does that run."""
        run = active.run
        with self._lock:
            if active.bell is None:
                return
            o, active.next = active.next, None
            if goes_on:
                active.bell = None
                self._away.discard(active)
                return
            run._is_over = True
            if self._warm.get((run.group, run.id)) is active:
                del self._warm[run.group, run.id]
            if o is not None:
                self._start(o, Run(o, self._send_of_run, self._steps_of), run)
        run._hang_up()

    def _await_dropped(self) -> None:
        until = time.monotonic() + self._grace / 2
        while self._away and time.monotonic() < until:
            time.sleep(NAG_S / 10)

    def _each_with(self, run_id: str) -> Iterator[_Active]:
        """A replay may take the run over while the caller acts on it."""
        if first := self._active.get(run_id):
            yield first
            if (second := self._active.get(run_id, first)) is not first:
                yield second

    # ---- Cancelling ---------------------------------------------------------

    def _raise_if_due(self, *_: object) -> None:
        """Raises Cancelled in the main thread, but not behind a shield."""
        alone = self._alone
        if (alone and alone.gate.way is cancel.by_signal
                and not cancel_shield.puts_off(alone.gate.catch_up)):
            alone.gate.raise_if_due()

    def _cancel(self, active: _Active, reason: str) -> None:
        for one in (active.run, *active.run.runs):
            one._reason = one._reason or reason
        active.gate.knock()
        active.run._hang_up()
        leftovers.kill_awaited(active.run)

    def _is_nagging(self) -> bool:
        """Signals a cancelled run. Returns True if that has to be repeated."""
        alone = self._alone
        return alone is not None and alone.gate.knock()

    # ---- Frames in ----------------------------------------------------------

    def _read(self) -> None:
        """Reads frames until the worker is gone."""
        try:
            while self._goes_well(self._read_some):
                pass
        finally:
            self._on_end()
            self._reading.release()

    def _goes_well(self, read: Callable[[], bool]) -> bool:
        try:
            return read()
        except Lost as why:
            self._lost(str(why))
        except BrokenFrame as why:
            self._lost("the worker sent an invalid frame: it %s" % why)
        except (KeyError, TypeError) as why:
            self._lost("the worker sent a frame that lacks something: %r" % why)
        except OSError as why:
            self._lost("the connection to the worker is lost: %s" % why)
        return False

    def _may_read_here(self) -> bool:
        return (self._has_epoll and self._threads is None
                and not self._loop.is_open())

    def _set_watched(self, is_watched: bool) -> None:
        if is_watched != self._is_watched:
            self._is_watched = is_watched
            self._watch.modify(self._sock, select.EPOLLIN if is_watched else 0)

    def _is_readable(self, within_s: float | None) -> bool:
        if self._has_epoll:
            return bool(self._watch.poll(within_s, 1))
        return bool(self._poll.poll(within_s and within_s * 1000))

    def _read_some(self) -> bool:
        while not self._is_readable(NAG_S if self._is_nagging() else None):
            pass
        self._outlet.check()
        with self._receiving:
            return self._receive()

    def _read_here(self) -> bool:
        """Reads in the serving thread, until that has something else to do."""
        with self._receiving:
            while self._queue.empty() and not self._loop.is_open():
                if self._poll.poll(SIGNAL_S * 1000) and not self._receive():
                    break
            self._set_watched(True)
        return True

    def _receive(self) -> bool:
        """Returns False at the end of the socket."""
        try:
            data = self._sock.recv(_READ_BYTES, socket.MSG_DONTWAIT)
        except BlockingIOError:  # the other thread has been quicker
            return True
        if not data and self._frames.rest:
            raise Lost("the worker closed the connection in the middle of a "
                       "frame")
        answers = []
        for one in self._frames.feed(data):
            if one["type"] == "stepped":
                answers.append(one)
            elif one["type"] in _FRAMES:
                _FRAMES[one["type"]](self, one)
        self._begin_arrived()
        if answers:
            self._on_stepped(answers)
        return bool(data)

    def _hand_over(self, active: _Active | bool) -> None:
        """Has the serving thread do a run by itself, or end."""
        self._queue.put(active)
        self._loop.wake()

    def _on_ping(self, o: Frame) -> None:
        pong = {"type": "pong", "n": o["n"]}
        self._begin_arrived()
        if any(one.run._overlaps and one.handler.is_async
               for one in list(self._active.values())):
            # Not if it is blocked, even by the runs that have just come.
            self._loop.soon(self._loop.soon, self._send, pong)
        else:
            self._send(pong)

    def _on_run(self, o: Frame) -> None:
        run = Run(o, self._send_of_run, self._steps_of)
        if not (self._warm and self._resumes(o, run)):
            self._start(o, run)

    def _start(self, o: Frame, run: Run, dropped: Run | None = None) -> None:
        """dropped: it has had this run first. The caller is not the reader."""
        if run.function not in handlers:
            self._unrun(run, "there is no function %s here" % run.function)
            return
        if run.runs and not handlers[run.function].collects:
            self._unrun(run, "the worker collects tasks of %s: it needs "
                        "@task(collect=True)" % run.function)
            return
        active = _Active(run, handlers[run.function])
        run._is_guest, run._client = self.is_guest, self.client
        run._overlaps = self.is_guest or o.get("concurrent") is True
        if o.get("concurrent") is not True:
            if self._alone is not None:
                raise Lost("the worker sent a second run before the first "
                           "had ended")
            self._members = {one.run_id: one for one in run.runs}
            self._alone = self._active[run.run_id] = active
            self._hand_over(active)
            return
        self._active[run.run_id] = active
        if dropped is not None:
            run._reason = run._reason or dropped._reason
            run._must_leave |= dropped._must_leave
        if active.handler.keep_warm and run._has_steps and not (
                check_mode.is_on or is_undoing(run)):
            self._loop.watch_timers()
            run._warm = Warm(run, active.handler.keep_warm,
                             partial(self._suspend, active),
                             partial(self._release, active))
        if active.handler.is_async and dropped is not None:
            self._loop.soon(self._begin, [active], context=self._context.copy())
        elif active.handler.is_async:
            self._arrived.append(active)
        elif self._threads is None:
            raise Lost("the worker wants %s to overlap" % run.function)
        else:
            try:
                self._threads.start(partial(self._do_in_thread, active))
            except RuntimeError as why:
                del self._active[run.run_id]
                self._unrun(run, str(why))

    def _on_check(self, o: Frame) -> None:
        task = o["task"]
        handler, answer = handlers[task["function"]], {"type": "done"}
        try:
            if not handler.collects:
                handler.signature.check(task["args"], task["vars"])
        except Exception as e:  # A validator may raise anything.
            answer = outcome.failed(e)
        self._send({**answer, "run": o["run"]})

    def _unrun(self, run: Run, why: str) -> None:
        self._send({"type": "failed", "error": why, "unrun": True}, run)

    def _on_cancel(self, o: Frame) -> None:
        reason = str(o.get("reason", "stopped"))
        for active in self._each_with(o["run"]):
            self._cancel(active, reason)
        if member := self._members.get(o["run"]):
            member._reason = reason

    def _on_leave(self, o: Frame) -> None:
        for active in self._each_with(o["run"]):
            active.run._must_leave = True

    def _on_terminating(self, _: Frame) -> None:
        with self._lock:
            self._is_terminating = True
            self._drop_warm(*self._warm)

    def _on_saved(self, o: Frame) -> None:
        if active := self._active.get(o["run"]):
            active.run._saved.put(True)

    def _on_stepped(self, answers: list[Frame]) -> None:
        awaited = []
        for o in answers:
            active = self._active.get(o["run"])
            if o["n"] >= FIRST_N and active and active.run._sessions:
                active.run._sessions.hear(o)
            flow = active.run._flow if active is not None else None
            if flow is None:
                continue
            if "step" in o:
                flow.journal.note_signal(o["step"])
            box = flow.journal.asked.get(o["n"])
            if isinstance(box, queue.SimpleQueue):
                box.put(o)
            elif box is not None:
                awaited.append((box, o))
        if awaited:
            deliver(awaited, self._follow_woken)

    def _on_end(self) -> None:
        """Ends the runs, since the worker is gone."""
        for active in list(self._active.values()):
            self._cancel(active, "shutdown")
        until = time.monotonic() + self._grace
        while self._active and time.monotonic() < until:
            self._is_nagging()
            time.sleep(NAG_S)
        if self._active:
            self._abandon()
        self._hand_over(False)

    # ---- Running ------------------------------------------------------------

    def _raised(self, active: _Active, e: BaseException) -> Frame:
        if os.getpid() != self._pid and isinstance(e, SystemExit):
            _leave(e.code if isinstance(e.code, int) else bool(e.code))
        if isinstance(e, KeyboardInterrupt) and not self.is_guest:
            self._quits = True
        return outcome.raised(e, active.run, active.handler)

    def _has_left_some(self, active: _Active, out: Frame) -> bool:
        """Tells if the run has left something that has to end."""
        if os.getpid() != self._pid:  # a fork that came back from the task
            _leave(0 if out["type"] == "done" else 1)
        run = active.run
        if active.bell is not None:  # The worker does not wait for it.
            return False
        if (run._reason == "timeout" and active.handler.is_async
                and leftovers.is_one_broken(run)):
            self._send({"type": "retire", "broken": True, "reason":
                        "a run has timed out after an asyncio task has died"})
        elif (run._reason == "timeout" and not self.is_guest
              and leftovers.is_a_pool_stuck()):
            self._send(dict(leftovers.THREADS_HANG))
        return bool((out["type"] == "failed" or run._reason)
                    and leftovers.of(run))

    async def _clear_up(self, active: _Active, out: Frame) -> Frame:
        run, was_cancelled = active.run, bool(active.run._reason)
        grace = active.handler.settings.get("grace", self._grace)
        seconds = min(SETTLE_S, grace / 4)
        if (left := run.time_left()) and not self.is_guest:
            # Both waits end before the timeout, which may disturb the process.
            seconds = min(seconds, left / 4)
        if self.is_guest and run._flow and run._reason == "timeout":
            # An undo may follow. After the grace, the worker logs an overstay.
            seconds = grace + SETTLE_S
        for task in leftovers.tasks_of(run):
            if leftovers.is_own_work(run, task):
                task.cancel()
        lingers = await leftovers.linger(run, seconds)
        if not self.is_guest and (tasks := leftovers.tasks_of(run)):
            self._send({"type": "retire", "broken": True, "reason":
                        "asyncio tasks of a run had to be cancelled"}, run)
            for task in tasks:
                task.cancel()
            lingers = await leftovers.linger(run, seconds)
        if lingers and run._overlaps and not self.is_guest:
            self._tell_when_settled(run)
        if run._reason and not was_cancelled:
            out = dict(out, before_cancel=True)
        return dict(out, lingers=True) if lingers else out

    def _tell_when_settled(self, run: Run) -> None:
        """Spares the run the wait for its neighbours if its work ends first."""
        if run._is_over and not leftovers.of(run):
            self._send({"type": "settled", "run": run.run_id})
        else:
            asyncio.get_running_loop().call_later(
                NAG_S, self._tell_when_settled, run)

    async def _do_async(self, active: _Active) -> Frame:
        try:
            out = await invoke.perform_async(active.gate, active.handler)
        except GeneratorExit:
            raise  # the process ends
        except BaseException as e:
            if (self.is_guest and isinstance(e, asyncio.CancelledError)
                    and is_cancelled()):
                self._send({"type": "retire", "broken": True, "reason":
                            "the application has cancelled a run"})
            out = self._raised(active, e)
        if self._has_left_some(active, out):
            out = await self._clear_up(active, out)
        return out

    def _do(self, active: _Active, way: cancel.Way) -> Frame:
        context = self._context.copy()
        if active.handler.is_async:
            return self._loop.wait(self._do_async(active), context)
        try:
            out = context.run(invoke.perform, active.gate, active.handler,
                              way, self._loop)
        except BaseException as e:
            out = self._raised(active, e)
        active.gate.close()
        if self._has_left_some(active, out):
            out = self._loop.wait(self._clear_up(active, out), context)
        return out

    def _begin_arrived(self) -> None:
        """Waking the loop is slow, so the runs of one read share that."""
        if self._arrived:
            arrived, self._arrived = self._arrived, []
            self._loop.soon(self._begin, arrived, context=self._context.copy())

    def _begin(self, arrived: list[_Active]) -> None:
        async def do(active: _Active) -> None:
            self._answer(active, await self._do_async(active))
            if self._quits:
                raise KeyboardInterrupt

        for one in arrived:  # Each task copies the context.
            if one.run._warm is None:
                one.task = self._loop.open().create_task(do(one))
            else:
                one.task = task = MainTask(do(one))
                task.run = one.run

    def _do_in_thread(self, active: _Active) -> Callable[[], None]:
        if active.run._warm is not None:
            active.run._warm.thread = threading.get_ident()
        return partial(self._answer, active,
                       self._do(active, cancel.in_this_thread()))

    def _do_alone(self, active: _Active) -> None:
        if self.is_guest:  # its other threads have nothing to do with the run
            out = self._do(active, cancel.in_this_thread())
        else:
            _run.set_current(active.run)
            out = self._do(active, cancel.in_the_main_thread())
            _run.set_current(None)
        self._answer(active, out)
        if self._quits:
            raise KeyboardInterrupt

    def _next(self) -> _Active | bool:
        if not self._is_watched:
            self._goes_well(self._read_here)
        if self._loop.is_open() and self._loop.owner and self._queue.empty():
            self._loop.turn(lambda: not self._queue.empty())
        try:
            return self._queue.get(timeout=SIGNAL_S)
        except queue.Empty:
            return True

    def _prepare_hello(self) -> None:
        self._told = len(handlers), registry.names
        self._overlapping = [
            name for name, h in handlers.items()
            if not h.collects and (h.is_async or self._threads is not None)]
        # A guest has told its worker which Redis to serve.
        url = None if self.is_guest else os.environ.get("STINT_URL")
        self._hello = frame(_json.dumps({
            "type": "hello", "protocol": 1,
            "name": "python %d.%d.%d" % sys.version_info[:3],
            "functions": list(handlers), "collect": True, "large": True,
            "concurrent": self._overlapping,
            "threaded": [name for name in self._overlapping
                         if not handlers[name].is_async],
            **({"url": url} if url else {}),
            **({"check": check_mode.schedules, "came_to": True,
                "named_groups": [h.defaults["group_name"]
                                 for h in handlers.values()
                                 if h.defaults.get("group_name")]}
               if check_mode.is_on else {}),
            **({"limits": registry.limits} if registry.limits else {}),
            **({"sessions": True} if any(
                "session" in one for one in registry.limits.values()) else {}),
            "settings": {name: dict(h.reported(), **unsynchronized(h),
                                    source=_checksum(h.origin.file))
                         for name, h in handlers.items()}}))

    def start(self) -> None:
        """Calls the start hooks, and raises what they raise. The process may
        have forked, and the socket's number may have got another socket."""
        self._pid = os.getpid()
        self._outlet.adopt()
        invoke.start(self._loop, self._context)
        self._duties = duties_start(
            lambda what: self._loop.wait(what, self._context.copy()))
        for duty in self._duties:
            self._beside_loop(duty.begin)
        if self._told != (len(handlers), registry.names):
            self._prepare_hello()

    def _beside_loop(self, wait: Callable[[], None]) -> None:
        """Waits for a relay, whose statements may need the loop."""
        if self._loop.is_open():
            self._loop.wait(to_own_thread(wait), self._context)
        else:
            wait()

    def serve(self, n_threads: int = 0) -> None:
        """Runs tasks until the worker says exit or is gone. n_threads: how
        many to start before there is work."""
        undo = []
        registry.is_served = True
        self._server = threading.get_ident()
        try:
            if self._overlapping or self.is_guest:
                undo = output.divert(copies=self.is_guest)
            if self._threads is not None and not all(
                    h.is_async or h.collects for h in handlers.values()):
                self._threads.prepare(n_threads)
            output.flush()
            self._write(self._hello)
            if self._has_epoll:
                self._watch = select.epoll()
                self._watch.register(self._sock, select.EPOLLIN)
            self._poll.register(self._sock, select.POLLIN)
            self._reading.acquire()
            # A threading.Thread would cost each fork 150 KiB of copied pages.
            _thread.start_new_thread(self._read, ())
            while active := self._next():
                if active is not True:
                    self._do_alone(active)
        finally:
            registry.is_served = False
            for restore in undo:
                restore()
            if self._threads is not None:
                self._threads.close()

    def hang_up(self) -> None:
        """Waits until the socket is no longer read."""
        with contextlib.suppress(OSError):
            self._sock.shutdown(socket.SHUT_RDWR)
        with self._reading:
            if self._has_epoll:
                self._watch.close()

    def stop(self) -> None:
        """Drops the warm functions, ends the relays, calls the stop hooks, and
        closes the loop."""
        if self._away:
            with self._lock:
                self._drop_warm(*self._warm)
            self._beside_loop(self._await_dropped)
        for duty in self._duties:
            self._beside_loop(duty.leave)
        invoke.stop(self._loop, self._context)
        self._loop.close()


_FRAMES: dict[str, Callable[[Session, Frame], None]] = {
    "ping": Session._on_ping, "run": Session._on_run,
    "check": Session._on_check,
    "cancel": Session._on_cancel, "saved": Session._on_saved,
    "leave": Session._on_leave, "terminating": Session._on_terminating,
    "ready": lambda session, o: session._ready(o.get("worker", "")),
    "declare": lambda session, _: session._declare(),
    "exit": lambda session, _: session._hand_over(False),
}


def _data_of(o: Frame, run: Run | None) -> bytes:
    if run is not None:
        o = dict(o, run=run.run_id)
    return frame(_json.dumps(o, JSON_DEPTH_MAX + 1))


@cache
def _checksum(path: str | None) -> int:
    """Returns 0 for a file that cannot be read."""
    try:
        with open(path or "", "rb") as file:
            return binascii.crc32(file.read())
    except OSError:
        return 0


def _leave(status: int) -> NoReturn:
    output.flush()
    os._exit(status)
