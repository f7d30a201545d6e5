# SPDX-License-Identifier: MIT
"""Huey on Redis. It pops a task before it runs it, and acknowledges nothing."""

import huey

import python_turn as turn

app = huey.RedisHuey("bench", url=f"unix://{turn.address}", blocking=True,
                     results=turn.has_results, notify_result=True)
noop = app.task(retries=turn.RETRIES)(turn.handle)

if turn.is_worker:
    consumer = app.create_consumer(workers=turn.concurrency(1), periodic=False,
                                   initial_delay=turn.POLL_S, backoff=1)
    turn.go()
    consumer.run()
else:
    for text in turn.payloads():
        result = noop(text)
        if turn.has_results:
            turn.check(result.get(blocking=True, timeout=turn.WAIT_S))
