# SPDX-License-Identifier: MIT
"""The stored steps of a workflow as one run sees them, and the frames that read
and change them (worker/PROTOCOL.md, Workflows).

The code of workflows exists once, as coroutines. In a `def` function they get
the manner BLOCKING, whose waits block the thread, so that they never suspend.
"""
from __future__ import annotations

import asyncio
import itertools
import math
import queue
import re
import threading
import time
import types
from collections.abc import (Awaitable, Callable, Coroutine, Generator,
                             Iterable, Sequence)
from json.encoder import encode_basestring
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, Union

from ..._base import check_mode, json as _json
from ..._base.errors import Error
from ..._base.generated import JOURNAL_STEPS_MAX, RESULT_BYTES_MAX
from ..._client import aio_calls
from ..._client.default_client import default_client
from ..._runs.outcome import size_of
from ..._runs.run import Cancelled

if TYPE_CHECKING:
    from ..._client.client import Client
    from ..._runs.run import Run

REPLAY_TICK_S = 0.01  # A replay tells the worker of one step in this time.
CANCEL = "cancelled by asyncio"  # see branches/lost_races.py
_ENDED = "COMPLETED", "FAILED"
# How a value begins that can be stored as a large one.
_RESULT = re.compile(r'\{"(result|outcomes)":')

T = TypeVar("T")
Step = dict[str, Any]
Loop = asyncio.AbstractEventLoop
# A step waits on it for one value: see `deliver`.
Box = Union["asyncio.Future[Any]", "queue.SimpleQueue[Any]"]


class Line(Protocol):
    """Takes the JSON of a run's frames "step" to its worker."""

    def tell_step(self, run: Run, text: str, loop: Loop | None) -> bool:
        """Sends a frame that gets no answer. With the caller's event loop, it
        may return True, and then writes the frame in its next turn."""

    def ask_step(self, run: Run, text: str, n: int, loop: Loop | None,
                 is_urgent: bool, is_only: bool) -> dict[str, Any] | None:
        """Sends the frame with the number n. Returns its answer, or else puts
        that into its box later. A caller without a loop blocks. An urgent frame
        does not wait to share a write with others. is_only: no other step of
        the run is under way."""


def _client_of(run: Run) -> Client:
    return (run._client or default_client)()


class Manner:
    """How a step waits: by blocking its thread."""

    def __init__(self, *, is_async: bool, loop: Loop | None = None) -> None:
        """loop: the running one, if it is known."""
        self.is_async, self.loop = is_async, loop

    def box(self) -> Box:
        return queue.SimpleQueue()  # gevent may have replaced the class

    async def with_client(self, run: Run, fn: Callable[[Client], T]) -> T:
        return fn(_client_of(run))

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)


class Awaiting(Manner):
    """How a step waits in asyncio."""

    def box(self) -> Box:
        return asyncio.Future(loop=self.loop)

    async def with_client(self, run: Run, fn: Callable[[Client], T]) -> T:
        return await aio_calls.call(_client_of(run), fn)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)


BLOCKING, AWAITING = Manner(is_async=False), Awaiting(is_async=True)


def _settle(values: list[tuple[asyncio.Future[Any], Any]],
            then: Callable[[], None] | None) -> None:
    for future, value in values:
        if not future.done():
            future.set_result(value)
    if then is not None:
        then()


def deliver(values: Iterable[tuple[Box, Any]],
            then: Callable[[], None] | None = None) -> None:
    """Puts each value into its box. Any thread may call this, also twice for a
    box. Waking a loop is slow, so each loop is woken once for all its boxes. It
    calls `then` after them."""
    by_loop: dict[Loop, list[Any]] = {}
    for box, value in values:
        if isinstance(box, queue.SimpleQueue):
            box.put(value)
        else:
            by_loop.setdefault(box.get_loop(), []).append((box, value))
    for loop, some in by_loop.items():
        try:
            loop.call_soon_threadsafe(_settle, some, then)
        except RuntimeError:  # the loop is closed
            continue


