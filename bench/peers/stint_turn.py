# SPDX-License-Identifier: MIT
"""Stint's client for Python. stint_worker.py is its worker."""

import os

import stint
import uvloop

import python_turn as turn
from stint_tasks import noop

CHUNK = 1000

os.environ["STINT_URL"] = f"unix://{turn.address}"


async def send(text: str) -> None:
    await noop.adelay(text)


if turn.what == "queue":
    for chunk in turn.chunks(CHUNK):
        stint.default_client().queue_tasks(
            {"function": "noop", "args": [text], "group": "bench",
             "retry_failed": turn.RETRIES} for text in chunk)
elif turn.what == "many":
    uvloop.run(turn.produce(send))
else:
    for text in turn.payloads():
        job = noop.delay(text)
        if turn.has_results:
            turn.check(job.get(turn.WAIT_S))
