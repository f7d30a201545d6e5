# SPDX-License-Identifier: MIT
"""Stint's workflows for flows.py and flows_pairs.py. A worker serves this
module. Run as a program with ADDRESS COUNT, it queues workflows that sleep for
a day."""

import sys

import stint


def nothing() -> None:
    pass


@stint.task(name="child")
async def child(number: int) -> int:
    return number


@stint.task(name="steps")
async def steps(count: int) -> int:
    run = stint.current_run()
    for _ in range(count):
        await run.step("nothing", nothing)
    return count


@stint.task(name="call")
async def call(number: int) -> int:
    return await stint.current_run().call("child", child, number)


@stint.task(name="fan")
async def fan(count: int) -> int:
    return sum(await stint.current_run().map("children", child, [1] * count))


@stint.task(name="sleeper")
async def sleeper() -> None:
    run = stint.current_run()
    await run.step("nothing", nothing)
    await run.sleep("day", 86400)


if __name__ == "__main__":
    stint.Client(f"unix://{sys.argv[1]}").queue_tasks(
        [{"function": "sleeper"}] * int(sys.argv[2]))
