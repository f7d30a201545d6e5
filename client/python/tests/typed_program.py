# SPDX-License-Identifier: MIT
"""A user's program for mypy --strict (tests/lint/python). Each `type: ignore`
marks a line that mypy must reject: it reports those that are not needed."""
from collections.abc import Iterator, Mapping
from datetime import timedelta
from typing import Any

from typing_extensions import assert_type

import stint
from stint import task


@task(retry_failed=3, timeout=30)
def add(a: int, b: int) -> int:
    return a + b


@task
async def fetch(url: str) -> str:
    return url


@task(collect=True)
def store(runs: list[stint.Run]) -> None:
    pass


@task(retry_on=(OSError,), grace=timedelta(seconds=9), max_rss="1G")
def careful() -> None:
    pass


@stint.around
def measure(run: stint.Run) -> Iterator[None]:
    yield


@stint.on_queue
def tenant(task: Mapping[str, Any]) -> dict[str, int]:
    return {"tenant": 1}


async def right() -> None:
    assert_type(add(1, 2), int)
    assert_type(add.options(priority=5, group="g").delay(1, b=2).get(5), int)
    assert_type(await fetch("x"), str)
    assert_type(await (await fetch.adelay("x")).aget(), str)
    assert_type(await stint.aio.Client().queue_task("f"), str)
    store.delay("a row")
    task(collect={"tasks": 9})(store)
    async with stint.Worker(concurrency=2):
        add.options(start_time=timedelta(hours=1)).delay_on_commit(1, 2)


async def wrong() -> None:
    add.delay("x")  # type: ignore[arg-type, call-arg]
    add.options(priority=1).delay(1, "x")  # type: ignore[arg-type]
    await fetch.adelay(1)  # type: ignore[arg-type]
    add.options(retry_on=OSError)  # type: ignore[call-arg]
    stint.on_start(measure)  # type: ignore[type-var]
    task(retry_faild=3)  # type: ignore[call-overload]
    add.options(retry_faild=3)  # type: ignore[call-arg]
    add.options(priority="high")  # type: ignore[arg-type]
    stint.aio.Client().search(tga="t")  # type: ignore[call-arg]
