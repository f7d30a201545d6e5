# SPDX-License-Identifier: MIT
"""The interfaces. Each is made with the environment of its link, and has three
methods, which raise Refusal and may be called from several threads:

    queue(task, waits)          returns the id, or the status at the task's end
    status(group, id)           returns the status with the result
    act(verb, group, id, ...)   does the action with that verb

To add a package, write a program like client.mjs, and list it in ALL."""

import atexit
import http.client
import itertools
import json
import os
import pathlib
import subprocess
import sys
import threading
import time
import tomllib
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

import redis
from cases import OPTIONS, ROOT
from stint._base.ids import id_make

HERE, STINT = pathlib.Path(__file__).parent, os.environ["STINT"]
ACTIONS = {
    row["verb"]: name
    for name, row in tomllib.loads(
        (ROOT / "schema/actions.toml").read_text()
    ).items()
}
PATIENCE_S = int(os.environ.get("PATIENCE", "90"))

Env = dict[str, str]
Json = dict[str, Any]


class Refusal(Exception):
    """Its arguments are a code, such as INVALID, and a message."""


def start(env: Env, *words: Any, **more: Any) -> subprocess.Popen[str]:
    process = subprocess.Popen(words, env=env, text=True, **more)
    atexit.register(lambda: (process.kill(), process.wait()))
    return process


class Program:
    """A program that reads lines [NUMBER, METHOD, ARGUMENT...]. It answers each
    with `number` and `result`, or with `number`, `code` and `error`."""

    def __init__(self, env: Env, *words: Any) -> None:
        self.process = start(
            env,
            *words,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=1,
        )
        self.numbers = itertools.count()
        self.asked: dict[int, Future[Json]] = {}
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        for reply in map(json.loads, self.process.stdout):
            self.asked.pop(reply["number"]).set_result(reply)

    def ask(self, *request: Any) -> Any:
        number = next(self.numbers)
        future = self.asked[number] = Future()
        self.process.stdin.write(json.dumps([number, *request]) + "\n")
        reply = future.result(PATIENCE_S)
        if "code" in reply:
            raise Refusal(reply["code"], reply["error"])
        return reply["result"]

    def queue(self, task: Json, waits: bool) -> str:
        return self.ask("queue", task, waits)

    def status(self, group: str, id: str) -> Json:
        return self.ask("status", group, id)

    def act(self, verb: str, group: str, id: str, *more: int) -> None:
        self.ask("act", verb, group, id, *more)


class Workflow(Program):
    """Queues the task as the child of a workflow, which another worker runs."""

    def queue(self, task: Json, waits: bool) -> str:
        id = id_make()
        super().queue(
            {
                "function": "call",
                "args": [task],
                "id": id,
                "group_name": "flows",
            },
            True,
        )
        status = self.status("flows", id)
        if status["status"] != "COMPLETED":
            is_invalid = "Refused" in str(
                [status["error"], status["error_class"]]
            )
            raise Refusal("INVALID" if is_invalid else "BUG", status["error"])
        return status["result"]


class CommandLine:
    def __init__(self, env: Env) -> None:
        self.env = env

    def run(self, *words: str) -> str:
        run = subprocess.run(
            [STINT, *words],
            env=self.env,
            text=True,
            check=False,
            capture_output=True,
            timeout=PATIENCE_S,
        )
        # With --wait, it also fails for a task that has not completed.
        if run.returncode and '"status"' not in run.stdout:
            raise Refusal(
                "INVALID" if run.returncode == 2 else "STATE", run.stderr
            )
        return run.stdout

    def queue(self, task: Json, waits: bool) -> str:
        words = [task["function"], "--json"] + ["--wait"] * waits
        for name, value in task.items():
            kind = OPTIONS[name]["kind"]
            flag = "--" + OPTIONS[name].get("flag", name.replace("_", "-"))
            if kind in ("array", "object"):
                value = json.dumps(value)
            elif kind == "costs":
                value = ["%s=%d" % pair for pair in value.items()]
            if name != "function":
                words += [
                    flag if one is True else f"{flag}={one}"
                    for one in (value if isinstance(value, list) else [value])
                ]
        return json.loads(self.run("queue-task", *words))[
            "status" if waits else "id"
        ]

    def status(self, group: str, id: str) -> Json:
        return json.loads(
            self.run("task-status", f"{group}/{id}", "--json", "--output")
        )

    def act(self, verb: str, group: str, id: str, *more: int) -> None:
        self.run(verb.replace("_", "-"), f"{group}/{id}", *map(str, more))


class Go(Program):
    """Its program is the test binary of client/go."""

    def __init__(self, env: Env) -> None:
        super().__init__(env, os.environ["GO_CLIENT"], "combinations")
        if "STINT_KEY_FILE" in env:  # Go shows an encrypted task as locked.
            self.status = ALL["python"](env).status


