# SPDX-License-Identifier: MIT
"""Knows what a run has started, so that none of it overlaps the next try of a
task that has failed or was cancelled. A run that completes may leave anything.

- A program gets STINT_RUN in its environment, and the worker ends it.
- An asyncio task is cancelled. Unless it is the run's own work, it may have
  served other runs too, so the process counts as disturbed.
- Nothing can end a thread or a greenlet. Unless it ends by itself, the process
  is replaced when its other runs have ended, and then the run is reported.
- Nobody replaces an application's process, and a library may keep a program
  for the life of that process. So there a program is ended only if the run
  waits for its end, and so is an asyncio task. Other programs are marked as
  "kept", and end only if the application dies during the run.

Python has no hooks for the start of threads and programs, so `install` wraps
the calls that start them. Outside a run the wrappers change nothing."""
from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import os
import subprocess
import sys
import threading
import time
import traceback
import weakref
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from .._base.errors import StepFailed
from . import detours
from . import run as _run
from .run import Run

POLL_S = 0.01
THREADS_HANG = {"type": "retire", "reason":
                "calls that were given up hold all of asyncio's threads"}
_ENV_AT = 10  # the place of env among the arguments of Popen

# Threads that a pool makes belong to no run. Their work does.
_is_submitting = contextvars.ContextVar("stint.submitting", default=False)
_has_told_of_exit = threading.Event()


# The asyncio tasks that runs have started. Later runs may depend on them.
_tasks: weakref.WeakSet[asyncio.Task[Any]] = weakref.WeakSet()

Occupant = tuple[Run, "str | None"]  # with the name of its step
_occupants: weakref.WeakKeyDictionary[object, dict[object, Occupant]] = (
    weakref.WeakKeyDictionary())

# The loops whose tasks are noted.
_loops: weakref.WeakSet[asyncio.AbstractEventLoop] = weakref.WeakSet()


def _note(run: Run | None, started: object) -> None:
    if run is not None and run._is_in_function:
        run._started[weakref.ref(started, run._started.pop)] = (
            run._flow.names.n_begun if run._flow else 0)


def _start(plain: Callable[..., None], thread: threading.Thread) -> None:
    run = None if _is_submitting.get() else _run.owner()
    if run is not None and run._is_in_function:
        setattr(thread, _run.OF_THREAD, run)
        _note(run, thread)
    plain(thread)


def _spawn(greenlet: object) -> None:
    _note(None if _is_submitting.get() else _run.own.get(), greenlet)


def occupants(pool: object) -> list[Occupant]:
    """Returns whose calls the threads of a pool are doing."""
    return list(_occupants[pool].copy().values())


def is_a_pool_stuck() -> bool:
    """Tells whether runs that are over hold all of asyncio's threads. A
    pool of the application may do their work in the background on purpose."""
    pools: list[Any] = [one() for one in _occupants.keyrefs()]
    return any(sum(run._is_over for run, _ in occupants(pool))
               >= pool._max_workers for pool in pools
               if getattr(pool, "_thread_name_prefix", "") == "asyncio")


def replace_threads(pool: Any) -> bool:
    """Gives asyncio's own pool a new set of threads if runs hold all of them.
    The size of any other pool may be a promise, as that of one thread is."""
    size, n = pool._max_workers, len(pool._threads)
    if pool._thread_name_prefix != "asyncio" or len(_occupants[pool]) < n:
        return False
    token = _is_submitting.set(True)
    with pool._shutdown_lock, contextlib.suppress(RuntimeError):
        pool._max_workers = n + size
        while len(pool._threads) < n + size:
            pool._adjust_thread_count()  # raises if the system has no thread
    pool._max_workers = size
    _is_submitting.reset(token)
    return True


