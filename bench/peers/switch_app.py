# SPDX-License-Identifier: MIT
"""The Celery application of switch.py, the same on both workers.
Run as a program, it queues so many tasks of one function."""

import json
import os
import sys
import time

import celery
import redis

app = celery.Celery("bench", broker=os.environ["BROKER"])
app.conf.update(json.loads(os.environ["SETTINGS"]))
notes = redis.Redis.from_url(os.environ["BROKER"])


@app.task(name="empty")
def empty(number: int, count: int) -> None:
    if number in (0, count - 1):
        notes.rpush("times", time.monotonic())


@app.task(name="short")
def short(number: int, _count: int) -> None:
    notes.incr("begun")
    time.sleep(0.05)
    notes.pipeline().sadd("done", number).incr("ended").execute()


if __name__ == "__main__":
    total = int(sys.argv[2])
    for n in range(total):
        app.tasks[sys.argv[1]].delay(n, total)
