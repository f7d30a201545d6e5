# SPDX-License-Identifier: MIT
"""Runs `stint worker` for a turn, and answers in its place.

    stint_worker.py STINT OPTION... ADDRESS WORD TASKS

The functions may run in several processes, so none of them can count all tasks.
They note when they first start, and Redis tells when the last task has ended.
Unlike that of the peers, this time includes the last acknowledgement."""

import json
import os
import subprocess
import sys
import tempfile
import time

from servers import Redis

HERE = os.path.dirname(os.path.abspath(__file__))
POLL_S = 0.05
FORKS_S = 1.0  # the worker names its functions when the first fork is ready
LONE_POLL_S = 0.25  # more looks would disturb the times of lone tasks
KEPT_MS = 86400000  # a completed task, by default

stint, *options, address, what, count = sys.argv[1:]
tasks = int(count)
redis = Redis(None, os.environ["STINT_BENCH_DIRECTORY"])
redis.address = address


def completed() -> int:
    return int(redis.call("HGET", "{stint:bench}:ended", "COMPLETED") or 0)


def last_end_ns() -> int:
    """Returns when Redis counted the last task, by the monotonic clock. Redis
    has whole ms, so this rounds up."""
    _, until_ms = redis.call("ZRANGE", "{stint:bench}:finished", -1, -1,
                             "WITHSCORES")
    ago_ns = time.time_ns() - (int(until_ms) - KEPT_MS + 1) * 1000000
    return time.monotonic_ns() - ago_ns


def noted(path: str, kind: str) -> list[int]:
    with open(path, encoding="ascii") as file:
        return [int(line.split()[1]) for line in file if line.startswith(kind)]


def main(notes: str) -> None:
    env = dict(os.environ, STINT_URL=redis.url(),
               STINT_PYTHON=sys.executable, STINT_BENCH_WORD=what,
               STINT_BENCH_NOTES=notes)

    def run(*words: str) -> bytes:
        return subprocess.check_output([stint, *words], env=env)

    # Like the peers, the worker loads before the turn begins.
    run("group", "bench", "--pause", "--new")
    worker = subprocess.Popen(
        [stint, "worker", "--group", "bench", "--log-level", "error",
         *options], cwd=HERE, env=env, stdin=subprocess.DEVNULL,
        stdout=sys.stderr)
    while worker.poll() is None and b"noop" not in run("workers", "--json"):
        time.sleep(0.05)
    if "--preload" in options:
        time.sleep(FORKS_S)
    is_lone = what in ("listen", "serve", "attend")
    if is_lone:
        run("group", "bench", "--resume")
    print("ready", flush=True)
    sys.stdin.readline()
    if not is_lone:
        run("group", "bench", "--resume")
    while completed() < tasks:
        if worker.poll() is not None:
            sys.exit(1)  # its last words are in the log
        time.sleep(LONE_POLL_S if is_lone else POLL_S)
    seconds = (last_end_ns() - min(noted(notes, "start"))) / 1e9
    print(json.dumps({"tasks": tasks, "seconds": seconds, "late_ms": [
        ns / 1e6 for ns in noted(notes, "late")]}), flush=True)
    worker.wait()  # the turn ends both


with tempfile.NamedTemporaryFile(dir=redis.directory) as file:
    main(file.name)
