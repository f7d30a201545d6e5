# SPDX-License-Identifier: MIT
"""The base of the tests of workflows with Redis and a real worker."""
import os
import subprocess
import sys
import time
from pathlib import Path

import stint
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
