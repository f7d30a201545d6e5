#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Sends messages to the keys of a session. Some have children, fail or are
stopped, while workers are killed and replies of Redis get lost. Each history
must have exactly its completed messages, in their order. This is done on one
part, and then in an encrypted group with parts on a cluster.

usage: sessions.py STINT [MESSAGES [KEYS [KILLS [SEED]]]]
"""

import collections
import contextlib
import os
import random
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "client/python"))
import redis  # noqa: E402
import stint  # noqa: E402

KINDS = ["plain"] * 4 + ["child"] * 3 + ["flaky", "fails", "stopped"]
WAVE = 25  # messages that are queued together
PATIENCE_S = 200
BUSY = """local began = redis.call('TIME')
repeat local now = redis.call('TIME')
until (now[1] - began[1]) * 1e6 + now[2] - began[2] > 40000"""

chats = stint.session("chat", ttl="1d")
stint.limit("db", running=2)


@stint.task(max_crashes=1000)
def echo(n: int) -> int:
    return n


@stint.task(retry_failed=3, retry_delay=0.01, max_crashes=1000)
def on_message(n: int, kind: str, key: str) -> int:
    run, history = stint.current_run(), chats.load([])
    seen = run.step("seen", len, history)
    if kind in ("child", "stopped"):
        n = run.call("echo", echo.options(limits=[f"db/{key}"]), n)
    if kind == "stopped":
        run.sleep("nap", 0.05)
    if seen != len(history):
        raise stint.NoRetry("a replay has seen another history")
    chats.store([*history, n])
    if kind == "fails":
        raise stint.NoRetry("it fails")
    if kind == "flaky" and run.task["attempt"] == 1:
        raise ValueError("it fails once")
    return len(history)


class Fleet:
    def __init__(
        self, program: str, folder: Path, stack: contextlib.ExitStack
    ) -> None:
        self.program, self.folder, self.stack = program, folder, stack
        self.log = stack.enter_context(open(folder / "log", "a"))
        self.nodes: list[redis.Redis] = []
        self.workers: list[subprocess.Popen[bytes]] = []

    def start(self, *words: str) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(
            words, cwd=HERE, stdout=self.log, stderr=self.log
        )
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    def command(self, *words: str) -> None:
        assert self.start(self.program, *words).wait() == 0, words

    def start_redis(self) -> None:
        socket = f"{self.folder}/redis.sock"
        options = f"--port 0 --unixsocket {socket} --dir {self.folder}"
        self.start("redis-server", *options.split(), "--save", "")
        while not os.path.exists(socket):
            time.sleep(0.02)
        os.environ["STINT_URL"] = f"unix://{socket}"
        self.nodes = [redis.Redis(unix_socket_path=socket)]

    def start_cluster(self) -> None:
        script, nodes = HERE.parents[1] / "deploy/cluster", self.folder / "n"
        self.stack.callback(subprocess.run, [script, "stop", nodes])
        os.environ["STINT_URL"] = subprocess.check_output(
            [script, "start", nodes], text=True, stderr=self.log
        ).strip()
        self.nodes = [
            redis.Redis("127.0.0.1", int(port.name))
            for port in nodes.glob("[0-9]*")
        ]
        os.environ["STINT_KEY_FILE"] = f"{self.folder}/keys"
        self.command("key", "add")
        self.command("group", "main", "--parts", "6")

    def start_worker(self) -> None:
        options = "--python sessions --processes 1 --threads 8 --heartbeat 1"
        self.workers.append(
            self.start(self.program, "worker", *options.split())
        )

    def kill_worker(self) -> None:
        self.workers.pop(random.randrange(len(self.workers))).kill()
        self.start_worker()

    def lose_replies(self) -> None:
        """Calls gather while Redis is busy. It then runs them, and closes their
        connections in the same round, before it has written any reply."""
        node = random.choice(self.nodes)
        with contextlib.suppress(redis.RedisError), node.client() as killer:
            busy = threading.Thread(target=keep_busy, args=(node,))
            busy.start()
            time.sleep(0.03)
            killer.client_kill_filter(_type="normal")
            busy.join()


def keep_busy(node: redis.Redis) -> None:
    with contextlib.suppress(redis.RedisError):
        node.eval(BUSY, 0)


def await_all(client: stint.Client, ids: list[str]) -> None:
    for id in ids:
        try:
            client.wait([id], PATIENCE_S)
        except stint.WaitTimeout:
            raise AssertionError(client.why(id)) from None


def campaign(fleet: Fleet, n_messages: int, n_keys: int, n_kills: int) -> str:
    client = stint.Client(os.environ["STINT_URL"])
    stint.set_default_client(client)
    sent: list[tuple[str, str, str]] = []  # the id, the kind and the key
    waves = range(0, n_messages, WAVE)
    kills = random.sample(waves[1:], n_kills)
    fleet.start_worker()
    fleet.start_worker()
    for first in waves:
        for n in range(first, min(first + WAVE, n_messages)):
            kind, key = random.choice(KINDS), f"k{random.randrange(n_keys)}"
            task = on_message.options(limits=[f"chat/{key}", f"db/{key}"])
            sent.append((task.delay(n, kind, key).id, kind, key))
        await_all(client, [sent[first][0]])
        (fleet.kill_worker if first in kills else fleet.lose_replies)()
        client.act(
            "stop",
            ids=[id for id, kind, _ in sent[first:] if kind == "stopped"]
            or [sent[0][0]],
        )
    await_all(client, [id for id, _, _ in sent])

    histories: dict[str, list[int]] = {key: [] for _, _, key in sent}
    ends: collections.Counter[str] = collections.Counter()
    for n, (id, kind, key) in enumerate(sent):
        task = client.task_status(id, output=True)
        ends[task["status"]] += 1
        wanted = "FAILED" if kind == "fails" else "COMPLETED"
        assert task["status"] in (wanted, kind.upper()), task
        if task["status"] == "COMPLETED":
            assert task["result"] == len(histories[key]), task
            histories[key].append(n)
    for key, history in histories.items():
        assert chats.get(key, []) == history, key
    fleet.command("fsck")
    return f"{len(histories)} histories are right: {dict(ends)}"


def main(program: str, *given: str) -> None:
    *sizes, seed = [*map(int, given), *[2000, 50, 12, 1][len(given) :]]
    random.seed(seed)
    os.environ["STINT_PYTHON"] = sys.executable
    for start in Fleet.start_redis, Fleet.start_cluster:
        with contextlib.ExitStack() as stack:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            fleet = Fleet(os.path.abspath(program), folder, stack)
            try:
                start(fleet)
                print(campaign(fleet, *sizes), flush=True)
            except BaseException:
                print((folder / "log").read_text()[-4000:], file=sys.stderr)
                raise


if __name__ == "__main__":
    main(*sys.argv[1:])
