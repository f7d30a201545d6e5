# SPDX-License-Identifier: MIT
"""The examples of docs/packages/python.md, with a real worker."""
import os
import re
import subprocess
import sys
import unittest

from test_child import Driver
from test_client import PROGRAM, Server

PAGE = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                    "../../../docs/packages/python.md")


def blocks():
    """By the names of their files."""
    with open(PAGE, encoding="utf-8") as f:
        found = re.findall(r"<!-- (?:file: (\S+)|run) -->\n```\w+\n(.*?)```",
                           f.read(), re.S)
    return {name or "app.py": text for name, text in found}


class Readme(unittest.TestCase):
    def test_its_tasks(self):
        d = Driver(files={"tasks.py": blocks()["tasks.py"]})
        self.addCleanup(d.close)
        self.assertEqual(d.get()["functions"],
                         ["add", "fetch.page", "slow", "gentle"])
        self.assertEqual(d.ask("add", 20, 1, times=2)["result"], 42)
        self.assertEqual(d.ask("gentle", 7)["result"], 7)
        self.assertEqual(d.ask("fetch.page", "http://x")["retry"], "never")
        self.assertEqual(d.ask("fetch.page", "https://x")["retry"], 0.1)

    def test_its_first_task(self):
        self.examples_run("import first, many", "--python", "shop")

    def test_its_examples_run(self):
        self.examples_run("import app", "--config", "worker.json")

    def examples_run(self, program, *options):
        server = Server()
        self.addCleanup(server.close)
        at = server.dir.name
        self.assertEqual(set(blocks()), {"tasks.py", "worker.json", "app.py",
                                         "shop.py", "first.py", "many.py",
                                         "billing.py", "inside.py"})
        for name, text in blocks().items():
            with open(os.path.join(at, name), "w") as f:
                f.write(text)
        env = dict(os.environ, STINT_URL=server.url)
        log = open(os.path.join(at, "log"), "w+")
        self.addCleanup(log.close)
        worker = subprocess.Popen(
            [PROGRAM, "worker", *options], cwd=at, env=env, stderr=log)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        try:
            worker.wait(0.5)
            log.seek(0)
            self.fail(log.read())
        except subprocess.TimeoutExpired:
            pass  # it is at work
        got = subprocess.run([sys.executable, "-c", program],
                             cwd=at, env=env, capture_output=True, text=True,
                             timeout=200)
        if got.returncode:
            log.seek(0)
            self.fail(got.stderr + log.read()[-2000:])


if __name__ == "__main__":
    unittest.main()
