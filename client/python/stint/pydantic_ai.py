# SPDX-License-Identifier: MIT
"""Makes each call of a Pydantic AI agent's model and tools a step:

    Agent(model, name="support", capabilities=[StintDurability()])

Workflows under way know their steps by the names that this file makes. So
those names must not change."""
from __future__ import annotations

import hashlib
import re
from collections import Counter
from collections.abc import (AsyncIterable, AsyncIterator, Awaitable, Callable,
                             Mapping, Sequence)
from contextvars import ContextVar
from functools import partial
from typing import Any, NamedTuple

from pydantic_ai import durable_exec, messages
from pydantic_ai.exceptions import ModelHTTPError

from ._base.errors import StepFailed
from ._base.generated import STEP_NAME_BYTES_MAX
from ._queueing.options import defaults_read, each_read
from ._runs import outcome
from ._runs.run import Again, Cancelled, Retry, Run, current_run
from ._workflows.steps.retries import NONE, Rules
from ._workflows.steps.work import do_step, inside

__all__ = ["StintDurability"]

_HOLD_S = 5  # after a 429 that names no time
_HOLD_MAX_S = 3600
_PIECE = 5000  # characters, which always fit into a value of a stream
_PASSING = (408, 409, 429)  # the errors of a client that a retry can fix


class _Place(NamedTuple):
    """One run of an agent, or one call of a tool within it."""
    name: str  # begins the names of its steps
    failures: list[StepFailed]  # of tools, whose causes the agent has got


_place: ContextVar[_Place | None] = ContextVar("stint.agent", default=None)
_emits: ContextVar[bool] = ContextVar("stint.agent.emits", default=False)


def _fitted(name: str) -> str:
    """Returns a valid name for a step. A model chooses a part of `name`."""
    plain = re.sub(r"[^\w.:-]", "_", name, flags=re.ASCII)
    if plain == name and len(name) <= STEP_NAME_BYTES_MAX:
        return name
    digest = hashlib.sha256(name.encode(errors="replace")).hexdigest()[:16]
    return "%s-%s" % (plain[:STEP_NAME_BYTES_MAX - 17], digest)


def _advised(error: Exception, limits: Sequence[str]) -> Exception:
    """Returns the error that says whether and when to try a step again."""
    status = error.status_code if isinstance(error, ModelHTTPError) else 0
    if status == 429 and "insufficient_quota" not in str(error):
        after = durable_exec.model_error_retry_after(error, maximum=_HOLD_MAX_S)
        retry = Retry(str(error), after=after or _HOLD_S,
                      limit=limits[0] if limits else None)
        retry.__cause__ = error
        return retry
    if durable_exec.is_non_retryable(error) or (
            400 <= status < 500 and status not in _PASSING):
        return outcome.final(error)
    return error


def _text_of(event: Any) -> str:
    if isinstance(event, messages.PartStartEvent) and isinstance(
            event.part, messages.TextPart):
        return str(event.part.content)
    if isinstance(event, messages.PartDeltaEvent) and isinstance(
            event.delta, messages.TextPartDelta):
        return str(event.delta.content_delta)
    return ""


async def _emit_text(handler: Any, ctx: Any,
                     events: AsyncIterable[Any]) -> None:
    """Emits the model's text, and passes all events to the user's handler."""
    async def emitting() -> AsyncIterator[Any]:
        async for event in events:
            text = _text_of(event) if _emits.get() else ""
            for at in range(0, len(text), _PIECE):
                current_run().emit(text[at:at + _PIECE])
            yield event

    passed = emitting()
    if handler is not None:
        await handler(ctx, passed)
    async for _ in passed:
        pass


class _Operation:
    """Runs one kind of the framework's operations as a step."""

    def __init__(self, owner: StintDurability, operation: Any) -> None:
        self._owner, self.operation = owner, operation
        self._id = operation.operation_id
        self._is_model = isinstance(self._id, durable_exec.ModelRequestId)

    async def __call__(self, params: Any, *, config: object = None) -> Any:
        owner, codec = self._owner, self.operation.result_codec
        is_event = isinstance(self._id, durable_exec.EventStreamHandlerId)
        if is_event and not owner._has_handler:
            return None
        if not owner.in_durable_context:
            return await self.operation.handler(params)
        place = _place.get() or _Place(owner.name, [])
        is_tool = isinstance(self._id, durable_exec.ToolsetCallToolId)
        name = place.name if is_tool else "%s.%s" % (
            place.name, "model" if self._is_model else
            durable_exec.JournalOperationNamer("").operation_name(
                self._id).lstrip("_"))
        rules = owner._rules(params.run_context) if self._is_model else NONE
        flow = current_run()._steps._flow
        try:
            return codec.load(await flow.begin("step", _fitted(name), partial(
                do_step, flow, partial(self._work, params, rules), (), {},
                rules=rules), True))
        except StepFailed as failure:
            if not is_tool or failure.cause is None:
                raise
            place.failures.append(failure)
            cause = failure.cause
        raise cause

    async def _work(self, params: Any, rules: Rules) -> Any:
        token = _emits.set(self._is_model)
        try:
            with durable_exec.durable_unit_scope():
                result = await self.operation.handler(params)
        except Exception as e:
            advised = _advised(e, rules.limits)
            if advised is e:
                raise
            raise advised from e
        finally:
            _emits.reset(token)
        for limit in rules.costs or ():
            # A provider that reports no usage leaves the estimate in force.
            if used := getattr(result, "response", result).usage.total_tokens:
                current_run().spend(limit, used)
        try:
            return self.operation.result_codec.dump(result)
        except Exception as e:  # Another try would repeat the work.
            outcome.final(e)
            raise


