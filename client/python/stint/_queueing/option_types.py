# SPDX-License-Identifier: MIT
# Generated from schema/ by tools/generate. Do not edit.
"""The options of a task, for type checkers and editors. options.py checks their
values."""
from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any, Literal, TypedDict
from uuid import UUID


class Options(TypedDict, total=False):
    """The options of `stint queue-task`. Durations are seconds, a timedelta or
    a string such as "5h". As a time, a timedelta means "from now". None means
    not given."""

    group: str | None
    """The same as `group_name`."""
    id: str | int | UUID | None
    """The id of the task. A second task with the same id in the same group is
    not queued. Default: a new id."""
    task_name: str | None
    """A label for the task, which lists show and searches find. Default: the
    name of the function."""
    group_name: str | None
    """The group whose workers run the task. Default: `main`."""
    start_time: datetime | timedelta | float | str | None
    """The task does not start before this time. Write `now`, `+45s`, `-2h`, an
    RFC 3339 date with its zone, or seconds since the epoch. Default: now."""
    stop_time: datetime | timedelta | float | str | None
    """The task does not start after this time, and becomes EXPIRED instead."""
    timeout: float | timedelta | str | None
    """How many seconds a run may take before its worker ends it. Default: the
    timeout of the function, or 60."""
    repeats: int | None
    """How many successful runs the task has. With 0, it repeats without end.
    Default: 1, or 0 with a cronline."""
    period: float | timedelta | str | None
    """How many seconds pass from the start of one run to the start of the next.
    Default: 60."""
    prevent_drift: bool | None
    """Runs start a whole number of periods after `start_time`, even if an
    earlier run was late."""
    retry_failed: int | None
    """How many times in a row a failed run is tried again. With -1, it is tried
    again without end. Default: 0."""
    retry_delay: float | timedelta | str | None
    """How many seconds pass from the end of a failed run to its first retry.
    Default: the period."""
    retry_backoff: float | None
    """Each further retry waits this many times as long as the one before it.
    Default: 1."""
    retry_max_delay: float | timedelta | str | None
    """The longest delay, in seconds, to which `retry_backoff` lets retries
    grow. Default: 3600."""
    immediate: bool | None
    """The task starts before the other due tasks of the same priority."""
    priority: int | None
    """Due tasks with a higher priority start first. It ranges from -100 to 100.
    Default: 0."""
    disabled: bool | None
    """The task does not start until it is enabled."""
    result_ttl: float | timedelta | str | None
    """How many seconds the task is kept after it has ended, unless it has
    failed: see `failed_ttl`. Default: 86400."""
    discard_results: bool | None
    """Stint keeps no result, error or output of the task, and no history of its
    earlier runs."""
    cronline: str | None
    """The task runs whenever this cron expression matches, instead of once
    every period. See `stint cron --help`."""
    timezone: str | None
    """The time zone of the cronline and of times without an offset, such as
    `Europe/Rome`. Default: UTC."""
    max_crashes: int | None
    """The task becomes FAILED when this many of its runs in a row are lost with
    their worker. With -1, it is always run again. With 1, a run that was cut
    off is never repeated. Default: 3."""
    depends_on: Sequence[str | int | UUID] | None
    """The task waits until the tasks with these ids are COMPLETED. Write
    `GROUP/ID` for a task of another group."""
    on_dependency: Literal["fail", "run"] | None
    """What the task does if a task or batch that it waits for does not
    complete. With `fail` it fails too, and with `run` it runs anyway. Default:
    `fail`."""
    broadcast: bool | None
    """The task runs once on every live worker of its group."""
    sync_output: float | timedelta | str | None
    """The worker publishes the output of a running task every so many seconds.
    With 0, it does so only when the run ends. Default: 0."""
    durability: int | str | None
    """How safely Redis must have stored the task before queueing returns. 1
    means in memory, and on disk within a second if Redis has an append-only
    file. 2 means on disk, 3 also on a replica, and `replicas=N` on N replicas.
    Default: 1."""
    tags: list[str] | tuple[str, ...] | None
    """Up to 16 words by which you can find the task."""
    traceparent: str | None
    """The W3C Trace Context of the code that queues the task. The runs of the
    task join that trace. Default: the caller's trace; on the command line,
    `TRACEPARENT`."""
    missed: Literal["one", "all", "none"] | None
    """How many runs make up for the matches of a cronline that passed while no
    worker was free. Default: `one`."""
    batch: str | None
    """The task becomes a member of the batch with this name."""
    after_batch: str | None
    """The task waits until this batch is closed and all its members have
    ended."""
    on_failure: Literal["end", "next"] | None
    """What a repeating task does when a run has failed and no retries are left.
    With `next` it goes on to its next run, and with `end` it ends. Default:
    `end`, or `next` with a cronline."""
    limits: list[str] | tuple[str, ...] | None
    """The task waits until each of these limits has room for it. A task can
    name up to four; see `stint limit --help`."""
    unique: bool | str | int | UUID | None
    """While the task owns this key, no other task with the same key is queued
    in its group. If you name no key, Stint makes one of the function and its
    arguments."""
    unique_for: float | timedelta | str | None
    """How many seconds the task owns its unique key, whether it has ended or
    not. Default: until the task has ended."""
    on_duplicate: Literal["keep", "refuse", "replace"] | None
    """What happens if another task owns the unique key. `keep` returns the id
    of that task, `refuse` fails, and `replace` gives that task the new
    arguments, options and times. Default: `keep`."""
    caller: str | None
    """The workflow of which the task is a child. The task is stopped with that
    workflow, and is kept for as long as the workflow needs its result."""
    detached: bool | None
    """The task goes on if the workflow that has called it is stopped."""
    context: dict[str, Any] | None
    """Values that travel with the task, such as a tenant, as a JSON object of
    up to 8 KiB. The run gets them beside its arguments."""
    failed_ttl: float | timedelta | str | None
    """How many seconds the task is kept after it has failed. Without this
    option, it is kept for 14 days, or for its `result_ttl` if that is longer.
    Default: 1209600."""
    costs: dict[str, int] | None
    """What the task costs at the rates of its limits, such as the tokens of a
    request. Default: 1 at each limit."""
