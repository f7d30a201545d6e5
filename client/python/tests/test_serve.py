# SPDX-License-Identifier: MIT
"""stint worker --python and --node, and many runs in one child: the same tests
for both languages, with a real worker."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import uuid
from unittest import mock

STINT = os.environ.get("STINT", "stint")
NODE_PACKAGE = pathlib.Path(__file__).resolve().parents[2] / "node"

PYTHON = '''
import asyncio, logging, os, time
from stint import Again, current_run, task
logging.basicConfig(format="%(stint_task_id)s/%(stint_attempt)s")
met = []

@task
async def meet(n):
    print("from", current_run().id)
    met.append(1)
    while len(met) < n:
        await asyncio.sleep(0.02)
    logging.warning("")
    return os.getpid()

@task
async def hold():
    current_run().progress(1, "holds " + current_run().id)
    while not os.path.exists("go"):
        await asyncio.sleep(0.02)

@task
async def deaf():
    while True:
        try:
            await asyncio.sleep(999)
        except asyncio.CancelledError:
            pass

@task
async def block():
    time.sleep(999)

@task
async def crash():
    os._exit(7)

@task
async def steps():
    run = current_run()
    if run.state is None and await run.asave(run.id):
        raise Again(after=0)
    return run.state

@task
async def size(text):
    os.write(1, b"raw")
    return len(text)

@task
def plain(n):
    open("plain.%d" % os.getpid(), "w").close()
    while sum(f.startswith("plain.") for f in os.listdir()) < n:
        time.sleep(0.02)
    print(os.environ.get("VIA"))
'''

NODE = '''
import {existsSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {logFields, task} from 'stint';
let met = 0;
task('meet', async (run, n) => {
    console.log('from', run.id);
    for (met++; met < n;)
        await sleep(20);
    console.error(Object.values(logFields()).join('/'));
    return process.pid;
});
await sleep(20);
task('hold', async (run) => {
    run.progress(1, `holds ${run.id}`);
    while (!existsSync('go'))
        await sleep(20, null, {signal: run.signal});
});
task('deaf', () => sleep(999000));
task('block', () =>
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0));
task('crash', () => process.exit(7));
task('steps', async (run) =>
    run.state ?? (await run.save(run.id) && run.again({after: 0})));
task('size', (run, text) => text.length);
'''


def setUpModule():
    os.environ.pop("STINT_URL", None)
    os.environ.pop("VIRTUAL_ENV", None)
    os.environ["STINT_HEARTBEAT"] = "20"  # No lease ends on a busy machine.
    os.environ["STINT_HOME"] = tempfile.mkdtemp()
    subprocess.check_output([STINT, "embedded", "start"])


def tearDownModule():
    subprocess.run([STINT, "embedded", "stop"], capture_output=True)
    shutil.rmtree(os.environ["STINT_HOME"])


class Tools:
    def setUp(self):
        self.dir = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.dir)
        self.space = ["--namespace", uuid.uuid4().hex[:8]]
        self.write(self.FILE, self.SOURCE)
        self.write(".venv/bin/python",
                   '#!/bin/sh\nVIA=venv exec %s "$@"\n' % sys.executable)
        (self.dir / "node_modules").mkdir()
        (self.dir / "node_modules/stint").symlink_to(NODE_PACKAGE)

    def write(self, name, text):
        (self.dir / name).parent.mkdir(parents=True, exist_ok=True)
        (self.dir / ".new").write_text(text)
        (self.dir / ".new").chmod(0o700)
        (self.dir / ".new").rename(self.dir / name)

    def stint(self, *words, stdin=None, status=0):
        done = subprocess.run([STINT, *words, *self.space], cwd=self.dir,
                              text=True, input=stdin, capture_output=True,
                              timeout=100)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr if status else done.stdout

    def start(self, *words):
        with open(self.dir / "log", "w") as log:
            worker = subprocess.Popen(
                [STINT, "worker", "--shutdown", "0.1", *words, *self.space],
                cwd=self.dir, stderr=log)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.terminate)
        return worker

    def share(self, *words):
        self.start(*self.OPTION, "--processes", "1", "--concurrency", "100",
                   *words)

    def queue(self, function, ids, *args, **options):
        self.stint("queue-task", "--file", "-", stdin="".join(
            json.dumps(dict(options, function=function, id=one, args=args))
            + "\n" for one in ids))

    def log(self):
        return (self.dir / "log").read_text()

    def until(self, holds):
        end = time.monotonic() + 120
        while not holds():
            self.assertLess(time.monotonic(), end, self.log())
            time.sleep(0.1)

    def status(self, one):
        return json.loads(
            self.stint("task-status", one, "--json", "--output", "--runs"))

    def ends(self, one, status="COMPLETED"):
        self.until(lambda: self.status(one)["status"]
                   not in ("QUEUED", "ASSIGNED", "RUNNING"))
        task = self.status(one)
        self.assertEqual(task["status"], status, task)
        return task

    def hold(self, one):
        self.queue("hold", [one], timeout=600)
        self.until(lambda: "holds " + one in str(self.status(one)))


def family(pid):
    children = [int(child) for task in pathlib.Path(
        "/proc/%d/task" % pid).iterdir()
        for child in (task / "children").read_text().split()]
    return [pid, *(one for child in children for one in family(child))]


class Serving(Tools):
    def test_runs_finish_after_a_sigterm_to_all_processes(self):
        worker = self.start(*self.OPTION, "--shutdown", "600")
        self.hold("stays")
        for pid in family(worker.pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
        time.sleep(1.5)  # A process that alone has got the signal ends by then.
        self.write("go", "")
        self.assertEqual(worker.wait(), 0)
        self.assertEqual(self.status("stays")["status"], "COMPLETED")

    def test_a_sigterm_to_one_process_ends_it(self):
        self.queue("meet", ["first"], 1)
        self.share()
        pid = self.ends("first")["result"]
        self.hold("dies")
        os.kill(pid, signal.SIGTERM)
        self.assertIn("signal 15", str(self.ends("dies", "FAILED")))

    def test_runs_share_a_process_and_nothing_else(self):
        self.queue("meet", ["m%d" % i for i in range(100)], 100)
        self.share("--grace", "100")
        for one in ("m0", "m50", "m99"):
            self.assertEqual(self.ends(one)["output"], f"from {one}\n{one}/1\n")
        self.hold("stays")
        self.hold("stopped")
        self.stint("stop-task", "stopped")
        self.queue("hold", ["late"], timeout=0.05)
        self.queue("steps", "ab")
        self.queue("size", "xyz", "." * 400000)  # more than a socket holds
        self.ends("stopped", "STOPPED")
        self.ends("late", "TIMEOUT")
        self.assertEqual([self.ends(one)["result"] for one in "abxyz"],
                         ["a", "b", 400000, 400000, 400000])
        self.write("go", "")
        self.assertEqual(len(self.ends("stays")["runs"]), 1)

    def test_an_application_that_queues_elsewhere_is_named(self):
        def warnings():
            self.queue("size", [uuid.uuid4().hex], "")
            log = subprocess.run(
                [STINT, "worker", *self.OPTION, "--drain", *self.space],
                cwd=self.dir, text=True, capture_output=True, check=True).stderr
            self.assertNotIn("s3cret", log)
            return [line for line in log.splitlines()
                    if "level=warn event=url" in line]

        def assert_both_are_named():
            warning, = warnings()
            self.assertRegex(warning, "application=.*/shop.sock.* redis=.*"
                             + os.environ["STINT_HOME"])

        url = "unix://:s3cret@%s/shop.sock" % self.dir
        self.write(".env", "# STINT_URL=%s\nSTINT_URL_OLD=%s\n" % (url, url))
        self.assertEqual(warnings(), [])
        self.write(".env", 'DEBUG=1\nexport STINT_URL="%s" # ours\n' % url)
        assert_both_are_named()
        (self.dir / ".env").unlink()
        self.write(self.FILE, self.SOURCE + self.ENVIRONMENT
                   + '["STINT_URL"] = "%s"\n' % url)
        assert_both_are_named()

    def test_a_bad_run_costs_others_no_attempt(self):
        self.share("--grace", "2")
        for bad, timeout, status in (("deaf", 0.05, "TIMEOUT"),
                                     ("block", 0.05, "TIMEOUT"),
                                     ("crash", 60, "FAILED")):
            good = "beside-" + bad
            self.hold(good)
            self.queue(bad, [bad], timeout=timeout)
            sign = ("does not end within its grace period" if bad == "deaf"
                    else "event=release id=" + good)
            self.until(lambda sign=sign: sign in self.log())
            self.write("go", "")
            self.ends(bad, status)
            self.assertEqual(self.ends(good)["times_failed"], 0)
            if bad == "deaf":  # its neighbour may finish
                self.assertEqual(len(self.status(good)["runs"]), 1)
            (self.dir / "go").unlink()

    def test_a_run_knows_its_last_attempt(self):
        self.write(self.FILE, self.SOURCE + self.TELLS_LAST)
        self.share()
        self.queue("last", "a", retry_failed=2, retry_delay=0)
        runs = self.ends("a", "FAILED")["runs"]
        self.assertEqual([run["error"].split()[-1].lower() for run in runs],
                         ["true", "false", "false"])

    def test_an_import_error_ends_the_worker(self):
        self.write(self.FILE, self.BROKEN)
        said = self.stint("worker", *self.OPTION, "--processes", "1", status=2)
        for part in ("cannot load the tasks", "nowhere", self.FILE):
            self.assertIn(part, said)


class Python(Serving, unittest.TestCase):
    FILE, SOURCE, OPTION = "tasks.py", PYTHON, ("--python", "tasks")
    ENVIRONMENT = "os.environ"
    BROKEN = "import nowhere\n"
    TELLS_LAST = """