@types.coroutine
def next_turn() -> Generator[None]:
    """Does what asyncio.sleep(0) does, in less time."""
    yield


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


class TooLarge(Trouble):
    """Redis has no room for a large value. Its step then fails."""


class Waits(Exception):
    """A step cannot end in this run."""


class Leaves(Exception):
    """A step must not begin, because the run has to end: the worker shuts down,
    another step is late, or a retry is due and no step is under way."""


def is_large(text: str) -> bool:
    """Tells whether so much JSON is stored in pieces."""
    return 4 * len(text) > RESULT_BYTES_MAX and size_of(text) > RESULT_BYTES_MAX


def _has_ended(answer: dict[str, Any]) -> bool:
    """Tells if a frame "stepped" is about a step that has ended."""
    return "stored" in answer or answer.get("step", {}).get("status") in _ENDED


def _head_of(run: Run) -> str:
    return '{"type":"step","run":%s,"n":' % encode_basestring(run.run_id)


class Journal:
    #: Stands for the loaded steps, if the function may stay warm.
    version: str | None = None
    # For such a function, the steps that have ended since the last load.
    _ended: set[str] | None = None

    def __init__(self, run: Run, line: Line) -> None:
        self._run, self._line = run, line
        if run._warm is not None:
            self.version, self._ended = "", set()
        #: The steps that earlier runs have stored, by their names.
        self.steps: dict[str, Step] = {}
        #: Those of the name CANCEL, which are no steps of the function.
        self.cancels: list[Step] = []
        self.is_loaded = not run.task.get("workflow", {}).get("steps")
        #: For each call of this run, the option `caller` of its children.
        self.callers: dict[str, str] = {}
        #: The calls that asyncio has cancelled, until Redis is told of them.
        self.cancelled_calls: list[str] = []
        #: The index of each FAILED step, by its name.
        self.failed: dict[str, int] = {}
        #: For each step under way, 1 + the highest index of the failures that
        #: the function had seen when the step began. A requeue keeps these.
        self.seen: dict[str, int] = {}
        #: The steps whose work the worker takes to be under way, each with the
        #: monotonic time from which it is late. The worker's is never earlier.
        self.open: dict[str, float] = {}
        #: This run has sent a step, and has not only replayed some.
        self.is_changed = False
        #: testing() hears a stop at once. A worker would hear it only after a
        #: quick step, so the step under way still completes.
        self.is_stop_early = False
        self._signalled: set[str] = set()  # the waits, in this run
        self._retry_due = math.inf  # the monotonic time of the first retry
        self._replay_due = time.monotonic() + REPLAY_TICK_S
        self._is_retry = run.task.get("attempt", 1) > 1
        self._numbers = itertools.count(1)  # 0 is for frames without an answer
        #: The box for each answer that is due, by the number of its frame.
        self.asked: dict[int, Box] = {}
        self._head = _head_of(run)

    def renew_run(self) -> None:
        """Is told that a warm function has got its next run."""
        self._head, self._retry_due = _head_of(self._run), math.inf
        self._is_retry = self._run.task.get("attempt", 1) > 1
        self.is_changed = False
        self.callers.clear()
        # A replay may take this run over, and must not get our answers.
        self._numbers = itertools.count(1 << 40)

    def hear(self, answer: dict[str, Any]) -> None:
        """Takes a frame "stepped"."""
        if "step" in answer:
            self.note_signal(answer["step"])
        if box := self.asked.get(answer["n"]):
            deliver([(box, answer)])

    def note_signal(self, step: Step) -> None:
        if step.get("kind") == "signal" and "result" in step:
            self._signalled.add(step["name"])

    def has_signal(self, name: str) -> bool:
        """Tells whether a wait has taken a signal, even if it was cancelled."""
        return name in self._signalled or "result" in self.steps.get(name, {})

    def hang_up(self) -> None:
        """Ends all waits for an answer, since the run is cancelled or over."""
        if self.asked:
            deliver([(box, None) for box in list(self.asked.values())])

    def check(self) -> None:
        """Raises Cancelled if the run is cancelled or over."""
        if self._run._reason or self._run._is_over:
            raise Cancelled(self._run._reason or "stopped")

    def may_have_cut(self) -> bool:
        """Tells whether the end of the run may have cut the caller's step
        short. The worker itself knows if it has ended a program."""
        run = self._run
        return not self.is_stop_early and (
            run._is_over or run._reason == "timeout" or run._knows_cancel
            or run._interrupted == threading.get_ident())

    def note_retry(self, until_ms: int) -> None:
        """Is told that a step is tried again at that time of Redis's clock."""
        self._retry_due = min(self._retry_due, self.local_time(until_ms))

    def local_time(self, ms: int) -> float:
        """Returns a time of Redis's clock as one of time.monotonic, or 0."""
        at, mono = self._run._deadline
        return 0 if at is None or mono is None else mono + ms / 1000 - at

    def is_retry_due(self) -> bool:
        return time.monotonic() >= self._retry_due

    def begin(self, name: str, op: str, detail: str = "",
              timeout_ms: int | None = None, loop: Loop | None = None,
              is_new: bool = True) -> bool:
        """Tells the worker that the work of a step begins. Raises Leaves.
        Returns True if the caller must first give the event loop a turn, in
        which the frame is written together with those of other runs."""
        run = self._run
        now = time.monotonic()
        if (run._reason or run._is_over or run._must_leave
                or now >= (min(self.open.values()) if self.open
                           else self._retry_due)) and is_new:
            self.check()
            if check_mode.is_on:
                self.tell_check("would_begin", name)
            raise Leaves
        if not run._has_steps:
            return False
        run._until = now + (timeout_ms / 1000 if timeout_ms else run._timeout_s)
        self.open[name] = math.inf if op == "begin_call" else run._until
        own = f',"timeout_ms":{timeout_ms}' if timeout_ms else ""
        return self._line.tell_step(run, (
            f'{self._head}0,"op":"{op}","name":{encode_basestring(name)},'
            f'"detail":"{detail} seen={self.seen[name]}"{own}}}'), loop)

    def tell_check(self, op: str, name: str) -> None:
        """Tells `stint check` of a step."""
        has_read = "true" if self._run._has_read_state else "false"
        self._line.tell_step(self._run, (
            f'{self._head}0,"op":"{op}","name":{encode_basestring(name)},'
            f'"has_read_state":{has_read}}}'), None)

    def renew(self, name: str, detail: str, timeout_ms: int | None) -> None:
        """Begins the timeout of an open step anew."""
        self.abandon(name)
        self.begin(name, "begin", detail, timeout_ms, is_new=False)

    def abandon(self, name: str) -> None:
        """Tells the worker that an open step has ended without an outcome."""
        run = self._run
        self.open.pop(name, None)
        if run._reason:  # The next run retries it, or gets its failure.
            run.is_last_attempt = False
        else:
            self._line.tell_step(run, (
                f'{self._head}0,"op":"abandon",'
                f'"name":{encode_basestring(name)}}}'), None)

    def stop_cancelled(self, manner: Manner) -> None:
        """Has Redis stop the children of the cancelled calls. It waits for no
        answer, because that would change the order of the branches."""
        while self.cancelled_calls:
            n, name = next(self._numbers), self.cancelled_calls.pop()
            self._line.ask_step(self._run, (
                f'{self._head}{n},"op":"join","name":{encode_basestring(name)},'
                '"detail":"cancel"}'), n,
                asyncio.get_running_loop() if manner.is_async else None,
                True, False)

    def note_replayed(self, name: str) -> None:
        """Begins the timeout anew after a stored step, which sends no frame.
        Most replays are so quick that they need not tell the worker."""
        run, now = self._run, time.monotonic()
        if run._has_steps and not self.open and now >= self._replay_due:
            self._replay_due = now + REPLAY_TICK_S
            run._restart_clock()
            self.abandon(name)

    async def _exchange(self, manner: Manner, members: str,
                        is_urgent: bool = False, *,
                        value: Sequence[str] = (),
                        has_pieces: bool = False) -> dict[str, Any]:
        """value: the JSON of the member `value`, in parts. It may be long, so
        only the frame joins them."""
        run, n, blocks = self._run, next(self._numbers), not manner.is_async
        box: Any = manner.box()
        self.asked[n] = box
        loop = None if blocks else box.get_loop()
        try:
            # A cancelled run still stores its children, but does not wait.
            answer = self._line.ask_step(
                run, "".join((f'{self._head}{n},{members},"value":', *value,
                              "}"))
                if value else f"{self._head}{n},{members}}}",
                n, loop, is_urgent, len(self.seen) == 1)
            if answer is None and not (run._reason or run._is_over):
                answer = box.get() if blocks else await box
            elif answer is not None and not blocks:
                if "step" in answer:
                    self.note_signal(answer["step"])
                await next_turn()  # The other branches get their turns.
        finally:
            del self.asked[n]
        if answer is None:
            raise Cancelled(run._reason or "stopped")
        if run._has_steps and not self.open:
            run._restart_clock()
        if "code" in answer:
            if (answer["code"] == "TOOBIG" and value and not has_pieces
                    and (found := _RESULT.match(value[0]))):
                # The journal is full, but has room for a reference.
                return await self._exchange(
                    manner, members + ',"large":true', True, has_pieces=True,
                    value=('{"result":', value[0][found.end():], *value[1:]))
            kind = (TooLarge if has_pieces and answer["code"] == "TOOBIG"
                    else Trouble)
            raise kind(Error(answer["error"], answer["code"]),
                       is_final=answer["code"] in ("INVALID", "TOOBIG"))
        if self._is_retry and _has_ended(answer):
            run.is_last_attempt = False  # The task has all its retries again.
        return answer

    async def read(self, manner: Manner) -> list[Step] | None:
        """Returns all steps, or with a `version` those that are open or new.
        Returns None if the steps of that version do not count any more."""
        page: dict[str, Any] = {"next": "0"}
        since, steps = self.version, []
        while "next" in page:
            page = await self._exchange(
                manner, '"op":"load","detail":"%s"' % page["next"]
                + ("" if since is None else ',"since":"%s"' % since))
            if since and not page["cached"]:
                return None
            steps += page["steps"]
            since = since and page["version"]
        self.version = page.get("version")  # A worker of 0.5.0 has none.
        return steps

    async def _load_large(self, manner: Manner, step: Step) -> None:
        if "large_result" in step and "blob" not in step:
            await self.load_value(manner, step)
            if step["kind"] == "part":  # a page of a call's results
                step["outcomes"] = step.pop("result")

    def _update(self, steps: Iterable[Step]) -> list[Step]:
        """Returns the steps that are new, or have another status."""
        new = []
        for step in steps:
            old = self.steps.get(step["name"], {})
            if old.get("status") != step["status"]:
                new.append(step)
            if step["kind"] == "part":  # It keeps the results that it has.
                step.update(old | step)
            elif old.get("status") in _ENDED:
                continue
            self.steps[step["name"]] = step
            if step["status"] == "FAILED":
                self.failed[step["name"]] = step["index"]
        return new

    async def load_own(self, manner: Manner) -> bool:
        """Loads what this run has stored, so that `version` stands for it.
        Returns False if Redis has lost some of that."""
        if (steps := await self.read(manner)) is None:
            return False
        self._update(one for one in steps
                     if not one["name"].startswith(CANCEL + "#"))
        ended, self._ended = self._ended or set(), set()
        ended -= {one["name"] for one in steps if one["status"] in _ENDED}
        return all(self.steps.get(name, {}).get("status") in _ENDED
                   for name in ended)

    async def merge(self, manner: Manner, steps: list[Step]) -> list[Step]:
        """Takes in what `read` has returned, and returns the new steps."""
        new = self._update(steps)
        for step in new:
            await self._load_large(manner, step)
        return new

    async def load(self, manner: Manner) -> None:
        self.version = self.version and ""  # An earlier load was cancelled.
        self.steps.update((step["name"], step)
                          for step in await self.read(manner) or ())
        for step in list(self.steps.values()):
            await self._load_large(manner, step)
        while cancel := self.steps.pop(
                "%s#%d" % (CANCEL, len(self.cancels) + 1), None):
            self.cancels.append(cancel)
        self.failed.update((name, step["index"])
                           for name, step in self.steps.items()
                           if step["status"] == "FAILED")
        self.is_loaded = True

    async def take(self, manner: Manner, name: str, limits: Sequence[str],
                   costs: dict[str, int]) -> str:
        """Asks for the slots of a step. Returns OK, WAITING or IGNORED."""
        self.check()
        verdict: str = (await self._exchange(manner, _json.dumps(
            {"op": "take", "name": name, "limits": list(limits),
             "costs": costs})[1:-1], True))["verdict"]
        return verdict

    def give(self, name: str, spent: dict[str, int],
             hold: dict[str, int]) -> None:
        if not self._run._is_over:
            self._line.tell_step(self._run, f"{self._head}0," + _json.dumps(
                {"op": "give", "name": name, "spent": spent,
                 "hold": hold})[1:], None)

    async def load_value(self, manner: Manner, step: Step) -> None:
        """Gives a step its large result."""
        step["result"] = (await self._exchange(manner, (
            f'"op":"value","name":{encode_basestring(step["name"])},'
            f'"detail":"{step["large_result"]["digest"]}"')))["result"]

    async def catch_up(self, manner: Manner) -> None:
        """Waits until the answers to all earlier frames have come."""
        await self._exchange(manner, '"op":"load","detail":"%d"'
                             % JOURNAL_STEPS_MAX)

    def complete(self, manner: Manner, name: str, ms: int, result: str,
                 found: dict[str, Any]) -> Awaitable[dict[str, Any]]:
        """Stores the JSON of a step's result, and beside it the members of
        `found` that are true. The answer has "stored" if the step has that
        result now. Otherwise pass the answer to `step_of`."""
        self.is_changed = True
        self.open.pop(name, None)
        if self._ended is not None:
            self._ended.add(name)
        how = ('"large":true' if "blob" in found
               else '"brief":true,"large":true' if is_large(result)
               else '"brief":true')
        rest = ""
        for key, value in found.items():
            if value:
                rest += f',"{key}":' + (
                    str(value) if type(value) is int else _json.dumps(value))
        # Real work is stored before another step can block the loop or crash.
        return self._exchange(manner, (
            f'"op":"complete",{how},"name":{encode_basestring(name)},'
            f'"detail":"{ms} seen={self.seen[name]}"'), ms > 0,
            value=('{"result":', result, rest, "}"), has_pieces="large" in how)

    async def ask(self, manner: Manner, op: str, name: str, detail: str = "",
                  value: str = "", children: Sequence[str] = ()) -> Step:
        """Returns the step as it stands after the operation. `value` is the
        JSON of an object. The step may lack that value."""
        self.is_changed = True
        if op in ("complete", "fail", "join"):
            self.open.pop(name, None)
        if name in self.seen:
            detail = f"{detail} seen={self.seen[name]}"
        members = (f'"op":"{op}","name":{encode_basestring(name)},'
                   f'"detail":{encode_basestring(detail)}')
        if has_pieces := value.startswith('{"result":') and is_large(value):
            members += ',"large":true'
        if children:
            members += ',"children":["%s"]' % '","'.join(children)
        answer = await self._exchange(manner, members, has_pieces=has_pieces,
                                      value=(value,) if value else ())
        if op == "call":
            self.callers[name] = answer["caller"]
        return self.step_of(name, answer)

    def step_of(self, name: str, answer: dict[str, Any]) -> Step:
        """Returns the step of an answer, and notes if it has failed."""
        step: Step = answer["step"]
        if self._ended is not None and step["status"] in _ENDED:
            self._ended.add(name)
        if step["status"] == "FAILED":
            self.failed[name] = step["index"]
        return step
