# SPDX-License-Identifier: MIT
"""Dramatiq on Redis. Its worker polls; the wait for a result blocks."""

import signal

import dramatiq
import redis
from dramatiq.brokers.redis import RedisBroker
from dramatiq.middleware import Retries
from dramatiq.results import Results
from dramatiq.results.backends import RedisBackend

import python_turn as turn

client = redis.Redis(unix_socket_path=turn.address)
broker = RedisBroker(client=client, middleware=[Retries()])
dramatiq.set_broker(broker)
if turn.has_results:
    broker.add_middleware(
        Results(backend=RedisBackend(client=client), store_results=True,
                result_ttl=turn.kept_s * 1000))
noop = dramatiq.actor(turn.handle, queue_name="bench", max_retries=turn.RETRIES)
mixed = {name: dramatiq.actor(turn.handle, actor_name=name, queue_name="bench",
                              max_retries=turn.RETRIES)
         for name in turn.FUNCTIONS}

if turn.is_worker:
    # A pause is half to all of worker_timeout, cut to whole ms: 1 would spin.
    worker = dramatiq.Worker(broker, worker_threads=turn.concurrency(1),
                             worker_timeout=2 if turn.may_poll_fast else 1000)
    worker.queue_prefetch = 200
    turn.go()
    worker.start()
    signal.pause()
elif turn.what == "mix":
    for name, delay_s in turn.mix():
        mixed[name].send_with_options(args=(turn.PAYLOAD,),
                                      delay=round(delay_s * 1000) or None)
else:
    for text in turn.payloads():
        message = noop.send(text)
        if turn.asks:
            turn.check(message.get_result(block=True))
