# SPDX-License-Identifier: MIT
"""Raises the exceptions of Celery's time limits in the main thread. A signal
carries them, so that they also end a call that blocks."""
from __future__ import annotations

import contextlib
import signal
import threading
import time
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any

from celery.exceptions import SoftTimeLimitExceeded

AGAIN_S = 0.1  # for which a task may clean up after its hard limit


class HardLimit(BaseException):
    """Neither `except Exception` nor Celery's tracer catches it."""


def limit_of(task: Any, name: str) -> float | None:
    """Returns the time_limit or the soft_time_limit of a task. Older releases
    of Celery do not copy the application's default into the task."""
    limit: float | str | None = (getattr(task, name)
                                 or task.app.conf["task_" + name])
    if isinstance(limit, str):  # from an ini file or the environment
        return float(limit or 0) or None
    return limit


def _watch(limits: list[tuple[float, BaseException]], due: list[BaseException],
           ended: threading.Event, thread: int) -> None:
    for at, error in limits:
        if ended.wait(min(at - time.monotonic(), threading.TIMEOUT_MAX)):
            return
        due.append(error)
        signal.pthread_kill(thread, signal.SIGUSR1)
        while isinstance(error, HardLimit) and not ended.wait(AGAIN_S):
            signal.pthread_kill(thread, signal.SIGUSR1)


@contextlib.contextmanager
def enforced(soft: float | None, hard: float | None,
             on_hard: Callable[[BaseException], None],
             is_in_task: Callable[[FrameType | None], bool],
             on_ignored: Callable[[], None]) -> Iterator[None]:
    """Does nothing on other threads, like Celery's pool of threads. Uses
    SIGUSR1 as Celery does, because tasks may use SIGALRM themselves. It calls
    `on_hard` before it raises HardLimit. If `is_in_task` still holds for the
    current frame a moment later, it calls `on_ignored`, once."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    now, ended = time.monotonic(), threading.Event()
    limits = sorted(((now + seconds, error) for seconds, error in (
        (soft, SoftTimeLimitExceeded()), (hard, HardLimit())) if seconds),
        key=lambda limit: limit[0])
    due: list[BaseException] = []
    is_over = False

    def raise_due(_: int, frame: FrameType | None) -> None:
        nonlocal is_over
        if ended.is_set():
            return
        if due:
            error = due.pop()
            if isinstance(error, HardLimit):
                is_over = True
                on_hard(error)
            raise error
        if is_over and is_in_task(frame):
            ended.set()
            on_ignored()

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
