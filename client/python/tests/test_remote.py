# SPDX-License-Identifier: MIT
"""remote(): a function of another service."""
import dataclasses
import os
import unittest
from unittest import mock

import stint
from worker_case import HERE, WithWorker

NODE = """
import {remote, task} from '%s';
const double = remote('remote_double', {retry_failed: 2});
task('remote_stamp', (run, day, {n}) => ({day, n: n + 1}));
task('remote_relay', (run, n) => run.call('double', double, n));
"""


@dataclasses.dataclass
class Stamp:
    day: str
    n: int


@stint.remote("remote_stamp", priority=3)
def stamp(day: str, of: Stamp) -> Stamp:
    raise AssertionError("nobody calls a stub")


relay = stint.remote("remote_relay")
DAY = "2030-01-02"


@stint.task
def remote_double(n):
    return 2 * n


@stint.task
def remote_flow():
    run = stint.current_run()
    got = run.call("stamp", stamp, DAY, Stamp(DAY, 1))
    return [got.day, run.map("relay", relay, [got.n, 5])]


class Services(WithWorker):
    def setUp(self):
        super().setUp()
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))

    def test_each_service_runs_only_its_own_functions(self):
        module = self.folder / "tasks.mjs"
        module.write_text(NODE % (HERE.parents[1] / "node/index.js").as_uri())
        self.worker(serves=("--python", "test_remote"))
        job = stamp.delay(DAY, Stamp(DAY, 1))
        self.assertEqual(self.result(remote_double.delay(1)), 2)
        self.assertEqual(
            [job.status()[key] for key in ("status", "priority", "args")],
            ["QUEUED", 3, ["2030-01-02", {"day": "2030-01-02", "n": 1}]])
        with mock.patch.dict(os.environ, NODE_PATH=os.environ["NODE_MODULES"]):
            self.worker(serves=("--node", module))
        self.assertEqual(self.result(job), Stamp(DAY, 2))
        self.assertEqual(self.result(remote_flow.delay()), [DAY, [4, 10]])


class Mistakes(unittest.TestCase):
    def test_they_are_refused_at_once(self):
        self.assertRaises(TypeError, stint.remote, lambda: None)
        self.assertRaises(ValueError, stint.remote, "a name")
        self.assertRaises(stint.Refused, stint.remote, "f", priority="high")
        self.assertRaises(TypeError, stamp.delay, DAY)
        self.assertRaisesRegex(TypeError, "another service", relay, 1)
        self.assertRaisesRegex(RuntimeError, "plain call", remote_flow)
