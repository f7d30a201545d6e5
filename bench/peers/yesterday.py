# SPDX-License-Identifier: MIT
"""Gives Stint's group the tasks that have completed a day ago."""

import time
from pathlib import Path

from child import Failed
from servers import Redis

BASE = "{stint:bench}"
DAY_MS = 86400000
STEP = 100  # tasks in a call


def fill(server: Redis, rate: int, seconds: float) -> None:
    """The retention of `rate` tasks ends in each of the next seconds."""
    server.call("FUNCTION", "LOAD", "REPLACE",
                Path(server.children.env["STINT_LIBRARY"]).read_text())
    now_ms = time.time_ns() // 1000000

    def verb(name: str, *words: object) -> list[str]:
        return server.call("FCALL", "stint_" + name, 1, BASE, 1,
                           now_ms - DAY_MS, *words)

    server.call("ZADD", BASE + ":workers", now_ms, "old")
    for first in range(0, round(rate * seconds), STEP):
        ids = [f"{n:026d}" for n in range(first, first + STEP)]
        verb("queue_task", 0, *(word for id in ids for word in (
            id, "noop", "+0", "", "retry=3", f'noop {{"args":["{id:x<96}"]}}')))
        taken = verb("assign", "old", f"{first:016x}", STEP, 0, "noop")[3:]
        verdicts = verb("report", "old", *(
            word for id, record in zip(taken[::3], taken[1::3]) for word in (
                id, " ".join(record.split()[1:3]), "COMPLETED @noop", "")))
        if verdicts.count("OK") != STEP:
            raise Failed(f"the tasks of yesterday did not complete: {verdicts}")
        server.call("ZADD", BASE + ":finished", *(
            word for id in ids
            for word in (now_ms + int(id) * 1000 // rate, id)))
    server.call("ZREM", BASE + ":workers", "old")
    server.call("DEL", BASE + ":ended")  # by which a turn counts its own tasks
