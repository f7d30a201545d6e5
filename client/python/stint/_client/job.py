# SPDX-License-Identifier: MIT
"""What `delay` returns."""
from __future__ import annotations

import functools
import logging
import time
from collections.abc import AsyncIterator, Iterator
from typing import TYPE_CHECKING, Any, Generic, NamedTuple, TypeVar, cast

from .._base.errors import Error, NotFound, WaitTimeout
from .._base.ids import id_text
from .._base.json import Unfit
from .._base.time import Span, in_seconds
from .._connection import aio_fiber, testing_switch
from .._control.status import completed_read, result_of
from .._control.wait import PAUSE_S, Watch
from .._functions.registry import Handler, handlers
from .._runs import run as _run
from . import aio_calls
from .client import Client
from .default_client import default_client

if TYPE_CHECKING:
    from uuid import UUID

R = TypeVar("R", covariant=True)
YOUNG_S = 0.01  # a task that was queued so recently has hardly ended
RECEIPT_S = 3600  # for which Redis keeps the receipt of a row at least


@functools.cache  # once for each function
def _warn_of_waiting(function: str) -> None:
    logging.getLogger("stint").warning(
        "%s waits for another task with get(), and occupies a worker "
        "meanwhile. If all workers do that, the other task never starts. Use "
        "current_run().call() instead.", function)


class Habit:
    """What the program did with the latest job of a function."""

    is_awaited = False  # at once after `delay`


class Origin(NamedTuple):
    """How `delay` has queued a task."""

    function: str
    at: float  # by time.monotonic()
    habit: Habit
    is_new: bool  # no earlier task has had its id
    watch: Watch | None  # that Redis has noted with the task


