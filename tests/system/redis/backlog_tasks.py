# SPDX-License-Identifier: MIT
"""The workflows and the driver of test_memory_backlogs.sh.

usage: backlog_tasks.py LIMIT_BYTES SLOTS TIMES all|BACKLOG...

Each backlog has workflows whose values would fill Redis TIMES over. All are
queued at once, and all have to complete. It prints the peak of each.
"""
from __future__ import annotations

import json
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import Any, NamedTuple

import redis
import stint
from stint import Blob, current_run, task

MIB = 1 << 20
ITEMS = 256  # of a map, which takes two calls to queue
OUTAGE = "outage"  # While this file exists, `check` fails.


def document(size: int = MIB) -> str:
    return "x" * size


def end(size: int, waits: bool) -> int:
    if waits:
        current_run().wait_for("go")
    return size


@task
def measure(blob: Blob[str]) -> int:
    return len(blob.get())


@task
def write(size: int) -> str:
    return document(size)


@task
def blob(waits: bool) -> int:
    return end(current_run().blob("download", document).size - 2, waits)


@task
def ingest(waits: bool) -> int:
    run = current_run()
    stored = run.blob("download", document)
    end(0, waits)
    return run.call("measure", measure, stored)


@task
def check(blob: Blob[str]) -> int:
    if os.path.exists(OUTAGE):
        raise ValueError("the service is down")
    return len(blob.get())


@task
def fragile(waits: bool) -> int:
    run = current_run()
    return end(run.call("check", check, run.blob("download", document)), waits)


@task
def step(waits: bool) -> int:
    return end(len(current_run().step("download", document)), waits)


@task
def result(waits: bool) -> int:
    return end(len(current_run().call("write", write, MIB)), waits)


@task
def nested(waits: bool) -> int:
    run = current_run()
    run.blob("download", document)
    return run.call("inner", ingest, waits)


@task
def mapped(waits: bool) -> int:
    parts = current_run().map("write", write, [MIB // ITEMS] * ITEMS)
    return end(sum(map(len, parts)), waits)


class Backlog(NamedTuple):
    function: str
    waits: bool = False
    is_bounded: bool = False  # Each workflow has one large value, in a step.
    has_cache: bool = False
    has_archive: bool = False
    fails: bool = False  # All workflows fail at first, and are requeued.


BACKLOGS = {
    "blobs": Backlog("blob", is_bounded=True),
    "ingest": Backlog("ingest", is_bounded=True),
    "ingest-wait": Backlog("ingest", True, True),
    "steps": Backlog("step", is_bounded=True),
    "steps-wait": Backlog("step", True, True),
    "results": Backlog("result"),
    "results-wait": Backlog("result", True),
    "nested": Backlog("nested"),
    "maps": Backlog("mapped"),
    "cache": Backlog("ingest", True, True, has_cache=True),
    "archive": Backlog("blob", is_bounded=True, has_archive=True),
    "failures": Backlog("fragile", fails=True),
    "node-wait": Backlog("node.ingest", True, True)}


def until(what: str, is_there: Callable[[], Any]) -> None:
    deadline = time.monotonic() + 300
    while not is_there():
        assert time.monotonic() < deadline, f"in vain: {what}"
        time.sleep(0.05)


def program(*words: str) -> str:
    return subprocess.run([os.environ["STINT"], *words], text=True, check=False,
                          stdout=subprocess.PIPE).stdout


@contextmanager
def archiving() -> Iterator[None]:
    program("group", "main", "--archive", "on")
    with subprocess.Popen([os.environ["STINT"], "archive", "archive"]) as child:
        try:
            yield
        finally:
            child.terminate()
    program("group", "main", "--archive", "off")


class Trial:
    """One backlog on a Redis that has no tasks."""

    def __init__(self, backlog: Backlog, limit: int) -> None:
        self.backlog, self.limit, self.peak = backlog, limit, 0
        self.server = redis.Redis.from_url(os.environ["STINT_URL"])
        self.client, self.done = stint.Client(), threading.Event()

    def watch(self) -> None:
        while not self.done.wait(0.01):
            used = self.server.info("memory")["used_memory"]
            self.peak = max(self.peak, used)
            if self.backlog.has_cache:
                self.feed_cache(1)

    def feed_cache(self, n: int) -> None:
        try:
            for _ in range(n):
                self.server.set("cache:" + os.urandom(8).hex(), document(16384),
                                ex=3600)
        except redis.OutOfMemoryError:
            pass  # The workflows have left no room.

    def has_room(self) -> bool:
        """Deletes the cache, and tells whether the pieces are gone."""
        for key in self.server.scan_iter("cache:*", count=1000):
            self.server.delete(key)
        return (not self.server.exists("{stint:main}:dropped") and
                self.server.info("memory")["used_memory"] < self.limit * 0.8)

    def check_diagnosis(self, last: str) -> None:
        name = self.backlog.function
        until("why names memory and the function", lambda: all(
            words in json.dumps(self.client.why(last))
            for words in ("short of memory", f"tasks of {name} hold")))
        until("and so does doctor", lambda: any(
            f"of {name} in main take" in line and "new workflows wait" in line
            for line in program("doctor").splitlines()))

    def drain(self) -> None:
        until("the backlog drains", lambda: not any(
            self.client.stats()[0][name]
            for name in ("queued", "waiting", "assigned", "running")))

    def requeue(self, ids: list[str]) -> None:
        self.drain()
        assert self.server.info("memory")["used_memory"] > self.limit
        os.remove(OUTAGE)
        self.client.requeue_task(ids[0])
        program("requeue-task", "--matching", "--status", "FAILED",
                "--function", self.backlog.function, "--yes")

    def run(self, n: int) -> None:
        backlog, client = self.backlog, self.client
        policy = "volatile-lru" if backlog.has_cache else "noeviction"
        self.server.config_set("maxmemory-policy", policy)
        self.feed_cache(self.limit // 16384 * backlog.has_cache)
        threading.Thread(target=self.watch, daemon=True).start()
        if backlog.fails:
            Path(OUTAGE).touch()
        ids = client.queue_tasks([{"function": backlog.function,
                                   "args": [backlog.waits]}] * n)
        if backlog.waits and backlog.is_bounded:
            self.check_diagnosis(ids[-1])
        elif backlog.waits:
            until("a workflow waits for its signal",
                  lambda: "signal go" in json.dumps(client.why(ids[0])))
        for id in ids * backlog.waits:
            client.signal_task(id, name="go")
        if backlog.fails:
            self.requeue(ids)
        self.drain()
        self.done.set()
        failed = program("list", "--status", "FAILED", "--json")
        assert not failed, failed


def main(limit: int, slots: int, times: int, names: list[str]) -> None:
    for name in BACKLOGS if names == ["all"] else names:
        trial, began = Trial(BACKLOGS[name], limit), time.monotonic()
        with archiving() if trial.backlog.has_archive else nullcontext():
            trial.run(n := times * limit // MIB)
        print(f"{name}: {n} workflows in {time.monotonic() - began:.0f} s,",
              f"peak {trial.peak / MIB:.0f} MiB of {limit // MIB}", flush=True)
        assert (not trial.backlog.is_bounded
                or trial.peak <= 1.5 * limit + slots * MIB)
        program("group", "main", "--purge", "--status", "COMPLETED", "--yes")
        until("Redis has room again", trial.has_room)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:4]), sys.argv[4:])
