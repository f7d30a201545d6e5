# SPDX-License-Identifier: MIT
"""Lets asyncio.as_completed start the coroutines of a run in the order of their
list. By itself it takes the order of a set, so a replay could give one branch
the stored steps of another."""
from __future__ import annotations

import asyncio
import functools
import sys
from collections.abc import Iterable
from types import ModuleType
from typing import Any

from ..._runs.run import own


@functools.cache  # once
def install() -> None:
    plain = asyncio.as_completed

    @functools.wraps(plain)
    def as_completed(fs: Any, **named: Any) -> Any:
        if (own.get() and asyncio._get_running_loop()
                and isinstance(fs, Iterable)
                and not (asyncio.isfuture(fs) or asyncio.iscoroutine(fs))):
            fs = map(asyncio.ensure_future, dict.fromkeys(fs))
        return plain(fs, **named)

    for module in list(sys.modules.values()):  # Any may have imported it.
        if issubclass(type(module), ModuleType):
            # `vars` would load a lazy module.
            names = object.__getattribute__(module, "__dict__")
            names.update((name, as_completed)
                         for name, one in names.copy().items() if one is plain)
