# SPDX-License-Identifier: MIT
"""The options of a task, for type checkers and editors. _task.py checks their
values."""
from __future__ import annotations

from datetime import datetime, timedelta
from typing import Literal, TypedDict


class Options(TypedDict, total=False):
    """The options of `stint queue-task`. Durations are seconds or a timedelta.
    As a time, a timedelta means "from now". None means not given."""

    id: str | None
    task_name: str | None
    group: str | None
    group_name: str | None  # the same as group
    start_time: datetime | timedelta | float | str | None
    stop_time: datetime | timedelta | float | str | None
    timeout: float | timedelta | None
    repeats: int | None
    period: float | timedelta | None
    prevent_drift: bool | None
    retry_failed: int | None
    retry_delay: float | timedelta | None
    retry_backoff: float | None
    retry_max_delay: float | timedelta | None
    immediate: bool | None
    priority: int | None
    disabled: bool | None
    result_ttl: float | timedelta | None
    discard_results: bool | None
    cronline: str | None
    timezone: str | None
    max_crashes: int | None
    depends_on: list[str] | tuple[str, ...] | None
    on_dependency: Literal["fail", "run"] | None
    broadcast: bool | None
    sync_output: float | timedelta | None
    durability: int | str | None
    tags: list[str] | tuple[str, ...] | None
    traceparent: str | None
    missed: Literal["one", "all", "none"] | None
    batch: str | None
    after_batch: str | None
    on_failure: Literal["next", "end"] | None
    limits: list[str] | tuple[str, ...] | None
    unique: bool | str | None
    unique_for: float | timedelta | None
    on_duplicate: Literal["keep", "refuse", "replace"] | None
