# SPDX-License-Identifier: MIT
"""A Pydantic AI agent does within a task what it does outside one. Each case of
a provider runs without Stint, and then in a task that replays after each step.
The results and the provider's requests must be equal. The classes Retries and
Runs show what Stint adds."""
import asyncio
import itertools
import json
import os
import unittest
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import partial
from typing import Any

from anthropic import AsyncAnthropic
from openai import AsyncOpenAI
from pydantic import BaseModel, Field
from pydantic_ai import (Agent, BinaryContent, DeferredToolRequests,
                         DeferredToolResults, ModelHTTPError, ModelRetry,
                         RunContext, Tool, UsageLimits, exceptions)
from pydantic_ai.capabilities import AbstractCapability, ModelFallback
from pydantic_ai.models.anthropic import AnthropicModel
from pydantic_ai.models.fallback import FallbackModel
from pydantic_ai.models.openai import OpenAIChatModel
from pydantic_ai.providers.anthropic import AnthropicProvider
from pydantic_ai.providers.openai import OpenAIProvider

import stint
from scripted_provider import Provider, Refuse, Request, Say
from stint.pydantic_ai import StintDurability

os.environ["NO_PROXY"] = "127.0.0.1"
provider = Provider()
Flow = Callable[[], Awaitable[Any]]
flows: list[Flow] = []
results: list[Any] = []  # The result of a task could have no NUL.
PNG = b"\x89PNG\r\n\x1a\n\xff\x00"


@stint.task
async def play() -> None:
    results[:] = [await flows[-1]()]


def echo(request: Request) -> Say:
    return Say("on " + request.prompt)


def calling(*tools: str) -> Callable[[Request], Say]:
    return lambda request: echo(request) if request.turn else Say("", tools)


def seen() -> list[str]:
    """Takes the requests. Those of branches have no fixed order."""
    bodies = sorted(json.dumps(one.body) for one in provider.requests)
    provider.requests.clear()
    return bodies


class Order(BaseModel):
    order_id: int = Field(alias="orderId")


class Loads:
    """Stands for a database, whose speed differs from replay to replay."""

    def __init__(self, n_items: int) -> None:
        self._calls, self._n_items = itertools.count(), n_items

    async def __call__(self) -> None:
        replay, item = divmod(next(self._calls), self._n_items)
        await asyncio.sleep(0.001 + 0.01 * (
            self._n_items - item if replay % 2 else item))


class WithModel(unittest.TestCase):
    def model(self, name: str = "m", **options: Any) -> Any:
        return OpenAIChatModel(name, provider=OPENAI, **options)

    def setUp(self) -> None:
        provider.requests.clear()
        provider.script = echo

    def agent(self, *more: Any, model: Any = None, name: str = "a",
              own: dict[str, Any] | None = None, is_bare: bool = False,
              **options: Any) -> Any:
        return Agent(model or self.model(), name=name, capabilities=[
            *more, *([] if is_bare else [StintDurability(**own or {})])],
            **options)

    def played(self, flow: Flow, replay: bool = True, **options: Any) -> Any:
        """Returns the task's result, or its TaskFailed."""
        flows.append(flow)
        with stint.testing(replay=replay) as t:
            t.client.set_limit("llm", running=9)
            began, job = t.now, play.options(**options).delay()
            try:
                job.get(86400)
            except stint.TaskFailed as failure:
                return failure
            finally:
                self.took = t.now - began
            self.emitted = [one["value"] for one in job.follow()
                            if "value" in one]
            return results.pop()

    def same(self, flow: Callable[[Any], Awaitable[Any]], *more: Any,
             **options: Any) -> Any:
        """Passes `flow` an agent without Stint, and then one with it."""
        async def outcome(agent: Any) -> Any:
            try:
                return await flow(agent)
            except Exception as e:
                self.assertEqual(isinstance(e, stint.StepFailed),
                                 agent is durable, repr(e))
                return "raises"

        durable = self.agent(*more, **options)
        wanted = asyncio.run(outcome(
            self.agent(*more, is_bare=True, **options)))
        requests = seen()
        self.assertEqual(self.played(lambda: outcome(durable)), wanted)
        self.assertEqual(seen(), requests)
        return wanted


async def ask(agent: Any, prompt: str = "hi") -> Any:
    return (await agent.run(prompt)).output


async def ask_streamed(agent: Any) -> Any:
    async with agent.run_stream("hi") as result:
        return await result.get_output()


async def in_a_task(agent: Any, prompt: str) -> Any:
    return await asyncio.create_task(ask(agent, prompt))


