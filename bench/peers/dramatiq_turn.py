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
        Results(backend=RedisBackend(client=client), store_results=True))
noop = dramatiq.actor(turn.handle, queue_name="bench", max_retries=turn.RETRIES)

if turn.is_worker:
    # A pause is half to all of worker_timeout, cut to whole ms: 1 would spin.
    worker = dramatiq.Worker(broker, worker_threads=turn.concurrency(1),
                             worker_timeout=2)
    worker.queue_prefetch = 200
    turn.go()
    worker.start()
    signal.pause()
else:
    for text in turn.payloads():
        message = noop.send(text)
        if turn.has_results:
            turn.check(message.get_result(block=True))