class Http:
    def __init__(self, env: Env) -> None:
        broker = start(
            env,
            STINT,
            "broker",
            "--listen",
            "127.0.0.1:0",
            "--no-login",
            "--log-level",
            "error",
            stdout=subprocess.PIPE,
        )
        self.address = broker.stdout.readline().split("/")[2].strip()
        self.queueing = threading.Lock()

    def send(self, method: str, path: str, body: Json | None = None) -> Json:
        connection = http.client.HTTPConnection(
            self.address, timeout=PATIENCE_S
        )
        connection.request(
            method,
            "/api/v1/tasks" + path,
            body and json.dumps(body),
            {"Content-Type": "application/json"},
        )
        answer = connection.getresponse()
        text = answer.read()
        connection.close()
        if answer.status == 503 and body and "id" in body:
            return self.send(method, path, body)
        if answer.status >= 400:
            raise Refusal(
                "INVALID" if answer.status == 400 else str(answer.status), text
            )
        return json.loads(text or "{}")

    def queue(self, task: Json, waits: bool) -> str:
        with self.queueing:
            id = self.send("POST", "", task)["id"]
        return (
            id
            if not waits
            else self.send(
                "GET",
                "/%s/wait?group_name=%s" % (id, task.get("group_name", "main")),
            )["status"]
        )

    def status(self, group: str, id: str) -> Json:
        return self.send("GET", f"/{id}?group_name={group}&output=true")

    def act(self, verb: str, group: str, id: str, *more: int) -> None:
        method, path = (
            ("DELETE", id)
            if verb == "delete_task"
            else ("POST", f"{id}/{ACTIONS[verb]}")
        )
        self.send(
            method,
            f"/{path}?group_name={group}",
            {"priority": more[0]} if more else None,
        )


class Redis:
    """Calls the public functions as docs/guides/clients.md says."""

    def __init__(self, env: Env) -> None:
        self.redis = redis.from_url(env["STINT_URL"], decode_responses=True)

    def call(self, key: str, function: str, *args: str) -> tuple[str, Json]:
        for _ in range(10):
            try:
                return key, json.loads(
                    self.redis.fcall("stint_" + function, 1, key, *args)
                )
            except redis.ConnectionError:
                time.sleep(
                    0.02
                )  # A task may run before its client calls again.
            except redis.ResponseError as why:
                code, text = str(why).split(" ", 1)
                if code != "KEY":
                    raise Refusal(code, text) from None
                key = text.split()[0]
        raise Refusal("BUG", "the call does not end")

    def queue(self, task: Json, waits: bool) -> str:
        key, made = "{stint:%s}" % task.get("group_name", "main"), id_make()
        answer: Json = {}
        for _ in range(10):
            key, answer = self.call(
                key,
                "queue",
                json.dumps({"cursor": answer.get("cursor")}),
                json.dumps(task),
                made,
                "",
                "",
            )
            if "refused" in answer:
                raise Refusal(*answer["refused"]["error"].split(" ", 1))
            if any(answer["ids"]):
                return (
                    self.wait(key, answer["ids"][0])
                    if waits
                    else answer["ids"][0]
                )
            key = answer["key"]
        raise Refusal("BUG", "each part sends the task to another")

    def wait(self, key: str, id: str) -> str:
        while True:
            key, answer = self.call(key, "result", id, "77")
            if answer["ended"]:
                return answer["status"]
            self.redis.bzpopmin(key + ":inbox:77", 20)

    def status(self, group: str, id: str) -> Json:
        return self.call("{stint:%s}" % group, "show", id)[1]

    def act(self, verb: str, group: str, id: str, *more: int) -> None:
        request = {
            "action": ACTIONS[verb],
            "id": id,
            "key": os.urandom(8).hex(),
            **({"priority": more[0]} if more else {}),
        }
        answer: Json = {"key": "{stint:%s}" % group}
        while "key" in answer or answer.get("cursor"):
            key, answer = self.call(
                answer["key"],
                "act",
                json.dumps({**request, "cursor": answer.get("cursor")}),
            )
            if answer.get("cursor"):
                answer.setdefault("key", key)


ALL: dict[str, Callable[[Env], Any]] = {
    "python": lambda env: Program(env, sys.executable, HERE / "client.py"),
    "delay": lambda env: Program(
        env, sys.executable, HERE / "client.py", "delay"
    ),
    "workflow": lambda env: Workflow(env, sys.executable, HERE / "client.py"),
    "node": lambda env: Program(env, "node", HERE / "client.mjs"),
    "command": CommandLine,
    "http": Http,
    "redis": Redis,
}
if "GO_CLIENT" in os.environ:  # Only clients/test_go.sh has the compiler.
    ALL = {"python": ALL["python"], "go": Go}
