# SPDX-License-Identifier: MIT
"""bench/compare --workflows: Stint's workflows beside those of Restate, DBOS,
Absurd and Temporal, on stores that sync every write.

speed     Workflows of five empty steps in Python, 16 at a time, and the time of
          a step in a workflow that runs alone (flows_turn.py). Stint and
          Restate also run calls and fan-outs, and Node.js (flows_pairs.py).
sleepers  100,000 workflows of Stint do a step and sleep. It measures Redis's
          memory for each, and the CPU of Redis and the worker, before they come
          and while they sleep."""

import dataclasses
import os
import statistics
import sys
import time
from typing import Any

import flows_pairs
import install
from child import Child, Children, Failed
from flows_pairs import LANGUAGES, LIMIT_S, python_env, stint_worker, until
from flows_servers import Postgres, Restate, Temporal
from servers import Redis, Server

ROWS = ("speed", "sleepers")
AT_ONCE = 16
SLEEPERS, WATCH_S = 100000, 5


@dataclasses.dataclass
class Engine:
    key: str  # of its program, flows_KEY.py
    title: str
    store: str
    server: Any = None  # its class, unless flows_pairs.py has the engine
    packages: dict[str, str] = dataclasses.field(default_factory=dict)
    workflows: int = 0  # of a turn
    steps: int = 0  # of the long workflow
    processes: int = 2  # that share the workflows
    language: str = "python"

    @property
    def name(self) -> str:
        return f"{self.key}-{self.language}"


PSYCOPG = {"psycopg": "3.3.11", "psycopg-binary": "3.3.11"}
ENGINES = [
    *(Engine(*words, language=language) for language in LANGUAGES
      for words in (("stint", "Stint", "Redis"),
                    ("restate", f"Restate {Restate.VERSION}", "its server"))),
    Engine("dbos", "DBOS 3.9.0", "PostgreSQL", Postgres, {"dbos": "3.9.0"},
           600, 500),
    Engine("absurd", "Absurd 0.5.1", "PostgreSQL", Postgres,
           {"absurd-sdk": "0.5.1", "absurdctl": "0.5.1", **PSYCOPG}, 1200, 500),
    Engine("temporal", "Temporal, SDK 1.39.0", "its development server",
           Temporal, {"temporalio": "1.39.0"}, 96, 40, 1),
]


class Bench:
    def __init__(self, children: Children, directory: str, args: Any) -> None:
        self.children, self.args = children, args
        self.directory = os.path.join(directory, "flows")
        os.mkdir(self.directory)

    def start(self, engine: Engine, server: Server, *words: object) -> Child:
        return self.children.start(
            [*python_env(engine.key), sys.executable, "-m",
             f"flows_{engine.key}", server.address, *map(str, words)],
            f"flows-{len(self.children.alive)}.log")

    def run(self, engine: Engine, server: Server, *words: object) -> None:
        child = self.start(engine, server, *words)
        child.done(LIMIT_S)
        self.children.end(child)

    def turn(self, engine: Engine) -> dict[str, float]:
        if engine.server is None:
            return flows_pairs.turn(self.children, self.directory, self.args,
                                    engine.key, engine.language)
        share = 10 if self.args.quick else 1
        each = engine.workflows // share // engine.processes
        server, started = engine.server(self.children, self.directory), []
        try:
            server.start()
            self.run(engine, server, "setup")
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
                if engine.name in found:
                    continue
                try:
                    if number == 0:
                        prepare(engine, not self.args.no_install)
                    values = self.turn(engine)
                    turns.setdefault(engine.name, []).append(values)
                    install.say(f"  {engine.name}: " + "; ".join(
                        f"{k}: {v:.2f}" for k, v in values.items()))
                except Failed as why:
                    if engine.key == "stint":
                        raise
                    install.say(f"{engine.name} is left out: {why}")
                    found[engine.name] = str(why)
        return {e.name: found.get(e.name) or {
            name: statistics.median(turn[name] for turn in turns[e.name])
            for name in turns[e.name][0]} for e in ENGINES}

    def sleepers(self) -> dict[str, float]:
        count = SLEEPERS // 50 if self.args.quick else SLEEPERS
        install.say(f"{count} workflows go to sleep")
        prepare(ENGINES[0], not self.args.no_install)
        server = Redis(self.children, self.directory)
        server.start()
        worker = stint_worker(self.children, self.args.build, server, "python",
                              64)

        def put_to_sleep(more: int) -> tuple[int, float]:
            """Returns Redis's bytes, and the share of a core that is used."""
            due = asleep(server) + more
            self.run(ENGINES[0], server, more)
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
    if engine.server is None:
        flows_pairs.prepare(engine.key, may_install)
    else:
        install.pip(f"flows-{engine.key}", engine.packages, may_install)
        engine.server.install(may_install)


def asleep(server: Redis) -> int:
    in_an_hour_ms = int(time.time() + 3600) * 1000
    return int(server.call("ZCOUNT", "{stint:main}:queued", in_an_hour_ms,
                           "+inf"))
