#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs workflows with large steps, blobs and results, while it kills workers
and restarts Redis from a snapshot that lacks the last writes. Every task must
end with its whole value, and no piece may be left without a task.

usage: large_values.py STINT [SECONDS [SEED]]
"""
import os
import random
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "client/python"))
import stint  # noqa: E402

BATCH = 4


def text(seed: str) -> str:
    return seed * (900_000 // len(seed))


@stint.task(max_crashes=1000)
def shout(blob: stint.Blob[str]) -> str:
    return blob.get().upper()


@stint.task(max_crashes=1000)
def flow(seed: str) -> str:
    run = stint.current_run()
    first = run.step("first", text, seed)
    blob = run.blob("blob", text, seed)
    return first + run.call("shout", shout, blob)


class Fleet:
    def __init__(self, program: str, folder: str) -> None:
        self.program, self.folder = program, folder
        self.url = f"unix://{folder}/redis.sock"
        self.redis = self.start_redis()
        self.n_started = 0
        self.workers = [self.start_worker() for _ in range(2)]

    def start_redis(self) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(
            ["redis-server", "--port", "0", "--unixsocket", "redis.sock",
             "--save", "", "--rdbcompression", "no"], cwd=self.folder,
            stdout=subprocess.DEVNULL)
        while self.cli("PING") != "PONG":
            time.sleep(0.02)
        return process

    def start_worker(self) -> subprocess.Popen[bytes]:
        self.n_started += 1
        with open(f"{self.folder}/log", "a") as log:
            return subprocess.Popen(
                [self.program, "worker", "--url", self.url, "--python",
                 "large_values", "--concurrency", "2", "--heartbeat", "1",
                 "--name", "w%04d" % self.n_started],
                cwd=HERE, stderr=log, stdout=log,
                env=dict(os.environ, STINT_PYTHON=sys.executable))

    def cli(self, *words: str) -> str:
        return subprocess.run(
            ["redis-cli", "-s", f"{self.folder}/redis.sock", *words], text=True,
            capture_output=True).stdout.strip()

    def await_pieces(self) -> None:
        """Waits until a value is on its way, or for a second."""
        before, until = self.cli("DBSIZE"), time.monotonic() + 1
        while self.cli("DBSIZE") == before and time.monotonic() < until:
            pass

    def await_workers(self) -> None:
        """A worker exits if it finds no Redis at its start."""
        for worker in self.workers:
            line = f"status=ACTIVE worker={worker.args[-1]}"
            while line not in Path(self.folder, "log").read_text():
                assert worker.poll() is None, "a worker does not start"
                time.sleep(0.02)

    def lose_writes(self) -> None:
        self.await_workers()
        self.await_pieces()
        self.cli("SAVE")
        self.await_pieces()
        self.redis.kill()
        self.redis.wait()
        self.redis = self.start_redis()

    def kill_worker(self) -> None:
        self.await_pieces()
        victim = self.workers.pop(random.randrange(len(self.workers)))
        victim.kill()
        victim.wait()
        self.workers.append(self.start_worker())

    def close(self) -> None:
        for process in *self.workers, self.redis:
            process.kill()
            process.wait()


def campaign(fleet: Fleet, seconds: float) -> int:
    client, until, n = stint.Client(fleet.url), time.monotonic() + seconds, 0
    stint.set_default_client(client)
    while time.monotonic() < until:
        jobs = {seed: flow.delay(seed)
                for seed in (f"seed {n + i} é" for i in range(BATCH))}
        fleet.cli("SAVE")  # No restart loses these tasks.
        for _ in range(3):
            random.choice([fleet.lose_writes, fleet.kill_worker])()
        for seed, job in jobs.items():
            assert job.get(200) == text(seed) + text(seed).upper(), job.id
        subprocess.run([fleet.program, "fsck", "--url", fleet.url], check=True,
                       stdout=subprocess.DEVNULL)
        for job in jobs.values():
            client.delete_task(job.id)
        n += BATCH
    until = time.monotonic() + 100
    while left := fleet.cli("KEYS", "*:piece:*"):
        assert time.monotonic() < until, left
        time.sleep(0.1)
    return n


def main(program: str, seconds: str = "60", seed: str = "1") -> None:
    random.seed(seed)
    with tempfile.TemporaryDirectory() as folder:
        fleet = Fleet(os.path.abspath(program), folder)
        try:
            print(campaign(fleet, float(seconds)), "workflows were whole")
        except BaseException:
            print(Path(folder, "log").read_text()[-4000:], file=sys.stderr)
            raise
        finally:
            fleet.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
