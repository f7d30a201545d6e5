# SPDX-License-Identifier: MIT
"""Search, why, events, groups and workers give what the program prints."""
import json
import re

import stint
from test_calling import worker_start
from test_client import WithServer

ENDED = "FAILED,STOPPED"


class Control(WithServer):
    maxDiff = None

    def alike(self, mine, *args):
        def timeless(row):
            return {**row, "oldest_due_ms": 0, "reason": re.sub(
                r"\d+(\.\d s| (min|h) \d+ \w+)", "T", row.get("reason", ""))}

        lines = self.server.stint(*args, "--json").splitlines()
        theirs = [timeless(o) for o in map(json.loads, lines) if len(o) > 1]
        self.assertTrue(theirs, args)
        self.assertEqual(list(map(timeless, mine)), theirs)

    def test_requeued_children_wait(self):
        c = self.client
        c.queue_task("kin", id="k1")
        c.queue_task("kin", id="k2", depends_on=["k1"])
        c.stop_task("k1")
        self.assertEqual(
            c.act("requeue", function="kin", status=ENDED)["done"], 2)
        self.assertEqual(c.task_status("k2")["reason"], "waits for 1 task")
        c.stop_task("k2")
        c.requeue_task("k2")
        self.assertEqual(c.task_status("k2")["reason"], "waits for 1 task")
        c.act("delete", function="kin")

    def test_a_key_keeps_its_order(self):
        c = self.client
        c.set_limit("turn", running=1)
        for n, id in enumerate(["o1", "o2", "o3"]):
            c.queue_task("turn", id=id, limits=["turn"],
                         start_time=1700000000 + n)
        c.stop_task("o1")
        c.requeue_task("o1")
        c.act("disable", function="turn")
        self.assertEqual(c.limits(limit="turn")[0]["tasks_ready"], 0)
        c.act("enable", function="turn")
        self.assertIn("Task o2 is ahead", c.why("o1")["reason"])
        c.act("delete", function="turn")
        c.delete_limit("turn")

    def test_dependents_keep_their_order(self):
        c, ids = self.client, ["open", "debit", "close"]
        c.queue_task("heir", id="root")
        for id in ids:
            c.queue_task("heir", id=id, depends_on=["root"], limits=["k"])
        for requeue in (lambda: c.requeue_task("root", dependents=True),
                        lambda: c.act("requeue", id="root", status=ENDED,
                                      dependents=True)):
            c.stop_task("root")
            requeue()
            marks = [int(c._link.call("family", "main", 1, id)[1]
                         .partition(" born=")[2].split()[0]) for id in ids]
            self.assertEqual(marks, sorted(marks))

    def test_a_refused_member_fails_the_task_behind_its_batch(self):
        c = self.client
        c.queue_task("part", id="member", unique="member", batch="R")
        c.queue_task("part", id="behind", after_batch="R")
        c.stop_task("member")
        c.close_batch("R")
        c.queue_task("owner", unique="member")
        self.assertEqual(
            c.act("requeue", function="part", status=ENDED)["failed"], 1)
        self.assertEqual(c.task_status("behind")["status"], "FAILED")

    def test_a_requeue_takes_only_failed_tasks_and_is_recorded(self):
        c = self.client
        c.queue_task("narrow", id="n1")
        c.queue_task("narrow", id="n2", depends_on=["n1"])
        c.stop_task("n1")
        self.assertEqual(c.act("requeue", function="narrow")["done"], 1)
        self.assertEqual(c.task_status("n1")["status"], "STOPPED")
        log = self.server.stint("audit", "--json", "--limit", "2").splitlines()
        self.assertEqual(
            [(e["method"], e["details"]["action"], e["path"], e["tasks"])
             for e in map(json.loads, log)],
            [("Python", "requeue", "/tasks", 1),
             ("Python", "stop", "/tasks/n1", 1)])
        c.act("delete", function="narrow")

    def test_a_dry_run_counts_all_that_would_go(self):
        c = self.client
        self.server.stint("group", "dry", "--parts", "3")
        ids = ["c%d" % n for n in range(6)]
        for n, id in enumerate(ids):
            c.queue_task("head" if n == 0 else "tail", id=id, group="dry",
                         depends_on=ids[:n][-1:])
        self.assertEqual(c.act("stop", function="head", dry_run=True), {
            "matched": 1, "done": 0, "failed": 0, "others_ended": 5})
        for n, id in enumerate(ids):
            c.queue_task("link", id=id, depends_on=ids[:n][-1:])
        chain = {"function": "link", "kind": "due,waiting"}
        self.assertEqual(c.act("delete", chain, dry_run=True)["matched"], 6)
        self.assertEqual(c.act("delete", chain)["done"], 6)
        self.assertEqual(c.act("stop", group="dry")["done"], 6)
        self.assertEqual(c.act("requeue", group="dry", status=ENDED)["done"], 6)
        self.assertEqual(len(list(c.search(group="dry", kind="waiting"))), 5)
        c.act("delete", group="dry")

    def test_a_list_has_all_tasks(self):
        c = self.client
        self.server.stint("group", "long", "--parts", "3")
        c.queue_tasks({"function": "f", "group": "long"} for _ in range(700))
        self.assertEqual(c.act("stop", group="long")["done"], 700)
        self.assertEqual(len({t["id"] for t in c.list(group="long")}), 700)
        self.alike(c.search(group="long"), "list", "--group", "long")
        self.assertEqual(c.act("delete", group="long")["done"], 700)

    def test_dependents(self):
        c, ids = self.client, ["d1", "d2", "d3"]
        for n, id in enumerate(ids):
            c.queue_task("kin", id=id, batch="D", depends_on=ids[:n][-1:],
                         disabled=n == 2, discard_results=n == 2, unique=id)
        c.stop_task("d1")
        c.requeue_task("d1", dependents=True)
        self.assertEqual(c.task_status("d2")["reason"], "waits for 1 task")
        c.stop_task("d1")
        self.assertEqual(c.act("requeue", id="d1", status=ENDED,
                               dependents=True)["done"], 3)
        c.stop_batch("D")
        self.assertEqual(c.task_status("d3")["status"], "STOPPED")
        c.queue_task("kin", unique="d1")
        self.assertEqual(
            c.act("requeue", function="kin", status=ENDED)["failed"], 1)
        self.assertEqual(c.task_status("d2")["status"], "FAILED")
        c.delete_batch("D")
        c.act("delete", function="kin")

    def test_looks(self):
        c = self.client
        self.server.stint("group", "g", "--parts", "3")
        c.keep_events(100)
        c.keep_events(100, group="g")
        c.queue_task("f", [{"K": "Ü\n"}, "ŁΣЯ"], id="a", tags=["t"],
                     start_time="+1h")
        c.queue_task("f", id="ab", depends_on=["a"], disabled=True, repeats=2)
        c.queue_tasks({"function": "h", "id": "g%d" % n, "group": "g",
                       "batch": "B"} for n in range(9))
        c.queue_task("f", id="z", after_batch="B")
        for id in "g0", "g7", "g4", "g8", "g5":
            c.stop_task(id)
        self.assertRaises(stint.NotFound, c.pause_group, "misspelt")
        c.pause_group("g")
        for id in "a", "ab", "g0", "g1", "g2", "z":
            self.alike([c.why(id)], "why", id)
        for key, value in (("text", "k"), ("tag", "t"), ("id", "a"),
                           ("status", "stopped"), ("batch", "B"),
                           ("id", "g"), ("until", "+5m")):
            self.alike(c.search(**{key: value}), "list", "--" + key, value)
        for text in "ü", "łςя":
            self.assertEqual([t["id"] for t in c.search(text=text)], ["a"])
        self.alike(c.search(scheduled=True), "list", "--scheduled")
        self.assertRaises(stint.Refused, list, c.search(tga="t"))
        self.alike(c.stats(group="g"), "stats", "--group", "g")
        self.alike(c.events(ended=True), "events", "--ended")
        self.alike(c.events(group="main"), "events", "--group", "main")
        at = list(c.events())[4]["cursor"]
        self.alike(c.events(after=at), "events", "--after", at)

    def test_why_at_a_limit(self):
        c = self.client
        self.server.stint("limit", "one", "--running", "1")
        c.queue_task("lim", id="l1", limits=["one/a", "unset"])
        c.queue_task("lim", id="l2", limits=["one/a", "one/b"])
        c.queue_task("lim", id="l3", limits=["one/b"])
        for id, text in (("l1", "Its limit unset has no settings"),
                         ("l2", "Task l1 is ahead"),
                         ("l3", "Task l2 is ahead")):
            self.assertIn(text, c.why(id)["reason"])
            self.alike([c.why(id)], "why", id)
        c.act("delete", function="lim")

    def test_the_id_of_an_action_is_exact(self):
        c = self.client
        c.queue_task("f", id="order-10")
        self.assertEqual(c.act("delete", id="order-1")["matched"], 0)
        self.assertEqual(c.act("delete", id_prefix="order-")["done"], 1)

    def test_act(self):
        c = self.client
        c.queue_task("other", id="o")
        c.queue_task("f", id="a")
        c.queue_task("f", id="b", depends_on=["a"])
        c.queue_task("f", id="c", depends_on=["b"])
        self.assertRaises(stint.Refused, c.act, "stop", tag=None)
        self.assertRaises(stint.Refused, c.act, "delete", function="f",
                          status=[])
        self.assertRaises(stint.Refused, c.act, "delete", function="f",
                          scheduled=False)
        for empty in None, "":
            self.assertRaises(stint.Refused, c.act, "delete", function="f",
                              tag=empty)
        self.assertRaises(stint.Refused, c.act, "priority", function="f")
        self.assertEqual(c.act("delete", function="f", dry_run=True),
                         {"matched": 3, "done": 0, "failed": 0})
        for action in "priority", "disable", "enable", "stop", "delete":
            more = {"priority": 2} if action == "priority" else {}
            self.assertEqual(c.act(action, function="f", **more),
                             {"matched": 3, "done": 3, "failed": 0})
        self.assertEqual([t["id"] for t in c.search()], ["o"])

    def test_why_names_troubles(self):
        def call(verb, key, *args):
            return self.server.redis.execute_command(
                "FCALL", "stint_" + verb, 1, key, 1, 0, *args)

        c = self.client
        c.queue_task("f", id="z", group="ill")
        for name in "y", "x":
            call("fleet_heartbeat", "{stint}", name, json.dumps({
                "status": "ACTIVE", "groups": ["ill"], "functions": ["f"],
                "troubles": ["it is " + name, "it is ill"]}), 600000)
            self.addCleanup(call, "fleet_heartbeat", "{stint}", name, "", 0)
        call("heartbeat", "{stint:ill}", "x", 600000, 0)
        fence = call("assign", "{stint:ill}", "x", "t", 1, 0, "f")[4].split()[1]
        call("release", "{stint:ill}", "x", "z", fence + b" t !zone")
        self.assertEqual(c.why("z")["reason"], (
            "It waits for a worker that has its time zone. "
            "Worker x has trouble: it is x; it is ill. "
            "In all, 2 workers of group ill have trouble."))
        self.alike([c.why("z")], "why", "z")

    def test_changes(self):
        c = self.client
        worker = worker_start(self.addCleanup, self.server)
        c.keep_events(100)
        ends = c.events(follow=True, ended=True)
        c.pause_group("main")
        id = c.queue_task("div", [1, 0], start_time="+1h")
        c.set_priority(id, 7)
        c.run_now(id)
        c.resume_group("main")
        self.assertEqual(next(ends)["id"], id)
        self.assertEqual(c.task_status(id)["priority"], 7)
        self.alike([c.why(id)], "why", id)
        self.alike(c.search(error="ZERO"), "list", "--error", "ZERO")
        self.assertEqual(set(c.workers()[0]), set(json.loads(
            self.server.stint("workers", "--json"))))
        self.assertRaisesRegex(stint.Error, "which", c.command, "kill")
        self.assertRaises(stint.NotFound, c.command, "kill", group="g")
        self.assertEqual(len(c.command("terminate", all=True)), 1)
        self.assertEqual(worker.wait(120), 0)
