# SPDX-License-Identifier: MIT
"""Huey on Redis. It pops a task before it runs it, and acknowledges nothing."""

import huey

import python_turn as turn

kind, kept = ((huey.RedisExpireHuey, {"expire_time": turn.kept_s})
              if turn.is_day else (huey.RedisHuey, {}))
app = kind("bench", url=f"unix://{turn.address}", blocking=True,
           results=turn.has_results,
           notify_result=turn.what in ("serve", "ask"), **kept)
noop = app.task(retries=turn.RETRIES)(turn.handle)
mixed = {name: app.task(retries=turn.RETRIES, name=name)(turn.handle)
         for name in turn.FUNCTIONS}

if turn.is_worker:
    consumer = app.create_consumer(workers=turn.concurrency(1), periodic=False,
                                   initial_delay=turn.POLL_S, backoff=1)
    turn.go()
    consumer.run()
elif turn.what == "mix":
    for name, delay_s in turn.mix():
        if delay_s:
            mixed[name].schedule((turn.PAYLOAD,), delay=delay_s)
        else:
            mixed[name](turn.PAYLOAD)
else:
    for text in turn.payloads():
        result = noop(text)
        if turn.asks:
            turn.check(result.get(blocking=True, timeout=turn.WAIT_S))
