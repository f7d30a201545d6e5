# SPDX-License-Identifier: MIT
"""bench/compare --celery: one unchanged Celery application, on `celery worker`
and on `stint worker --celery`. Only broker_transport differs.

drain    A worker drains a queue of empty tasks, or of chains of them. Then the
         memory of all its processes is added up, with shared pages counted
         once.
sigkill  Two workers run 1,000 tasks of 50 ms. Three times, one of them is
         killed with all its processes, and another starts in its place."""

import base64
import contextlib
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import install
from child import Child, Children, Failed
from peers import REDIS_PY
from servers import RedisOnTcp

HERE = os.path.dirname(os.path.abspath(__file__))
PACKAGE = os.path.join(HERE, "..", "..", "client", "python")
VERSION = "5.7.0"
ROWS = ("drain", "sigkill")
SIDES = {"Celery": {}, "Stint": {"broker_transport": "stint.celery:Transport"}}
PROCESSES = 4
DRAIN_TASKS = 4000
KILL_TASKS, KILL_AT = 1000, (200, 450, 700)
PATIENCE_S = 20  # without progress; then the rest counts as not done
LIMIT_S = 600


def family(pid: int) -> list[int]:
    found = [pid]
    for one in found:  # it grows
        for file in pathlib.Path(f"/proc/{one}/task").glob("*/children"):
            with contextlib.suppress(OSError):  # it has just ended
                found += map(int, file.read_text().split())
    return found


def memory_mb(pid: int) -> float:
    return sum(int(line.split()[1]) for one in family(pid)
               for line in pathlib.Path(f"/proc/{one}/smaps_rollup")
               .read_text().splitlines() if line.startswith("Pss:")) / 1024


class Side:
    """The application with its Redis, on Celery's worker or on Stint."""

    def __init__(self, children: Children, server: RedisOnTcp, build: str,
                 name: str, settings: dict[str, Any]) -> None:
        self.children, self.server, self.name = children, server, name
        self.stint = os.path.join(os.path.abspath(build), "stint")
        server.fresh()
        self.url = f"redis://{server.address}"
        self.env = [
            "env", "-u", "PYTHONDONTWRITEBYTECODE", f"BROKER={self.url}",
            f"PYTHONPYCACHEPREFIX={install.pip_directory('switch-bytecode')}",
            f"STINT_PYTHON={sys.executable}",
            "SETTINGS=" + json.dumps({**settings, **SIDES[name]}),
            f"PYTHONPATH={install.pip_directory('celery')}:{PACKAGE}:{HERE}"]
        self.started = 0

    def queue(self, function: str, count: int) -> None:
        child = self.children.start([*self.env, sys.executable, "-m",
                                     "switch_app", function, str(count)])
        child.done(LIMIT_S)
        self.children.end(child)

    def worker(self) -> Child:
        self.started += 1
        words = ([self.stint, "worker", "--celery", "switch_app"]
                 if self.name == "Stint" else
                 [sys.executable, "-m", "celery", "--quiet", "-A", "switch_app",
                  "worker", "--hostname", f"number{self.started}"])
        return self.children.start(
            [*self.env, *words, "--concurrency", str(PROCESSES)],
            f"switch-{self.started}.log")

    def until(self, holds: Callable[[], Any], worker: Child) -> None:
        until_s = time.monotonic() + LIMIT_S
        while not holds():
            if worker.process.poll() is not None or time.monotonic() > until_s:
                raise Failed(f"{self.name} does not go on{worker.why()}")
            time.sleep(0.05)

    def count(self, key: str) -> int:
        return int(self.server.call("GET", key) or 0)

    def done(self) -> set[int]:
        """Returns the numbers of those tasks, as the next two methods do."""
        return set(map(int, self.server.call("SMEMBERS", "done")))

    def failed(self) -> set[int]:
        """Celery keeps no list of the tasks that have failed."""
        if self.name != "Stint":
            return set()
        return {json.loads(line)["args"][0] for line in subprocess.run(
            [self.stint, "list", "--url", self.url, "--status", "FAILED",
             "--limit", "0", "--json"],
            capture_output=True, check=True).stdout.splitlines()}

    def held(self) -> set[int]:
        """Celery's dead workers hold these until the visibility timeout."""
        return {json.loads(base64.b64decode(json.loads(one)[0]["body"]))[0][0]
                for one in self.server.call("HVALS", "unacked")}

    def drain(self, work: str, count: int) -> dict[str, float]:
        self.queue(work, count)
        worker, call = self.worker(), self.server.call
        self.until(lambda: call("LLEN", "times") > 0, worker)
        worker_s, redis_s = worker.cpu_s(), self.server.cpu_s()
        self.until(lambda: call("LLEN", "times") > 1, worker)
        worker_s = worker.cpu_s() - worker_s
        redis_s = self.server.cpu_s() - redis_s
        seconds = (float(call("LINDEX", "times", 1))
                   - float(call("LINDEX", "times", 0)))
        values = {"rate": count / seconds, "worker_us": worker_s / count * 1e6,
                  "redis_us": redis_s / count * 1e6,
                  "memory_mb": memory_mb(worker.pid)}
        self.children.end(worker)
        return values

    def sigkill(self) -> dict[str, Any]:
        self.queue("short", KILL_TASKS)
        workers = [self.worker(), self.worker()]
        for at in KILL_AT:
            self.until(lambda at=at: len(self.done()) >= at, workers[0])
            for pid in family(workers[0].pid):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            killed_s = time.monotonic()
            self.children.end(workers.pop(0))
            workers.append(self.worker())
        ended, last_s = 0, killed_s
        while ended < KILL_TASKS and time.monotonic() < last_s + PATIENCE_S:
            time.sleep(0.25)
            if (now := len(self.done() | self.failed())) > ended:
                ended, last_s = now, time.monotonic()
        done, failed, held = self.done(), self.failed(), self.held()
        for worker in workers:
            self.children.end(worker)
        return {"done": len(done), "failed": len(failed), "held": len(held),
                "lost": KILL_TASKS - len(done | failed | held),
                "again": self.count("ended") - len(done),
                "seconds": None if held else last_s - killed_s}


