# SPDX-License-Identifier: MIT
"""The features and the interfaces of bench/gaps.

Each interface has a driver. It first prints {"calls": [...], "functions":
[...]}: the calls that it can make, and the functions that its worker has. Then
it reads requests of three lines:

    CALL TIMES COUNT FUNCTION GROUP
    the one argument of the tasks, as JSON
    the ids of the stored tasks, with blanks between them

It prints "ready", waits for a line, makes the call TIMES times, and prints
{"got": ...} for the last one. That is the list of ids for a call that queues
COUNT tasks, and otherwise the number of things that the call has handled. If
the driver's own CPU is not the interface's, it adds the right one as "cpu_s".
"""
import os
import sys
import uuid
from dataclasses import dataclass

import install

HERE = os.path.dirname(os.path.abspath(__file__))
WORD = "x" * 96
ROWS = [{"id": str(uuid.uuid5(uuid.NAMESPACE_OID, str(i))), "name": "Zoë Smith",
         "price": i + 0.5, "count": i, "tags": ["new"]} for i in range(450)]


@dataclass(frozen=True)
class Input:
    title: str
    count: int = 1      # of tasks
    arg: object = WORD
    times: int = 1      # so often the call is made
    got: int = 0        # what the call returns, if that is not `count`


VALUE = Input("100 B", times=20), Input("50 KB", arg=ROWS, times=5)
MANY = Input("10 tasks", 10, times=5), Input("1,000 tasks", 1000)
SERIES = Input("500 of 100 B", 500), Input("20 of 50 KB", 20, ROWS)
ONCE = Input("10 tasks", 10), Input("1,000 tasks", 1000)
BACKLOG = Input("10 tasks", 10, times=10, got=1), Input(
    "1,000 tasks", 1000, times=10, got=1)
RUNS = Input("100 of 100 B", 100), Input("20 of 50 KB", 20, ROWS)
FLOWS = Input("10 of 100 B", 10), Input("2 of 50 KB", 2, ROWS)
# The function "large" returns 40 copies of its argument.
LARGE = Input("10 of 400 KB", 10, ROWS[:90]), Input("2 of 2 MB", 2, ROWS)
LOADED = Input("400 KB", arg=ROWS[:90], times=3), Input("2 MB", arg=ROWS)
PAUSED = Input("10 workflows", 10), Input("200 more", 200)
EMITTED = Input("10 values", 10, 10), Input("2,000 values", 1, 2000)
STREAM = (Input("10 values", 1, 10, times=10, got=10),
          Input("2,000 values", 1, 2000, got=2000))


@dataclass(frozen=True)
class Feature:
    what: str
    call: str
    inputs: tuple[Input, Input]
    function: str = "idle"  # no worker has this one
    stored: str = ""        # tasks are queued before: "once", or for "each" try
    ends: int = 0           # for each task that it queues, so many have to end
    status: str = "COMPLETED"  # of those


