# SPDX-License-Identifier: MIT
"""Runs the operations of a Pydantic AI agent as steps. Workflows under way know
their steps by the names that this file makes, so those must not change."""
from __future__ import annotations

import copy
from collections.abc import Sequence
from contextvars import ContextVar
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING, Any, NamedTuple

from pydantic import TypeAdapter  # type: ignore[import-not-found]
from pydantic_ai import durable_exec

from .._base.errors import StepFailed
from .._runs import outcome
from .._runs.run import current_run
from .._workflows.journal.journal import Manner
from .._workflows.steps.retries import NONE, Rules
from .._workflows.steps.work import do_step
from .._workflows.workflow import Workflow
from . import agent_errors, agent_text
from .agent_runs import Note, fitted
from .agent_usage import Share

if TYPE_CHECKING:
    from ..pydantic_ai import StintDurability


class Scope(NamedTuple):
    """One run of an agent, or one call of a tool within it."""
    name: str  # begins the names of its steps
    note: Note | None = None


scope: ContextVar[Scope | None] = ContextVar("stint.agent", default=None)


@cache
def _tool_results() -> Any:
    return TypeAdapter(durable_exec.CallToolResult,
                       config={"ser_json_bytes": "base64"})


class Codec:
    """Stores the value of a tool as the framework shows it to a model."""

    def dump(self, kind: Any, value: Any) -> Any:
        if kind is durable_exec.CallToolResult:
            return _tool_results().dump_python(value, mode="json",
                                               by_alias=True)
        return durable_exec.JSON_CODEC.dump(kind, value)

    def load(self, kind: Any, stored: Any) -> Any:
        return durable_exec.JSON_CODEC.load(kind, stored)


class _Operation:
    """Runs one kind of the framework's operations as a step."""

    def __init__(self, owner: StintDurability, operation: Any) -> None:
        self._owner, self.operation = owner, operation
        self._id = operation.operation_id
        self._is_model = isinstance(self._id, durable_exec.ModelRequestId)

    def _name(self, within: str) -> str:
        if isinstance(self._id, durable_exec.ToolsetCallToolId):
            return within
        return "%s.%s" % (within, "model" if self._is_model else
                          durable_exec.JournalOperationNamer("").operation_name(
                              self._id).lstrip("_"))

    async def __call__(self, params: Any, *, config: object = None) -> Any:
        durability = self._owner
        is_event = isinstance(self._id, durable_exec.EventStreamHandlerId)
        if is_event and not durability._has_handler:
            return None
        if not durability.in_durable_context:
            return await self.operation.handler(params)
        here = scope.get() or Scope(durability.name)
        rules = (durability._rules(params.run_context) if self._is_model
                 else NONE)
        flow = current_run()._steps._flow
        notes = {"agent": list(here.note)} if here.note else {}
        if isinstance(self._id, durable_exec.ToolsetCallToolId):
            params = replace(params, ctx=copy.copy(params.ctx))
            params.ctx.usage = Share(params.ctx.usage)
            step = partial(self._tool_step, flow, params, notes)
        else:
            step = partial(do_step, flow, partial(self._work, params, rules),
                           (), {}, rules=rules, notes=notes)
        try:
            return self._loaded(await flow.begin(
                "step", fitted(self._name(here.name)), step, True))
        except StepFailed as failure:
            cause = agent_errors.cause_of(failure)
        raise cause

    async def _tool_step(self, flow: Workflow, params: Any,
                         notes: dict[str, Any], manner: Manner, name: str
                         ) -> Any:
        """Keeps what the tool adds to the usage in the member `usage`."""
        share = params.ctx.usage

        async def work() -> Any:
            try:
                return await self._work(params, NONE)
            finally:
                if added := share.stored():
                    notes["usage"] = added

        share.restore(flow.journal.steps.get(name, {}).get("usage"))
        return await do_step(flow, work, (), {}, manner, name, NONE,
                             notes=notes)

    def _loaded(self, stored: Any) -> Any:
        if self._is_model and not self._id.streaming:
            # The call may have been streamed before a deployment.
            stored = stored.get("response", stored)
        return self.operation.result_codec.load(stored)

    async def _work(self, params: Any, rules: Rules) -> Any:
        token = agent_text.is_live.set(self._is_model)
        try:
            with durable_exec.durable_unit_scope():
                result = await self.operation.handler(params)
        except Exception as e:
            advised = agent_errors.advised(e, rules.limits)
            if advised is e:
                raise
            raise advised from e
        finally:
            agent_text.is_live.reset(token)
        if self._is_model:
            self._account(getattr(result, "response", result), rules)
        try:
            return self.operation.result_codec.dump(result)
        except Exception as e:  # Another try would repeat the work.
            outcome.final(e)
            raise

    def _account(self, response: Any, rules: Rules) -> None:
        for limit in rules.costs or ():
            # A provider that reports no usage leaves the estimate in force.
            if used := response.usage.total_tokens:
                current_run().spend(limit, used)
        if self._owner._stream is None:
            agent_text.emit_whole(response)


class Backend(durable_exec.DurableOperationBackend):  # type: ignore[misc]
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
