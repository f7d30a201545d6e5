#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs programs that must not be repeated, while it cuts workers off, kills and
restarts them, and restarts Redis.

    once.py STINT [--rounds N] [--seed N]

Redis syncs every write. Each round begins tasks with max_crashes=1 and the jobs
of an imported crontab, and brings a fault while they run. No task may begin
twice, and no job twice for one planned time. A run that was only cut off must
finish, and each job must go on. The faults follow the progress of the work, not
the clock."""
import argparse
import collections
import contextlib
import json
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path

from workflows import PATIENCE_S, Site, expect

JOBS = 3
TASKS = 3  # in each round
FAULTS = ["partition", "shutdown", "kill", "signal to all", "restart of Redis"]
# A note is "begins|ends ID@PLANNED_TIME WORKER PID".
PROGRAM = """cd "$(dirname "$0")"
run="$STINT_TASK_ID@$STINT_SCHEDULED_TIME $STINT_WORKER $$"
echo "begins $run" >>notes
while [ -e hold ]; do sleep 0.1; done
echo "ends $run" >>notes
"""


def until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + PATIENCE_S
    while not holds():
        expect(time.monotonic() < end, "it takes too long until", what)
        time.sleep(0.05)


class Link:
    """The way of one worker to Redis. While it is cut, nothing passes."""

    def __init__(self, path: Path, to: Path) -> None:
        self.to, self.is_whole = to, threading.Event()
        self.is_whole.set()
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(str(path))
        self.listener.listen()
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            near, far = self.listener.accept()[0], socket.socket(socket.AF_UNIX)
            far.connect_ex(str(self.to))
            for ends in (near, far), (far, near):
                threading.Thread(target=self.carry, args=ends,
                                 daemon=True).start()

    def carry(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                self.is_whole.wait()
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


class Fleet(Site):
    def __init__(self, program: str, folder: Path) -> None:
        super().__init__(program, folder)
        self.links: dict[str, Link] = {}
        self.jobs: list[str] = []

    def stint(self, *words: str, given: str = "") -> str:
        done = subprocess.run(
            [self.program, *words], input=given, text=True, capture_output=True,
            env=dict(os.environ, STINT_URL=self.url), check=False)
        return done.stdout

    def import_crontab(self) -> None:
        (self.folder / "program").write_text(PROGRAM)
        crontab = "".join(f"* * * * * sh {self.folder}/program {i}\n"
                          for i in range(JOBS))
        imported = json.loads(self.stint("schedules", "import", "-", "--json",
                                         "--timezone", "UTC", given=crontab))
        self.jobs = [job["id"] for job in imported["schedules"]]
        self.stint("schedules", "sync", "-", "--owner", "cron", given="".join(
            json.dumps(job) + "\n" for job in imported["schedules"]))
        config = dict(imported["worker"], concurrency=JOBS + TASKS)
        config["tasks"]["once"] = {"exec": ["sh", f"{self.folder}/program"],
                                   "timeout": 900}
        (self.folder / "worker.json").write_text(json.dumps(config))

    def start_worker(self) -> None:
        self.n_started += 1
        name = "w%04d" % self.n_started
        self.links[name] = Link(self.folder / name, self.folder / "redis.sock")
        self.workers.append(self.start(
            self.program, "worker", "--url", f"unix://{self.folder}/{name}",
            "--config", self.folder / "worker.json", "--heartbeat", "0.5",
            "--shutdown", "0.1", "--name", name))
        self.wait_for_start(self.workers[-1])

    def read(self, word: str) -> list[list[str]]:
        lines = self.notes.read_text().split("\n")[:-1]
        return [line.split()[1:] for line in lines if line.startswith(word)]

    def tasks(self) -> list[dict[str, str]]:
        return [json.loads(line) for line in
                self.stint("list", "--limit", "0", "--json").splitlines()]

    def runs_anything(self, worker: str) -> bool:
        return bool(self.redis.exists("{stint:cron}:running:" + worker))

    def has_due_tasks(self) -> bool:
        now_ms = time.time() * 1000
        return bool(self.redis.zcount("{stint:cron}:queued", 0, now_ms))

    def is_idle(self) -> bool:
        return not self.has_due_tasks() and not self.redis.keys("*:running:*")


def bring_fault(fleet: Fleet, fault: str, runs: list[list[str]]) -> None:
    """Hits the worker of the runs, and returns when others could have repeated
    them."""
    worker = runs[0][1]
    name = worker.split(".")[0]
    index = [process.args[-1] for process in fleet.workers].index(name)
    if fault == "restart of Redis":
        fleet.restart_redis()
        return
    if fault == "partition":
        fleet.links[name].is_whole.clear()
    elif fault == "kill":
        fleet.replace_worker(index)
    elif fault == "shutdown":
        fleet.terminate_worker(index)
    else:
        fleet.workers[index].terminate()
        for _, _, pid in runs:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGTERM)
        fleet.leaving.append(fleet.workers.pop(index))
        fleet.start_worker()
    until("the tasks are taken back", lambda: not fleet.runs_anything(worker))
    until("others have taken what is due", lambda: not fleet.has_due_tasks())
    if fault == "partition":
        fleet.links[name].is_whole.set()
        until("the worker is back",
              lambda: fleet.redis.zscore("{stint:cron}:workers", worker))


def play_round(fleet: Fleet, dice: random.Random, fault: str) -> None:
    n_before = len(fleet.read("begins"))
    (fleet.folder / "hold").touch()
    for job in fleet.jobs:
        fleet.stint("run-now", job)
    for _ in range(TASKS):
        fleet.stint("queue-task", "once", "--group", "cron",
                    "--max-crashes", "1")
    until("runs begin", lambda: len(fleet.read("begins")) > n_before
          and not fleet.has_due_tasks())
    begun = fleet.read("begins")[n_before:]
    worker = dice.choice(begun)[1]
    bring_fault(fleet, fault, [run for run in begun if run[1] == worker])
    (fleet.folder / "hold").unlink()
    if fault in ("partition", "restart of Redis"):
        until("the runs that were cut off finish",
              lambda: all(run in fleet.read("ends") for run in begun))
    until("all runs end", fleet.is_idle)
    counts = collections.Counter(run[0] for run in fleet.read("begins"))
    twice = [run for run, n in counts.items() if n > 1]
    expect(not twice, "after a", fault, "these have begun twice:", twice)


def check(fleet: Fleet) -> int:
    """Returns how many tasks have failed."""
    tasks = fleet.tasks()
    ended = {run[0] for run in fleet.read("ends")}
    for task in tasks:
        if task["id"] in fleet.jobs:
            expect(task["status"] in ("QUEUED", "RUNNING"),
                   "a job has ended:", task)
        elif task["status"] == "COMPLETED":
            expect(task["id"] + "@" in ended, "it has not run:", task)
        else:
            shown = fleet.stint("task-status", "--output", task["id"])
            expect(task["status"] == "FAILED" and "(max_crashes)" in shown,
                   "it does not say why:", shown)
    expect(len(tasks) > JOBS, "the tasks are gone")
    subprocess.run([fleet.program, "fsck", "--url", fleet.url], check=True)
    return sum(task["status"] == "FAILED" for task in tasks)


def campaign(fleet: Fleet, dice: random.Random, rounds: int) -> str:
    fleet.start_redis()
    fleet.import_crontab()
    for _ in range(2):
        fleet.start_worker()
    faults = [FAULTS[i % len(FAULTS)] for i in range(rounds)]
    dice.shuffle(faults)
    for fault in faults:
        play_round(fleet, dice, fault)
    n_failed = check(fleet)
    return (f"{len(fleet.read('begins'))} runs began under {rounds} faults, "
            f"and none twice. {n_failed} tasks were cut off, and failed.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("stint", help="the program")
    parser.add_argument("--rounds", type=int, default=100)
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    program = os.path.abspath(args.stint)
    with (tempfile.TemporaryDirectory(prefix="st.") as folder,
          contextlib.closing(Fleet(program, Path(folder))) as fleet):
        try:
            print(campaign(fleet, random.Random(args.seed), args.rounds))
        except BaseException:
            print((fleet.folder / "log").read_text()[-6000:], file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
