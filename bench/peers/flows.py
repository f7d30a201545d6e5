# SPDX-License-Identifier: MIT
"""bench/compare --workflows: Stint's workflows beside those of DBOS, Absurd and
Temporal, all in Python, on stores that sync every write.

speed     Workflows of five empty steps, 16 at a time, from before the first is
          queued until the last has completed. Then the time of a step in a
          workflow that runs alone (flows_turn.py).
sleepers  100,000 workflows of Stint do a step and sleep. It measures Redis's
          memory for each, and the CPU of Redis and the worker, before they come
          and while they sleep."""

import dataclasses
import os
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

import install
from child import Child, Children, Failed
from flows_servers import Postgres, SyncedRedis, Temporal
from peers import REDIS_PY
from servers import Redis, Server

HERE = os.path.dirname(os.path.abspath(__file__))
PACKAGE = os.path.join(HERE, "..", "..", "client", "python")
ROWS = ("speed", "sleepers")
AT_ONCE = 16
SLEEPERS, WATCH_S = 100000, 5
LIMIT_S = 600
RATE_GOAL, STEP_GOAL = 5, 0.5  # times the best peer's


@dataclasses.dataclass
class Engine:
    key: str  # of its program, flows_KEY.py
    title: str
    store: str
    server: Any  # its class
    packages: dict[str, str]
    workflows: int  # of a turn
    steps: int  # of the long workflow
    processes: int = 2  # that share the workflows


PSYCOPG = {"psycopg": "3.3.11", "psycopg-binary": "3.3.11"}
ENGINES = [
    Engine("stint", "Stint", "Redis", SyncedRedis, REDIS_PY, 5000, 1000, 1),
    Engine("dbos", "DBOS 3.9.0", "PostgreSQL", Postgres, {"dbos": "3.9.0"},
           600, 500),
    Engine("absurd", "Absurd 0.5.1", "PostgreSQL", Postgres,
           {"absurd-sdk": "0.5.1", "absurdctl": "0.5.1", **PSYCOPG}, 1200, 500),
    Engine("temporal", "Temporal, SDK 1.38.0", "its development server",
           Temporal, {"temporalio": "1.38.0"}, 96, 40, 1),
]


class Bench:
    def __init__(self, children: Children, directory: str, args: Any) -> None:
        self.children, self.args = children, args
        self.directory = os.path.join(directory, "flows")
        os.mkdir(self.directory)

    def env(self, engine: Engine) -> list[str]:
        path = install.pip_directory(f"flows-{engine.key}")
        return ["env", f"STINT_PYTHON={sys.executable}",
                f"PYTHONPATH={path}:{PACKAGE}:{HERE}"]

    def start(self, engine: Engine, server: Server, *words: object) -> Child:
        return self.children.start(
            [*self.env(engine), sys.executable, "-m", f"flows_{engine.key}",
             server.address, *map(str, words)],
            f"flows-{len(self.children.alive)}.log")

    def run(self, engine: Engine, server: Server, *words: object) -> None:
        child = self.start(engine, server, *words)
        child.done(LIMIT_S)
        self.children.end(child)

    def worker(self, server: Redis, at_once: int) -> Child:
        """Returns a worker of Stint that has joined its group."""
        worker = self.children.start(
            [*self.env(ENGINES[0]), os.path.abspath(f"{self.args.build}/stint"),
             "worker", "--url", f"unix://{server.address}", "--python",
             "flows_stint", "--processes", "1", "--concurrency", str(at_once),
             "--log-level", "error"], "flows-worker.log")
        until(lambda: server.call("EXISTS", "{stint:main}:workers"), worker)
        return worker

    def turn(self, engine: Engine) -> dict[str, float]:
        share = 10 if self.args.quick else 1
        each = engine.workflows // share // engine.processes
        server, started = engine.server(self.children, self.directory), []
        try:
            server.start()
            self.run(engine, server, "setup")
            if engine.key == "stint":
                started.append(self.worker(server, AT_ONCE))
            numbers = each, AT_ONCE // engine.processes, engine.steps // share
            programs = [self.start(engine, server, *numbers)
                        for _ in range(engine.processes)]
            started += programs
            for program in programs:
                program.ready(LIMIT_S)
            cpu_s = sum(one.cpu_s() for one in (server, *started))
            start_s = time.monotonic()
            for program in programs:
                program.go()
            for program in programs:
                program.answer(LIMIT_S)
            seconds, count = time.monotonic() - start_s, each * engine.processes
            cpu_s = sum(one.cpu_s() for one in (server, *started)) - cpu_s
            programs[0].go()
            return {"rate": count / seconds, "cpu_ms": cpu_s / count * 1000,
                    **programs[0].answer(LIMIT_S)}
        finally:
            for child in started:
                self.children.end(child)
            server.end()

    def speed(self) -> dict[str, Any]:
        """Returns each engine's medians, or why it is left out."""
        turns: dict[str, list[dict[str, float]]] = {}
        found: dict[str, Any] = {}
        for number in range(self.args.rounds):
            for engine in ENGINES:
                if engine.key in found:
                    continue
                try:
                    if number == 0:
                        prepare(engine, not self.args.no_install)
                    values = self.turn(engine)
                    turns.setdefault(engine.key, []).append(values)
                    install.say(f"  {engine.key}: " + ", ".join(
                        f"{k} {v:.2f}" for k, v in values.items()))
                except Failed as why:
                    if engine.key == "stint":
                        raise
                    install.say(f"{engine.key} is left out: {why}")
                    found[engine.key] = str(why)
        return {e.key: found.get(e.key) or {
            name: statistics.median(turn[name] for turn in turns[e.key])
            for name in turns[e.key][0]} for e in ENGINES}

    def sleepers(self) -> dict[str, float]:
        count = SLEEPERS // 50 if self.args.quick else SLEEPERS
        install.say(f"{count} workflows go to sleep")
        prepare(ENGINES[0], not self.args.no_install)
        server = Redis(self.children, self.directory)
        server.start()
        worker = self.worker(server, 64)

        def put_to_sleep(more: int) -> tuple[int, float]:
            """Returns Redis's bytes, and the share of a core that is used."""
            due = asleep(server) + more
            self.run(ENGINES[0], server, "sleep", more)
            until(lambda: asleep(server) >= due, worker)
            time.sleep(1)
            cpu_s = worker.cpu_s() + server.cpu_s()
            time.sleep(WATCH_S)
            cpu_s = worker.cpu_s() + server.cpu_s() - cpu_s
            return server.memory(), cpu_s / WATCH_S

        (before, idle), (after, busy) = put_to_sleep(1), put_to_sleep(count)
        self.children.end(worker)
        server.end()
        return {"count": count, "bytes": (after - before) / count,
                "idle": idle, "busy": busy}

    def sync_ms(self) -> float:
        """Returns how long the disk takes to sync a write."""
        times = []
        with open(os.path.join(self.directory, "sync"), "wb", 0) as file:
            for _ in range(100):
                start_s = time.monotonic()
                file.write(b"x" * 200)
                os.fdatasync(file.fileno())
                times.append(time.monotonic() - start_s)
        return statistics.median(times) * 1000

    def measure(self) -> dict[str, Any]:
        return {"sync_ms": self.sync_ms(),
                **{row: getattr(self, row)() for row in ROWS
                   if row in self.args.rows}}


