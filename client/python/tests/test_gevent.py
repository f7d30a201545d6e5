# SPDX-License-Identifier: MIT
"""A module that calls gevent.monkey.patch_all(), with the real worker."""
import os
import subprocess
import sys
import unittest

import test_serve
from redis_server import Server
from test_serve import setUpModule, tearDownModule  # noqa: F401

TASKS = """
from gevent import monkey
monkey.patch_all()

import os, time
import gevent
from stint import current_run, task

@task
def fans_out(n):
    current_run().save("begun")
    naps = [gevent.spawn(time.sleep, 0.01) for _ in range(n)]
    return current_run().step("count", lambda: len(gevent.joinall(naps)))

def works():
    time.sleep(0.3)
    open("worked", "w").close()

@task
def leaves():
    if current_run().attempt > 1:
        return os.path.exists("worked")
    gevent.spawn(works)
    raise KeyError

@task
def naps():
    try:
        current_run().progress(1, "asleep")
        time.sleep(999)
    finally:
        print("cleans up")
"""


class Patched(test_serve.Tools, unittest.TestCase):
    FILE, SOURCE = "tasks.py", TASKS

    def runs_and_cancels(self, *words: str) -> None:
        self.start("--python", "tasks", "--grace", "100", *words)
        self.queue("fans_out", "abc", 5)
        for one in "abc":
            task = self.ends(one)
            self.assertEqual((task["result"], len(task["runs"])), (5, 1))
        self.queue("leaves", "l", retry_failed=1, retry_delay=0.001)
        self.assertIs(self.ends("l")["result"], True)
        self.queue("naps", "n", timeout=600)
        self.until(lambda: "asleep" in str(self.status("n")))
        self.stint("stop-task", "n")
        self.assertIn("cleans up", self.ends("n", "STOPPED")["output"])

    def test_a_process(self) -> None:
        self.runs_and_cancels("--concurrency", "1")

    def test_forks(self) -> None:
        self.runs_and_cancels("--concurrency", "2", "--preload")

    def test_threads(self) -> None:
        self.runs_and_cancels("--threads", "2")


LOOPS = """
from gevent import monkey
monkey.patch_all()

import gevent, stint

@stint.task
def noop():
    pass

def loop(n):
    while len(order) < 400:
        noop.delay()
        order.append(n)

order = []
gevent.joinall([gevent.spawn(loop, n) for n in range(4)], raise_error=True)
print(min(map(order.count, range(4))))
"""


class Queueing(unittest.TestCase):
    def test_greenlets_that_loop_over_delay_all_get_turns(self) -> None:
        server = Server()
        self.addCleanup(server.close)
        fewest = subprocess.check_output(
            [sys.executable, "-c", LOOPS],
            env={**os.environ, "STINT_URL": server.url})
        self.assertGreater(int(fewest), 10)
