# SPDX-License-Identifier: MIT
"""Interrupts a cancelled run: once, and only while its gate is open. The gate
closes when the function ends, so that hooks clean up undisturbed.

How a run is interrupted depends on where it runs:
- The main thread gets SIGURG. Its handler raises Cancelled, which ends
  time.sleep and the like. Processes without a handler ignore SIGURG.
- Another thread gets Cancelled at its next line of Python. A call that blocks
  does not end.
- An asyncio task is cancelled.
- If gevent has made greenlets of the threads, the run gets Cancelled where it
  waits.
Within logging and our output, a thread gets Cancelled later
(cancel_shield.py)."""
from __future__ import annotations

import asyncio
import signal
import sys
import threading
import weakref
from collections.abc import Callable

from .._runs.run import Cancelled, Run
from .cancel_shield import Shield

# Interrupts the run. The gate's lock is held.
Way = Callable[["Gate"], None] | None


class Gate:
    def __init__(self, run: Run, polls: bool) -> None:
        self.run = run
        self.way: Way = None  # None: it is closed
        self.is_spent = polls
        self._thread = 0  # It has opened the gate.
        self._lock = threading.RLock()

    def is_due(self) -> bool:
        return (self.way is not None and not self.is_spent
                and self.run._reason is not None)

    def spend(self) -> None:
        """Is told that the run is interrupted now."""
        self.run._interrupted, self.is_spent = self._thread, True

    def open(self, way: Way) -> None:
        """Raises Cancelled if the run is cancelled already."""
        with self._lock:
            self._thread, self.way = threading.get_ident(), way
            self.raise_if_due()

    def close(self) -> Way:
        """Returns how it was open."""
        if self.way is None:
            return None
        with self._lock:
            way, self.way = self.way, None
        return way

    def raise_if_due(self) -> None:
        if self.is_due():
            self.spend()
            raise Cancelled(str(self.run._reason))

    def catch_up(self) -> None:
        """Raises Cancelled in the run's own thread, unless a knock has."""
        with self._lock:
            self.raise_if_due()

    def knock(self) -> bool:
        """Interrupts the run if that is due. Any thread may call it. Returns
        True if it has tried."""
        with self._lock:
            way = self.way if self.is_due() else None
            if way is not None:
                way(self)
        return way is not None

    def own_error(self, e: asyncio.CancelledError) -> BaseException:
        """Returns Cancelled in place of asyncio's error, if we caused that."""
        reason = self.run._reason
        return e if reason is None else Cancelled(reason).with_traceback(
            e.__traceback__)


def by_signal(_: Gate) -> None:
    """The handler of SIGURG has to call `raise_if_due`."""
    signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGURG)


def _threads_are_greenlets() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and monkey.is_module_patched("threading")


def _in_this_greenlet() -> Way:
    gevent = sys.modules["gevent"]
    greenlet, loop = gevent.getcurrent(), gevent.get_hub().loop

    def throw(gate: Gate) -> None:
        if gate.way is interrupt and gate.is_due():
            gate.spend()
            greenlet.throw(Cancelled(str(gate.run._reason)))

    def interrupt(gate: Gate) -> None:
        loop.run_callback(throw, gate)

    return interrupt


def in_the_main_thread() -> Way:
    if _threads_are_greenlets():
        return _in_this_greenlet()
    Shield()
    return by_signal


def in_this_thread() -> Way:
    if _threads_are_greenlets():
        return _in_this_greenlet()
    ident, shield = threading.get_ident(), Shield()

    def interrupt(gate: Gate) -> None:
        import ctypes  # few processes need it

        def init(e: Cancelled, *_: object) -> None:
            Cancelled.__init__(e, str(gate.run._reason))

        # Python takes only a class, and calls it without arguments.
        kind = type("Cancelled", (Cancelled,),
                    {"__init__": init, "__module__": Cancelled.__module__})
        shield.put_off = gate.catch_up  # which waits until this knock is over
        if not shield.depth:
            gate.spend()
            ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(ident),
                                                       ctypes.py_object(kind))

    return interrupt


def in_this_task(run: Run) -> Way:
    loop, task = asyncio.get_running_loop(), asyncio.current_task()
    run._main = None if task is None else weakref.ref(task)

    # If this named `interrupt`, only a collection would free the run.
    def cancel(gate: Gate, way: Way) -> None:
        if gate.way is way and gate.is_due() and task is not None:
            gate.spend()
            task.cancel()

    def interrupt(gate: Gate) -> None:
        loop.call_soon_threadsafe(cancel, gate, gate.way)

    return interrupt
