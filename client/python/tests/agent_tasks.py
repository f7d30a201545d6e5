# SPDX-License-Identifier: MIT
"""The agent of test_agents. client/node/test/agent_tasks.cjs has the same."""
import asyncio
import json
import os
from datetime import datetime

from openai import AsyncOpenAI
from pydantic_ai import Agent, ConcurrencyLimiter, ModelRetry, RunContext
from pydantic_ai.models.concurrency import ConcurrencyLimitedModel
from pydantic_ai.models.openai import OpenAIChatModel
from pydantic_ai.providers.openai import OpenAIProvider

import stint
from stint.pydantic_ai import StintDurability

model = OpenAIChatModel("m", provider=OpenAIProvider(openai_client=AsyncOpenAI(
    base_url=os.environ["PROVIDER"], api_key="none", max_retries=0)))
agent = Agent(model, name="agent", deps_type=dict, capabilities=[
    StintDurability(limits=lambda ctx: ctx.deps["limits"],
                    costs={"llm": 100}, stream=True)])


@agent.tool
async def look(ctx: RunContext[dict], n: int) -> str:
    await asyncio.sleep(0.02 if n == 0 else 0)  # The second call ends first.
    with open(ctx.deps["log"], "a") as log:
        log.write("%d\n" % n)
    return "saw-%d" % n


@agent.tool_plain
def refuse(n: int) -> str:
    raise ModelRetry("no such order")


@agent.tool_plain
def crash(n: int) -> str:
    raise KeyError("a bug")


@agent.tool_plain(durable=False)
async def approve(n: int) -> str:
    return await stint.current_run().wait_for("approval")


@stint.task
def sub(n):
    return "sub%d" % n


@agent.tool_plain(durable=False)
async def child(n: int) -> str:
    return await stint.current_run().call("child-%d" % n, sub, n)


@agent.tool(durable=False)
async def delegate(ctx: RunContext[dict], n: int) -> str:
    return await ask({**ctx.deps, "id": "%s-%d" % (ctx.deps["id"], n),
                      "turns": 0})


async def ask(plan):
    result = await agent.run(json.dumps(plan), deps=plan)
    assert isinstance(result.response.timestamp, datetime)
    return result.output


@stint.task
async def solve(plan):
    if "pair" in plan:
        return await asyncio.gather(*(ask({**plan, "id": id})
                                      for id in plan["pair"]))
    return await ask(plan)


@stint.task
async def solve_loaded(plan):
    """In a replay, the branches come to the agent in the other order."""
    async def branch(id):
        is_replay = "workflow" in stint.current_run().task
        await asyncio.sleep(0.1 if (id == "one") == is_replay else 0.001)
        return await ask({**plan, "id": id})

    return await asyncio.gather(branch("one"), branch("two"))


@stint.task(keep_warm=600)
async def solve_warm(plan):
    run, answers = stint.current_run(), []
    with open(plan["log"], "a") as log:
        log.write("start\n")
    while (id := await run.wait_for("go")) != "end":
        answers.append(await ask({**plan, "id": id}))
    return answers


def capped_agent(model, **caps):
    made = Agent(model, name="capped", capabilities=[StintDurability()], **caps)
    made.tool_plain(approve, durable=False)
    return made


CAPPED = {
    "runs": capped_agent(model, max_concurrency=1),
    "tools": capped_agent(model, max_tool_concurrency=ConcurrencyLimiter(1)),
    "model": capped_agent(ConcurrencyLimitedModel(model, 1),
                          max_tool_concurrency=1)}


@stint.task(keep_warm=600)
async def solve_capped(plan):
    with open(plan["log"], "a") as log:
        log.write("start\n")
    return (await CAPPED[plan["cap"]].run(json.dumps(plan))).output


@stint.task
def solve_sync(plan):
    return agent.run_sync(json.dumps(plan), deps=plan).output


@stint.task
async def solve_streamed(plan):
    async with agent.run_stream(json.dumps(plan), deps=plan) as result:
        return await result.get_output()
