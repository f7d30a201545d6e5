# SPDX-License-Identifier: MIT
"""Draws mixes of runs that go wrong, in Python and Node.js, and has a real
worker run them together. Each task must end as it would alone.

STINT_SEEDS says how many mixes to draw, and STINT_SEED which is the first."""
import os
import pathlib
import random
import re
import shutil
import subprocess
import time
import unittest

import test_serve
from test_serve import STINT, setUpModule, tearDownModule  # noqa: F401

FIRST = int(os.environ.get("STINT_SEED", "1"))
SEEDS = range(FIRST, FIRST + int(os.environ.get("STINT_SEEDS", "2")))
CORES = sorted(os.sched_getaffinity(0))[:2]
N_TASKS = 24

# function: how often it is drawn, its timeout, and how it ends alone
KINDS = {
    "waits": (8, 4, "COMPLETED"),
    "blocks": (1, 600, "COMPLETED"),
    "leaves_error": (2, 600, "COMPLETED"),
    "exclusive": (1, 600, "COMPLETED"),
    "fails": (2, 600, "FAILED"),
    "strays": (1, 600, "FAILED"),
    "crashes": (1, 600, "FAILED"),
    "is_slow": (1, 0.5, "TIMEOUT"),
    "is_deaf": (1, 0.5, "TIMEOUT"),
    "hangs": (1, 0.5, "TIMEOUT"),
}

PYTHON = '''
import asyncio, contextlib, os, time
from stint import NoRetry, current_run, task

async def boom(seconds):
    await asyncio.sleep(seconds)
    raise KeyError("stray")

@task
async def waits(s):
    await asyncio.sleep(s)
    await asyncio.sleep(s)

@task
async def blocks(s):
    await asyncio.sleep(s)
    time.sleep(4.5)

@task
async def leaves_error(s):
    asyncio.create_task(boom(s))

@task
def exclusive(s):
    time.sleep(s)

@task
async def fails(s):
    await boom(s)

@task
async def strays(s):
    await asyncio.gather(boom(s), asyncio.sleep(999))

@task
async def crashes(s):
    await asyncio.sleep(s)
    os._exit(3)

@task
async def is_slow(s):
    await asyncio.sleep(999)

@task
async def is_deaf(s):
    while True:
        with contextlib.suppress(BaseException):
            await asyncio.sleep(999)

async def go():
    while not os.path.exists("go"):
        await asyncio.sleep(0.1)

@task
async def gives_up():
    await go()
    raise NoRetry

@task
async def knows_last():
    await go()
    assert not current_run().is_last_attempt

@task
async def logs_last():
    with open("logged", "w") as file:
        print(current_run().is_last_attempt, file=file)
    await go()
    raise KeyError

@task
async def leaves_thread():
    await asyncio.gather(boom(0.1), asyncio.to_thread(time.sleep, 3))

@task
async def hangs(s):
    time.sleep(999)
'''

NODE = '''
import {setTimeout as sleep} from 'node:timers/promises';
import {existsSync, writeFileSync} from 'node:fs';
import {NoRetry, task} from 'stint';

const never = new Int32Array(new SharedArrayBuffer(4));
const block = (s) => Atomics.wait(never, 0, 0, s * 1000);
const boom = () => { throw new Error('stray'); };
task('waits', async (run, s) => {
    await sleep(s * 1000, 0, run);
    await sleep(s * 1000, 0, run);
});
task('blocks', async (run, s) => { await sleep(s * 1000); block(4.5); });
task('leaves_error', (run, s) => void setTimeout(boom, 50 + s * 1000));
task('exclusive', {concurrent: false}, (run, s) => block(s));
task('fails', (run, s) => sleep(s * 1000).then(boom));
task('strays', (run, s) => {
    sleep(s * 1000).then(boom);
    return sleep(1e6, 0, run);
});
task('crashes', (run, s) => sleep(s * 1000).then(() => process.exit(3)));
task('is_slow', (run) => sleep(1e6, 0, run));
task('is_deaf', () => sleep(1e6));
const go = async () => existsSync('go') || sleep(100).then(go);
task('gives_up', () => go().then(() => { throw new NoRetry(); }));
task('knows_last', (run) => go().then(() => run.isLastAttempt && boom()));
task('logs_last', (run) => {
    writeFileSync('logged', String(run.isLastAttempt));
    return go().then(boom);
});
task('hangs', () => block(999));
'''


