# SPDX-License-Identifier: MIT
"""Does a step whose function is asyncio.to_thread. The runs of a process share
a few threads, which often also bound the connections to a database. So the step
waits in their line, and its timeout does not count while that line moves."""
from __future__ import annotations

import asyncio
import time
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from .journal import Leaves, Loop
from .step_retries import Rules

if TYPE_CHECKING:
    from .workflow import Workflow

_LOOK_S = 0.25  # A shorter wait counts as part of the step.

# When a step has last got one of the threads of each loop.
_moved: weakref.WeakKeyDictionary[Loop, float] = weakref.WeakKeyDictionary()


async def in_thread(flow: Workflow, name: str, rules: Rules,
                    fn: Callable[..., Any], /, *args: Any, **vars: Any) -> Any:
    loop, has_thread = asyncio.get_running_loop(), False
    renewed = time.monotonic()
    timer: asyncio.TimerHandle

    def work() -> Any:
        nonlocal has_thread
        _moved[loop] = time.monotonic()
        has_thread = True
        if flow.run._must_leave:
            raise Leaves
        return fn(*args, **vars)

    def look(is_first: bool = False) -> None:
        nonlocal renewed, timer
        if not has_thread:
            timer = loop.call_later(_LOOK_S, look)
        elif is_first:
            return
        if _moved.get(loop, 0) > renewed:
            renewed = time.monotonic()
            flow.journal.renew(name, rules.detail, rules.timeout_ms)

    timer = loop.call_later(_LOOK_S, look, True)
    try:
        return await asyncio.to_thread(work)
    except asyncio.CancelledError:
        if not has_thread and (waited := time.monotonic() - renewed) > _LOOK_S:
            flow.names.warn_once(
                "a step is cancelled, and has spent %.1f s of its timeout "
                "waiting for a thread. All runs of a process share the few "
                "threads of asyncio.to_thread. Lower --concurrency, or give "
                "the event loop a larger default executor." % waited)
        raise
    finally:
        timer.cancel()
