# SPDX-License-Identifier: MIT
"""The functions of the workers. lane.py writes the options of each into the
file $FUNCTIONS."""

import json
import os
import pathlib
from typing import Any

from cases import SESSION
from stint import ChildFailed, current_run, task
from stint._tasks.limit import declare
from stint._tasks.session import Session

LARGE = "x" * 5000  # so that a key which the size of a task leaves out shows

# Users declare a session in one group, but the trials need it in four.
declare("chat", {"session": 3600, "group": ["main", "main3", "full", "full3"]})
chats = Session("chat", "main")


def define(name: str, options: dict[str, Any]) -> Any:
    @task(name=name, **options)
    def work(what, token, **vars):
        run = current_run()
        if SESSION in (run.task.get("limits") or options.get("limits", [])):
            chats.store(chats.load(0) + 1)
        if what == "fail":
            raise ValueError("it fails")
        for i in range(3):
            if what == "emit":
                run.emit(LARGE)
            elif what == "steps":
                run.step("step %d" % i, lambda: LARGE)
        return [vars, run.task.get("context"), run.task["timeout"]]

    return work


BY_NAME = {
    name: define(name, options)
    for name, options in json.loads(
        pathlib.Path(os.environ["FUNCTIONS"]).read_text()
    ).items()
}


@task(result_ttl=0)
def occupy(fifo):
    """Keeps its worker busy until the lane closes the pipe."""
    pathlib.Path(fifo).read_bytes()


@task
def call(child):
    args, vars = child.pop("args"), child.pop("vars", {})
    try:
        current_run().call("child", child, *args, **vars)
    except ChildFailed as why:
        return why.failures[0]["status"]
    return "COMPLETED"
