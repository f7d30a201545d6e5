# SPDX-License-Identifier: MIT
"""arq. Its worker polls, and so does a client that waits for a result."""

import arq
import uvloop

import python_turn as turn


async def noop(_context: object, text: str) -> object:
    return await turn.ahandle(text)


async def main() -> None:
    pool = arq.ArqRedis(unix_socket_path=turn.address)

    async def send(text: str) -> None:
        job = await pool.enqueue_job("noop", text)
        if turn.asks:
            turn.check(await job.result(turn.WAIT_S, poll_delay=turn.POLL_S))

    if turn.is_worker:
        worker = arq.Worker(
            [noop, *(arq.func(noop, name=name) for name in turn.FUNCTIONS)],
            redis_pool=pool, max_jobs=turn.concurrency(100),
            poll_delay=turn.POLL_S if turn.may_poll_fast else 0.5,
            max_tries=1 + turn.RETRIES,
            keep_result=turn.kept_s if turn.has_results else 0,
            log_results=False)
        turn.go()
        await worker.async_run()
    elif turn.what == "mix":
        for name, delay_s in turn.mix():
            await pool.enqueue_job(name, turn.PAYLOAD,
                                   _defer_by=delay_s or None)
    else:
        await turn.produce(send, 20)


uvloop.run(main())
