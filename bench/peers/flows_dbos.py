# SPDX-License-Identifier: MIT
"""DBOS's workflows for flows.py. Threads call them directly, which is faster
than DBOS's queues."""

import os

import flows_turn
from dbos import DBOS

DBOS(config={"name": "bench", "system_database_url": flows_turn.address(),
             "executor_id": str(os.getpid()), "log_level": "ERROR"})


@DBOS.step()
def nothing() -> None:
    pass


@DBOS.workflow()
def steps(count: int) -> None:
    for _ in range(count):
        nothing()


DBOS.launch()
if not flows_turn.is_setup():
    flows_turn.serve(lambda count: flows_turn.on_threads(
        lambda _: steps(flows_turn.STEPS), count), steps)
DBOS.destroy()
