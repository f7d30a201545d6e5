# SPDX-License-Identifier: MIT
"""The Celery application of switch.py, the same on both workers.
Run as a program, it queues so many tasks of one function, or
with "chained" so many links of chains."""

import json
import os
import sys
import time

import celery
import redis

LINKS = 5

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
    if sys.argv[1] == "chained":
        for n in range(0, total, LINKS):
            celery.chain(empty.si(n + i, total) for i in range(LINKS)).delay()
    else:
        for n in range(total):
            app.tasks[sys.argv[1]].delay(n, total)