async def in_a_gather(agent: Any, prompt: str) -> Any:
    return (await asyncio.gather(in_a_task(agent, prompt)))[0]


async def in_a_group(agent: Any, prompt: str) -> Any:
    async with asyncio.TaskGroup() as group:
        task = group.create_task(ask(agent, prompt))
    return task.result()


async def shielded(agent: Any, prompt: str) -> Any:
    return await asyncio.shield(ask(agent, prompt))


async def by_events(agent: Any, prompt: str) -> Any:
    async with agent.run_stream_events(prompt) as events:
        return [one async for one in events][-1].result.output


IN_OWN_TASKS = in_a_task, in_a_gather, in_a_group, shielded, by_events
OPENAI = OpenAIProvider(openai_client=AsyncOpenAI(
    base_url=provider.url + "/v1", api_key="none", max_retries=0))
ANTHROPIC = AnthropicProvider(anthropic_client=AsyncAnthropic(
    base_url=provider.url, api_key="none", max_retries=0))


class OpenAI(WithModel):
    def test_each_answer_is_emitted_whole(self) -> None:
        provider.script = lambda request: (
            Say("Done.") if request.turn else Say("Wait. ", ["look", "look"]))
        self.same(ask, tools=[Tool(lambda: 7, name="look")])
        self.assertEqual(self.emitted, ["Wait. ", "Done."])
        self.same(ask, tools=[Tool(lambda: 7, name="look")],
                  own={"stream": False})
        self.assertEqual(self.emitted, [])

    def test_run_stream(self) -> None:
        for stream in None, True:
            self.same(ask_streamed, own={"stream": stream})
            self.assertEqual("".join(self.emitted), "on hi")

    def test_a_cut_answer_is_no_answer(self) -> None:
        provider.script = lambda _: Say("You may take it,", is_cut=True)
        self.assertEqual(self.same(ask), "raises")

    def test_any_text_is_an_answer(self) -> None:
        for text in "\u20ac" * 70_000, "a\0b":
            provider.script = lambda _, text=text: Say(text)
            for flow, stream in (ask, None), (ask_streamed, True):
                self.assertEqual(self.same(flow, own={"stream": stream}), text)
                self.assertEqual("".join(self.emitted),
                                 text.replace("\0", "\ufffd"))

    def test_the_values_of_tools(self) -> None:
        values = [
            Order(orderId=7), [{"last": Order(orderId=8)}], None,
            [{3}, (1, "a")],
            {"user": {"password": "p"}, "raw": b"abc", "text": "a\0b"}, PNG,
            {1: Decimal("1.50"), 2: datetime(2020, 1, 2, tzinfo=UTC)},
            BinaryContent(PNG, media_type="image/png")]
        provider.script = calling("look")
        for value in values:
            with self.subTest(value=value):
                self.assertEqual(self.same(ask, tools=[Tool(
                    (lambda v: lambda: v)(value), name="look")]), "on hi")

    def test_the_errors_of_tools(self) -> None:
        def refuse() -> None:
            raise ModelRetry("no such order")

        def crash() -> None:
            raise KeyError("a bug")

        for tool, wanted in (refuse, "on hi"), (crash, "raises"):
            provider.script = calling(tool.__name__)
            self.assertEqual(self.same(ask, tools=[tool]), wanted)

    def test_the_usage_of_delegates(self) -> None:
        async def delegate(ctx: RunContext[Any]) -> Any:
            said = await inner.run("inner", usage=ctx.usage)
            self.assertEqual(said.usage, ctx.usage)
            return said.output

        async def crash(ctx: RunContext[Any]) -> None:
            raise KeyError(await delegate(ctx))

        class Forgiving(AbstractCapability[Any]):
            async def on_tool_execute_error(self, *_: Any, **__: Any) -> str:
                return "failed"

        async def flow(agent: Any) -> Any:
            try:
                return (await agent.run("hi", usage_limits=UsageLimits(
                    request_limit=limit))).usage
            except exceptions.UsageLimitExceeded:
                return "exceeded"

        inner = self.agent(name="b", is_bare=True)
        provider.script = lambda request: (
            echo(request) if request.prompt == "inner" or request.turn == 2
            else Say("", ["delegate", "crash", "delegate"]))
        limit, tools = 9, [delegate, crash]
        self.assertEqual(self.same(flow, Forgiving(), tools=tools).requests, 9)
        limit = 8
        self.assertEqual(self.same(flow, Forgiving(), tools=tools), "exceeded")

    def test_an_approval(self) -> None:
        async def flow(agent: Any) -> Any:
            first = await agent.run("hi")
            return (await agent.run(
                message_history=first.all_messages(),
                deferred_tool_results=DeferredToolResults(approvals={
                    one.tool_call_id: True for one in first.output.approvals}))
            ).output

        provider.script = calling("pay")
        self.assertEqual(self.same(
            flow, output_type=[str, DeferredToolRequests], tools=[Tool(
                lambda: "paid", name="pay", requires_approval=True)]), "on hi")

    def test_a_fallback(self) -> None:
        spare = self.model("spare")
        for status, spare_works in itertools.product((400, 500), (True, False)):
            provider.script = lambda request, s=status, w=spare_works: (
                echo(request) if w and request.body["model"] == "spare"
                else Refuse(s))
            wanted = "on hi" if spare_works else "raises"
            for flow in ask, ask_streamed:
                self.assertEqual(self.same(flow, ModelFallback(spare), own={
                    "models": {"spare": spare}}), wanted)
            self.assertEqual(self.same(ask, model=FallbackModel(
                self.model(), spare)), wanted)

    def test_hooks_get_the_error_of_the_provider(self) -> None:
        class Hooks(AbstractCapability[Any]):
            async def on_model_request_error(self, *_: Any, error: Any,
                                             **__: Any) -> Any:
                got.append((type(error), str(error), error.body, error.headers))
                raise error

            async def on_run_error(self, *_: Any, error: Any) -> Any:
                if isinstance(error, ModelHTTPError):
                    raise error.__cause__ and Recovered(error.status_code)
                raise error

        class Recovered(Exception):
            pass

        async def flow(agent: Any) -> Any:
            try:
                return await ask(agent)
            except Recovered as e:
                return e.args[0]

        for refusal in (Refuse(400, "prompt is too long",
                               "context_length_exceeded"),
                        Refuse(429, "Request too large"), Refuse(503)):
            got: list[Any] = []
            provider.script = lambda _, refusal=refusal: refusal
            self.assertEqual(self.same(flow, Hooks()), refusal.status)
            self.assertEqual(got[1:], got[:1] * (len(got) - 1))

    def test_agents_side_by_side_after_a_load(self) -> None:
        async def flow(agent: Any) -> Any:
            async def summary(doc: str) -> Any:
                await load()
                return await ask(agent, await ask(agent, doc))

            return await asyncio.gather(*map(summary, "abc"))

        load = Loads(3)
        self.assertEqual(self.same(flow), ["on on a", "on on b", "on on c"])


