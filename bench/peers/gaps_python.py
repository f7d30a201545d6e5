# SPDX-License-Identifier: MIT
"""The package for Python in bench/gaps: its functions, and its driver."""
import asyncio
import functools
import os
import sys
from typing import Any

import stint

from gaps_driver import COSTS, Calls, Request, drive

task = functools.partial(stint.task, group="work")
remote = stint.remote("echo", group="work")
if "PGHOST" in os.environ:
    import psycopg
    outbox = stint.outbox(psycopg.connect)


@task()
def echo(value: Any) -> Any:
    return value


@task()
def fail(_: Any) -> None:
    raise ValueError("on purpose")


@task()
def progress(_: Any) -> None:
    for i in range(10):
        stint.current_run().progress(10 * i)


@task()
def spend(_: Any) -> None:
    stint.current_run().spend("tokens", 7)


@task()
def emit(count: int) -> None:
    for _ in range(count):
        stint.current_run().emit("token")


@task()
def steps(value: Any) -> None:
    for _ in range(10):
        stint.current_run().step("step", lambda: value)


@task()
def call(value: Any) -> None:
    stint.current_run().call("child", remote, value)


@task(name="map")
def fan_out(value: Any) -> None:
    stint.current_run().map("children", echo, [value] * 20)


@task()
def undo(value: Any) -> None:
    for _ in range(3):
        stint.current_run().undo("step", echo, value)
        stint.current_run().step("step", lambda: value)
    stint.current_run().step("last", fail.__wrapped__, value)


@task()
def limited(value: Any) -> None:
    for _ in range(10):
        stint.current_run().step("step", echo.options(limits=["tokens"]), value)


@task()
def large(value: Any) -> list[Any]:
    return [value] * 40


@task()
def paused(value: Any) -> None:
    steps.__wrapped__(value)
    stint.current_run().call("child", echo, value)
    stint.current_run().wait_for("never")


def main() -> None:
    def insert(r: Request) -> list[str]:
        ids = [echo.delay_in(db, r.arg).id for _ in range(r.count)]
        db.commit()
        outbox.wake()
        return ids

    def series(r: Request) -> list[str]:
        call = idle.options(group=r.group)
        return [call.delay(r.arg).id for _ in range(r.count)]

    async def aseries(r: Request) -> list[str]:
        call = idle.options(group=r.group)
        return [(await call.adelay(r.arg)).id for _ in range(r.count)]

    def one(_: object) -> int:
        return 1

    c, idle = stint.default_client(), stint.task(name="idle")(echo.__wrapped__)
    calls: Calls = {
        "queue": lambda r: [idle.options(group=r.group).delay(r.arg).id],
        "series": series,
        "unique": lambda r: [
            idle.options(group=r.group, unique=True).delay(r.arg).id],
        "bulk": lambda r: c.queue_tasks(r.task() for _ in range(r.count)),
        "ids": lambda r: c.queue_tasks(r.with_ids()),
        "keys": lambda r: c.queue_tasks(r.with_keys()),
        "costs": lambda r: c.queue_tasks(
            r.task(**COSTS) for _ in range(r.count)),
        "status": lambda r: one(c.task_status(r.ids[0], group=r.group)),
        "result": lambda r: one(stint.Job(r.ids[0], group=r.group).get()),
        "results": lambda r: len(c.results(r.ids, group=r.group)),
        "wait": lambda r: len(c.wait(r.ids, group=r.group)),
        "follow": lambda r: len(list(c.follow(r.ids[0], group=r.group))),
        "signal": lambda r: one(c.signal_task(r.ids[0], r.arg, group=r.group)),
        "search": lambda r: len(list(
            c.search(group=r.group, function=r.function))),
        "act": lambda r: c.act(
            "delete", group=r.group, function=r.function)["done"],
        "why": lambda r: one(c.why(r.ids[-1], group=r.group)),
        "counts": lambda r: one(c.task_counts(group=r.group)),
        "remote": lambda r: one(remote.delay(r.arg).get()),
    }
    if sys.argv[1:] == ["asyncio"]:  # The first call of all drivers is "bulk".
        with asyncio.Runner() as loop:
            aio = stint.aio.Client()
            return drive({
                "series": lambda r: loop.run(aseries(r)),
                "bulk": lambda r: loop.run(aio.queue_tasks(
                    [r.task() for _ in range(r.count)]))}, "")
    calls["load"] = calls["result"]
    if "PGHOST" in os.environ:
        db, calls["outbox"] = psycopg.connect(), insert
    drive(calls, "echo fail progress spend emit steps call map undo limited "
          "large paused")


if __name__ == "__main__":
    main()
