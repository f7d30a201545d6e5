# SPDX-License-Identifier: MIT
"""The row `memory` of bench/compare: how many bytes a task takes in Redis, as
the growth of used_memory over many tasks, and in its append-only file. A worker
for Python runs the functions of memory_tasks.py."""

import json
import os
import subprocess
import sys
import time
from typing import Any

from child import Children, Failed
from peers import PYTHON_PACKAGE
from servers import Redis

HERE = os.path.dirname(os.path.abspath(__file__))
LIMIT_S = 120
WARM_UP = 50  # tasks that make what a group needs only once
RETRIES = {"retry_failed": 3, "retry_delay": 0.001}
# The options of each kind, how it ends, and how many tasks are measured. The
# first waits for the worker, whose start would count otherwise.
KINDS = {
    "completed": (
        {"function": "succeed", "retry_failed": 3}, "COMPLETED", 3000),
    "queued": ({"function": "succeed"}, None, 10000),
    "queued with retries": (
        {"function": "succeed", "retry_failed": 3}, None, 10000),
    "failed at once": ({"function": "fail"}, "FAILED", 1000),
    "failed after 3 retries": ({"function": "fail", **RETRIES}, "FAILED", 400),
    "failed after 20 retries": (
        {"function": "fail", **RETRIES, "retry_failed": 20}, "FAILED", 100),
}


class LoggingRedis(Redis):
    """It has an append-only file, which it never rewrites."""

    def argv(self) -> list[str]:
        return [*super().argv(), "--appendonly", "yes",
                "--auto-aof-rewrite-percentage", "0"]

    def file_bytes(self) -> int:
        return int(self.info("persistence")["aof_current_size"])

    def data_bytes(self) -> int:
        """Leaves out the buffers of connections and of the file."""
        info = self.info("memory")
        return (int(info["used_memory"]) - int(info["mem_clients_normal"])
                - int(info["mem_aof_buffer"]))


class Sizes:
    def __init__(self, children: Children, directory: str, build: str) -> None:
        self.children = children
        self.stint = os.path.abspath(os.path.join(build, "stint"))
        self.server = LoggingRedis(children, directory)
        self.url = f"unix://{self.server.address}"

    def start_worker(self) -> None:
        self.worker = self.children.start(
            ["env", f"PYTHONPATH={PYTHON_PACKAGE}:{HERE}",
             f"STINT_PYTHON={sys.executable}", self.stint, "worker", "--url",
             self.url, "--python", "memory_tasks", "--processes", "1",
             "--threads", "16", "--log-level", "error"], "memory.log")

    def ended(self, status: str) -> int:
        return int(self.server.call("HGET", "{stint:main}:ended", status) or 0)

    def live(self, options: dict[str, Any], status: str | None, n: int) -> None:
        """Queues tasks, and waits until they have ended with that status."""
        due = status and self.ended(status) + n
        group = "main" if status else f"unserved-{len(options)}"
        line = json.dumps({**options, "group_name": group, "args": ["x" * 96]})
        done = subprocess.run(
            [self.stint, "queue-task", "--url", self.url, "--file", "-"],
            input=f"{line}\n" * n, capture_output=True, text=True)
        if done.returncode:
            raise Failed(f"stint queue-task: {done.stderr[-300:]}")
        until_s = time.monotonic() + LIMIT_S
        while status and self.ended(status) < due:
            has_ended = self.worker.process.poll() is not None
            if has_ended or time.monotonic() > until_s:
                raise Failed(f"the tasks do not end{self.worker.why()}")
            time.sleep(0.05)


def measure(children: Children, directory: str, args: Any) -> dict[str, float]:
    """Returns the bytes of each kind, and of a completed task "on disk"."""
    os.mkdir(os.path.join(directory, "memory"))
    sizes = Sizes(children, os.path.join(directory, "memory"), args.build)
    server, found = sizes.server, {}
    server.start()
    sizes.start_worker()
    for kind, (options, status, n) in KINDS.items():
        n //= 10 if args.quick else 1
        sizes.live(options, status, min(n, WARM_UP))
        data_bytes, file_bytes = server.data_bytes(), server.file_bytes()
        sizes.live(options, status, n)
        found[kind] = (server.data_bytes() - data_bytes) / n
        if kind == "completed":
            found["on disk"] = (server.file_bytes() - file_bytes) / n
    children.end(sizes.worker)
    server.end()
    return found
