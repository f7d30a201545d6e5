# SPDX-License-Identifier: MIT
"""Temporal's workflows for flows.py, started eagerly and without the sandbox. A
step is an activity: the value of a local activity is not stored when it
returns."""

import asyncio
import uuid
from datetime import timedelta

import flows_turn
from temporalio import activity, workflow
from temporalio.client import Client
from temporalio.worker import UnsandboxedWorkflowRunner, Worker

QUEUE = uuid.uuid4().hex


@activity.defn
async def nothing() -> None:
    pass


@workflow.defn
class Steps:
    @workflow.run
    async def run(self, count: int) -> None:
        for _ in range(count):
            await workflow.execute_activity(
                nothing, start_to_close_timeout=timedelta(minutes=1))


async def main() -> None:
    client = await Client.connect(flows_turn.address())
    loop = asyncio.get_running_loop()
    room = asyncio.Semaphore(flows_turn.at_once())

    async def run_one(steps: int) -> None:
        async with room:
            await client.execute_workflow(
                Steps.run, steps, id=uuid.uuid4().hex, task_queue=QUEUE,
                request_eager_start=True)

    async def run_all(count: int, steps: int) -> None:
        await asyncio.gather(*(run_one(steps) for _ in range(count)))

    def run(count: int, steps: int) -> None:
        asyncio.run_coroutine_threadsafe(run_all(count, steps), loop).result()

    async with Worker(client, task_queue=QUEUE, workflows=[Steps],
                      activities=[nothing],
                      workflow_runner=UnsandboxedWorkflowRunner()):
        await asyncio.to_thread(flows_turn.serve,
                                lambda count: run(count, flows_turn.STEPS),
                                lambda steps: run(1, steps))


if not flows_turn.is_setup():
    asyncio.run(main())