def _submit(plain: Callable[..., Any], pool: ThreadPoolExecutor,
            fn: Callable[..., Any], /, *args: Any, **named: Any) -> Any:
    run = _run.owner()
    if run is None:
        return plain(pool, fn, *args, **named)
    flow, busy = run._flow, _occupants.setdefault(pool, {})
    step = flow.step_name() if flow else None
    submitter = step or _run.submitter.get()

    def work() -> Any:
        token, key = _run.own.set(run), object()
        busy[key], of_step = (run, step), _run.submitter.set(submitter)
        try:
            return fn(*args, **named)
        finally:
            del busy[key]
            _run.submitter.reset(of_step)
            _run.own.reset(token)

    # The work may begin before its future is known, and must count by then.
    stand_in = Future[None]()
    _note(run, stand_in)
    token = _is_submitting.set(True)
    try:
        future = plain(pool, work)
        _note(run, future)
    finally:
        _is_submitting.reset(token)
        del stand_in  # which takes it out of run._started
    if flow is not None:
        flow.note_call(pool, future)
    return future


def _is_run_to_its_end() -> bool:
    """Tells if a function of subprocess, such as run, is the caller.
    Other libraries may have wrapped Popen too, so it looks at all callers."""
    return any(at.f_globals is vars(subprocess)
               for at, _ in traceback.walk_stack(sys._getframe()))


def _popen(plain: Callable[..., None], popen: Any, /, *args: Any,
           **named: Any) -> None:
    run = _run.owner()
    if run is not None and run._overlaps and len(args) <= _ENV_AT:
        is_kept = run._is_guest and not _is_run_to_its_end()
        if not (is_kept and named.get("start_new_session")):
            env = named.get("env")
            named["env"] = {
                **(os.environ if env is None else env),
                "STINT_RUN": run.run_id + (" kept" if is_kept else "")}
    plain(popen, *args, **named)


def _wait_for_program(plain: Callable[..., Any], popen: Any, /, *args: Any,
                      **named: Any) -> Any:
    run = _run.own.get()
    if run is None or not run._is_guest or _is_run_to_its_end():
        return plain(popen, *args, **named)
    run._awaited.append(popen)
    try:
        return plain(popen, *args, **named)
    finally:
        run._awaited.remove(popen)


def kill_awaited(run: Run) -> None:
    """Kills the "kept" programs that a guest's run is blocked on."""
    for popen in run._awaited.copy():
        run._knows_cancel = True
        with contextlib.suppress(OSError):  # it may be another user's
            popen.kill()


async def _await_program(plain: Callable[..., Any], program: Any, /,
                         *args: Any, **named: Any) -> Any:
    """Kills the program if the cancel of a guest's run ends the wait for it."""
    try:
        return await plain(program, *args, **named)
    except asyncio.CancelledError:
        run = _run.own.get()
        if run and run._is_guest and run._reason and not run._is_over:
            with contextlib.suppress(ProcessLookupError):
                program.kill()
            while program.returncode is None:  # `wait` needs its pipes closed
                await asyncio.sleep(POLL_S)
        raise


def _tell_of_exit(e: RuntimeError) -> None:
    """Python refuses threads while a hook of atexit closes the worker. That
    counts only once, since other threads may keep the application alive."""
    run = _run.owner()
    if (run is not None and run._is_guest and "interpreter shutdown" in str(e)
            and not _has_told_of_exit.is_set()):
        run._send(run, {"type": "exiting"})
        _has_told_of_exit.set()


def _wrap(kind: type, name: str, wrapper: Callable[..., Any]) -> None:
    plain = getattr(kind, name)

    @functools.wraps(plain)
    def method(*args: Any, **named: Any) -> Any:
        try:
            return wrapper(plain, *args, **named)
        except RuntimeError as e:
            _tell_of_exit(e)
            raise

    setattr(kind, name, method)


@functools.cache  # once
def install() -> None:
    if gevent := sys.modules.get("gevent"):
        gevent.Greenlet.add_spawn_callback(_spawn)
    _wrap(threading.Thread, "start", _start)
    _wrap(ThreadPoolExecutor, "submit", _submit)
    _wrap(subprocess.Popen, "__init__", _popen)
    for name in "wait", "communicate":
        _wrap(subprocess.Popen, name, _wait_for_program)
        _wrap(asyncio.subprocess.Process, name, _await_program)


