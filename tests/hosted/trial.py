# SPDX-License-Identifier: MIT
"""Runs Stint against an imitation: the program, a worker, a broker, and an
application for each client library. STINT: the program."""
import json
import os
import subprocess
import sys
import tempfile
import unittest
import urllib.request

from imitation import Imitation
from server import PATIENCE_S, until

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(os.path.dirname(HERE))
STINT = os.environ["STINT"]
BUILD = os.path.dirname(STINT)
PYTHON_APP = [sys.executable, os.path.join(HERE, "app.py")]
NODE_APP = ["node", os.path.join(HERE, "app.mjs")]
ENV = {**{k: v for k, v in os.environ.items() if not k.startswith("STINT_")},
       "STINT_LIBRARY": os.path.join(BUILD, "lua", "library.lua"),
       "PYTHONPATH": os.path.join(TOP, "client", "python"),
       "NODE_PATH": os.environ["NODE_MODULES"], "PATIENCE_S": str(PATIENCE_S)}
# These are sets of tests/pins.
LIBRARIES = {"redis-py-old": PYTHON_APP, "redis-py-new": PYTHON_APP,
             "node-redis-old": [*NODE_APP, "redis"],
             "node-redis-new": [*NODE_APP, "redis"],
             "ioredis-old": [*NODE_APP, "ioredis"],
             "ioredis-new": [*NODE_APP, "ioredis"]}


def fetched(name):
    """Returns the folder of that set, or None if it cannot be installed."""
    return subprocess.run([os.path.join(TOP, "tests", "fetch"), name],
                          stdout=subprocess.PIPE, text=True).stdout[:-1] or None


class Trial(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.env = {**ENV, "STINT_HOME": self.folder}
        self._rounds = 0

    def imitate(self, *words, **named):
        self.service = Imitation(tempfile.mkdtemp(dir=self.folder), *words,
                                 **named)
        self.addCleanup(self.service.stop)
        self.env["STINT_URL"] = self.service.url
        return self.service

    def start(self, argv, **env):
        process = subprocess.Popen(
            argv, env={**self.env, **env}, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    # ---- The program --------------------------------------------------------

    def stint(self, *args, status=0):
        """Returns what it prints."""
        done = subprocess.run([STINT, *args], env=self.env, text=True,
                              capture_output=True, timeout=2 * PATIENCE_S)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def faults(self):
        """Returns the checks of doctor that find a fault."""
        report = json.loads(self.stint("doctor", "--json", status=1))
        return [one["name"] for one in report["findings"]
                if one["state"] == "fault"]

    def worker_start(self):
        config = os.path.join(self.folder, "worker.json")
        with open(config, "w") as f:
            json.dump({"concurrency": 4, "tasks": {
                "noop": {"module": os.path.join(BUILD, "tests", "noop.so")},
                **{name: {"child": [*app, "serve"], "may_queue": True,
                          "processes": 1}
                   for name, app in [("py.parent", PYTHON_APP),
                                     ("node.parent", NODE_APP)]}}}, f)
        return self.start([STINT, "worker", "--config", config,
                           "--log-level", "warn"])

    def broker_start(self):
        self._broker = self.start(
            [STINT, "broker", "--no-login", "--listen", "127.0.0.1:0"]
        ).stdout.readline().strip().rstrip("/")

    def broker_is_ready(self):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            opener.open(self._broker + "/readyz", timeout=PATIENCE_S).close()
        except urllib.error.HTTPError as why:
            why.close()
            return False
        return True

    def post(self, task):
        """Queues by HTTP. The broker answers 503 while it has no Redis."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def is_taken():
            try:
                opener.open(
                    urllib.request.Request(
                        self._broker + "/api/v1/tasks",
                        json.dumps(task).encode(),
                        {"Content-Type": "application/json"}),
                    timeout=PATIENCE_S).close()
            except urllib.error.HTTPError as why:
                with why:
                    self.assertEqual(why.code, 503, why.read())
                return False
            return True

        until("the broker takes the task", is_taken)
        return task["id"]

    # ---- The applications ---------------------------------------------------

    def apps_start(self):
        self.apps = {}
        for name, argv in LIBRARIES.items():
            if folder := fetched(name):
                self.apps[name] = self.start(
                    argv,
                    NODE_PATH=f"{folder}/node_modules:{ENV['NODE_PATH']}",
                    PYTHONPATH=ENV["PYTHONPATH"] + ":" + folder)
            else:
                with self.subTest(name):
                    self.skipTest(f"{name} could not be installed")

    def order(self, *words):
        """Gives all applications an order, with their names in place of APP.
        Returns their answers by name."""
        for name, app in self.apps.items():
            print(json.dumps(words).replace("APP", name),
                  file=app.stdin, flush=True)
        lines = {name: app.stdout.readline() for name, app in self.apps.items()}
        self.assertEqual([name for name in lines if not lines[name]], [],
                         "they have ended at the order " + words[0])
        return {name: json.loads(line) for name, line in lines.items()}

    def apps_end(self):
        """Each has to end by itself, whatever has become of its connections."""
        for name, app in self.apps.items():
            app.stdin.close()
            app.stdin = None
            self.assertEqual(app.wait(PATIENCE_S), 0, name)

    def apps_queue(self, function, n):
        """Lets each client queue n tasks at once. Returns the ids."""
        self._rounds += 1
        return sum(self.order("queue", "APP.%d" % self._rounds, function,
                              n).values(), [])

    def apps_see_completed(self):
        self.assertEqual(self.order("ended"),
                         dict.fromkeys(self.apps, ["COMPLETED"]))

    # ---- All together -------------------------------------------------------

    def work(self):
        """Everybody queues tasks. Those in Python and Node.js queue another
        from within their run. All have to complete."""
        parents = []
        for function in "py.parent", "node.parent":
            parents += self.apps_queue(function, 1)
        plain = self.apps_queue("noop", 4)  # pools get several connections
        cli = self.stint("queue-task", "noop").strip()
        http = self.post({"function": "noop", "id": "http.%d" % self._rounds})
        self.order("watch", parents[-1:])
        self.apps_see_completed()
        self.stint("wait", cli, http, *parents)
        self.stint("wait", *(id + ".child" for id in parents), *plain)

    def live_through(self, *events, how=""):
        """Works before and after each event, a function. The applications wait
        for a task while it happens."""
        self.apps_start()
        self.order("open", self.service.url, how)
        first = self.apps_queue("noop", 4)  # before C has loaded any script
        worker = self.worker_start()
        self.broker_start()
        self.stint("wait", *first)
        self.work()
        for event in events:
            held = self.stint("queue-task", "noop", "--disabled").strip()
            self.order("watch", [held])
            until("the applications sleep", lambda: sum(
                int(server.info("clients")["blocked_clients"])
                for server in self.service.servers) > len(self.apps))
            event()
            self.stint("enable-task", held)
            self.apps_see_completed()
            self.work()
        self.assertIsNone(worker.poll())
        # The imitations keep nothing. doctor has to see that without CONFIG.
        self.assertEqual(self.faults(), ["persistence"])
        self.stint("fsck")
        self.apps_end()
