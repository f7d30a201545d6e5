# SPDX-License-Identifier: MIT
"""queued_time and error_class, as Python, the program and Node.js show them."""
import json
import os
import pathlib
import subprocess
import time
import unittest
from datetime import datetime

from test_client import PROGRAM, Server

import stint

NODE = (pathlib.Path(__file__).resolve().parents[2] / "node").as_uri()
READ = """import {Client} from '%s/index.js';
const client = new Client(process.env.URL);
for (const id of process.env.IDS.split(' '))
    console.log(JSON.stringify(await client.taskStatus(id, {output: true})));
await client.close();""" % NODE
TASKS = """import json, stint
@stint.task
def parses(): json.loads("{")
@stint.task(collect=True)
def collects(runs): runs[0].answer(KeyError())
@stint.task
def works(): pass
"""
NODE_TASKS = """import {task} from '%s/index.js';
class Declined extends Error {}
task('throws', () => { throw new Declined('no'); });""" % NODE


class Fields(unittest.TestCase):
    def setUp(self):
        self.server = Server()
        self.addCleanup(self.server.close)
        self.client = stint.Client(self.server.url)
        self.addCleanup(self.client.close)
        self.env = dict(os.environ, NODE_PATH=os.environ["NODE_MODULES"])

    def shown(self, field, ids):
        """Returns the field of each task, if the three clients agree."""
        own = [self.client.task_status(id, output=True)[field] for id in ids]
        self.assertEqual(own, [json.loads(self.server.stint(
            "task-status", id, "--json", "--output"))[field] for id in ids])
        lines = subprocess.check_output(
            ["node", "--input-type=module", "-e", READ],
            env=dict(self.env, URL=self.server.url, IDS=" ".join(ids))
        ).splitlines()
        self.assertEqual(own, [json.loads(line)[field] for line in lines])
        return own

    def drain(self, file, text, *words):
        pathlib.Path(self.server.dir.name, file).write_text(text)
        subprocess.run([PROGRAM, "worker", "--drain", "--concurrency", "1",
                        "--url", self.server.url, *words], check=True,
                       cwd=self.server.dir.name, env=self.env,
                       capture_output=True)

    def test_queued_time(self):
        kinds = [{"start_time": start, "retry_failed": retries}
                 for start in ("now", "+1h", "-1h") for retries in (None, 2)]
        before = time.time() - 0.001
        ids = [self.client.queue_task("f", id=id, **kind)
               for i, kind in enumerate(kinds) for id in (None, "own-%d" % i)]
        ids += self.client.queue_tasks(
            [{"function": "f", "start_time": "+2h", **id}
             for id in ({}, {"id": "x"}, {"id": "y"})])
        after = time.time()
        times = self.shown("queued_time", ids)
        for id, text in zip(ids, times):
            at = datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()
            self.assertTrue(before <= at <= after, (id, text))

        for id in ids:
            self.client.run_now(id)
            self.client.stop_task(id)
            self.client.requeue_task(id)
        self.assertEqual(times, [self.client.task_status(id)["queued_time"]
                                 for id in ids])

    def test_a_plain_task_needs_no_record_for_it(self):
        self.client.stats()  # loads the library
        # Until a worker has declared the function, a record says to inherit.
        self.server.redis.execute_command(
            "FCALL", "stint_declare_functions", 1, "{stint:main}", 1, 0,
            "w0 0", "f", "")
        self.client.queue_task("f", id="own")
        self.client.queue_task("f", start_time="+1h")
        self.client.queue_tasks([{"function": "f", "start_time": "+%dh" % n}
                                 for n in (2, 3)])
        self.assertEqual(self.server.redis.hlen("{stint:main}:state"), 0)

    def test_error_class(self):
        ids = [self.client.queue_task(name)
               for name in ("parses", "collects", "works")]
        self.drain("some.py", TASKS, "--python", "some")
        ids.append(self.client.queue_task("throws"))
        self.drain("some.mjs", NODE_TASKS, "--node", "some.mjs")
        self.assertEqual(self.shown("error_class", ids), [
            "json.decoder.JSONDecodeError", "builtins.KeyError", None,
            "Declined"])
        with self.assertRaises(stint.TaskFailed) as caught:
            stint.Job(ids[1], client=self.client).get()
        self.assertEqual(caught.exception.error_class, "builtins.KeyError")