def prepare(engine: Engine, may_install: bool) -> None:
    install.pip(f"flows-{engine.key}", engine.packages, may_install)
    if engine.key != "stint":
        engine.server.install(may_install)


def until(holds: Callable[[], object], worker: Child) -> None:
    until_s = time.monotonic() + LIMIT_S
    while not holds():
        if worker.process.poll() is not None or time.monotonic() > until_s:
            raise Failed(f"Stint's worker does not go on{worker.why()}")
        time.sleep(0.1)


def asleep(server: Redis) -> int:
    in_an_hour_ms = int(time.time() + 3600) * 1000
    return int(server.call("ZCOUNT", "{stint:main}:queued", in_an_hour_ms,
                           "+inf"))


def speed_figures(found: dict[str, Any], sync_ms: float,
                  with_goals: bool) -> list[str]:
    rows = [(e, found[e.key]) for e in ENGINES
            if isinstance(found[e.key], dict)]
    lines = [f"This disk syncs a write in {sync_ms:.2f} ms.", "",
             f"| five empty steps, {AT_ONCE} at a time | on | workflows a "
             "second | CPU for a workflow, with the store's | a step of a lone "
             "workflow |", "|---|---|--:|--:|--:|"]
    lines += [f"| {e.title} | {e.store} | {v['rate']:,.0f} | "
              f"{v['cpu_ms']:.2f} ms | {v['step_ms']:.2f} ms |"
              for e, v in rows] + [""]
    lines += [f"{e.title} is left out: {found[e.key]}\n" for e in ENGINES
              if isinstance(found[e.key], str)]
    own, *peers = (v for _, v in rows)
    if peers and with_goals:
        rate = own["rate"] / max(v["rate"] for v in peers)
        step = own["step_ms"] / min(v["step_ms"] for v in peers)
        lines += ["| Stint, of the best peer | times | goal | met |",
                  "|---|--:|---|---|",
                  f"| workflows a second | {rate:.2f} | at least {RATE_GOAL} | "
                  f"{'yes' if rate >= RATE_GOAL else 'no'} |",
                  f"| time of a step | {step:.2f} | at most {STEP_GOAL} | "
                  f"{'yes' if step <= STEP_GOAL else 'no'} |", ""]
    return lines


def figures(results: dict[str, Any], with_goals: bool) -> str:
    """Returns the results as Markdown."""
    lines = []
    if "speed" in results:
        lines += speed_figures(results["speed"], results["sync_ms"], with_goals)
    if "sleepers" in results:
        v = results["sleepers"]
        lines += [f"{v['count']:,} workflows that sleep after one step take "
                  f"{v['bytes']:,.0f} bytes each in Redis. Meanwhile Redis and "
                  f"a worker use {v['busy']:.1%} of a core, and "
                  f"{v['idle']:.1%} without them.", ""]
    return "\n".join(lines)