FEATURES = {
    "queue": Feature("queue a task", "queue", VALUE),
    "series": Feature("queue tasks one after the other", "series", SERIES),
    "unique": Feature("queue a duplicate of a unique task", "unique", VALUE),
    "bulk": Feature("queue many tasks", "bulk", MANY),
    "ids": Feature("queue many tasks with their own ids", "ids", MANY),
    "keys": Feature("queue many tasks, each of another customer", "keys", MANY),
    "status": Feature("read a status", "status", VALUE, "echo", "once"),
    "result": Feature("read a result", "result", VALUE, "echo", "once"),
    "results": Feature("read many results", "results", MANY, "echo", "once"),
    "wait": Feature("wait for finished tasks", "wait", MANY, "echo", "once"),
    "follow": Feature("read a stream", "follow", STREAM, "emit", "once"),
    "signal": Feature("send a signal", "signal", VALUE, stored="each"),
    "search": Feature("list by a filter", "search", MANY, stored="once"),
    "act": Feature("delete by a filter", "act", ONCE, stored="each"),
    "why": Feature("ask why a task waits", "why", BACKLOG, stored="once"),
    "counts": Feature("count by status", "counts", BACKLOG, stored="once"),
    "remote": Feature("call a remote function, and wait", "remote", VALUE,
                      "echo"),
    "run": Feature("run tasks that return their argument", "bulk", RUNS,
                   "echo", ends=1),
    "fail": Feature("run tasks that fail", "bulk", RUNS, "fail", ends=1,
                    status="FAILED"),
    "progress": Feature("run tasks that report progress ten times", "bulk",
                        RUNS, "progress", ends=1),
    "costs": Feature("run tasks that spend of a limit", "costs", RUNS, "spend",
                     ends=1),
    "emit": Feature("run tasks that emit", "bulk", EMITTED, "emit", ends=1),
    "steps": Feature("run workflows of ten steps", "bulk", FLOWS, "steps",
                     ends=1),
    "call": Feature("run workflows that call a remote function", "bulk", FLOWS,
                    "call", ends=2),
    "map": Feature("run workflows of 20 children", "bulk", FLOWS, "map",
                   ends=21),
    "undo": Feature("run workflows that fail, and undo three steps", "bulk",
                    FLOWS, "undo", ends=1, status="FAILED"),
    "limited": Feature("run workflows of ten steps with a limit", "bulk", FLOWS,
                       "limited", ends=1),
    "large": Feature("run tasks with large results", "bulk", LARGE, "large",
                     ends=1),
    "load": Feature("read a large result", "load", LOADED, "large", "once"),
    # What ends in the function "paused" is its child.
    "check": Feature("check paused workflows of ten steps", "check", PAUSED,
                     "paused", "once"),
    # The group keeps its archive, so only features of other drivers follow.
    "archive": Feature("write finished tasks to an archive", "archive", ONCE,
                       "echo", "each"),
    # It comes last, because the relay sends its rows again later.
    "outbox": Feature("run tasks from a transaction in PostgreSQL", "outbox",
                      RUNS, "echo", ends=1),
}


@dataclass(frozen=True)
class Interface:
    driver: list[str]
    worker: list[str]
    peer: str = ""  # its row in peers.py, which says what to install
    code: tuple[str, ...] = ()  # the words by which stint check finds its code


def interfaces(build: str) -> dict[str, Interface]:
    def python(folder: str, *words: str) -> list[str]:
        path = [HERE, f"{HERE}/../../client/python",
                install.pip_directory(folder), install.pip_directory("psycopg")]
        return ["env", "PYTHONPATH=" + os.pathsep.join(path), *words]

    def script(folder: str, name: str, *words: str) -> list[str]:
        return python(folder, sys.executable, f"{HERE}/gaps_{name}.py", *words)

    c, go = f"{build}/bench/stint-bench-gaps", install.client_path("gaps-go")
    worker = [f"{build}/stint", "worker", "--group", "work", "--processes", "1"]
    node, bullmq = f"{HERE}/gaps_node.mjs", f"{HERE}/gaps_bullmq.mjs"
    return {
        "c": Interface([c], [c, "work"]),
        **{name: Interface(script("stint", "wire", name), [c, "work"])
           for name in ("cli", "http", "redis-cli")},
        "python": Interface(
            script("stint", "python"), python(
                "stint", *worker, "--python", "gaps_python", "--threads", "32"),
            "stint-python", ("--python", "gaps_python")),
        "asyncio": Interface(script("stint", "python", "asyncio"), [c, "work"],
                             "stint-python"),
        "node": Interface(["node", node], [
            *worker, "--node", node, "--concurrency", "32"], "stint-node",
            ("--node", node)),
        "go": Interface([go], [go, "work"], code=("--", go, "work")),
        "celery": Interface(script("celery", "celery"),
                            script("celery", "celery", "work"), "celery"),
        "bullmq": Interface(["node", bullmq], ["node", bullmq, "work"],
                            "bullmq"),
    }
