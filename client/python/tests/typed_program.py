# SPDX-License-Identifier: MIT
"""A user's program for mypy --strict (tests/lint/python). Each `type: ignore`
marks a line that mypy must reject: it reports those that are not needed."""
import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, assert_type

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


@dataclass
class Order:
    id: int
    total: float
    items: list[str]


def charge(id: int) -> bytes:
    return b""


def refund(payment: bytes) -> str:
    return ""


async def look_up(id: int) -> str:
    return ""


@task
def print_label(item: str, copies: int = 1) -> int:
    return copies


@task
async def ship(labels: list[int]) -> str:
    return ""


@task(retry_failed=5)
def fulfil(order: Order) -> str:
    run = stint.current_run()
    payment = run.step("charge", charge, order.id)
    run.sleep("cooling-off", timedelta(hours=1))
    if order.total > 1000 and not run.wait_for("approval", timeout=86400):
        return run.step("refund", refund, payment)
    labels = run.map("labels", print_label, order.items)
    return run.call("ship", ship, labels)


async def steps(run: stint.Run) -> None:
    assert_type(run.step("a", charge, 1), bytes)
    assert_type(await run.step("a", fetch, "x"), str)
    run.step("a", add.options(limits=["api"]), 1, b=2)
    assert_type(run.step("a", add.delay, 1, b=2), str)
    assert_type(await run.step("a", add.adelay, 1, b=2), str)
    assert_type(run.step("a", json.loads, "[]"), Any)
    assert_type(await run.aio.step("a", add.delay, 1, b=2), str)
    await run.sleep("a", 1)
    assert_type(await run.aio.step("a", look_up, 1), str)
    assert_type(await run.aio.step("a", charge, 1), bytes)
    assert_type(await run.aio.call("a", add.options(priority=1), 1, b=2), int)
    assert_type(await run.aio.map("a", print_label, ["x"]), list[int])
    run.call("a", {"function": "resize", "group": "images"}, 1)
    run.step("a", charge, "x")  # type: ignore[call-overload]
    run.call("a", ship, "x")  # type: ignore[call-overload]
    run.map("a", print_label, [1])  # type: ignore[misc]


@stint.remote("summarize", group_name="ml")
def summarize(text: str) -> list[str]:
    raise NotImplementedError


async def right() -> None:
    assert_type(summarize.options(priority=1).delay("x").get(), list[str])
    assert_type(stint.current_run().call("a", summarize, "x"), list[str])
    stint.remote("resize").delay(1, width=2)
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
    summarize.delay(1)  # type: ignore[arg-type]
    add.delay("x")  # type: ignore[arg-type, call-arg]
    add.options(priority=1).delay(1, "x")  # type: ignore[arg-type]
    await fetch.adelay(1)  # type: ignore[arg-type]
    add.options(retry_on=OSError)  # type: ignore[call-arg]
    stint.on_start(measure)  # type: ignore[type-var]
    task(retry_faild=3)  # type: ignore[call-overload]
    add.options(retry_faild=3)  # type: ignore[call-arg]
    add.options(priority="high")  # type: ignore[arg-type]
    stint.aio.Client().search(tga="t")  # type: ignore[call-arg]
