# SPDX-License-Identifier: MIT
"""Makes each call of a Pydantic AI agent's model and tools a step:

    Agent(model, name="support", capabilities=[StintDurability()])

Workflows under way know their steps by the names that this file makes. So
those names must not change."""
from __future__ import annotations

import asyncio
import hashlib
import json
import weakref
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextvars import ContextVar
from functools import partial
from typing import Any

from pydantic_ai import (AbstractConcurrencyLimiter, capabilities, durable_exec,
                         exceptions, messages)

from ._integrations import agent_errors, agent_text
from ._integrations.agent_runs import AgentRuns, Task, fitted
from ._integrations.agent_steps import Backend, Codec, Scope, scope
from ._queueing.options import defaults_read, each_read
from ._runs import outcome
from ._runs.run import Again, Cancelled, current_run
from ._workflows.steps.retries import NONE, Rules
from ._workflows.steps.work import inside

__all__ = ["StintDurability"]

# The asyncio task that has last started an agent. Its hooks run in other tasks.
_branch: ContextVar[weakref.ref[Task] | None] = ContextVar(
    "stint.agent.branch", default=None)


class StintDurability(
        durable_exec.BaseDurabilityCapability):  # type: ignore[misc]
    """Makes each call of the model and of a tool a step, while the agent runs
    within a task. Pass it to Pydantic AI's `Agent` in `capabilities`. A tool
    with `durable=False` is no step, so it can wait or call a child.

    Each call of the model waits for `limits`, which may also be a function of
    the agent's RunContext. A 429 holds the first of them. `costs` has the
    estimated tokens of a call for each limit that counts tokens, and the real
    usage corrects them. Each answer of the model goes to the task's stream
    whole. With `stream=True`, the requests are streamed, and the text goes
    there as it comes. With `stream=False`, nothing goes there. `name`, `models`
    and `event_stream_handler` are those of Pydantic AI's other durable
    backends."""

    engine_spec = durable_exec.DurabilityEngineSpec(
        engine_name="Stint", durable_unit_noun="step",
        durable_container_noun="workflow", codec=Codec(),
        cancellation_error_types=(Cancelled,),
        control_flow_error_types=(Again,))

    def __init__(
        self, *, limits: Sequence[str] | Callable[[Any], Sequence[str]] = (),
        costs: Mapping[str, int] | None = None, stream: bool | None = None,
        name: str | None = None, models: Mapping[str, Any] | None = None,
        event_stream_handler: Any = None,
    ) -> None:
        if costs and not limits:
            raise ValueError("costs need limits")
        super().__init__(name=name, models=models, event_stream_handler=partial(
            agent_text.emit_live, event_stream_handler) if stream
            else event_stream_handler)
        self._limits, self._costs, self._stream = limits, costs, stream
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

    def get_durable_operation_backend(self) -> Backend:
        return Backend(self)

    async def durable_sleep(self, seconds: float) -> None:
        here = scope.get() or Scope(self.name)
        await current_run().aio.sleep(fitted(here.name + ".sleep"), seconds)

    def for_agent(self, agent: Any) -> Any:
        return capabilities.CombinedCapability(
            [agent_errors.Exit(), super().for_agent(agent)])

    def get_wrapper_toolset(self, toolset: Any) -> Any:
        # The framework calls this for each run, and in the caller's own task.
        if asyncio._get_running_loop() and (task := asyncio.current_task()):
            _branch.set(weakref.ref(task))
        if self.in_durable_context and (warm := current_run()._warm):
            # An agent keeps the slots of max_concurrency and of a shared
            # max_tool_concurrency across its steps. A model's are taken within.
            for one in getattr(self.agent, "__dict__", {}).values():
                if isinstance(one, AbstractConcurrencyLimiter):
                    warm.holds[id(one)] = partial(_may_be_held, one)
        return super().get_wrapper_toolset(toolset)

    async def wrap_run(self, ctx: Any, *, handler: Any) -> Any:
        work = partial(super().wrap_run, ctx, handler=handler)
        if not self.in_durable_context:
            return await work()
        outer = scope.get()
        branch = (_branch.get() or asyncio.current_task)()
        assert branch is not None
        note = await (await AgentRuns.of(current_run())).start(
            "%s.%s" % (outer.name, self.name) if outer else self.name,
            _digest_of(ctx), branch,
            lambda task: task.get_context().get(scope) is outer)
        return await _within(Scope(note.name, note), work)

    async def wrap_model_request(self, ctx: Any, **rest: Any) -> Any:
        if (step := inside.get()) and self._rules(ctx).limits:
            raise outcome.final(exceptions.UserError(
                "the agent %s has limits, but runs within step %s, which "
                "cannot wait for them. Mark the tool that runs it with "
                "durable=False, or run it outside of run.step"
                % (self.name, step[1])))
        return await super().wrap_model_request(ctx, **rest)

    async def wrap_tool_execute(self, ctx: Any, *, call: Any,
                                **rest: Any) -> Any:
        work = partial(super().wrap_tool_execute, ctx, call=call, **rest)
        if (outer := scope.get()) is None:
            return await work()
        return await _within(outer._replace(name="%s.%s:%d:%s" % (
            outer.name, call.tool_name, ctx.run_step, call.tool_call_id)), work)


def _may_be_held(limiter: Any) -> bool:
    return bool(getattr(limiter, "running_count", True))


def _identity(content: Any) -> Any:
    """Returns JSON that tells a prompt, or an item of it, from others."""
    if isinstance(content, list | tuple):
        return [_identity(one) for one in content]
    if isinstance(content, messages.BinaryContent):
        return hashlib.sha256(content.data).hexdigest()
    return content if isinstance(content, str) else [
        str(getattr(content, name, ""))
        for name in ("content", "url", "file_id")]


def _digest_of(ctx: Any) -> str:
    """Leaves out the instructions, because they often have the date."""
    earlier = [part.content for one in ctx.messages for part in one.parts
               if isinstance(part, messages.UserPromptPart)]
    return hashlib.sha256(json.dumps(
        _identity([earlier, ctx.prompt])).encode()).hexdigest()[:16]


async def _within(here: Scope, work: Callable[[], Awaitable[Any]]) -> Any:
    token = scope.set(here)
    try:
        return await work()
    finally:
        scope.reset(token)