class Job(Generic[R]):
    """A queued task. Job(id) finds it again, in any process."""

    _origin: Origin | None = None  # until the first `get`
    _handler: Handler | None = None  # of the function that has queued it
    # Of `delay_in`: the receipt of its row, and when it was inserted.
    _row: tuple[str, float] | None = None

    def __init__(self, id: str | int | UUID, *, group: str | None = None,
                 client: Client | None = None) -> None:
        self.id: str = id_text(id)
        self.group = group
        self._client = default_client() if client is None else client

    @classmethod
    def _of_row(cls, id: str, group: str, token: str) -> Job[Any]:
        job: Job[Any] = cls.__new__(cls)
        job.id, job.group = id, group
        job._row = "%s@%s" % (id, token), time.monotonic()
        return job

    @functools.cached_property
    def _client(self) -> Client:
        """The job of a row makes no client until it needs one."""
        return default_client()

    def __repr__(self) -> str:
        return "Job(%r, group=%r)" % (self.id, self.group)

    def _status(self, client: Client) -> dict[str, Any]:
        return client.task_status(self.id, group=self.group, output=True)

    def _await_young(self, client: Client, origin: Origin,
                     until: float) -> dict[str, Any] | None:
        """Sleeps without a look at the task. Returns what `_get` needs of its
        status if the wake-up has that."""
        link, origin.habit.is_awaited = client._link, True
        # `aget` has another link than the `delay` that made the watch.
        noted = origin.watch if client is self._client else None
        watch = noted or Watch(link)
        if not watch.may_block() or self.group is None:
            return None
        told = watch.sleep(link.route(self.group, self.id), [self.id], until,
                           is_known=noted is not None)
        return (completed_read(origin.function, *told)
                if told and origin.is_new else None)

    def _await_row(self, client: Client, receipt: str, inserted: float,
                   timeout: float | None) -> float | None:
        """Waits until the relay has sent the row. Returns the rest of the
        timeout."""
        link, group, pause_s = client._link, str(self.group), 0.005
        until = float("inf") if timeout is None else time.monotonic() + timeout
        if testing_switch.active:
            testing_switch.active._relay()
        while True:
            with link.deadline.call():
                link.refresh(group)
                found = link.look(group, [self.id, receipt])
            now = time.monotonic()
            if receipt in found and self.id not in found:
                with link.deadline.call():
                    owner = link.call("absorber", link.route(group, self.id),
                                      self.id)[1]
                if not owner:
                    raise NotFound("there is no task %s, although its row was "
                                   "sent. It has been deleted" % self.id)
                self.id = owner  # It has the unique key, and does the work.
            if receipt in found or now - inserted > RECEIPT_S and found:
                self._row = None
                return None if timeout is None else max(0, until - now)
            if now >= until or testing_switch.active:
                raise WaitTimeout(
                    "task %s has not come from the outbox: its transaction has "
                    "not committed, no worker relays it, or its row has an "
                    "error" % self.id, [self.id])
            link.deadline.sleep(min(pause_s, until - now))
            pause_s = min(pause_s * 1.5, PAUSE_S)

    def _get(self, client: Client, timeout: float | None) -> R:
        run = _run._running()
        if run is not None and not run._is_over:
            _warn_of_waiting(run.function)
        if row := self._row:
            timeout = self._await_row(client, *row, timeout)
        task, now = None, time.monotonic()
        origin = vars(self).pop("_origin", None)  # only one thread gets it
        if origin and now - origin.at < YOUNG_S and \
                (timeout is None or timeout > 0):
            task = self._await_young(client, origin,
                                     now + (timeout or float("inf")))
            if timeout is not None:
                timeout = max(0, timeout - (time.monotonic() - now))
        task = task or client._finished(self.id, self.group, timeout)
        result = result_of(client._link, self.id, task)
        handler = self._handler
        if handler is None or handler.name != task["function"]:
            handler = handlers.get(task["function"])
        try:
            return cast(R, handler.signature.result.decode(result) if handler
                        else result)
        except Unfit as why:
            raise Error("task %s: the result %s" % (self.id, why),
                        "INVALID") from None

    def _follow(self, client: Client, after: int | str | None,
                timeout: float | None) -> Iterator[dict[str, Any]]:
        if row := self._row:
            timeout = self._await_row(client, *row, timeout)
        yield from client.follow(self.id, after=after, timeout=timeout,
                                 group=self.group)

    def status(self) -> dict[str, Any]:
        """Returns what `stint task-status --json --output` prints."""
        return self._status(self._client)

    def get(self, timeout: Span | None = None) -> R:
        """Waits until the task has ended, and returns its result. Raises
        TaskFailed unless it is COMPLETED, and NotFound if it is gone. After
        `timeout` seconds it raises WaitTimeout, and the task goes on. After
        `delay_in`, it first waits until the task is queued."""
        return self._get(self._client, in_seconds(timeout))

    def follow(self, *, after: int | str | None = None,
               timeout: Span | None = None) -> Iterator[dict[str, Any]]:
        """Yields the entries of the task's stream, once and in order, until the
        task has ended. Then it raises TaskFailed unless the task is COMPLETED.
        Each entry has an `id`, and one of these:

        - `value`: what `run.emit` has added.
        - `restart`: work runs again, as in a retry, so its values are void.
          They are those of `step`, or else all with an id above `keep`.
        - `missed`: so many values were dropped here.

        To go on after an entry, pass its id as `after`. After `timeout` seconds
        it raises WaitTimeout, and the task goes on."""
        return self._follow(self._client, after, in_seconds(timeout))

    def stop(self) -> str:
        """Stops the task. Returns "STOPPED", or "STOPPING" if it has yet to
        end."""
        return self._client.stop_task(self.id, group=self.group)

    async def astatus(self) -> dict[str, Any]:
        """The same as `status`, for asyncio."""
        return await aio_calls.call(self._client, self._status)

    async def aget(self, timeout: Span | None = None) -> R:
        """The same as `get`, for asyncio."""
        began, seconds = time.monotonic(), in_seconds(timeout)
        async with aio_fiber.room():
            left = seconds and max(0, began + seconds - time.monotonic())
            return await aio_calls.call(self._client,
                                        lambda c: self._get(c, left))

    async def afollow(self, *, after: int | str | None = None,
                      timeout: Span | None = None
                      ) -> AsyncIterator[dict[str, Any]]:
        """The same as `follow`, for `async for`."""
        client = self._client
        entries = await aio_calls.call(
            client, lambda c: self._follow(c, after, in_seconds(timeout)))
        while entry := await aio_calls.call(client,
                                            lambda _: next(entries, None)):
            yield entry
