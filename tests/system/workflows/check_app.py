# SPDX-License-Identifier: MIT
"""Two releases of workflows, one for each row of the table of deployments in
docs/reference/workflows.md. check_app.mjs has the same for Node.js."""
from __future__ import annotations

import asyncio
import os
from dataclasses import dataclass
from typing import Any

import stint
from stint import current_run, task

NEW = os.environ["CODE"] == "new"


def note(what: str) -> str:
    with open("effects", "a") as file:
        print(current_run().id, what, file=file)
    return what


def step(name: str) -> Any:
    return current_run().step(name, note, name)


def order(name: str, middle: Any) -> None:
    def flow() -> None:
        middle(current_run())
        current_run().wait_for("approve")
        step("ship")
    task(name=name)(flow)


if NEW:
    @dataclass
    class Receipt:
        total: int
else:
    @dataclass
    class Receipt:  # type: ignore[no-redef]
        sum: int


def receipt() -> Receipt:
    return Receipt(1)


@task
def item(n: int) -> int:
    return n


@task
def slow_item(n: int) -> None:
    current_run().wait_for("approve")


order("adds_step", lambda run: (step("pay"), NEW and step("mail")))
order("adds_undo", lambda run: (NEW and run.undo("pay", item, 1), step("pay")))
order("adds_wait", lambda run: (step("pay"), NEW and run.wait_for("review")))
order("adds_poll", lambda run: (NEW and run.wait_for("news", 0), step("pay")))
order("removes_step", lambda run: (NEW or step("hold"), step("pay")))
order("renames_step", lambda run: step("charge" if NEW else "pay"))
order("other_kind", lambda run: run.sleep("pay", 0) if NEW else step("pay"))
order("other_items", lambda run: run.map("items", item, range(2 + NEW)))
order("other_values", lambda run: run.map("items", item, [0, 1 + NEW]))
order("owes_undo", lambda run: (NEW or run.undo("pay", "refund"), step("pay")))
order("large", lambda run: run.step("text", lambda: "x" * 300000)[299999])
order("other_branch", lambda run: step("refund") if NEW else step("pay"))
order("other_field", lambda run: run.step("receipt", receipt))
order("removes_signal", lambda run: run.wait_any(
    ["no", "never"] if NEW else ["no", "yes"], step="vote"))
order("patched", lambda run: [
    (NEW and run.patched("mail", before="pay") and step("mail"), step("pay"))
    for _ in range(2)])


@task
def open_map() -> None:
    current_run().map("items", slow_item, range(1 + NEW))


@task
def adds_signal() -> None:
    current_run().wait_any(["approve", "deny", *["more"] * NEW], step="answer")


@task
def adds_timeout() -> None:
    current_run().wait_for("approve", "1h" if NEW else None)


@task
def removes_wait() -> None:
    step("pay")
    if not NEW:
        current_run().wait_for("approve")


@task(limits=["closed"])
async def ask() -> None: ...


@task
async def limited() -> None:
    run = current_run()
    await asyncio.gather(run.wait_for("approve"), run.step("a", ask),
                         run.step("b", ask))


@task
async def branches() -> None:
    run = current_run()

    async def branch(name: str) -> None:
        if NEW and await run.patched("mail " + name, before=name):
            await step("mail")
        await step(name)

    await asyncio.gather(branch("a"), branch("b"), run.wait_for("approve"))


if NEW:
    @task
    def adds_parameter(n: int, currency: str) -> None:
        current_run().wait_for("approve")
else:
    @task
    def adds_parameter(n: int) -> None:  # type: ignore[misc]
        current_run().wait_for("approve")

    @task
    def refund() -> None: ...

    @task
    def removed() -> None: ...

    @task(cronline="0 3 29 2 *")
    def removed_schedule() -> None: ...


@task(cronline="0 3 29 2 *")
def nightly() -> None: ...


stint.limit("api", running=1 + NEW)
stint.sync_schedules("shop")
if "STINT_CHECK" in os.environ:
    item.delay(1)
    asyncio.run(item.adelay(1))
    item.delay_in(None, 1)
    stint.Client().stop_task("adds_step")
    stint.Client().pause_group("main")

    @stint.around
    def hook(run: stint.Run) -> Any:
        note("hook")
        yield
