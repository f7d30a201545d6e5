# SPDX-License-Identifier: MIT
"""What drive.py runs in Python. flows.mjs and main.go have the same."""

import datetime
import pathlib
import time
from typing import Any

from stint import ChildFailed, NoRetry, current_run, task


@task(name="python.flow")
def flow(s: dict[str, Any]) -> dict[str, Any]:
    child = {
        "function": "child",
        "group_name": "children",
        **{name: s[name] for name in ("unique", "priority") if name in s},
    }
    run = current_run()
    try:
        return {
            "results": run.call("it", child, s["call"])
            if "call" in s
            else run.map("it", child, s["map"], until=s.get("until"))
        }
    except ChildFailed as why:
        if s.get("raises"):
            raise
        return {
            "results": why.results,
            "failures": [[i, one["status"]] for i, one in why.failures.items()],
        }


@task
def child(item: list[str]) -> str:
    """Notes each of its runs in a file."""
    name, what = item
    path = pathlib.Path(name)
    is_again = path.exists() and what in path.read_text().splitlines()
    with path.open("a") as runs:
        runs.write(what + "\n")
    if what == "fail" or what == "fail once" and not is_again:
        raise NoRetry("it fails")
    while what == "hang":
        time.sleep(0.05)
    return what


@task(name="python.bytes")
def same_bytes(value: bytes) -> tuple[str, bytes]:
    return value.hex(), value


@task(name="python.duration")
def same_duration(value: datetime.timedelta) -> tuple[int, datetime.timedelta]:
    return value // datetime.timedelta(microseconds=1), value


@task(name="python.integer")
def same_integer(value: Any) -> tuple[str, Any]:
    return str(value), value


@task(name="python.float")
def same_float(value: Any) -> tuple[str, Any]:
    return repr(value).replace("+", ""), value
