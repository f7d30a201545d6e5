# SPDX-License-Identifier: MIT
"""Runs Pydantic AI's own suite for durable engines, under pytest.

The workflow fails at its end, so that a requeue replays it, whole or up to a
step."""
import asyncio
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from pydantic_ai.durable_exec.conformance import DurableEngineSuite, EngineRun

import stint
from stint.pydantic_ai import StintDurability


class Engine:
    name = "Stint"
    agent: Any
    output: str | BaseException

    def __init__(self, thread: ThreadPoolExecutor, testing: Any) -> None:
        self._thread, self._testing = thread, testing

    def durability(self) -> StintDurability:
        return StintDurability()

    def _play(self, id: str) -> EngineRun:
        self._testing.run()
        steps = self._testing.client.task_steps(id)
        done, failed = (
            [one["name"] for one in steps if one["status"] == status]
            for status in ("COMPLETED", "FAILED"))
        return EngineRun(id, self.output, units=done, failed=failed)

    async def _played(self, id: str) -> EngineRun:
        return await asyncio.wrap_future(self._thread.submit(self._play, id))

    async def run(self, agent: Any, prompt: str) -> EngineRun:
        self.agent, engines[:] = agent, [self]
        return await self._played(answer.delay(prompt).id)

    async def recover(self, run: EngineRun, *, after: int | None = None
                      ) -> EngineRun:
        self._testing.client.requeue_task(
            run.id, from_step=None if after is None else run.units[after])
        return await self._played(run.id)


engines: list[Engine] = []


@stint.task
async def answer(prompt: str) -> None:
    engine = engines[0]
    try:
        engine.output = (await engine.agent.run(prompt)).output
    except stint.StepFailed as failure:
        engine.output = failure.cause or failure
    except Exception as error:
        engine.output = error
    raise RuntimeError("a requeue replays it")


class TestStint(DurableEngineSuite):
    @pytest.fixture
    def anyio_backend(self) -> str:
        return "asyncio"

    @pytest.fixture
    def engine(self) -> Iterator[Engine]:
        with stint.testing() as testing, ThreadPoolExecutor(1) as thread:
            yield Engine(thread, testing)
