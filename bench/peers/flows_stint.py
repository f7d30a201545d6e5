# SPDX-License-Identifier: MIT
"""Stint's workflows for flows.py. A worker serves this module. Run as a
program, it is the client, and "sleep COUNT" queues workflows that sleep for a
day."""

import sys
import time

import flows_turn
import stint

POLL_S = 0.01


def nothing() -> None:
    pass


@stint.task(name="steps")
async def steps(count: int) -> None:
    run = stint.current_run()
    for _ in range(count):
        await run.step("nothing", nothing)


@stint.task(name="alone")
def alone(count: int) -> None:
    run = stint.current_run()
    for _ in range(count):
        run.step("nothing", nothing)


@stint.task(name="sleeper")
async def sleeper() -> None:
    run = stint.current_run()
    await run.step("nothing", nothing)
    await run.sleep("day", 86400)


def main() -> None:
    client = stint.Client(f"unix://{flows_turn.address()}")

    def completed() -> int:
        return sum(row["completed"] for row in client.stats(group="main"))

    def run_short(count: int) -> None:
        due = completed() + count
        ids = client.queue_tasks(
            [{"function": "steps", "args": [flows_turn.STEPS]}] * count)
        client.wait(ids[-1], group="main")
        while completed() < due:
            time.sleep(POLL_S)

    if sys.argv[2] == "sleep":
        client.queue_tasks([{"function": "sleeper"}] * int(sys.argv[3]))
    elif not flows_turn.is_setup():
        flows_turn.serve(run_short, lambda count: stint.Job(
            client.queue_task("alone", [count]), client=client).get())


if __name__ == "__main__":
    main()
