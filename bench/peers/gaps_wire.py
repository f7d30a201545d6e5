# SPDX-License-Identifier: MIT
"""Drives the interfaces of bench/gaps that are no library: "cli", "http" and
"redis-cli". The driver stands for the user's program, so its CPU does not
count."""
import http.client
import json
import os
import resource
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from typing import Any

import redis

from gaps_driver import COSTS, Calls, Request, drive


def lines(r: Request, **more: object) -> str:
    return (json.dumps(r.task(**more)) + "\n") * r.count


def lines_of(tasks: Iterable[object]) -> str:
    return "".join(json.dumps(task) + "\n" for task in tasks)


def command_line() -> Calls:
    def run(*words: str, text: str = "") -> list[str]:
        return subprocess.run(
            [os.environ["STINT"], *words], input=text, text=True, check=True,
            stdout=subprocess.PIPE).stdout.splitlines()

    def of_task(r: Request, command: str, *words: str) -> list[str]:
        return run(command, f"{r.group}/{r.ids[-1]}", *words)

    def queue(r: Request, *words: str) -> list[str]:
        return run("queue-task", r.function, "--group-name", r.group, "--args",
                   json.dumps([r.arg]), *words)

    def matching(r: Request, *words: str) -> list[str]:
        return run(*words, "--group", r.group, "--function", r.function,
                   "--json")

    folder = tempfile.TemporaryDirectory(
        dir=os.path.dirname(os.environ["STINT_URL"].removeprefix("unix://")))
    file = "queue-task", "--file", "-"
    return {
        "start": lambda r: len([run("group", "work")]),
        "queue": queue,
        "unique": lambda r: queue(r, "--unique"),
        "bulk": lambda r: run(*file, text=lines(r)),
        "ids": lambda r: run(*file, text=lines_of(r.with_ids())),
        "keys": lambda r: run(*file, text=lines_of(r.with_keys())),
        "costs": lambda r: run(*file, text=lines(r, **COSTS)),
        "status": lambda r: len(of_task(r, "task-status", "--json")),
        "load": lambda r: len(of_task(r, "task-result")),
        "archive": lambda r: int(run(
            "archive", folder.name, "--once")[-1].split()[1].replace(",", "")),
        "wait": lambda r: len(r.ids) * len([run(
            "wait", "-", "--group-name", r.group, text="\n".join(r.ids))]),
        "follow": lambda r: len(of_task(r, "follow")),
        "signal": lambda r: len(
            [of_task(r, "signal", "--data", json.dumps(r.arg))]),
        "search": lambda r: len(matching(r, "list", "--limit", "0")),
        "act": lambda r: json.loads(
            matching(r, "delete-task", "--matching", "--yes")[-1])["done"],
        "why": lambda r: len(of_task(r, "why", "--json")),
        "counts": lambda r: len(
            run("stats", "--kept", "--group", r.group, "--json")),
        "remote": lambda r: len([queue(r, "--wait")]),
    }


