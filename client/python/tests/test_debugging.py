# SPDX-License-Identifier: MIT
"""Debugs tasks with the programs that docs/guides/testing.md shows."""
import os
import re
import subprocess
import sys
import time
import urllib.request

from test_client import PROGRAM
from worker_case import HERE, WithWorker

GUIDE = (HERE.parents[2] / "docs/guides/testing.md").read_text()
PYTHON = """
import stint

@stint.task(timeout=%g)
def add(a, b):
    breakpoint()
    return a + b
"""
NODE = "import {task} from 'stint'; task('edition', () => %d);"


class Debugging(WithWorker):
    def start(self, file, *command):
        (self.folder / file).write_text(re.search(
            r"^(?:#|//) %s:.*?(?=^```)" % file, GUIDE, re.M | re.S)[0])
        process = subprocess.Popen(
            [*command, file], cwd=self.folder, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=dict(
                os.environ, STINT_URL=self.server.url,
                PATH=os.pathsep.join([os.path.dirname(PROGRAM),
                                      os.environ["PATH"]])))
        self.addCleanup(process.communicate)
        self.addCleanup(process.terminate)
        return process

    def read_until(self, process, pattern):
        for line in process.stdout:
            if found := re.search(pattern, line):
                return found
        self.fail("the program has ended")

    def test_a_session_at_a_breakpoint_outlasts_the_timeout(self):
        (self.folder / "tasks.py").write_text(PYTHON % 0.1)
        process = self.start("debug.py", sys.executable, "-u")
        self.read_until(process, r"tasks.py\(\d+\)add")
        time.sleep(0.5)
        process.stdin.write("p 'a is', a\ncontinue\n")
        process.stdin.flush()
        self.read_until(process, r"'a is', 1")
        self.read_until(process, r"^(\(Pdb\) )?3$")

    def test_a_worker_passes_over_a_breakpoint(self):
        (self.folder / "tasks.py").write_text(PYTHON % 60)
        self.worker("--set", "cwd=%s" % self.folder,
                    serves=("--python", "tasks"))
        job = self.job("add", 1, 2)
        self.assertEqual(self.result(job), 3)
        self.assertIn("stint.testing()", job.status()["output"])

    def test_the_inspector_is_there_after_each_edit(self):
        modules = self.folder / "node_modules"
        modules.mkdir()
        (modules / "stint").symlink_to(HERE.parents[1] / "node")
        (self.folder / "tasks.mjs").write_text(NODE % 0)
        process = self.start("debug.mjs", "node", "--inspect=0", "--watch")
        for edition in range(3):
            port = self.read_until(process, r"ws://127.0.0.1:(\d+)")[1]
            self.assertEqual(self.result(self.job("edition")), edition)
            with urllib.request.build_opener(urllib.request.ProxyHandler({})
                    ).open("http://127.0.0.1:%s/json" % port) as targets:
                self.assertIn(b"debug.mjs", targets.read())
            (self.folder / "tasks.mjs").write_text(NODE % (edition + 1))
