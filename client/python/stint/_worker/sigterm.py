# SPDX-License-Identifier: MIT
"""Lets runs finish after a SIGTERM to all processes of a worker.

The process cannot see who else has got the signal. So it takes no more runs,
and waits a second for the worker to say that it shuts down. Otherwise the
signal was meant for this process alone, and ends it."""
from __future__ import annotations

import _signal  # type: ignore[import-not-found]
import _thread
import os
import signal
import threading
import time
from collections.abc import Callable

from .._functions.registry import registry

# The wait has many short steps, so that the reader of frames gets its turn even
# after a call that has kept the GIL for long.
STEPS, STEP_S = 20, 0.05


class Sigterm:
    def __init__(self, is_terminating: Callable[[], bool],
                 retire: Callable[[], None]) -> None:
        self._is_terminating, self._retire = is_terminating, retire
        self._is_waiting = self._is_fatal = False
        self._forking = threading.local()
        #: For os.register_at_fork, in the process that serves.
        self.hooks = self._block, self._unblock, self._uninstall

    def install(self) -> None:
        """Leaves a handler of the application in its place."""
        # The enums of `signal` would cost each fork of --preload 100 KiB.
        if _signal.getsignal(_signal.SIGTERM) == _signal.SIG_DFL:
            signal.signal(signal.SIGTERM, self._hear)
            signal.siginterrupt(signal.SIGTERM, False)

    def _hear(self, *_: object) -> None:
        if self._is_fatal or not (registry.is_served or self._is_terminating()):
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            signal.raise_signal(signal.SIGTERM)
        elif not self._is_waiting:
            self._is_waiting = True
            _thread.start_new_thread(self._wait, ())

    def _wait(self) -> None:
        for step in range(STEPS):
            time.sleep(STEP_S)
            if self._is_terminating():
                return
            if step == 0:
                self._retire()
        self._is_fatal = True
        os.kill(os.getpid(), signal.SIGTERM)

    # multiprocessing ends its forks by SIGTERM, perhaps as soon as they exist.
    # So the signal is blocked until a fork has got rid of our handler.

    def _block(self) -> None:
        self._forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK,
                                                    [signal.SIGTERM])

    def _unblock(self) -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, self._forking.mask)

    def _uninstall(self) -> None:
        if signal.getsignal(signal.SIGTERM) == self._hear:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
        self._unblock()
