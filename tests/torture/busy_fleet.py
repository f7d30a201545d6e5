# SPDX-License-Identifier: MIT
"""Redis and the workers of busy_day.py, and what they use."""
from __future__ import annotations

import contextlib
import dataclasses
import math
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import redis

HERE = Path(__file__).resolve().parent
HEARTBEAT_S = 5
PATIENCE_S = 180
GROUPS = "bulk", "main", "mail"
SERVES = {"python": "--python busy_tasks", "node": "--node ./busy_tasks.mjs"}
# The language, the slots and the options of each worker. The steady ones last
# all day, and the others are restarted in turns.
STEADY = (("python", 6, "--concurrency 6"),
          ("python", 10, "--threads 10 --max-tasks 100"),
          ("node", 12, "--concurrency 12 --processes 2"))
RESTARTED = (("python", 8, "--concurrency 8 --preload"),
             ("node", 12, "--concurrency 12 --processes 1 --prefetch 2"))
SLOTS = {language: sum(slots for one, slots, _ in STEADY + RESTARTED
                       if one == language) for language in SERVES}


def expect(holds: object, *what: object) -> None:
    if not holds:
        raise AssertionError(" ".join(map(str, what)))


def read(pid: int, file: str) -> str:
    """Returns "" for a process that is gone."""
    with contextlib.suppress(OSError):
        return Path("/proc/%d/%s" % (pid, file)).read_text()
    return ""


def children(pid: int) -> list[int]:
    with contextlib.suppress(OSError):
        return [int(child) for thread in os.listdir("/proc/%d/task" % pid)
                for child in read(pid, "task/%s/children" % thread).split()]
    return []


def family(pid: int) -> list[int]:
    return [pid, *(one for child in children(pid) for one in family(child))]


def megabytes(pid: int) -> float:
    pages = int((read(pid, "statm") or "0 0").split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / 2 ** 20


@dataclasses.dataclass
class Worker:
    name: str
    language: str
    slots: int
    process: subprocess.Popen[bytes]
    started: float
    serves: float = math.inf  # since when it has its functions
    stopped: float = math.inf  # when it got SIGTERM
    zombies: frozenset[int] = frozenset()  # at the last sample


class Fleet:
    def __init__(self, program: str, folder: Path) -> None:
        self.program, self.folder = program, folder
        self.url = f"unix://{folder}/redis.sock"
        self.redis = redis.Redis(unix_socket_path=f"{folder}/redis.sock")
        self.notes = folder / "notes"
        self.notes.touch()
        self.workers: list[Worker] = []  # all that were ever started
        self.rolling: list[Worker] = []  # the present ones of RESTARTED
        self.leaving: Worker | None = None  # It waits for its successor.
        self.n_restarts = 0
        self.server = self.spawn(
            "redis", "redis-server", "--port", "0", "--unixsocket",
            f"{folder}/redis.sock", "--dir", str(folder), "--save", "")

    def spawn(self, log: str, *words: str) -> subprocess.Popen[bytes]:
        with open(self.folder / (log + ".log"), "w") as file:
            return subprocess.Popen(
                words, stdin=subprocess.DEVNULL, stdout=file, stderr=file,
                cwd=HERE, env=dict(os.environ, BUSY_NOTES=str(self.notes),
                                   STINT_PYTHON=sys.executable))

    def stint(self, words: str) -> None:
        subprocess.run([self.program, *words.split(), "--url", self.url],
                       check=True, stdout=subprocess.DEVNULL)

    def add(self, language: str, slots: int, options: str) -> Worker:
        name = "%s-%d" % (language, len(self.workers))
        self.workers.append(Worker(name, language, slots, self.spawn(
            name, self.program, "worker", "--url", self.url, "--name", name,
            "--group", ",".join(GROUPS), "--heartbeat", str(HEARTBEAT_S),
            "--shutdown", str(PATIENCE_S), *SERVES[language].split(),
            *options.split()), time.time()))
        return self.workers[-1]

    def start(self) -> None:
        while not (self.folder / "redis.sock").exists():
            expect(self.server.poll() is None, "Redis does not start")
            time.sleep(0.05)
        self.stint("group bulk --parts 4")
        for group in GROUPS:
            self.stint(f"group {group} --retention 10 --events 500")
        for kind in STEADY:
            self.add(*kind)
        self.rolling = [self.add(*kind) for kind in RESTARTED]
        while any(worker.serves == math.inf for worker in self.workers):
            time.sleep(0.05)
            self.look()

    def look(self) -> None:
        """Notes the workers that have begun to serve, and stops old ones."""
        for worker in self.workers:
            status = worker.process.poll()
            expect(status is None or status == 0 and worker.stopped < math.inf,
                   worker.name, "has exited with", status)
            if worker.serves < math.inf:
                continue
            log = (self.folder / (worker.name + ".log")).read_text()
            if "event=child functions=" in log:
                worker.serves = time.time()
            expect(worker.serves < math.inf
                   or time.time() < worker.started + PATIENCE_S,
                   worker.name, "does not start:", log[-4000:])
        if self.leaving and self.workers[-1].serves < math.inf:
            self.stop(self.leaving, to_all=self.n_restarts % 4 in (1, 2))
            self.leaving = None

    def restart_one(self) -> None:
        if self.leaving is None:
            turn = self.n_restarts % len(RESTARTED)
            self.n_restarts += 1
            self.leaving = self.rolling[turn]
            self.rolling[turn] = self.add(*RESTARTED[turn])

    def stop(self, worker: Worker, to_all: bool = False) -> None:
        worker.stopped = time.time()
        pid = worker.process.pid
        for one in family(pid) if to_all else [pid]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(one, signal.SIGTERM)

    def sample(self) -> dict[str, float]:
        """Returns what Redis and the steady workers use."""
        # The ids of deleted tasks are kept for two hours, in keys that expire.
        used: dict[str, float] = {"keys of Redis": sum(
            b":kept:" not in key for key in self.redis.scan_iter(count=1000))}
        used["MB of Redis"] = self.redis.info("memory")["used_memory"] / 2 ** 20
        for worker in self.workers[:len(STEADY)]:
            pid, name = worker.process.pid, worker.name
            zombies = frozenset(one for one in children(pid)
                                if ") Z " in read(one, "stat"))
            expect(not zombies & worker.zombies, name, "leaves zombies")
            worker.zombies = zombies
            used["processes of " + name] = len(family(pid))
            used["descriptors of " + name] = len(os.listdir(f"/proc/{pid}/fd"))
            used["MB of " + name] = megabytes(pid)
            used["MB of the largest child of " + name] = max(
                map(megabytes, children(pid)))
        return used

    def shut_down(self) -> None:
        for worker in self.workers:
            if worker.stopped == math.inf:
                self.stop(worker)
        for worker in self.workers:
            expect(worker.process.wait(PATIENCE_S) == 0, worker.name, "fails")

    def close(self) -> None:
        for process in *(one.process for one in self.workers), self.server:
            process.kill()
            process.wait()
