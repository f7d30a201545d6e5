#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Archives a group in parts with two archivers, while it kills archivers,
workers and Redis.

    archive.py STINT MODULE [--tasks N] [--waves N]

MODULE has the C function noop. The tasks are kept for a second, so only the
archive holds them. DuckDB must find each of them, and Redis must let go of all.
At last it measures a drain and an archiver, each by itself."""
import argparse
import json
import signal
import subprocess
import tempfile
import time
from pathlib import Path

import duckdb
from once import until
from workflows import Site, expect

PARTS = ["main", "main~1", "main~2"]
MEMORY_MAX_KB = 64 * 1024


class Fleet(Site):
    def __init__(self, program: str, folder: Path) -> None:
        super().__init__(program, folder)
        self.archive = folder / "archive"
        self.n_queued = 0

    def stint(self, *words: str, given: str = "") -> None:
        done = subprocess.run(
            [self.program, *words, "--url", self.url], input=given, text=True,
            capture_output=True, check=False)
        expect(done.returncode == 0, words, done.stderr)

    def queue(self, n: int) -> None:
        self.stint("queue-task", "--file", "-", "--yes", given="".join(
            json.dumps({"function": "noop", "id": f"t{i}", "args": [i],
                        "result_ttl": 1, "max_crashes": -1}) + "\n"
            for i in range(self.n_queued, self.n_queued + n)))
        self.n_queued += n

    def start_worker(self) -> None:
        self.n_started += 1
        self.workers.append(self.start(
            self.program, "worker", "--url", self.url, "--config",
            self.folder / "worker.json", "--heartbeat", "0.5",
            "--name", "w%04d" % self.n_started))

    def start_archiver(self, *options: str) -> subprocess.Popen[bytes]:
        archiver = self.start(self.program, "archive", self.archive,
                              "--url", self.url, *options)
        self.leaving.append(archiver)
        return archiver

    def count(self, command: str, key: str) -> int:
        return sum(
            self.redis.execute_command(command, "{stint:%s}:%s" % (part, key))
            for part in PARTS)

    def n_completed(self) -> int:
        return sum(self.ended(part).get("COMPLETED", 0) for part in PARTS)

    def end_leases(self) -> None:
        """Saves the time for which a dead archiver keeps its parts."""
        self.redis.delete(*("{stint:%s}:archiver" % part for part in PARTS))


def has_connected(archiver: subprocess.Popen[bytes]) -> bool:
    """It catches SIGTERM from then on. Before, it exits if Redis is away."""
    words = Path(f"/proc/{archiver.pid}/status").read_text().split()
    caught = int(words[words.index("SigCgt:") + 1], 16)
    return bool(caught & 1 << (signal.SIGTERM - 1))


def run_wave(fleet: Fleet, n: int, number: int) -> None:
    fleet.queue(n)
    until("tasks end", lambda: fleet.n_completed() > fleet.n_queued - n * 0.8)
    fleet.replace_worker(0)
    archivers = [fleet.start_archiver(), fleet.start_archiver()]
    end = time.monotonic() + 1  # It tries to hit one that has begun a file.
    while time.monotonic() < end and not any(fleet.archive.glob(".*")):
        time.sleep(0.001)
    archivers[0].kill()
    if number % 2:
        until("the archiver connects", lambda: has_connected(archivers[1]))
        fleet.restart_redis()
    time.sleep(0.02 * number)
    expect(archivers[1].poll() is None, "an archiver has ended by itself")
    archivers[1].kill()
    for archiver in archivers:
        archiver.wait()
    fleet.end_leases()


def check_archive(fleet: Fleet) -> None:
    until("all tasks have ended", lambda: fleet.n_completed() == fleet.n_queued)
    for archiver in [fleet.start_archiver("--once") for _ in range(2)]:
        expect(archiver.wait() == 0, "an archiver fails")
    found, lines = duckdb.execute(
        """SELECT count(DISTINCT id) FILTER (
               status = 'COMPLETED' AND id = 't' || args[1]), count(*)
           FROM read_json(?, columns = {
               id: 'VARCHAR', status: 'VARCHAR', args: 'BIGINT[]'})""",
        [f"{fleet.archive}/*/*.jsonl.zst"]).fetchall()[0]
    expect(found == fleet.n_queued, "DuckDB finds only", found)
    expect(not any(fleet.archive.glob(".*")), "an unfinished file is left")
    until("Redis has let go of all tasks", lambda:
          fleet.count("HLEN", "task") + fleet.count("ZCARD", "unarchived") == 0)
    fleet.stint("fsck")
    print(f"DuckDB finds all {found} tasks, in {lines} lines")


def measure(fleet: Fleet, n: int) -> None:
    fleet.stint("group", "main", "--pause")
    fleet.queue(n)
    begun = time.monotonic()
    fleet.stint("group", "main", "--resume")
    until("the drain is over", lambda: fleet.n_completed() == fleet.n_queued)
    drained = time.monotonic()
    archiver, peak_kb = fleet.start_archiver("--once"), 0
    while archiver.poll() is None:
        words = Path(f"/proc/{archiver.pid}/status").read_text().split()
        if "VmHWM:" in words:
            peak_kb = int(words[words.index("VmHWM:") + 1])
        time.sleep(0.02)
    expect(archiver.returncode == 0 and fleet.count("ZCARD", "unarchived") == 0,
           "tasks are left")
    print(f"tasks a second: {n / (drained - begun):.0f} drained, "
          f"{n / (time.monotonic() - drained):.0f} archived "
          f"in at most {peak_kb} KiB")
    is_sanitized = b"libasan" in Path(fleet.program).read_bytes()
    expect(peak_kb < MEMORY_MAX_KB or is_sanitized, "it takes too much memory")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("module")
    parser.add_argument("--tasks", type=int, default=200000)
    parser.add_argument("--waves", type=int, default=10)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="stint-archive.") as folder:
        fleet = Fleet(options.program, Path(folder))
        (fleet.folder / "worker.json").write_text(json.dumps(
            {"concurrency": 4, "tasks": {"noop": {"module": options.module}}}))
        try:
            fleet.start_redis()
            fleet.stint("group", "main", "--parts", str(len(PARTS)),
                        "--archive", "on")
            fleet.start_worker()
            fleet.start_worker()
            for number in range(options.waves):
                run_wave(fleet, options.tasks // options.waves, number)
            check_archive(fleet)
            measure(fleet, options.tasks // 2)
        except BaseException:
            print((fleet.folder / "log").read_text()[-4000:])
            raise
        finally:
            fleet.close()


if __name__ == "__main__":
    main()