class _Backend(durable_exec.DurableOperationBackend):  # type: ignore[misc]
    def __init__(self, owner: StintDurability) -> None:
        self._owner = owner

    def bind(self, operation: Any) -> _Operation:
        return _Operation(self._owner, operation)

    def config_for_tool(self, operation: Any, **_: Any) -> dict[str, Any]:
        return {}

    def registrations(self) -> Sequence[Any]:
        return ()

    def execution_attempt(self) -> int:
        return current_run().attempt


class StintDurability(
        durable_exec.BaseDurabilityCapability):  # type: ignore[misc]
    """Makes each call of the model and of a tool a step, while the agent runs
    within a task. Pass it to Pydantic AI's `Agent` in `capabilities`. A tool
    with `durable=False` is no step, so it can wait or call a child.

    Each call of the model waits for `limits`, which may also be a function of
    the agent's RunContext. A 429 holds the first of them. `costs` has the
    estimated tokens of a call for each limit that counts tokens, and the real
    usage corrects them. The model's text goes to the task's stream, unless
    `stream` is False. `name`, `models` and `event_stream_handler` are those of
    Pydantic AI's other durable backends."""

    engine_spec = durable_exec.DurabilityEngineSpec(
        engine_name="Stint", durable_unit_noun="step",
        durable_container_noun="workflow", codec=durable_exec.JSON_CODEC,
        cancellation_error_types=(Cancelled,),
        control_flow_error_types=(Again,))

    def __init__(
        self, *, limits: Sequence[str] | Callable[[Any], Sequence[str]] = (),
        costs: Mapping[str, int] | None = None, stream: bool = True,
        name: str | None = None, models: Mapping[str, Any] | None = None,
        event_stream_handler: Any = None,
    ) -> None:
        if costs and not limits:
            raise ValueError("costs need limits")
        super().__init__(name=name, models=models, event_stream_handler=partial(
            _emit_text, event_stream_handler) if stream
            else event_stream_handler)
        self._limits, self._costs = limits, costs
        self._has_handler = event_stream_handler is not None
        if not callable(limits):
            self._rules(None)  # It checks them.

    def _rules(self, ctx: Any) -> Rules:
        limits = self._limits(ctx) if callable(self._limits) else self._limits
        if not limits:
            return NONE
        own = each_read(defaults_read(
            {"limits": limits, "costs": self._costs or {}}), {})
        return Rules(limits=tuple(own["limits"]), costs=own.get("costs"))

    @property
    def in_durable_context(self) -> bool:
        try:
            current_run()
        except RuntimeError:
            return False
        return inside.get() is None  # A step contains no steps.

    @property
    def has_wrap_run_event_stream(self) -> bool:
        return bool(super().has_wrap_run_event_stream
                    and (self._has_handler or self.in_durable_context))

    def get_durable_operation_backend(self) -> _Backend:
        return _Backend(self)

    async def durable_sleep(self, seconds: float) -> None:
        place = _place.get() or _Place(self.name, [])
        await current_run().aio.sleep(_fitted(place.name + ".sleep"), seconds)

    async def wrap_run(self, ctx: Any, *, handler: Any) -> Any:
        work = partial(super().wrap_run, ctx, handler=handler)
        if not self.in_durable_context:
            return await work()
        outer = _place.get()
        return await _within(_Place(_numbered(current_run(), "%s.%s" % (
            outer.name, self.name) if outer else self.name), []), work)

    async def on_run_error(self, ctx: Any, *, error: BaseException) -> Any:
        # Only StepFailed ends the task at once, and starts its undos.
        for failure in place.failures if (place := _place.get()) else ():
            if failure.cause is error:
                raise failure
        return await super().on_run_error(ctx, error=error)

    async def wrap_tool_execute(self, ctx: Any, *, call: Any,
                                **rest: Any) -> Any:
        work = partial(super().wrap_tool_execute, ctx, call=call, **rest)
        if (outer := _place.get()) is None:
            return await work()
        return await _within(outer._replace(name="%s.%s:%d:%s" % (
            outer.name, call.tool_name, ctx.run_step, call.tool_call_id)), work)


def _numbered(run: Run, name: str) -> str:
    """Tells the runs of one agent within a task apart."""
    counts = vars(run).setdefault("_agent_runs", Counter())
    counts[name] += 1
    return name if counts[name] == 1 else "%s:%d" % (name, counts[name])


async def _within(place: _Place, work: Callable[[], Awaitable[Any]]) -> Any:
    token = _place.set(place)
    try:
        return await work()
    finally:
        _place.reset(token)
