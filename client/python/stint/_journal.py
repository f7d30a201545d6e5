# SPDX-License-Identifier: MIT
"""The stored steps of a workflow as one run sees them, and the frames that read
and change them (worker/PROTOCOL.md, Workflows).

The code of workflows exists once, as coroutines. In a `def` function they get
the manner BLOCKING, whose waits block the thread, so that they never suspend.
"""
from __future__ import annotations

import asyncio
import contextlib
import itertools
import queue
import time
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from json.encoder import encode_basestring
from typing import TYPE_CHECKING, Any, TypeVar

from . import aio
from ._default import default_client
from ._errors import Error
from ._run import Cancelled

if TYPE_CHECKING:
    from ._client import Client
    from ._run import Run

T = TypeVar("T")
Step = dict[str, Any]
Put = Callable[[Any], None]  # any thread may call it, also twice
Box = tuple[Put, Callable[[], Awaitable[Any]]]


def _client_of(run: Run) -> Client:
    return (run._client or default_client)()


class Manner:
    """How a step waits: by blocking its thread."""

    is_async = False

    def box(self) -> Box:
        """Returns a function that puts a value, and one that waits for it."""
        values: queue.SimpleQueue[Any] = queue.SimpleQueue()

        async def get() -> Any:
            return values.get()

        return values.put, get

    async def with_client(self, run: Run, fn: Callable[[Client], T]) -> T:
        return fn(_client_of(run))

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)


class _Awaiting(Manner):
    """How a step waits in asyncio."""

    is_async = True

    def box(self) -> Box:
        loop = asyncio.get_running_loop()
        future = loop.create_future()

        def settle(value: Any) -> None:
            if not future.done():
                future.set_result(value)

        def put(value: Any) -> None:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(settle, value)

        return put, lambda: future

    async def with_client(self, run: Run, fn: Callable[[Client], T]) -> T:
        return await aio.call(_client_of(run), fn)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)


BLOCKING, AWAITING = Manner(), _Awaiting()


def finish(work: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that has the manner BLOCKING."""
    try:
        work.send(None)
    except StopIteration as end:
        value: T = end.value
        return value
    raise RuntimeError("a blocking step has suspended")


class Trouble(Exception):
    """A step cannot go on, for a reason that is not its function's. The run
    fails with `error`. The workflow must not catch that: it would undo work
    because of something that a later run does not see."""

    def __init__(self, error: Exception, *, is_final: bool = True) -> None:
        super().__init__(error)
        self.error, self.is_final = error, is_final


class Journal:
    def __init__(self, run: Run) -> None:
        self._run = run
        #: The steps that earlier runs have stored, by their names.
        self.steps: dict[str, Step] = {}
        self.is_loaded = not run.task.get("workflow", {}).get("steps")
        #: The word by which children name this workflow.
        self.caller = ""
        #: The index of each FAILED step, by its name.
        self.failed: dict[str, int] = {}
        #: For each step under way, 1 + the highest index of the failures that
        #: the function had seen when the step began. A requeue keeps these.
        self.seen: dict[str, int] = {}
        self._numbers = itertools.count()
        self._asked: dict[int, Put] = {}

    def hear(self, answer: dict[str, Any]) -> None:
        """Takes a frame "stepped"."""
        if put := self._asked.get(answer["n"]):
            put(answer)

    def hang_up(self) -> None:
        """Ends all waits for an answer, since the run is cancelled or over."""
        for put in list(self._asked.values()):
            put(None)

    def check(self) -> None:
        """Raises Cancelled if the run is cancelled or over."""
        if self._run.cancel_reason or self._run._is_over:
            raise Cancelled(self._run.cancel_reason or "stopped")

    async def _exchange(self, manner: Manner, members: str) -> dict[str, Any]:
        run, n = self._run, next(self._numbers)
        self._asked[n], get = manner.box()
        try:
            # A cancelled run still stores what it has done, but does not wait.
            run._send(run, {
                "type": "step", "blocks": not manner.is_async,
                "json": '{"type":"step","run":%s,"n":%d,%s}' % (
                    encode_basestring(run.run_id), n, members)})
            self.check()
            answer: dict[str, Any] = await get()
        finally:
            del self._asked[n]
        if answer is None:
            self.check()
        if "code" in answer:
            raise Trouble(Error(answer["error"], answer["code"]),
                          is_final=answer["code"] in ("INVALID", "TOOBIG"))
        return answer

    async def load(self, manner: Manner) -> None:
        page: dict[str, Any] = {"next": "0"}
        while "next" in page:
            page = await self._exchange(
                manner, '"op":"load","detail":"%s"' % page["next"])
            self.steps.update((step["name"], step) for step in page["steps"])
        self.failed.update((name, step["index"])
                           for name, step in self.steps.items()
                           if step["status"] == "FAILED")
        self.is_loaded = True

    async def ask(self, manner: Manner, op: str, name: str, detail: str = "",
                  value: str = "", children: Sequence[str] = ()) -> Step:
        """Returns the step as it stands after the operation. `value` is the
        JSON of an object. The step may lack that value."""
        if name in self.seen:
            detail += " seen=%d" % self.seen[name]
        members = '"op":"%s","name":%s,"detail":"%s"' % (
            op, encode_basestring(name), detail)
        if value:
            members += ',"value":' + value
        if children:
            members += ',"children":["%s"]' % '","'.join(children)
        answer = await self._exchange(manner, members)
        self.caller = answer.get("caller") or self.caller
        step: Step = answer["step"]
        if step["status"] == "FAILED":
            self.failed[name] = step["index"]
        return step