def over_http() -> Calls:
    def send(path: str, body: str | None = None, kind: str = "json") -> bytes:
        broker.request("GET" if body is None else "POST", "/api/v1" + path,
                       body and body.encode(),
                       {"Content-Type": "application/" + kind})
        response = broker.getresponse()
        text = response.read()
        if response.status >= 300:
            sys.exit(f"{path}: {text[:200]!r}")
        return text

    def of_task(r: Request, route: str, body: str | None = None) -> bytes:
        return send(f"/tasks/{r.group}%2F{r.ids[-1]}{route}", body)

    def queue(r: Request, **more: object) -> list[str]:
        return [json.loads(send("/tasks", json.dumps(r.task(**more))))["id"]]

    def bulk(tasks: str) -> list[str]:
        text = send("/tasks/bulk", tasks, "x-ndjson")
        return [json.loads(line)["id"] for line in text.splitlines()]

    def search(r: Request) -> int:
        n, cursor = 0, ""
        while cursor is not None:
            page = json.loads(send(
                f"/tasks?group_name={r.group}&function={r.function}&limit=0"
                + (cursor and "&cursor=" + cursor)))
            n, cursor = n + len(page["tasks"]), page["cursor"]
        return n

    def act(r: Request) -> int:
        n, more = 0, {}
        while more != {"cursor": None}:
            page = json.loads(send("/tasks/actions", json.dumps({
                "action": "delete", **more,
                "filter": {"group_name": r.group, "function": r.function}})))
            n, more = n + page["done"], {"cursor": page["cursor"]}
        return n

    broker = http.client.HTTPConnection(os.environ["STINT_BENCH_BROKER"])
    return {
        "queue": queue,
        "unique": lambda r: queue(r, unique=True),
        "bulk": lambda r: bulk(lines(r)),
        "ids": lambda r: bulk(lines_of(r.with_ids())),
        "keys": lambda r: bulk(lines_of(r.with_keys())),
        "costs": lambda r: bulk(lines(r, **COSTS)),
        "status": lambda r: len([of_task(r, "")]),
        "result": lambda r: len([of_task(r, "/result")]),
        "load": lambda r: len([of_task(r, "/result")]),
        "results": lambda r: len(json.loads(send("/tasks/results", json.dumps(
            {"ids": r.ids, "group_name": r.group})))["results"]),
        "follow": lambda r: of_task(r, "/follow").count(b'"value"'),
        "signal": lambda r: len(
            [of_task(r, "/signal", json.dumps({"data": r.arg}))]),
        "search": search,
        "act": act,
        "why": lambda r: len([of_task(r, "/why")]),
        "counts": lambda r: len([send(f"/counts?group_name={r.group}")]),
        "remote": lambda r: len([send(f"/tasks/work%2F{queue(r)[0]}/wait")]),
    }


def in_redis() -> Calls:
    def call(r: Request, function: str, *words: object) -> Any:
        return server.fcall("stint_" + function, 1, "{stint:%s}" % r.group,
                            *words)

    def pages(r: Request, verb: str, **request: object) -> Iterator[Any]:
        while request.get("cursor", "") is not None:
            page = json.loads(call(r, verb, json.dumps(request)))
            request["cursor"] = page["cursor"]
            yield page

    def bulk(r: Request, tasks: Iterable[dict[str, Any]]) -> list[str]:
        texts = [json.dumps({k: v for k, v in task.items() if k != "args"})
                 for task in tasks]
        body = json.dumps({"args": [r.arg]})
        most, ids = min(250, 1 + 400_000 // len(body)), []
        while some := texts[len(ids):len(ids) + most]:
            answer = json.loads(call(r, "queue", "{}", *(
                word for text in some for word in (text, "", body, ""))))
            ids += filter(None, answer["ids"])
        return ids

    def follow(r: Request) -> int:
        n = 0
        while n < r.arg:
            n += len(json.loads(call(r, "follow", r.ids[0], n))["entries"])
        return n

    server = redis.Redis.from_url(os.environ["STINT_URL"])
    return {
        "queue": lambda r: [call(
            r, "add", json.dumps({"function": r.function}),
            json.dumps({"args": [r.arg]})).decode()],
        "bulk": lambda r: bulk(r, [r.task()] * r.count),
        "ids": lambda r: bulk(r, r.with_ids()),
        "keys": lambda r: bulk(r, r.with_keys()),
        "costs": lambda r: bulk(r, [r.task(**COSTS)] * r.count),
        "status": lambda r: len([call(r, "show", r.ids[0])]),
        "result": lambda r: len([call(r, "result", r.ids[0])]),
        "follow": follow,
        "signal": lambda r: len([call(
            r, "act", json.dumps({"action": "signal", "id": r.ids[0]}),
            json.dumps({"signal": r.arg}))]),
        "search": lambda r: sum(len(page["tasks"]) for page in pages(
            r, "find", function=r.function)),
        "act": lambda r: sum(page["done"] for page in pages(
            r, "act", action="delete", filter={"function": r.function})),
        "why": lambda r: len([call(r, "explain", r.ids[-1])]),
        "counts": lambda r: len([call(r, "counts")]),
    }


drive({"cli": command_line, "http": over_http,
       "redis-cli": in_redis}[sys.argv[1]](), "echo emit spend large",
      lambda: sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]))