@task
def last():
    raise OSError(current_run().is_last_attempt)
"""

    def test_reload_finds_new_functions_and_outlives_errors(self):
        self.write(self.FILE, self.BROKEN)
        self.share("--reload")
        self.until(lambda: "nowhere" in self.log())
        self.write(self.FILE, PYTHON)
        self.hold("old")
        self.write(self.FILE, self.BROKEN)
        self.until(lambda: "refused" in self.log())
        self.queue("size", "a", "abc")
        self.assertEqual(self.ends("a")["result"], 3)
        self.write(self.FILE, PYTHON + "@task\ndef new(): return 5\n")
        self.queue("new", "b")
        self.assertEqual(self.ends("b")["result"], 5)
        self.write("go", "")
        self.assertEqual(len(self.ends("old")["runs"]), 1)

    def test_plain_functions_take_turns_with_the_loop_in_the_virtualenv(self):
        self.share()
        for one in "ab":
            self.queue("size", ["async-" + one], "")
            self.queue("plain", one, 1)
            self.assertEqual(self.ends("async-" + one)["output"], "raw")
            self.assertEqual(self.ends(one)["output"], "venv\n")

    def test_star_grows_for_plain_functions_and_yields_to_named_ones(self):
        self.write("worker.json", json.dumps({"tasks": {
            "*": {"child": [sys.executable, "-m", "stint", "tasks"],
                  "concurrency": 100},
            "size": {"exec": ["echo", "named"]}}}))
        self.queue("plain", "abc", 3)
        self.queue("size", "d")
        self.stint("worker", "--config", "worker.json", "--drain")
        self.assertEqual([self.status(one)["output"] for one in "abcd"],
                         ["None\n"] * 3 + ["named\n"])

    def test_wrong_options(self):
        self.write("worker.json", '{"tasks": {"*": {"exec": ["true"]}}}')
        for words, why in (("--processes 2", "needs --python"),
                           ("--python a --processes 0", "from 1 to"),
                           ("--python a --node b", "a worker for each"),
                           ("--node b", "No such file"),
                           ("--python json --processes 1", "has no tasks"),
                           ("--config worker.json", "must be a child")):
            self.assertIn(why, self.stint("worker", *words.split(), status=2))


@unittest.skipUnless(shutil.which("node"), "needs Node.js")
class Node(Serving, unittest.TestCase):
    ENVIRONMENT = "process.env"
    FILE, SOURCE, OPTION = "tasks.mjs", NODE, ("--node", "./tasks.mjs")
    BROKEN = "import 'nowhere';\n"
    TELLS_LAST = "task('last', (run) => { throw Error(run.isLastAttempt); });"

    def test_commonjs_with_and_without_serve(self):
        for one, end in (("a", ""), ("b", "stint.serve();")):
            self.write("t.cjs", "const stint = require('stint');"
                       "stint.task('f', () => 1); stint.task('g', () => 2);"
                       + end)
            self.queue("g", one)
            self.stint("worker", "--node", "t.cjs", "--processes", "1",
                       "--drain")
            self.assertEqual(self.status(one)["result"], 2)

    def test_a_process_that_runs_out_of_heap_says_so(self):
        self.write(self.FILE, NODE + """
            task('hoard', () => {
                for (const kept = [];;)
                    kept.push(new Array(10000).fill(0.5));
            });""")
        with mock.patch.dict(os.environ,
                             NODE_OPTIONS="--max-old-space-size=32"):
            self.share()
        self.queue("hoard", "a", timeout=600)
        self.assertRegex(self.ends("a", "FAILED")["error"],
                         "^killed by .*: JavaScript heap out of memory$")