def _medians(rounds: list[dict[str, float]]) -> dict[str, float]:
    return {key: statistics.median(one[key] for one in rounds)
            for key in rounds[0]}


def measure(children: Children, server: RedisOnTcp,
            args: Any) -> dict[str, Any]:
    """Returns the values of each side, by row and by case."""
    install.pip("celery", {"celery": VERSION, **REDIS_PY}, not args.no_install)

    def sides(**settings: Any) -> Iterator[Side]:
        return (Side(children, server, args.build, name, settings)
                for name in SIDES)

    results: dict[str, Any] = {row: {} for row in ROWS if row in args.rows}
    if "drain" in results:
        server.fresh()  # it has an address only then
        for case, work, settings in (
                ("no result backend", "empty", {}),
                ("the same, in chains of five", "chained", {}),
                ("results in Redis", "empty",
                 {"result_backend": f"redis://{server.address}/1"})):
            install.say(f"a Celery application, {case}")
            rounds = [[side.drain(work, 500 if args.quick else DRAIN_TASKS)
                       for side in sides(**settings)]
                      for _ in range(args.rounds)]
            results["drain"][case] = dict(
                zip(SIDES, map(_medians, map(list, zip(*rounds)))))
    if "sigkill" in results:
        for case, is_late in ("by default", False), ("with acks_late", True):
            install.say(f"SIGKILL under {KILL_TASKS} tasks, {case}")
            results["sigkill"][case] = {
                side.name: side.sigkill()
                for side in sides(task_acks_late=is_late)}
    return results


def figures(results: dict[str, Any]) -> str:
    """Returns the tables as Markdown."""
    lines = []
    if "drain" in results:
        lines += [f"| {PROCESSES} processes, empty tasks | worker | tasks a "
                  "second | times Celery's | the worker's CPU for a task | "
                  "Redis's CPU | memory |", "|---|---|--:|--:|--:|--:|--:|"]
        lines += [f"| {case} | {side} | {v['rate']:,.0f} | "
                  f"{v['rate'] / sides['Celery']['rate']:.1f} | "
                  f"{v['worker_us']:,.0f} µs | {v['redis_us']:,.0f} µs | "
                  f"{v['memory_mb']:.0f} MiB |"
                  for case, sides in results["drain"].items()
                  for side, v in sides.items()] + [""]
    if "sigkill" in results:
        lines += ["| three workers killed under 1,000 tasks | worker | done | "
                  "done twice | FAILED, can be requeued | held until the "
                  "visibility timeout | lost | from the last kill to the end |",
                  "|---|---|--:|--:|--:|--:|--:|--:|"]
        lines += [f"| {case} | {side} | {v['done']} | {v['again']} | "
                  f"{v['failed']} | {v['held']} | {v['lost']} | "
                  + ("an hour" if v["seconds"] is None
                     else f"{v['seconds']:.0f} s") + " |"
                  for case, sides in results["sigkill"].items()
                  for side, v in sides.items()] + [""]
    return "\n".join(lines)
