# SPDX-License-Identifier: MIT
"""BlitzQ in its reliable mode, which reads a stream and acknowledges."""

import uvloop
from blitzq import Queue, Worker

import python_turn as turn

queue = Queue("bench", f"redis://{turn.address}",
              store_results=turn.has_results, result_ttl=turn.kept_s,
              default_retries=turn.RETRIES,
              redis_options={"protocol": 2, "health_check_interval": 0,
                             "socket_timeout": None})
tasks = {name: queue.task(name=name)(turn.ahandle)
         for name in ("noop", *turn.FUNCTIONS)}


async def work() -> None:
    n = turn.concurrency(1000)
    worker = Worker(queue, concurrency=n, batch_size=min(n, 500),
                    warn_cpu_bound=False)
    turn.go()
    await worker.run()


async def send(text: str, name: str = "noop") -> None:
    job = await tasks[name].enqueue(text)
    if turn.asks:
        turn.check(await job.result(turn.WAIT_S))


async def produce() -> None:
    if turn.what == "queue":
        for chunk in turn.chunks(500):
            await tasks["noop"].enqueue_many((text,) for text in chunk)
    elif turn.what == "mix":
        for name, delay_s in turn.mix():
            await tasks[name].options(delay=delay_s or None).enqueue(
                turn.PAYLOAD)
    else:
        await turn.produce(send)
    await queue.close()


uvloop.run(work() if turn.is_worker else produce())
