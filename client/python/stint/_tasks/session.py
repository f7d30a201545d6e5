# SPDX-License-Identifier: MIT
"""A value for each key of a limit (docs/guides/sessions.md)."""
from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any

from .._base.errors import Error
from .._base.ids import GROUP, id_text, is_key, is_limit
from .._base.time import Span, in_seconds
from .._client import aio_calls
from .._client.client import Client
from .._client.default_client import default_client
from .._control.sessions import session_read
from .._runs.run import current_run
from .._worker.sessions import sessions_of
from .._workflows.journal.journal import AWAITING, BLOCKING, finish
from .limit import declare

if TYPE_CHECKING:
    from uuid import UUID


def _or(value: Any, default: Any) -> Any:
    return default if value is None else value


class Session:
    """One JSON value for each key of a limit. `session()` makes it."""

    def __init__(self, name: str, group: str) -> None:
        #: The name of its limit.
        self.name: str = name
        #: The group of its tasks.
        self.group: str = group

    def load(self, default: Any = None) -> Any:
        """Within a task: returns a copy of what the last completed task of its
        key has stored, or else `default`. Each replay and each retry gets the
        same. After `store`, it returns that value."""
        return _or(finish(sessions_of(current_run()).load(BLOCKING, self.name)),
                   default)

    async def aload(self, default: Any = None) -> Any:
        """The same as `load`, for asyncio. Other runs go on meanwhile."""
        return _or(await sessions_of(current_run()).load(AWAITING, self.name),
                   default)

    def store(self, value: Any) -> None:
        """Within a task, but outside its steps: replaces the value of its key,
        if and when the task completes. The value is JSON of up to 1 MiB, and
        None deletes it. This does not wait for Redis, so do not await it."""
        sessions_of(current_run()).store(self.name, value)

    def _read(self, client: Client, key: str | int | UUID) -> Any:
        if not is_key(text := id_text(key)):
            raise Error(f"{key!r:.100} is not the key of a limit", "INVALID")
        return session_read(client._link, self.group, f"{self.name}/{text}")

    def get(self, key: str | int | UUID, default: Any = None) -> Any:
        """In any program: returns the value of a key, or else `default`. It
        uses the default client, and waits for no task."""
        return _or(self._read(default_client(), key), default)

    async def aget(self, key: str | int | UUID, default: Any = None) -> Any:
        """The same as `get`, for asyncio."""
        return _or(await aio_calls.call(
            default_client(), lambda client: self._read(client, key)), default)


def session(name: str, *, ttl: Span | None, group: str = "main") -> Session:
    """Declares the limit `name` with running=1, and a value for each of its
    keys. Queue the tasks in `group`, with the limit NAME/KEY. A value stays for
    `ttl` after its last store, and while its key has unfinished tasks. None
    means for ever."""
    seconds = in_seconds(ttl)
    if not is_limit(name) or "/" in name:
        raise Error("a session has the name of a limit, without a key",
                    "INVALID")
    if ttl is not None and not (type(seconds) in (int, float)
                                and 0.001 <= seconds < math.inf):
        raise Error("ttl must be a span such as 30d, seconds above 0, or None "
                    "for ever", "INVALID")
    if not (isinstance(group, str) and GROUP.fullmatch(group)):
        raise Error("group must be the name of a group", "INVALID")
    declare(name, {"session": seconds or "forever", "group": [group]})
    return Session(name, group)
