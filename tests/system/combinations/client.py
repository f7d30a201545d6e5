# SPDX-License-Identifier: MIT
"""Carries the requests of interfaces.Program out with the package for Python.
With the argument `delay` it queues through the function, not by name."""

import json
import logging
import sys
import threading
from typing import Any

import functions
import stint

client, printing = stint.default_client(), threading.Lock()
logging.getLogger("stint").setLevel(logging.ERROR)


def queue(task: dict[str, Any], waits: bool) -> str:
    if sys.argv[1:] != ["delay"]:
        return (
            client.queue_and_wait(**task)["status"]
            if waits
            else client.queue_task(**task)
        )
    function = functions.BY_NAME[task.pop("function")]
    args, vars = task.pop("args"), task.pop("vars", {})
    job = (function.options(**task) if task else function).delay(*args, **vars)
    if not waits:
        return job.id
    try:
        job.get()
    except stint.TaskFailed as why:
        return why.task["status"]
    return "COMPLETED"


def status(group: str, id: str) -> dict[str, Any]:
    return client.task_status(id, group=group, output=True)


def act(verb: str, group: str, id: str, *more: int) -> None:
    getattr(client, verb)(id, *more, group=group)


def answer(number: int, name: str, *args: Any) -> None:
    try:
        reply = {"result": globals()[name](*args)}
    except Exception as why:
        reply = {"code": getattr(why, "code", "BUG"), "error": repr(why)}
    with printing:
        print(json.dumps({"number": number, **reply}), flush=True)


for line in sys.stdin:
    threading.Thread(target=answer, args=json.loads(line), daemon=True).start()
