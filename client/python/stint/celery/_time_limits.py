# SPDX-License-Identifier: MIT
"""Raises the exceptions of Celery's time limits in the main thread. A signal
carries them, so that they also end a call that blocks."""
from __future__ import annotations

import contextlib
import signal
import threading
import time
from collections.abc import Callable, Iterator

from celery.exceptions import SoftTimeLimitExceeded


class HardLimit(BaseException):
    """Neither `except Exception` nor Celery's tracer catches it."""


def _watch(limits: list[tuple[float, BaseException]], due: list[BaseException],
           ended: threading.Event, thread: int) -> None:
    for at, error in limits:
        if ended.wait(min(at - time.monotonic(), threading.TIMEOUT_MAX)):
            return
        due.append(error)
        signal.pthread_kill(thread, signal.SIGUSR1)


@contextlib.contextmanager
def enforced(soft: float | None, hard: float | None,
             on_hard: Callable[[BaseException], None]) -> Iterator[None]:
    """Does nothing on other threads, like Celery's pool of threads. Uses
    SIGUSR1 as Celery does, because tasks may use SIGALRM themselves. It calls
    `on_hard` before it raises HardLimit."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    now, ended = time.monotonic(), threading.Event()
    limits = sorted(((now + seconds, error) for seconds, error in (
        (soft, SoftTimeLimitExceeded()), (hard, HardLimit())) if seconds),
        key=lambda limit: limit[0])
    due: list[BaseException] = []

    def raise_due(*_: object) -> None:
        if due and not ended.is_set():
            error = due.pop()
            if isinstance(error, HardLimit):
                on_hard(error)
            raise error

    signal.signal(signal.SIGUSR1, raise_due)
    watcher = threading.Thread(target=_watch, daemon=True,
                               args=(limits, due, ended, threading.get_ident()))
    try:
        watcher.start()
        yield
    finally:
        ended.set()
        if watcher.is_alive():
            watcher.join()
