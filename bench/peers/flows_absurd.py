# SPDX-License-Identifier: MIT
"""Absurd's workflows for flows.py. Each thread has a connection and a worker of
its own, because the threads of one worker would take turns on one connection.
Each process has a queue of its own, and spawns its workflows in one
transaction."""

import os
from typing import Any

import absurdctl
import flows_turn
import psycopg
from absurd_sdk import Absurd, TaskContext

QUEUE = f"bench{os.getpid()}"
BATCH = 8  # workflows that a worker claims at once, and runs in turn
completed: list[None] = []


def steps(count: int, context: TaskContext) -> None:
    for _ in range(count):
        context.step("nothing", lambda: None)
    completed.append(None)


def connect() -> psycopg.Connection[Any]:
    return psycopg.connect(flows_turn.address(), autocommit=True)


def app_on(connection: psycopg.Connection[Any]) -> Absurd:
    app = Absurd(connection, queue_name=QUEUE)
    app.register_task("steps")(steps)
    return app


def main() -> None:
    connection = connect()
    if flows_turn.is_setup():
        connection.execute(absurdctl.BUNDLED_SCHEMA_SQL)
        return
    client = app_on(connection)
    client.create_queue()
    workers = [app_on(connect()) for _ in range(flows_turn.at_once())]

    def drain(index: int) -> None:
        seen = -1
        while seen < len(completed):
            seen = len(completed)
            workers[index].work_batch(batch_size=BATCH)

    def run_short(count: int) -> None:
        completed.clear()
        with connection.transaction():
            for _ in range(count):
                client.spawn("steps", flows_turn.STEPS)
        flows_turn.on_threads(drain, len(workers))
        if len(completed) != count:
            raise SystemExit(f"{len(completed)} of {count} have completed")

    def run_long(count: int) -> None:
        client.spawn("steps", count)
        client.work_batch()

    flows_turn.serve(run_short, run_long)


main()
