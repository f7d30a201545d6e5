# SPDX-License-Identifier: MIT
"""taskiq on a Redis stream: of its Redis brokers, that one acknowledges. A
client polls for a result."""

import asyncio

import uvloop
from taskiq import SimpleRetryMiddleware
from taskiq.receiver import Receiver
from taskiq_redis import RedisAsyncResultBackend, RedisStreamBroker

import python_turn as turn

URL = f"unix://{turn.address}"
broker = RedisStreamBroker(URL, queue_name="bench", xread_count=100)
broker.add_middlewares(SimpleRetryMiddleware())
if turn.has_results:
    broker = broker.with_result_backend(
        RedisAsyncResultBackend(URL, result_ex_time=turn.kept_s))


@broker.task(task_name="noop", retry_on_error=True, max_retries=turn.RETRIES)
async def noop(text: str) -> object:
    return await turn.ahandle(text)


async def send(text: str) -> None:
    task = await noop.kiq(text)
    if turn.asks:
        result = await task.wait_result(turn.POLL_S, turn.WAIT_S)
        turn.check(result.return_value)


async def main() -> None:
    await broker.startup()
    if turn.is_worker:
        receiver = Receiver(broker, validate_params=False, run_startup=False,
                            max_async_tasks=turn.concurrency(40),
                            max_prefetch=100)
        turn.go()
        await receiver.listen(asyncio.Event())
    else:
        await turn.produce(send, 20)


uvloop.run(main())