class Anthropic(OpenAI):
    def model(self, name: str = "m", **options: Any) -> Any:
        return AnthropicModel(name, provider=ANTHROPIC,
                              settings={"max_tokens": 99}, **options)


class Retries(WithModel):
    def refused(self, refusal: Refuse, model: Any = None,
                **options: Any) -> int:
        """Returns how many requests a provider sees that always refuses."""
        provider.script = lambda _: refusal
        agent = self.agent(model=model, own={"limits": ["llm"]})
        self.assertIsInstance(self.played(lambda: ask(agent), **options),
                              stint.TaskFailed)
        return len(seen())

    def test_a_429_is_free_only_100_times(self) -> None:
        self.assertEqual(self.refused(Refuse(429), retry_failed=1), 102)

    def test_a_request_that_is_too_large_is_final(self) -> None:
        self.assertEqual(self.refused(
            Refuse(429, "Request too large for m"), retry_failed=3), 1)

    def test_a_quota_that_is_used_up_is_an_ordinary_error(self) -> None:
        for status in 402, 429:
            self.assertEqual(self.refused(
                Refuse(status, kind="insufficient_quota"), retry_failed=2), 3)

    def test_retry_after_sets_the_delay_of_an_ordinary_retry(self) -> None:
        for after, seconds in ("90", 90), ("99999", 3600):
            refusal = Refuse(503, headers={"Retry-After": after})
            self.assertEqual(self.refused(refusal, retry_failed=1), 2)
            self.assertEqual(self.took, timedelta(seconds=seconds))
        self.assertEqual(self.refused(refusal), 1)

    def test_all_models_of_a_fallback_model_refuse(self) -> None:
        both = FallbackModel(self.model(), self.model("spare"))
        for status, n_tries in (400, 1), (500, 3):
            self.assertEqual(self.refused(Refuse(status), both, retry_failed=2),
                             2 * n_tries)
        provider.script = lambda request: (
            echo(request) if len(provider.requests) > 6 else Refuse(429))
        agent = self.agent(model=both, own={"limits": ["llm"]})
        self.assertEqual(self.played(lambda: ask(agent), retry_failed=0),
                         "on hi")

    def test_hooks_get_the_429s_of_a_fallback_model(self) -> None:
        class Hooks(AbstractCapability[Any]):
            async def on_run_error(self, *_: Any, error: Any) -> Any:
                got.append([one.status_code for one in error.exceptions])
                raise error

        got: list[Any] = []
        provider.script = lambda _: Refuse(429)
        agent = self.agent(Hooks(), model=FallbackModel(self.model(),
                                                        self.model("spare")))
        self.played(lambda: ask(agent), retry_failed=0)
        self.assertEqual(got[-1], [429, 429])

    def test_a_fallback_follows_the_last_try(self) -> None:
        provider.script = lambda request: (
            echo(request) if request.body["model"] == "spare" else Refuse(429))
        spare = self.model("spare")
        agent = self.agent(
            ModelFallback(spare, fallback_on=exceptions.ModelRateLimitError),
            own={"models": {"spare": spare}})
        self.assertEqual(self.played(lambda: ask(agent), retry_failed=1),
                         "on hi")
        self.assertEqual([one.body["model"] for one in provider.requests],
                         ["m", "m", "spare"])

    def test_an_agent_within_a_step_cannot_have_limits(self) -> None:
        async def delegate() -> Any:
            return await ask(inner, "inner")

        provider.script = lambda request: (
            echo(request) if request.prompt == "inner"
            else calling("delegate")(request))
        outer = self.agent(tools=[delegate])
        inner = self.agent(name="b")
        self.assertEqual(self.played(lambda: ask(outer)), "on hi")
        seen()
        inner = self.agent(name="b", own={"limits": ["llm"]})
        self.assertIn("durable=False",
                      str(self.played(lambda: ask(outer), retry_failed=3)))
        self.assertEqual(len(seen()), 1)


