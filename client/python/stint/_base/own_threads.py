# SPDX-License-Identifier: MIT
"""Threads in which Stint itself waits. The few of asyncio.to_thread may all be
busy with the user's work."""
from __future__ import annotations

import asyncio
import contextvars
import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import lru_cache, partial
from typing import Any, TypeVar

T = TypeVar("T")

_THREADS_MAX = 1024  # A thread starts only if all others are busy.


@lru_cache(maxsize=1)
def _pool(pid: int) -> ThreadPoolExecutor:
    """A fork lacks the threads of its parent."""
    return ThreadPoolExecutor(_THREADS_MAX, f"stint-{pid}")


async def to_own_thread(fn: Callable[..., T], *args: Any) -> T:
    return await asyncio.get_running_loop().run_in_executor(
        _pool(os.getpid()), partial(contextvars.copy_context().run, fn, *args))
