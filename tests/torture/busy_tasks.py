# SPDX-License-Identifier: MIT
"""The Python tasks of busy_day.py. Each run notes its own times in the file
$BUSY_NOTES, and busy_tasks.mjs does the same."""
from __future__ import annotations

import asyncio
import contextlib
import json
import os
import subprocess
import time
from collections.abc import Iterator

from stint import current_run, task

notes = os.open(os.environ["BUSY_NOTES"], os.O_WRONLY | os.O_APPEND)
time.sleep(1.5)  # An application takes its time to load.


@contextlib.contextmanager
def noted(name: str) -> Iterator[None]:
    begin = time.time()
    try:
        yield
    finally:
        os.write(notes, json.dumps([name, os.environ["STINT_WORKER"], begin,
                                    time.time()]).encode() + b"\n")


@task
def python_sleep(name: str, seconds: float) -> None:
    with noted(name):
        time.sleep(seconds)


@task
async def python_await(name: str, seconds: float) -> None:
    with noted(name):
        await asyncio.sleep(seconds)


@task
def python_program(name: str, seconds: float) -> None:
    with noted(name):
        subprocess.run("sleep 0.1 & sleep %f" % seconds, shell=True, check=True)


@task
def python_flaky(name: str, seconds: float) -> None:
    python_sleep(name, seconds)
    if current_run().attempt == 1:
        raise ConnectionError("the first try fails")


@task(limits=["model"])
def ask_model(name: str, seconds: float) -> None:
    python_sleep(name, seconds)


@task
def python_agent(name: str, seconds: float) -> None:
    for part in "", " again":
        current_run().step("ask", ask_model, name + " asks" + part, seconds / 2)


@task
def python_workflow(name: str, seconds: float) -> None:
    run = current_run()
    run.step("first", python_sleep, name, seconds / 3)
    run.sleep("pause", 1)
    run.call("child", python_await, name + " child", seconds / 3)
    run.step("last", python_sleep, name + " last", seconds / 3)
