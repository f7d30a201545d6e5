# SPDX-License-Identifier: MIT
"""Celery on Redis. It has no call for many tasks; what is sent shares one
connection and one producer."""

import celery
from celery.signals import worker_ready

import python_turn as turn

URL = f"redis+socket://{turn.address}"

app = celery.Celery("bench", broker=URL,
                    backend=URL if turn.has_results else None)
app.conf.update(
    task_ignore_result=not turn.has_results,
    result_expires=turn.kept_s,
    task_acks_late=True,  # acknowledged after the handler, as the others
    task_default_queue="bench",
    worker_prefetch_multiplier=0,
    worker_send_task_events=False,
    worker_enable_remote_control=False,
    worker_hijack_root_logger=False,
    worker_redirect_stdouts=False,
    broker_pool_limit=1,
)


def define(name: str) -> celery.Task:
    @app.task(name=name, autoretry_for=(Exception,), max_retries=turn.RETRIES)
    def function(text):
        return turn.handle(text)

    return function


noop = define("noop")
mixed = {name: define(name) for name in turn.FUNCTIONS}


@worker_ready.connect
def on_ready(**_):
    turn.go()


def main():
    if turn.is_worker:
        worker = app.Worker(
            pool="threads" if turn.what == "wait" else "solo",
            concurrency=turn.concurrency(1), loglevel="ERROR", quiet=True,
            without_gossip=True, without_mingle=True, without_heartbeat=True)
        worker.start()
        return
    with app.producer_pool.acquire(block=True) as producer:
        if turn.what == "mix":
            for name, delay_s in turn.mix():
                mixed[name].apply_async((turn.PAYLOAD,), producer=producer,
                                        countdown=delay_s or None)
            return
        for text in turn.payloads():
            result = noop.apply_async((text,), producer=producer)
            if turn.asks:
                turn.check(result.get(turn.WAIT_S))


main()
