# SPDX-License-Identifier: MIT
"""The turns of Stint and Restate for flows.py, in Python and in Node.js. One
process runs the workflows. The callers are the same for all four
(flows_callers.mjs), and each waits for a result before it starts the next."""

import json
import os
import sys
import time
from collections.abc import Callable
from typing import Any

import install
import loopback
from child import Child, Children, Failed
from flows_servers import Restate, SyncedRedis
from flows_turn import STEPS
from peers import NODE_REDIS, REDIS_PY, UVLOOP
from servers import Redis, Server

HERE = os.path.dirname(os.path.abspath(__file__))
PACKAGE = os.path.join(HERE, "..", "..", "client", "python")
LIMIT_S = 300
LANGUAGES = {"python": "Python", "node": "Node.js"}
PIP = {"stint": {**REDIS_PY, "greenlet": "3.5.6"},  # as pip installs it
       "restate": {"restate-sdk": "1.5.5", "granian": "3.0.0", **UVLOOP}}
NPM = {"stint": NODE_REDIS, "restate": {"@restatedev/restate-sdk": "1.18.4"}}
SERVICE_PORT = 9080  # It is free, since the namespace is new.
AT_ONCE = (1, 16, 256)
# For each title: the workflow and its argument.
SHAPES = {"five empty steps": ("steps", STEPS), "one call": ("call", 1),
          "a fan-out of ten": ("fan", 10)}
SATURATING_STEPS, LONE_STEPS = 40, 500


def cell(title: str, at_once: int) -> str:
    """Returns the name of a rate among the values of a turn."""
    return f"{title}, {at_once}"


def python_env(key: str) -> list[str]:
    path = install.pip_directory(f"flows-{key}")
    return ["env", f"STINT_PYTHON={sys.executable}",
            f"PYTHONPATH={path}:{PACKAGE}:{HERE}"]


def prepare(key: str, may_install: bool) -> None:
    install.pip(f"flows-{key}", PIP[key], may_install)
    install.npm(NPM[key], may_install)
    if key == "restate":
        Restate.install(may_install)


def until(holds: Callable[[], object], worker: Child) -> None:
    until_s = time.monotonic() + LIMIT_S
    while not holds():
        if worker.process.poll() is not None or time.monotonic() > until_s:
            raise Failed(f"the worker does not go on{worker.why()}")
        time.sleep(0.1)


def stint_worker(children: Children, build: str, server: Redis, language: str,
                 at_once: int) -> Child:
    """Returns a worker that has joined its group."""
    module = {"python": "flows_stint", "node": f"{HERE}/flows_stint.mjs"}
    worker = children.start(
        [*python_env("stint"), os.path.abspath(f"{build}/stint"), "worker",
         "--url", f"unix://{server.address}", f"--{language}", module[language],
         "--processes", "1", "--concurrency", str(at_once),
         "--log-level", "error"], "flows-worker.log")
    until(lambda: server.call("EXISTS", "{stint:main}:workers"), worker)
    return worker


def restate_service(children: Children, server: Restate,
                    language: str) -> Child:
    """Returns a service that the server knows."""
    argv = {"python": [*python_env("restate"), sys.executable, "-m", "granian",
                       "--interface", "asgi", "--http", "2", "--loop", "uvloop",
                       "--no-ws", "--no-log", "--backpressure", "8192",
                       "--port", str(SERVICE_PORT), "flows_restate:app"],
            "node": ["env", "RESTATE_LOGGING=ERROR", "node",
                     f"{HERE}/flows_restate.mjs", str(SERVICE_PORT)]}
    service = children.start(
        [*loopback.beside(server.child.pid), *argv[language]],
        "flows-worker.log")
    until(lambda: server.register(f"http://127.0.0.1:{SERVICE_PORT}"), service)
    return service


def measure(callers: Child, parts: list[Server | Child],
            seconds: float) -> dict[str, float]:
    def run(*order: object) -> tuple[int, float]:
        callers.go(json.dumps(order))
        answer = callers.answer(LIMIT_S)
        return answer["count"], answer["seconds"]

    values = {}
    for title, shape in SHAPES.items():
        run(*shape, 16, seconds)  # Node.js compiles its code meanwhile.
        for at_once in AT_ONCE:
            cpu_s = sum(one.cpu_s() for one in parts)
            count, took_s = run(*shape, at_once, seconds)
            cpu_s = sum(one.cpu_s() for one in parts) - cpu_s
            values[cell(title, at_once)] = count / took_s
            if (shape[0], at_once) == ("steps", 16):
                values.update(rate=count / took_s, cpu_ms=cpu_s / count * 1000)
    count, took_s = run("steps", SATURATING_STEPS, AT_ONCE[-1], seconds)
    short_s, long_s = (run("steps", n, 1, 0)[1]
                       for n in (STEPS, STEPS + LONE_STEPS))
    return {**values, "steps": count * SATURATING_STEPS / took_s,
            "step_ms": (long_s - short_s) / LONE_STEPS * 1000}


def turn(children: Children, directory: str, args: Any, key: str,
         language: str) -> dict[str, float]:
    server = (SyncedRedis if key == "stint" else Restate)(children, directory)
    started = []
    try:
        server.start()
        started.append(
            restate_service(children, server, language)
            if isinstance(server, Restate) else
            stint_worker(children, args.build, server, language, AT_ONCE[-1]))
        started.append(children.start(
            ["node", f"{HERE}/flows_callers.mjs", key, server.address],
            "flows-callers.log"))
        return measure(started[-1], [server, *started], args.seconds)
    finally:
        for child in reversed(started):
            children.end(child)
        server.end()
