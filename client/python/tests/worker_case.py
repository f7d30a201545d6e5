# SPDX-License-Identifier: MIT
"""The base of the tests of workflows with Redis and a real worker."""
import os
import subprocess
import sys
import time
from pathlib import Path

import stint
from redis_server import until
from test_client import PROGRAM, WithServer

HERE = Path(__file__).resolve().parent


class WithWorker(WithServer):
    def setUp(self):
        super().setUp()
        self.folder = Path(self.server.dir.name, self._testMethodName)
        self.folder.mkdir()

    def worker(self, *options, serves=("--python", "workflow_tasks")):
        with open(self.folder / "log", "a") as log:
            process = subprocess.Popen(
                [PROGRAM, "worker", "--url", self.server.url, *serves,
                 "--concurrency", "1", *options], cwd=HERE, stdout=log,
                stderr=log, env=dict(os.environ, STINT_PYTHON=sys.executable))
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def job(self, function, *args, **options):
        id = self.client.queue_task(function, args, **options)
        return stint.Job(id, client=self.client)

    def result(self, job):
        return job.get(600)

    def until_paused(self, job):
        until = time.monotonic() + 100
        while ([step["status"] for step in self.client.task_steps(job.id)]
               in ([], ["REQUEUED"]) or job.status()["status"] == "RUNNING"):
            self.assertLess(time.monotonic(), until)
            time.sleep(0.01)

    def until(self, holds):
        until = time.monotonic() + 100
        while not holds():
            self.assertLess(time.monotonic(), until)
            time.sleep(0.01)


class Turns:
    """Chooses the worker that does the next runs. It needs a `client`."""

    until = staticmethod(until)

    def only(self, name):
        def is_done():
            rows = self.client.workers()
            wrong = [row for row in rows if (row["status"] == "DISABLED")
                     == (row["shown"] == name)]
            for row in wrong:
                self.client.command(
                    "resume" if row["shown"] == name else "disable",
                    worker=row["name"])
            return len(rows) == 2 and not wrong

        until(is_done)

    def last_pause(self, job):
        """Returns the id of the run that has paused, or None."""
        task = self.client.task_status(job.id, runs=True)
        is_paused = task["status"] == "QUEUED" and task["runs"]
        return task["runs"][0]["run_id"] if is_paused else None

    def go(self, job, value):
        """Sends a signal, and waits for the next pause."""
        before = until(lambda: self.last_pause(job))
        self.client.signal_task(job.id, value, name="go")
        until(lambda: self.last_pause(job) not in (None, before))
