# SPDX-License-Identifier: MIT
"""The adapters for Pydantic AI and the AI SDK, with the real frameworks, real
workers and a provider on loopback. With MANY=1, the crowd has its full size."""
import json
import os
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.request import Request, urlopen

import stint
from model_provider import TOKENS, Provider, sentence
from test_client import PROGRAM, Server
from worker_case import Turns

HERE = Path(__file__).resolve().parent
MANY = bool(os.environ.get("MANY"))
CONCURRENCY = 16


def text_of(entries):
    """Returns what a follower shows at the end."""
    shown = []
    for entry in entries:
        if not entry.get("restart"):
            shown.append(entry)
        elif "step" in entry:
            shown = [old for old in shown if old.get("step") != entry["step"]]
        else:
            shown = [old for old in shown if old["id"] <= entry["keep"]]
    return "".join(one["value"] for one in shown)


class WithWorker(unittest.TestCase):
    """The tests of a class share a worker, because the imports take long."""

    folder = HERE

    @classmethod
    def setUpClass(cls):
        cls.server, cls.provider = Server(), Provider()
        cls.addClassCleanup(cls.server.close)
        cls.addClassCleanup(cls.provider.shutdown)
        cls.client = stint.Client(cls.server.url)
        cls.env = dict(os.environ, STINT_URL=cls.server.url,
                       PROVIDER=cls.provider.url, STINT_PYTHON=sys.executable,
                       NO_PROXY="127.0.0.1")
        cls.start_worker()

    @classmethod
    def start(cls, *command, **options):
        process = subprocess.Popen(command, cwd=cls.folder, env=cls.env,
                                   **options)
        cls.addClassCleanup(process.communicate)
        cls.addClassCleanup(process.terminate)
        return process

    @classmethod
    def start_worker(cls):
        cls.worker = cls.start(PROGRAM, "worker", *cls.serves, "--heartbeat",
                               "2", "--log-level", "error")

    def until(self, holds):
        end = time.monotonic() + 300
        while not holds():
            self.assertLess(time.monotonic(), end)
            time.sleep(0.02)

    def until_it_waits_for(self, id, name):
        self.until(lambda: self.client.task_status(id)["status"] == "QUEUED"
                   and any(step["name"].startswith(name)
                           for step in self.client.task_steps(id)))


