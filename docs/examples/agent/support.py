# SPDX-License-Identifier: MIT
"""A support agent with a limit for each customer, and a refund that a human
approves. Run it, and open http://127.0.0.1:8000/:

    pip install 'pydantic-ai-slim[openai]'
    stint worker --python support &
    python3 web.py

It needs no API key. For a real model, set MODEL, such as openai:gpt-6.2-sol."""
import asyncio
import os

from pydantic_ai import Agent, RunContext
from pydantic_ai.models.function import DeltaToolCall, FunctionModel

import stint
from stint.pydantic_ai import StintDurability

stint.limit("llm", rate=90_000, per=60, burst=10_000)  # tokens, for all
stint.limit("customer", rate=20_000, per=60)           # tokens, for each


async def pretend(messages, info):
    """Stands for a model: it asks for a refund, and tells the outcome."""
    last = messages[-1].parts[-1]
    if last.part_kind != "tool-return":
        yield {0: DeltaToolCall("refund", '{"order": 7}')}
        return
    for word in f"{last.content} Can I help with anything else?".split():
        await asyncio.sleep(0.1)
        yield word + " "


agent = Agent(
    os.environ.get("MODEL") or FunctionModel(stream_function=pretend),
    name="support", deps_type=str, capabilities=[StintDurability(
        limits=lambda ctx: ["llm", f"customer/{ctx.deps}"],
        costs={"llm": 2000, "customer": 2000}, stream=True)])


def pay_back(order: int) -> str:
    print("refunding with the key", stint.current_run().step_key)
    return f"Order {order} is refunded."


@agent.tool(durable=False, sequential=True)
async def refund(ctx: RunContext[str], order: int) -> str:
    """Refunds an order, if a human approves."""
    run, call = stint.current_run(), ctx.tool_call_id
    run.emit({"question": f"Refund order {order}?", "call": call})
    if await run.wait_for(f"approve-{call}", timeout="1d"):
        return await run.step(f"refund-{call}", pay_back, order)
    return "The refund was not approved."


@stint.task(retry_failed=5, retry_delay=2, timeout=300)
async def answer(customer: str, question: str) -> str:
    return (await agent.run(question, deps=customer)).output