class Runs(WithModel):
    """Which stored run a replay gives to each run of an agent."""

    def setUp(self) -> None:
        super().setUp()
        self.clock = itertools.count()
        self.a = self.agent(instructions=lambda: "Be brief.")  # in a thread

    async def stamped(self, text: str) -> Any:
        said = await ask(self.a, "%s %d" % (text, next(self.clock)))
        return said.split()[1]

    def check(self, flow: Flow, wanted: list[str]) -> None:
        self.assertEqual(self.played(flow), wanted)
        self.assertEqual(len(seen()), len(wanted))

    def test_a_lone_agent_with_a_timestamp(self) -> None:
        async def flow() -> Any:
            await asyncio.sleep(0.001)
            return [await self.stamped(one) for one in "abc"]

        self.check(flow, list("abc"))

    def test_a_loop_with_the_date(self) -> None:
        async def flow() -> Any:
            said = []
            for day in range(3):
                said.append(await ask(self.a, "day %d" % len(days)))
                await stint.current_run().step("night", days.append, day)
            return said

        days: list[int] = []
        self.check(flow, ["on day 0", "on day 1", "on day 2"])

    def test_branches_with_timestamps_that_await_only_steps(self) -> None:
        async def branch(text: str) -> Any:
            return [await self.stamped(text), await self.stamped(text + "2")]

        async def flow() -> Any:
            return sum(await asyncio.gather(*map(branch, "abc")), [])

        self.check(flow, ["a", "a2", "b", "b2", "c", "c2"])

    def test_one_prompt_several_times_at_once(self) -> None:
        async def branch(doc: str) -> Any:
            await load()
            return await asyncio.gather(ask(self.a, doc), ask(self.a, doc))

        async def flow() -> Any:
            return sum(await asyncio.gather(*map(branch, "ab")), [])

        load = Loads(2)
        self.check(flow, ["on a", "on a", "on b", "on b"])

    def test_a_new_run_leaves_two_stored_ones_with_one_prompt(self) -> None:
        async def branch(doc: str) -> Any:
            await asyncio.sleep(0.05 if doc == "a" else 0.001)
            return await asyncio.gather(ask(self.a, doc), ask(self.a, doc))

        async def flow() -> Any:
            said = await asyncio.gather(*map(branch, deployments.pop(0)))
            await stint.current_run().sleep("nap", 1)
            return sum(said, [])

        deployments = ["a", "ba"]
        self.assertEqual(self.played(flow, replay=False),
                         ["on b", "on b", "on a", "on a"])
        self.assertEqual(len(seen()), 4)

    def test_a_new_run_leaves_the_stored_one_to_a_slower_branch(self) -> None:
        async def branch(doc: str) -> Any:
            await load()
            return await ask(self.a, doc)

        load, self.a = Loads(3), self.agent(own={"limits": ["one"]})

        async def flow() -> Any:
            stint.default_client().set_limit("one", rate=1, per=60)
            return await asyncio.gather(*map(branch, "abc"))

        self.check(flow, ["on a", "on b", "on c"])

    def test_a_branch_that_outlasts_its_run_leaves_the_next_alone(self) -> None:
        async def slow(end: asyncio.Event) -> Any:
            await end.wait()
            return await ask(self.a, "slow %d" % ends.index(end))

        async def fast() -> None:
            for end in ends[:-1]:  # The branches of earlier runs go on.
                end.set()
            await asyncio.sleep(0.05)
            await stint.current_run().step("first", int)
            await stint.current_run().step("second", int)
            ends[-1].set()

        async def flow() -> Any:
            ends.append(asyncio.Event())
            return (await asyncio.gather(slow(ends[-1]), fast()))[0]

        ends: list[asyncio.Event] = []
        self.assertEqual(self.played(flow), "on slow 2")
        self.assertEqual(len(seen()), 1)

    def test_a_race_that_no_prompt_decides_fails(self) -> None:
        async def branch(doc: str) -> Any:
            await load()
            got.append((doc, await run(doc)))

        async def flow() -> None:
            await asyncio.gather(*map(branch, "ab"))
            await stint.current_run().sleep("nap", 1)

        for run in self.stamped, lambda _: ask(self.a, "same"):  # noqa: B007
            load, got = Loads(2), list[Any]()
            self.assertIn("do not tell", str(self.played(flow, replay=False)))
            self.assertEqual(len(got), 2)  # The replay has used no answer.

    def race(self, load: Flow, run: Callable[[Any, str], Awaitable[Any]],
             is_stamped: bool = False) -> None:
        """The loads of the replay end at once, so that no timing helps."""
        async def branch() -> Any:
            await load()
            got.append(await run(self.a, "same %d" % (
                is_stamped and next(self.clock))))

        async def flow() -> None:
            await asyncio.gather(branch(), branch())
            await stint.current_run().sleep("nap", 1)

        got: list[Any] = []
        self.assertIn("do not tell", str(self.played(flow, replay=False)))
        self.assertEqual(len(got), 2)

    def test_a_task_inherits_the_detour_of_its_branch(self) -> None:
        for run, is_stamped in itertools.product(IN_OWN_TASKS, (False, True)):
            with self.subTest(run=run.__name__, is_stamped=is_stamped):
                self.race(lambda: asyncio.sleep(0.001), run, is_stamped)

    def test_a_branch_inherits_the_detour_of_its_task(self) -> None:
        for start in asyncio.create_task, asyncio.gather:
            with self.subTest(start=start.__name__):
                self.race(lambda s=start: s(asyncio.sleep(0.001)), ask)

    def test_a_detour_that_runs_share_is_no_race(self) -> None:
        async def branch(doc: str, run: Any) -> Any:
            await load()
            return [*await asyncio.gather(run(self.a, doc), run(self.a, doc)),
                    await run(self.a, doc), await ask(self.a, doc)]

        async def flow(run: Any) -> Any:
            said = await asyncio.gather(branch("a", run), branch("b", run))
            await stint.current_run().sleep("nap", 1)
            return said

        for run in ask, in_a_task, by_events:
            with self.subTest(run=run.__name__):
                load = Loads(2)
                self.assertEqual(self.played(partial(flow, run), replay=False),
                                 [["on a"] * 4, ["on b"] * 4])
                self.assertEqual(len(seen()), 8)

    def test_a_lone_agent_with_a_timestamp_in_tasks(self) -> None:
        async def branch() -> Any:
            await asyncio.sleep(0.001)
            return [await asyncio.create_task(self.stamped(one))
                    for one in "ab"]

        self.check(lambda: asyncio.create_task(branch()), list("ab"))

    def test_a_run_that_has_taken_the_answer_of_a_later_one_fails(self) -> None:
        async def flow() -> None:
            for prompt in deployments.pop(0):
                await ask(self.a, prompt)
            await stint.current_run().sleep("nap", 1)

        deployments = [["old"], ["new", "old"]]
        self.assertIn("answer of another run",
                      str(self.played(flow, replay=False)))


if __name__ == "__main__":
    unittest.main()
