# SPDX-License-Identifier: MIT
"""ChasquiMQ: an engine in Rust on Redis streams, here with a handler in
Python. A client polls for a result."""

import uvloop
from chasquimq import Job, Queue, Worker

import python_turn as turn

URL = f"redis://{turn.address}"


async def noop(job: Job) -> object:
    return await turn.ahandle(job.data[0])


async def work() -> None:
    worker = Worker("bench", noop, redis_url=URL,
                    concurrency=turn.concurrency(256),
                    max_attempts=1 + turn.RETRIES, read_count=256,
                    events_enabled=False, delayed_enabled=turn.what == "mixed",
                    run_scheduler=False, store_results=turn.has_results,
                    result_ttl_ms=turn.kept_s * 1000)
    turn.go()
    await worker.run()


async def produce() -> None:
    queue = Queue("bench", redis_url=URL)

    async def send(text: str, name: str = "noop") -> None:
        job = await queue.add(name, [text])
        if turn.asks:
            turn.check(await job.wait_for_result(poll_interval=turn.POLL_S))

    if turn.what == "queue":
        for chunk in turn.chunks(500):
            await queue.add_bulk(
                [{"name": "noop", "data": [text]} for text in chunk])
    elif turn.what == "mix":
        for name, delay_s in turn.mix():
            await queue.add(name, [turn.PAYLOAD],
                            delay_ms=round(delay_s * 1000) or None)
    else:
        await turn.produce(send)
    await queue.close()


uvloop.run(work() if turn.is_worker else produce())
