# SPDX-License-Identifier: MIT
"""The tasks and the load of test_memory_soak.sh.

usage: memory_tasks.py LIMIT_BYTES TIMES

It queues tasks until their results are TIMES as large as the limit. Workflows,
dependent tasks and batches need some results long after their neighbours have
gone. It prints its figures, and fails if one of them is wrong.
"""
from __future__ import annotations

import os
import sys
import threading
import time

import redis
import stint

RESULT_BYTES = int(os.environ.get("SOAK_RESULT_BYTES", 16384))
ROUND = 409600 // RESULT_BYTES  # plain tasks between two workflows
FILL_S = 6  # the results take at least so long to fill Redis once
PAUSE_S = 4  # the readers of results wait so long


@stint.task
def blob(number: int) -> str:
    return f"{number:08}".ljust(RESULT_BYTES, "x")


@stint.task
def flow(number: int) -> int:
    run = stint.current_run()
    first = run.call("first", blob, number)
    rest = run.map("rest", blob, [number + 1, number + 2])
    run.sleep("pause", PAUSE_S)
    return sum(len(text) for text in [first, *rest])


@stint.task
def reader(parent: str) -> None:
    assert len(stint.current_run().parents[parent]["result"]) == RESULT_BYTES


@stint.task
def gather(member: str) -> None:
    with stint.Client() as client:
        assert client.task_status(member)["status"] == "COMPLETED"


def queue_round(client: stint.Client, n: int) -> None:
    later = f"+{PAUSE_S}s"
    client.queue_tasks([
        *({"function": "blob", "args": [i]} for i in range(ROUND)),
        {"function": "flow", "args": [n]},
        {"function": "blob", "args": [n], "id": f"p{n}"},
        {"function": "reader", "args": [f"p{n}"], "depends_on": [f"p{n}"],
         "start_time": later},
        {"function": "blob", "args": [n], "id": f"m{n}", "batch": f"b{n}"},
        {"function": "gather", "args": [f"m{n}"], "after_batch": f"b{n}",
         "start_time": later}])
    client.close_batch(f"b{n}")


def main(limit: int, times: int) -> None:
    server = redis.Redis.from_url(os.environ["STINT_URL"])
    client, peak, done = stint.Client(), 0, threading.Event()

    def watch() -> None:
        nonlocal peak
        while not done.wait(0.05):
            peak = max(peak, server.info("memory")["used_memory"])

    def total(*names: str) -> int:
        return sum(row[name] for row in client.stats() for name in names)

    threading.Thread(target=watch, daemon=True).start()
    began, rounds = time.monotonic(), limit * times // RESULT_BYTES // ROUND + 1
    for n in range(rounds):
        queue_round(client, n)
        due = began + FILL_S * n * ROUND * RESULT_BYTES / limit
        time.sleep(max(due - time.monotonic(), 0))
        while total("due") > 3 * ROUND:
            time.sleep(0.02)
    while total("queued", "waiting", "assigned", "running"):
        time.sleep(0.2)
    done.set()
    errors = server.info("errorstats")
    refused = errors.get("errorstat_OOM", {"count": 0})["count"]
    print(f"{total('completed')} tasks in {time.monotonic() - began:.0f} s,",
          f"{rounds} workflows, {total('failed')} failed, {refused} refused,",
          f"peak {100 * peak / limit:.1f} % of {limit >> 20} MiB")
    assert total("completed") == rounds * (ROUND + 8)
    assert not refused and peak < limit


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
