# SPDX-License-Identifier: MIT
"""Stint's client for Python. stint_worker.py is its worker."""

import os

import stint
import uvloop

import python_turn as turn
from stint_tasks import mixed, noop

CHUNK = 1000
HAS_LIMIT = "STINT_BENCH_LIMIT" in os.environ

os.environ["STINT_URL"] = (
    "unix://" if turn.address.startswith("/") else "redis://") + turn.address
tasks = dict(zip(turn.FUNCTIONS, mixed), noop=noop)


async def send(text: str, name: str = "noop") -> None:
    await tasks[name].adelay(text)


def limits(number: int) -> dict[str, object]:
    return {"limits": [f"api/customer-{number % 100}"]} if HAS_LIMIT else {}


if HAS_LIMIT:
    stint.default_client().set_limit("api", running=5, group="bench")
if turn.what == "mix":
    for i, (name, delay_s) in enumerate(turn.mix()):
        start = {"start_time": f"+{delay_s}s"} if delay_s else {}
        tasks[name].options(**start, **limits(i)).delay(turn.PAYLOAD)
elif HAS_LIMIT:
    for i, text in enumerate(turn.payloads()):
        noop.options(**limits(i)).delay(text)
elif turn.what == "queue":
    for chunk in turn.chunks(CHUNK):
        stint.default_client().queue_tasks(
            {"function": "noop", "args": [text], "group": "bench",
             "retry_failed": turn.RETRIES} for text in chunk)
elif turn.what in ("many", "fill", "spread"):
    uvloop.run(turn.produce(send))
else:
    for text in turn.payloads():
        job = noop.delay(text)
        if turn.asks:
            turn.check(job.get(turn.WAIT_S))
