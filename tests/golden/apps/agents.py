# SPDX-License-Identifier: MIT
"""The golden agents of Pydantic AI, as in agents.mjs. The model calls `look`,
then `approve`, and then repeats all that it has said and heard."""

import asyncio

from flows import note
from pydantic_ai import Agent, RunContext
from pydantic_ai.messages import ModelResponse, TextPart, ToolCallPart
from pydantic_ai.models.function import DeltaToolCall, FunctionModel

import stint
from stint.pydantic_ai import StintDurability


def turn_of(messages):
    """Returns the model's text, and the tool that it calls."""
    parts = [part for message in messages for part in message.parts]
    heard = [part.content for part in parts if part.part_kind != "tool-call"]
    turn = len(messages) // 2
    said = note(stint.current_run().id, f"{heard[0]}{turn}")
    if turn < 2:
        return said, ("look", "approve")[turn]
    return ", ".join([*heard[1:], said]), None


async def whole(messages, _):
    text, tool = turn_of(messages)
    calls = [ToolCallPart(tool, "{}")] if tool else []
    return ModelResponse([TextPart(text), *calls])


async def streamed(messages, _):
    text, tool = turn_of(messages)
    yield text
    if tool:
        yield {1: DeltaToolCall(tool, "{}")}


agent = Agent(FunctionModel(whole, stream_function=streamed), name="clerk",
              capabilities=[StintDurability()])


@agent.tool
async def look(ctx: RunContext) -> str:
    return note(stint.current_run().id, f"saw-{ctx.prompt}")


@agent.tool(durable=False)
async def approve(ctx: RunContext) -> str:
    return await stint.current_run().wait_for(f"approval-{ctx.prompt}")


@stint.task
async def py_agents(*prompts: str) -> list[str]:
    runs = await asyncio.gather(*(agent.run(prompt) for prompt in prompts))
    return [run.output for run in runs]