class Cases:
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.server.stint("limit", "llm", "--rate", "1000000/3600")

    def solve(self, id, turns=1, tools=("look", "look"), also=(), faults=(),
              function="solve", **more):
        plan = {"id": id, "turns": turns, "tools": tools,
                "limits": [*also, "llm/" + id],
                "faults": {str(at): one for at, one in dict(faults).items()},
                "log": os.path.join(self.server.dir.name, id + ".log"), **more}
        self.client.queue_task(function, [plan], id=id, retry_failed=1,
                               retry_delay=0.01, timeout=300, max_crashes=20)
        job = stint.Job(id, client=self.client)
        job.plan = plan
        return job

    def check(self, job, end="saw-0 saw-1", entries=None):
        """The result and the stream are exact, and Stint has not warned."""
        said = [sentence(job.plan, i) for i in range(job.plan["turns"] + 1)]
        self.assertEqual(job.get(600), said[-1] + end)
        self.assertEqual(text_of(entries or job.follow()), "".join(said) + end)
        self.assertNotIn("stint:", self.client.task_status(
            job.id, output=True).get("output") or "")

    def looks(self, job):
        return sorted(Path(job.plan["log"]).read_text().split())

    def test_a_retry_takes_back_tokens_and_repeats_nothing_stored(self):
        job = self.solve("cut", 2, faults={1: ["cut"], 2: [500]})
        self.check(job)
        self.assertEqual(self.provider.turns("cut"), [0, 1, 1, 2, 2])
        self.assertEqual(self.looks(job), ["0", "0", "1", "1"])

    def test_the_usage_corrects_the_cost(self):
        self.check(self.solve("cost"))
        limit = json.loads(self.server.stint("limit", "llm/cost", "--json"))
        self.assertIn('"tasks_started": %d' % (2 * TOKENS), json.dumps(limit))

    def test_a_429_holds_the_limit_and_costs_no_try(self):
        self.check(self.solve("held", faults={0: [429, 429]}))
        (_, first), (_, second), *_ = self.provider.calls["held"]
        self.assertGreater(second - first, 0.9)
        self.assertEqual(self.provider.turns("held"), [0, 0, 0, 1])

    def test_a_model_that_fails_for_good_fails_the_task(self):
        for id, faults in ("outage", [500, 500]), ("refused", [400]):
            job = self.solve(id, faults={1: faults})
            self.assertRaisesRegex(stint.TaskFailed, "model.*not now",
                                   job.get, 600)
            self.assertEqual(self.provider.turns(id), [0] + [1] * len(faults))
        self.client.requeue_task(job.id)
        self.check(job)
        self.assertEqual(self.provider.turns(id), [0, 1, 1])

    def test_the_model_gets_the_error_of_a_tool(self):
        job = self.solve("tool", tools=["refuse", "approve"])
        self.client.signal_task(job.id, "yes", name="approval")
        self.assertIn("no such order", job.get(600))

    def test_a_marked_tool_waits_without_a_worker(self):
        job = self.solve("wait", tools=["look", "approve"])
        self.until_it_waits_for(job.id, "approval")
        self.client.signal_task(job.id, "yes", name="approval")
        self.check(job, "saw-0 yes")
        self.assertEqual(self.provider.turns("wait"), [0, 1])
        self.assertEqual(self.looks(job), ["0"])

    def test_a_marked_tool_calls_a_child(self):
        self.check(self.solve("parent", tools=["child", "child"]), "sub0 sub1")

    def test_agents_within_tools_keep_their_own_steps(self):
        job = self.solve("sub", tools=["delegate", "delegate"],
                         faults={0: [500], 1: [500]})
        self.assertEqual(job.get(600),
                         "sub says 1. sub-0 says 0.  sub-1 says 0. ")
        self.assertEqual(self.provider.turns("sub-1"), [0, 0])

    def test_agents_side_by_side_keep_their_own_steps(self):
        job = self.solve("pair", 2, pair=["a", "b"], faults={1: [500]})
        self.assertEqual(job.get(600),
                         ["%s says 2. saw-0 saw-1" % id for id in "ab"])
        for id in "ab":
            self.assertEqual(self.provider.turns(id), [0, 1, 1, 2])

    def test_a_crowd(self):
        n, turns, kills, rate = (50, 40, 3, 40) if MANY else (3, 4, 1, 4)
        self.server.stint("limit", "calls", "--rate", "%d/1" % rate)
        hangs = [turns * (i + 1) // (kills + 1) for i in range(kills)]
        began = time.monotonic()
        jobs = [self.solve("crowd%d" % i, turns, also=["calls"], faults={
            turn: ["hang"] for turn in hangs if i == 0}) for i in range(n)]
        with ThreadPoolExecutor(n) as pool:
            followed = [pool.submit(list, job.follow()) for job in jobs]
            stored = []  # at each kill, for each job: calls stored, and made
            for turn in hangs:
                self.until(lambda t=turn: t in self.provider.turns("crowd0"))
                self.worker.kill()
                self.worker.wait()
                stored.append([(sum(
                    ".model" in step["name"] and step["status"] == "COMPLETED"
                    for step in self.client.task_steps(job.id)),
                    len(self.provider.turns(job.id))) for job in jobs])
                self.start_worker()
            for job, entries in zip(jobs, followed):
                self.check(job, entries=entries.result(1200))
        for i, job in enumerate(jobs):
            asked = self.provider.turns(job.id)
            self.assertLessEqual(len(asked), turns + 1 + kills)
            self.assertLessEqual(len(self.looks(job)), 2 * (turns + kills))
            for n_stored, n_asked in (at_kill[i] for at_kill in stored):
                self.assertGreaterEqual(min(asked[n_asked:], default=n_stored),
                                        n_stored)
        sizes = [len(json.dumps(step["result"]))
                 for step in self.client.task_steps(jobs[1].id)
                 if ".model" in step["name"]]
        self.assertLess(max(sizes), sizes[0] + 50)
        # A request reaches the provider a moment after the rate has counted it.
        # So a second may also get those that were on their way at its start.
        times = sorted(at for job in jobs
                       for _, at in self.provider.calls[job.id])
        most = max(sum(at <= other < at + 1 for other in times) for at in times)
        print("%d calls in a second, of %d" % (most, rate), file=sys.stderr)
        self.assertLessEqual(most, rate + min(n, CONCURRENCY))
        for i, at in enumerate(times):
            self.assertGreaterEqual(at - began, i // rate - 0.01)


class Python(Cases, WithWorker):
    serves = ("--python", "agent_tasks", "--concurrency", str(CONCURRENCY))

    def test_a_bug_in_a_tool_fails_the_task_as_its_step(self):
        self.assertRaisesRegex(stint.TaskFailed, "step agent.crash.*a bug",
                               self.solve("bug", tools=["crash"]).get, 600)

    def test_a_replay_finds_each_run_by_its_prompt(self):
        job = self.solve("loaded", function="solve_loaded", faults={1: [500]})
        self.assertEqual(job.get(600), ["%s says 1. saw-0 saw-1" % id
                                        for id in ("one", "two")])
        self.assertEqual({step["name"].partition(".")[0]: step["result"][
            "parts"][0]["content"] for step in self.client.task_steps(job.id)
            if step["name"].endswith(".model#2")}, {
                "agent": "one says 1. saw-0 saw-1",
                "agent:2": "two says 1. saw-0 saw-1"})

    def test_run_sync_and_run_stream(self):
        self.check(self.solve("sync", function="solve_sync", faults={1: [500]}))
        self.assertEqual(self.provider.turns("sync"), [0, 1, 1])
        self.check(self.solve("streamed", 0, function="solve_streamed",
                              faults={0: ["cut"]}), "")


class Warm(Turns, WithWorker):
    @classmethod
    def start_worker(cls):
        for name in "ab":
            cls.start(PROGRAM, "worker", "--python", "agent_tasks", "--name",
                      name, "--processes", "1", "--log-level", "error")

    solve = Cases.solve

    def test_it_catches_up_with_the_runs_of_another_process(self):
        self.server.stint("limit", "llm", "--rate", "1000000/3600")
        self.only("a")
        job = self.solve("warm", tools=("look", "child"), function="solve_warm")
        for n, name in enumerate("aba", 1):
            self.only(name)
            self.go(job, f"run{n}")
            self.until(lambda n=n: self.last_pause(job) and self.client
                       .task_steps(job.id)[-1]["name"] == f"go#{n + 1}")
        self.client.signal_task(job.id, "end", name="go")
        self.assertEqual(job.get(600), [f"run{n} says 1. saw-0 sub1"
                                        for n in (1, 2, 3)])
        for n in 1, 2, 3:
            self.assertEqual(self.provider.turns(f"run{n}"), [0, 1])
        self.assertEqual(Cases.looks(self, job), ["0"] * 3 + ["start"] * 2)

    def test_a_suspended_agent_holds_no_slot_of_a_limiter(self):
        self.only("a")
        for cap, n_starts in ("runs", 2), ("tools", 2), ("model", 1):
            jobs = []
            for id in cap + "1", cap + "2":
                jobs.append(self.solve(id, tools=("approve",), cap=cap,
                                       function="solve_capped"))
                self.until_it_waits_for(id, "approval")
            for job in jobs:
                self.client.signal_task(job.id, "yes", name="approval")
                self.assertEqual(job.get(600), job.id + " says 1. yes")
                self.assertEqual(Cases.looks(self, job), ["start"] * n_starts)


class Node(Cases, WithWorker):
    serves = ("--node", str(HERE.parents[1] / "node/test/agent_tasks.cjs"),
              "--concurrency", str(CONCURRENCY))

    def test_generate_text(self):
        self.check(self.solve("whole", whole=True, faults={1: [500]}))
        self.assertEqual(self.provider.turns("whole"), [0, 1, 1])

    def test_dates_and_bytes_of_a_tool_come_back(self):
        job = self.solve("odd", tools=["odd"], faults={1: [500]})
        self.assertIn("1970-01-01T00:00:00.005Z", job.get(600))


class Example(WithWorker):
    folder = HERE.parents[2] / "docs/examples/agent"
    serves = ("--python", "support", "--concurrency", "1")

    def test_it_runs_without_a_key(self):
        web = self.start(sys.executable, "web.py", "0", stdout=subprocess.PIPE)
        url = web.stdout.readline().decode().split()[-1]

        def post(path, **data):
            with urlopen(Request(url + path, json.dumps(data).encode(), {
                    "Content-Type": "application/json"})) as answer:
                return json.load(answer)

        with urlopen(url) as page:
            self.assertIn(b"EventSource", page.read())
        id = post("ask", customer="acme", question="Refund order 7")
        self.until_it_waits_for(id, "approve")
        call = next(stint.Job(id, client=self.client).follow())["value"]["call"]
        post("approve", id=id, call=call, yes=True)
        with urlopen(url + "answers/" + id) as events:
            *entries, end = [line[6:] for line in events
                             if line.startswith(b"data: ")]
        self.assertEqual(end, b"COMPLETED\n")
        self.assertIn("Order 7 is refunded", text_of(
            entry for entry in map(json.loads, entries)
            if not isinstance(entry.get("value"), dict)))


if __name__ == "__main__":
    unittest.main()