def watch_tasks(loop: asyncio.AbstractEventLoop) -> Callable[[], None]:
    """Notes the asyncio tasks that runs create. Returns how to undo that."""
    plain: Any = loop.get_task_factory()

    def make(loop: Any, coroutine: Any, **named: Any) -> Any:
        run = _run.own.get()
        kind = (run._flow.task_class(coroutine) if run and run._flow
                else asyncio.Task)
        task = (plain(loop, coroutine, **named) if plain is not None
                else kind(coroutine, loop=loop, **named))
        if run is not None:
            _note(run, task)
            _tasks.add(task)
            if (n_begun := run._started.get(weakref.ref(task))) is not None:
                detours.note_start(task, n_begun)
            detours.follow(task)
            if run._flow is not None:
                run._flow.note_task(task)
        return task

    def undo() -> None:
        _loops.discard(loop)
        if loop.get_task_factory() is make:
            loop.set_task_factory(plain)

    loop.set_task_factory(make)
    _loops.add(loop)
    return undo


def is_watched(loop: asyncio.AbstractEventLoop) -> bool:
    """Tells if the runs know their tasks on this loop. They do not on a loop
    that a `def` has started."""
    return loop in _loops


def has_died(task: asyncio.Task[Any]) -> bool:
    """Tells if the task has failed, and nobody has fetched its exception."""
    return getattr(task, "_log_traceback", False) and isinstance(
        getattr(task, "_exception", None), Exception)


def is_one_broken(run: Run) -> bool:
    """Tells if an asyncio task that may serve the run has died of an exception
    that nobody has fetched. A cancel, a pause or a failed step is no such
    death. Call it on the loop, or while that stands still."""
    own = () if run._overlaps else [one() for one in run._started.copy()]
    return any(has_died(task) and task not in own
               and not isinstance(task._exception, StepFailed)
               for task in list(_tasks))


def _goes_on(started: object, run: Run) -> bool:
    if isinstance(started, threading.Thread):
        # Daemons are mostly the services of libraries. A mere failure is too
        # common to replace the process for them.
        return started.is_alive() and bool(run._reason or not started.daemon)
    if isinstance(started, Future):
        if not run._overlaps:  # else another run may wait for it
            started.cancel()
        return not started.done()
    if isinstance(started, asyncio.Task):
        return not started.done()
    return bool(started)  # A greenlet is true until it ends, and None is gone.


def of(run: Run) -> list[object]:
    """Returns what the run has started and what goes on. If the run has its
    process to itself, work that waits for a thread of a pool is cancelled."""
    return [started for started in (one() for one in run._started.copy())
            if _goes_on(started, run)]


def tasks_of(run: Run) -> list[asyncio.Task[Any]]:
    """Returns the asyncio tasks of the run that go on on this event loop."""
    loop = asyncio.get_running_loop()
    return [one for one in of(run) if isinstance(one, asyncio.Task)
            and one.get_loop() is loop and one is not asyncio.current_task()]


def is_of_gather(callback: object) -> bool:
    name: str = getattr(callback, "__qualname__", "")
    return name.startswith("gather.<locals>")


def is_own_work(run: Run, task: asyncio.Task[Any]) -> bool:
    """Tells if the task is a branch of the run's workflow, or if gather or
    as_completed waits for it. Then it is no service in the background."""
    return run._flow is not None and run._flow.is_branch(task) or any(
        is_of_gather(fn) or getattr(fn, "__qualname__", "").startswith(
            "_AsCompletedIterator.")
        for fn, _ in getattr(task, "_callbacks", None) or ())


async def linger(run: Run, seconds: float) -> bool:
    """Gives the leftovers so many seconds to end by themselves. Returns True if
    something still goes on."""
    until = time.monotonic() + seconds
    while (left := of(run)) and time.monotonic() < until:
        await asyncio.sleep(POLL_S)
    return bool(left)
