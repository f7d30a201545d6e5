# SPDX-License-Identifier: MIT
"""RQ, with its worker that runs jobs in its own process; the usual one forks
for each job."""

import datetime
import logging

import redis
import rq

import python_turn as turn

CHUNK = 500
HANDLER = "python_turn.handle"
JOB = {"result_ttl": turn.kept_s if turn.has_results else 0,
       "failure_ttl": 0, "retry": rq.Retry(max=turn.RETRIES)}


def work(queue):
    logging.disable(logging.CRITICAL)
    worker = rq.SimpleWorker([queue], connection=queue.connection)
    turn.go()
    worker.work(logging_level="CRITICAL", with_scheduler=turn.what == "mixed")


def queue_mixed(queue: rq.Queue) -> None:
    """RQ finds a function by its path, so a name would change nothing."""
    for _, delay_s in turn.mix():
        if delay_s:
            queue.enqueue_in(datetime.timedelta(seconds=delay_s), HANDLER,
                             turn.PAYLOAD, **JOB)
        else:
            queue.enqueue(HANDLER, turn.PAYLOAD, **JOB)


def queue_some(queue, chunk):
    queue.enqueue_many([
        rq.Queue.prepare_data(HANDLER, (text,), **JOB) for text in chunk])


def main():
    queue = rq.Queue("bench",
                     connection=redis.Redis(unix_socket_path=turn.address))
    if turn.is_worker:
        work(queue)
    elif turn.what == "mix":
        queue_mixed(queue)
    elif turn.what == "queue":
        for chunk in turn.chunks(CHUNK):
            queue_some(queue, chunk)
    else:
        for text in turn.payloads():
            job = queue.enqueue(HANDLER, text, **JOB)
            if turn.asks:
                turn.check(job.latest_result(turn.WAIT_S).return_value)


main()