def processes_of(pid):
    """Returns the live Python and Node.js processes below a worker."""
    try:
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text()
        name = os.readlink(f"/proc/{pid}/exe").rsplit("/", 1)[1]
    except OSError:
        return set()
    own = {pid} if name.startswith(("python", "node")) else set()
    return own.union(*map(processes_of, children.split()))


class Mixes(test_serve.Tools):
    def serve(self):
        with open(self.dir / "log", "w") as log:
            worker = subprocess.Popen(
                [STINT, "worker", *self.OPTION, "--concurrency", "12",
                 "--grace", "1", "--heartbeat", "20", "--drain", *self.space],
                cwd=self.dir, stdout=subprocess.DEVNULL, stderr=log,
                preexec_fn=lambda: os.sched_setaffinity(0, CORES))
        self.addCleanup(worker.wait)
        self.addCleanup(worker.terminate)
        most, end = 0, time.monotonic() + 300
        while worker.poll() is None:
            self.assertLess(time.monotonic(), end, self.log())
            live = processes_of(worker.pid)
            # A process that is being replaced may have its successor already.
            retired = re.findall(r"event=retire .*?pid=(\d+)", self.log())
            most = max(most, len(live - set(retired)))
            time.sleep(0.05)
        return most

    def test_each_task_ends_as_it_would_alone(self):
        for seed in SEEDS:
            draw = random.Random(seed)
            names = draw.choices(list(KINDS), [n for n, _, _ in KINDS.values()],
                                 k=N_TASKS)
            ids = [f"{seed}-{i}-{name}" for i, name in enumerate(names)]
            for one, name in zip(ids, names):
                self.queue(name, [one], round(draw.uniform(0, 0.4), 2),
                           timeout=KINDS[name][1])
            most = self.serve()
            with self.subTest(seed=seed):
                for one, name in zip(ids, names):
                    task, status = self.status(one), KINDS[name][2]
                    self.assertEqual(
                        (task["status"], task["times_failed"]),
                        (status, status != "COMPLETED"), one + self.log())
                    # A run goes back if its process stalls before it begins.
                    begun = [run for run in task["runs"] if
                             "could not start" not in (run["error"] or "")]
                    self.assertLessEqual(len(begun), 2, task)
                self.assertIn(f" processes={len(CORES)} ", self.log())
                self.assertLessEqual(
                    most, len(CORES) + names.count("exclusive"), self.log())
                self.assertGreaterEqual(most, len(CORES))

    def test_a_run_that_knows_that_it_is_the_last_stays_so(self):
        self.start(*self.OPTION, "--concurrency", "9", "--processes", "1")
        for name in "gives_up", "knows_last":
            self.queue(name, [name], timeout=600)
        self.queue("logs_last", ["logs_last"], timeout=600)
        self.until(lambda: (self.dir / "logged").exists())
        self.queue("blocks", ["blocks"], 0, timeout=600)
        self.until(lambda: "event=stall" in self.log())
        self.assertRegex(self.log(), "event=stall .*blocks")
        self.write("go", "")
        for name in "gives_up", "knows_last":
            self.assertEqual(len(self.ends(name, "FAILED")["runs"]), 1)
        self.assertEqual(len(self.ends("logs_last", "FAILED")["runs"]), 2)


class Python(Mixes, unittest.TestCase):
    FILE, SOURCE, OPTION = "tasks.py", PYTHON, ("--python", "tasks")

    def test_a_run_is_reported_when_its_thread_has_ended(self):
        self.start(*self.OPTION, "--concurrency", "9", "--processes", "1")
        self.queue("gives_up", ["neighbour"], timeout=600)
        self.queue("leaves_thread", ["leaves"], timeout=600)
        self.ends("leaves", "FAILED")
        self.assertEqual(self.status("neighbour")["status"], "RUNNING")


@unittest.skipUnless(shutil.which("node"), "no node")
class Node(Mixes, unittest.TestCase):
    FILE, SOURCE, OPTION = "tasks.mjs", NODE, ("--node", "tasks.mjs")


if __name__ == "__main__":
    unittest.main()
