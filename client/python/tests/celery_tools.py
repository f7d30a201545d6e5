# SPDX-License-Identifier: MIT
"""What the tests of stint.celery share: Redis, application and workers."""
import atexit
import importlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import redis
from celery.exceptions import TaskRevokedError
from celery.result import AsyncResult
from redis_server import Server, reserve_port

import stint

STINT = os.environ.get("STINT", "stint")
HERE = pathlib.Path(__file__).resolve().parent
FOLDER = pathlib.Path(tempfile.mkdtemp())
WAIT_S = 100
ENDED = ("COMPLETED", "FAILED", "TIMEOUT", "STOPPED", "EXPIRED")


def _start_redis():
    port = reserve_port()
    atexit.register(shutil.rmtree, FOLDER)
    atexit.register(Server("--port", port).close)
    # Results that are collected later would keep trying to reach the server.
    atexit.register(delattr, AsyncResult, "__del__")
    return "redis://127.0.0.1:%d/3" % port


URL = os.environ["BROKER"] = _start_redis()
shop = importlib.import_module("celery_app")
client = stint.Client(URL)


def flush():
    redis.Redis.from_url(URL).flushdb()


class Worker:
    """`stint worker --celery`, with more settings and variables."""

    def __init__(self, *words, app="celery_app", settings="{}", **env):
        self.file = pathlib.Path(tempfile.mkstemp(dir=FOLDER)[1])
        with open(self.file, "w") as log:
            self.process = subprocess.Popen(
                [STINT, "worker", "--celery", app, *words], cwd=HERE,
                stdout=log, stderr=log,
                env={**os.environ, "STINT_PYTHON": sys.executable,
                     "C_FORCE_ROOT": "1", "SETTINGS": settings, **env})

    def log(self):
        return self.file.read_text()

    def end(self):
        """The second signal cancels the runs."""
        for number in signal.SIGTERM, signal.SIGINT:
            self.process.send_signal(number)
        return self.process.wait(WAIT_S)


class Python(Worker):
    """A program in Python, in a process group of its own. It finds `stint`."""

    def __init__(self, *words, settings="{}", **env):
        self.file = pathlib.Path(tempfile.mkstemp(dir=FOLDER)[1])
        paths = {"PATH": os.path.dirname(os.path.abspath(shutil.which(STINT))),
                 "PYTHONPATH": str(HERE)}
        with open(self.file, "w") as log:
            self.process = subprocess.Popen(
                [sys.executable, *words], cwd=HERE, stdout=log, stderr=log,
                start_new_session=True, env={
                    **os.environ, "C_FORCE_ROOT": "1", "SETTINGS": settings,
                    **env, **{name: first + ":" + os.environ.get(name, "")
                              for name, first in paths.items()}})


class Case(unittest.TestCase):
    worker = None
    wait_s = WAIT_S

    def start(self, *words, **more):
        self.worker = Worker(*words, **more)
        self.addCleanup(self.worker.end)
        return self.worker

    def python(self, *words, **more):
        self.worker = Python(*words, **more)
        self.addCleanup(self.worker.end)
        return self.worker

    def until(self, holds):
        end = time.monotonic() + self.wait_s
        while not (value := holds()):
            worker = self.worker
            if time.monotonic() > end or worker and worker.process.poll():
                self.fail(worker and worker.log()[-5000:])
            time.sleep(0.05)
        return value

    def task(self, id):
        return client.task_status(id, output=True, runs=True)

    def ends(self, id, status="COMPLETED"):
        self.until(lambda: client.task_status(id)["status"] in ENDED)
        task = self.task(id)
        self.assertEqual(task["status"], status, task)
        return task

    def get(self, result):
        self.until(result.ready)
        return result.get(WAIT_S)

    def assert_revoked(self, result, status="STOPPED"):
        self.assertRaises(TaskRevokedError, self.get, result)
        self.ends(result.id, status)
        self.until(lambda: "task_revoked" in shop.noted(result.id))
        self.assertEqual(shop.noted(result.id).count("task_revoked"), 1)

    def runs(self, result):
        """Returns how often the function has begun."""
        return len(shop.noted("runs." + result.id))
