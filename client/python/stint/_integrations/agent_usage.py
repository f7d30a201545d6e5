# SPDX-License-Identifier: MIT
"""Counts what a tool adds to the usage of its agent, as it does with
`other.run(usage=ctx.usage)`. A replay skips the tool, and adds that instead."""
from __future__ import annotations

import copy
from typing import Any

from pydantic_ai import durable_exec, usage


class Share(usage.RunUsage):  # type: ignore[misc]
    """The usage as one call of a tool sees it. It reads and writes the whole.
    The whole alone would not tell apart tools that run at the same time."""

    __slots__ = "_added", "_whole"

    def __init__(self, whole: Any) -> None:
        object.__setattr__(self, "__dict__", vars(whole))
        object.__setattr__(self, "_whole", whole)
        object.__setattr__(self, "_added", usage.RunUsage())

    def __setattr__(self, name: str, value: Any) -> None:
        before = copy.copy(self._whole)
        setattr(self._whole, name, value)
        self._added.incr(self._whole - before)

    def incr(self, incr_usage: Any) -> None:
        self._whole.incr(incr_usage)
        self._added.incr(incr_usage)

    def __eq__(self, other: object) -> bool:
        return bool(self._whole == other)

    def __repr__(self) -> str:
        return repr(self._whole)

    def __copy__(self) -> Any:
        return copy.copy(self._whole)

    def __reduce_ex__(self, protocol: Any) -> Any:
        return copy.copy, (self._whole,)

    def stored(self) -> Any:
        """Returns what the tool has added, as JSON. None stands for nothing."""
        if not (self._added.has_values() or self._added.unmeasured_requests):
            return None
        return durable_exec.JSON_CODEC.dump(usage.RunUsage, self._added)

    def restore(self, stored: Any) -> None:
        """Adds what earlier runs of the task have stored, but only once."""
        if stored and not self.stored():
            self.incr(durable_exec.JSON_CODEC.load(usage.RunUsage, stored))
