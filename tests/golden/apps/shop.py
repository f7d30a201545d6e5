# SPDX-License-Identifier: MIT
"""The Celery application of the golden data. Its queue "later" has no worker
while ERA is "then".
  shop.py send         sends the messages
  shop.py result ID... prints the state and the value of each result
"""

import json
import os
import sys
from datetime import UTC, datetime
from typing import Any

from celery import Celery, chain, chord
from celery.schedules import crontab

ERA = os.environ["ERA"]
SOCKET = os.path.abspath("redis.sock")
FOR_EVER = {"result_ttl": 10_000_000_000}

app = Celery(
    "shop", broker="socket://" + SOCKET, backend="redis+socket://" + SOCKET
)
app.conf.update(
    broker_transport="stint.celery:Transport",
    result_expires=None,
    accept_content=["json", "pickle"],
    task_annotations={"*": {"stint": FOR_EVER}},
    beat_schedule={
        "leap": {
            "task": "shop.append",
            "args": [["beat"]],
            "schedule": crontab(0, 3, "*", 29, 2),
        }
    },
)


def note(task: Any) -> None:
    with open("noted", "a") as noted:
        print(task.request.id, "ran", file=noted)


@app.task(name="shop.append", bind=True)
def append(self: Any, items: Any, word: str = "") -> list[Any]:
    note(self)
    return [*items, word + ERA]


@app.task(name="shop.flaky", bind=True)
def flaky(self: Any) -> int:
    note(self)
    if ERA == "then":
        raise self.retry(countdown=60)
    return int(self.request.retries)


def send() -> None:
    def later(id: str, *args: Any, **options: Any) -> Any:
        return append.s(*args).set(task_id=id, queue="later", **options)

    append.apply_async([[]], task_id="done")
    append.apply_async(
        [["ü"]], {"word": "named "}, task_id="queued", queue="later", priority=3
    )
    later("pickled", (1, 2), serializer="pickle").delay()
    later("eta-past", [], countdown=60).delay()
    later(
        "eta-ahead", [], eta=datetime(2200, 1, 1, tzinfo=UTC)
    ).delay()
    later("revoked", []).delay().revoke()
    flaky.apply_async(task_id="retried")
    chain(
        append.s([]).set(task_id="chain-1"),
        later("chain-2"),
        append.s().set(task_id="chain-3"),
    ).delay()
    chord(
        [append.s(["a"]).set(task_id="chord-1"), later("chord-2", ["b"])],
        append.s().set(task_id="chord-body"),
    ).delay()


if __name__ == "__main__":
    if sys.argv[1] == "send":
        send()
    else:
        for id in sys.argv[2:]:
            result = app.AsyncResult(id)
            print(
                id,
                result.state,
                json.dumps(
                    result.result if result.successful() else None,
                    ensure_ascii=False,
                ),
            )
