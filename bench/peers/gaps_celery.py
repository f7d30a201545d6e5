# SPDX-License-Identifier: MIT
"""Celery in bench/gaps. Its results are in database 1, where they are counted.
With the argument "work", it is the worker."""
import os
import sys
from typing import Any

import celery
from celery.result import AsyncResult

from gaps_driver import Request, drive

URL = os.environ["STINT_URL"].replace("unix:", "redis+socket:")
app = celery.Celery("gaps", broker=URL, backend=URL + "?virtual_host=1")
app.conf.update(task_acks_late=True, task_default_queue="work",
                worker_prefetch_multiplier=0,
                worker_enable_remote_control=False)


@app.task(name="echo")
def echo(value: Any) -> Any:
    return value


@app.task(name="fail")
def fail(_: Any) -> None:
    raise ValueError("on purpose")


@app.task(name="large")
def large(value: Any) -> list[Any]:
    return [value] * 40


def queue(r: Request) -> list[str]:
    with app.producer_pool.acquire(block=True) as producer:
        return [app.send_task(r.function, [r.arg], queue=r.group,
                              producer=producer,
                              ignore_result=r.function == "idle").id
                for _ in range(r.count)]


if sys.argv[1:]:
    app.Worker(pool="solo", loglevel="ERROR", quiet=True, without_gossip=True,
               without_mingle=True, without_heartbeat=True).start()
else:
    drive({"queue": queue, "bulk": queue,
           "status": lambda r: len([AsyncResult(r.ids[0]).state]),
           "result": lambda r: len([AsyncResult(r.ids[0]).get()]),
           "load": lambda r: len([AsyncResult(r.ids[0]).get()]),
           "results": lambda r: len(dict(app.backend.get_many(r.ids))),
           "remote": lambda r: len([app.send_task("echo", [r.arg]).get()])},
          "echo fail large")
