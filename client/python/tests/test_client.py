# SPDX-License-Identifier: MIT
"""The client against a real Redis, and against the stint program: what one
queues the other shows alike."""
import datetime
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from unittest import mock

import redis
import stint
from redis_server import PROGRAM, Server, reserve_port, until
from stint._base.generated import FIELDS
from stint._base.ids import part_name, part_of_id

os.environ["STINT_HEARTBEAT"] = "20"  # No lease ends on a busy machine.


def briefly(timeout, check):
    """Calls check(timeout), whose call must get somewhere and then time out. A
    busy machine may need a second try with more time."""
    try:
        check(timeout)
    except AssertionError:
        check(8)


class WithServer(unittest.TestCase):
    options = ()

    @classmethod
    def setUpClass(cls):
        cls.server = Server(*cls.options)
        cls.addClassCleanup(cls.server.close)

    def setUp(self):
        self.server.redis.flushall()
        self.client = stint.Client(self.server.url)
        self.addCleanup(self.client.close)

    def shown(self, id, *flags):
        """By the program, with result, output, error and runs."""
        return json.loads(self.server.stint(
            "task-status", id, "--json", "--output", "--runs", *flags))

    def status(self, id, **how):
        return self.client.task_status(id, output=True, runs=True, **how)

    def assert_alike(self, id):
        mine, theirs = self.status(id), self.shown(id)
        if mine["reason"].startswith("due in"):  # counts down
            mine["reason"] = theirs["reason"] = ""
        self.assertEqual(mine, theirs)
        self.assertEqual(list(mine), list(theirs))
        return mine


OPTIONS = {
    "id": "all", "args": [1, 0.1, "ü\x1f", None], "vars": {"z": {"a": []}},
    "task_name": "A name", "start_time": "+1h", "stop_time": "+2h",
    "timeout": 5.5, "repeats": 2, "period": 7.25, "prevent_drift": True,
    "retry_failed": 3, "retry_delay": 4, "retry_backoff": 1.5,
    "retry_max_delay": 9, "immediate": True, "priority": -10,
    "result_ttl": 11, "discard_results": True, "max_crashes": 4,
    "sync_output": 0.5,
}


class Pages(WithServer):
    """What is too much for one call comes in several."""

    def test_many_runs(self):
        r, key = self.server.redis, "{stint:main}"
        self.client.queue_task("f", id="b")
        r.hset(key + ":state", "b", "COMPLETED 5 t * 1 1 1 cast=1")
        for i in range(30):
            r.lpush(key + ":run:b", 'COMPLETED %d w%d 1 1 {"result":"%s"}'
                    % (i, i, "x" * 50000))
        runs = self.assert_alike("b")["runs"]
        self.assertEqual([run["run_id"] for run in runs],
                         ["b@%d" % i for i in reversed(range(30))])

    def test_large_tasks(self):
        ids = self.client.queue_tasks(
            {"function": "f", "args": ["x" * 100000]} for _ in range(20))
        self.assertCountEqual([t["id"] for t in self.client.list()], ids)


class Queueing(WithServer):
    def record(self, id, group="main"):
        """As it is kept, without its times."""
        key = "{stint:%s}" % group
        state = self.server.redis.hget(key + ":state", id)
        task = self.server.redis.hget(key + ":task", id)
        words = state.decode().split(" ") if state else []
        return task, words[:4] + [w for w in words[7:]
                                  if not w.startswith(("begin=", "expire=",
                                                       "queued="))]

    def test_the_program_keeps_the_same(self):
        for options in (OPTIONS, {"id": "all"}, {"id": "all", "disabled": True},
                        {"id": "all", "cronline": "0 9 * * mon-fri",
                         "timezone": "Europe/Rome"},
                        {"id": "all", "broadcast": True,
                         "start_time": "+1h"}):
            with self.subTest(options):
                self.server.redis.flushall()
                c = stint.Client(self.server.url)
                self.assertEqual(c.queue_task("f", **options), "all")
                mine = self.record("all"), c.task_status("all")
                c.close()
                self.server.redis.flushall()
                with tempfile.NamedTemporaryFile("w", suffix=".jsonl") as f:
                    json.dump(dict(options, function="f"), f)
                    f.flush()
                    self.server.stint("queue-task", "--file", f.name)
                theirs = self.record("all"), self.shown("all")
                self.assertEqual(mine[0], theirs[0])
                if "cronline" in options:
                    self.assertEqual(mine[1]["next_run_time"],
                                     theirs[1]["next_run_time"])

    def test_both_say_that_a_task_waits_for_its_limits(self):
        self.server.stint("limit", "one", "--running", "1")
        for id in "first", "second":
            self.client.queue_task("f", id=id, limits=["one"])
        self.assertEqual(self.assert_alike("second")["reason"],
                         "waiting for its limits")

    def test_both_show_the_same(self):
        self.client.queue_task("f", **OPTIONS)
        got = self.assert_alike("all")
        for name in OPTIONS.keys() - {"start_time", "stop_time"}:
            self.assertEqual(got[name], OPTIONS[name], name)
        self.client.queue_task("f", [1], {"a": 2}, id="plain")
        got = self.assert_alike("plain")
        self.assertEqual(got["status"], "QUEUED")
        self.assertEqual(got["reason"], "waiting for a worker")
        self.assertEqual((got["args"], got["vars"]), ([1], {"a": 2}))
        self.client.queue_task("f", id="off", disabled=True,
                               group_name="other")
        self.assertEqual(self.assert_alike("off")["reason"], "disabled")
        self.server.stint("queue-task", "g", "--id", "theirs", "--args",
                          '["ü", 1e3]', "--repeats", "0", "--stop-time", "+1h")
        self.assertEqual(self.assert_alike("theirs")["args"], ["ü", 1000.0])
        for status in (None, "QUEUED"):
            args = ("--status", status) if status else ()
            mine = list(self.client.list(**dict(zip(["status"], args[1:]))))
            theirs = [json.loads(line) for line in self.server.stint(
                "list", "--json", *args).splitlines()]
            self.assertEqual(len(mine), 4)
            self.assertEqual([t["id"] for t in mine],
                             [t["id"] for t in theirs])
        self.assertEqual(
            [t["id"] for t in self.client.list(group="other")], ["off"])
        self.assertEqual(len(list(self.client.list(limit=2))), 2)

    def test_every_option_is_shown(self):
        self.client.queue_task("f", id="a")
        self.assertEqual(FIELDS.keys() - self.client.task_status("a").keys(),
                         set())

    def test_ids_are_made(self):
        id = self.client.queue_task("f")
        self.assertEqual(len(id), 26)
        self.assertEqual(self.client.task_status(id)["id"], id)

    def test_none_in_a_list_of_tasks_counts_as_not_given(self):
        task = {"function": "f", "depends_on": None, "vars": None}
        id, = self.client.queue_tasks([task])
        self.assertEqual(self.client.task_status(id)["status"], "QUEUED")
        with self.assertRaises(stint.Refused) as caught:
            self.client.queue_tasks([{**task, "timeout": -1}])
        self.assertEqual(list(caught.exception.errors), ["timeout"])

    def test_datetimes(self):
        at = datetime.datetime(2050, 1, 2, 3, 4, 5, 678000,
                               datetime.timezone(datetime.timedelta(hours=1)))
        self.client.queue_task("f", id="a", start_time=at)
        self.assertEqual(self.client.task_status("a")["start_time"],
                         "2050-01-02T02:04:05.678Z")
        with self.assertRaises(stint.Refused) as caught:
            self.client.queue_task("f", start_time=at.replace(tzinfo=None))
        self.assertEqual(list(caught.exception.errors), ["start_time"])

    def test_refusals(self):
        with self.assertRaises(stint.Refused) as caught:
            self.client.queue_task("a b", {}, timeout=0, wat=1)
        self.assertEqual(set(caught.exception.errors),
                         {"function", "args", "timeout", "wat"})
        self.assertEqual(self.server.redis.exists("{stint:main}:task"), 0)
        self.client.queue_task("f", id="a")
        with self.assertRaises(stint.Refused) as caught:
            self.client.queue_task("f", id="a")
        self.assertEqual(caught.exception.errors,
                         {"id": "is there already in this group"})
        self.assertEqual(caught.exception.code, "EXISTS")
        self.client.queue_task("f", id="a", group_name="other")

    def test_many(self):
        heard = []
        n = 2600
        ids = self.client.queue_tasks(
            ({"function": "f", "args": [i], "group_name": "g%d" % (i % 3)}
             for i in range(n)), lambda done, of: heard.append((done, of)))
        self.assertEqual(len(set(ids)), n)
        self.assertEqual(heard[-1], (n, n))
        self.assertGreaterEqual(len(heard), n / 250)
        self.assertEqual(self.client.task_status(ids[2000])["args"], [2000])
        total = sum(json.loads(line)["queued"] for line in
                    self.server.stint("stats", "--json").splitlines())
        self.assertEqual(total, n)

    def test_large_ones_go_in_small_batches(self):
        sizes = []

        class Spy:
            def execute_command(spy, *args):
                if args[1] == "stint_queue_task":
                    sizes.append(sum(len(str(a)) if not isinstance(a, bytes)
                                     else len(a) for a in args))
                return self.server.redis.execute_command(*args)

        text = "x" * 100000
        stint.Client(Spy()).queue_tasks(
            {"function": "f", "args": [text]} for _ in range(12))
        self.assertEqual(len(sizes), 3)
        self.assertLess(max(sizes), 512 * 1024 + 4096)

    def test_a_refused_one_of_many(self):
        self.client.queue_task("f", id="t300")
        tasks = [{"function": "f", "id": "t%d" % i} for i in range(400)]
        with self.assertRaises(stint.Refused) as caught:
            self.client.queue_tasks(tasks)
        self.assertEqual(caught.exception.index, 300)
        self.assertEqual(caught.exception.done, 250)
        tasks[7]["timeout"] = -1
        with self.assertRaises(stint.Refused) as caught:
            self.client.queue_tasks(tasks)
        self.assertEqual(caught.exception.index, 7)

    def test_limits(self):
        self.client.set_limit("api", running=1, rate=10, per=1.5)
        self.client.set_limit("api", waiting=1)
        self.client.queue_tasks([{"function": "f", "limits": ["api"]}] * 2)
        row = {"limit": "api", "running": 1, "rate": 10, "per": 1.5,
               "burst": None, "waiting": 1, "tasks_running": 0,
               "tasks_ready": 0, "tasks_waiting": 2, "tasks_started": 0,
               "weight": None}
        self.assertEqual(json.loads(self.server.stint("limits", "--json")), row)
        for wrong in ({}, {"running": -1}, {"running": 1.5}, {"per": "1"},
                      {"rate": 10**10}, {"running": 1, "group": "a b"}):
            with self.assertRaises(stint.Error) as caught:
                self.client.set_limit("api", **wrong)
            self.assertEqual(caught.exception.code, "INVALID")
        self.assertEqual(self.client.limits(), [row])
        self.client.pause_limit("api")
        self.assertEqual(self.client.limits(), [{**row, "paused": True}])
        self.client.resume_limit("api")
        self.assertNotIn("paused", self.client.limits()[0])
        self.assertRaises(stint.Error, self.client.limits, "/")
        self.client.delete_limit("api")
        self.assertEqual(self.client.limits(), [])
        self.assertEqual(self.client.limits("api")[0]["tasks_waiting"], 2)
        for i in range(600):  # several pages
            self.client.set_limit("api/%d" % i, running=2, group="other")
        self.assertEqual(len(self.client.limits(group="other")), 600)

    def test_many_limits_or_batches_take_several_calls(self):
        self.client.queue_task("f", id="last")
        for options, done in ((lambda i: {"limits": ["api/%d" % i]}, True),
                              (lambda i: {"batch": "b%d" % i}, True),
                              (lambda i: {"batch": "same"}, False)):
            tasks = [{"function": "f", **options(i)} for i in range(41)]
            with self.assertRaises(stint.Refused) as caught:
                self.client.queue_tasks(
                    [*tasks, {"function": "g", "id": "last"}])
            self.assertEqual(caught.exception.done > 0, done)

    def test_batches(self):
        c = self.client
        first = c.queue_task("f", batch="other")
        c.queue_task("f", batch="B", depends_on=[first])
        c.queue_task("f", batch="B", group_name="far")
        then = c.queue_task("f", ["B"], after_batch="B")
        c.close_batch("B")
        with self.assertRaises(stint.Refused) as caught:
            c.queue_task("f", batch="B")
        self.assertEqual(caught.exception.errors, {"batch": "is closed"})
        with mock.patch.dict(os.environ, {"STINT_WORKER": "w"}):
            c.queue_task("f", batch="B")
        c.delete_batch("other")
        self.assertEqual(c.batch("B")["failed"], 1)
        c.requeue_batch("B")
        c.stop_batch("B")
        got = c.batch("B")
        self.assertEqual((got["status"], got["stopped"]), ("ended", 3))
        c.delete_batch("B")
        self.assertEqual(c.task_status(then)["status"], "FAILED")
        self.assertRaises(stint.NotFound, c.batch, "B")
        self.assertRaises(stint.NotFound, c.task_status, first)

    def test_declared_schedules(self):
        self.assertEqual(
            [self.client.schedule("leap", "f", cronline="0 %d 29 2 *" % hour)
             for hour in (3, 3, 4)], ["created", "unchanged", "changed"])
        self.assertIn("02-29T04:00",
                      self.client.task_status("leap")["next_run_time"])
        with self.assertRaises(stint.Refused):
            self.client.schedule("leap", "f", unique=True)

    def test_unique_tasks(self):
        told = []

        def queue(*args, **options):
            return self.client.queue_task(
                "f", args, unique="k", start_time="+1h", **options,
                duplicate=lambda *what: told.append(what))

        first = queue(1)
        self.assertEqual(queue(2), first)
        self.assertEqual(queue(3, on_duplicate="replace"), first)
        self.assertEqual(told, [("kept", first, 0), ("replaced", first, 0)])
        status = self.client.task_status(first)
        self.assertEqual((status["args"], status["unique"]), ([3], "k"))
        with self.assertRaises(stint.Refused) as caught:
            queue(4, on_duplicate="refuse")
        self.assertEqual(caught.exception.code, "EXISTS")

    def test_dependencies(self):
        self.client.queue_task("f", id="old", group_name="far")
        ids = self.client.queue_tasks([
            {"function": "f", "id": "c", "depends_on": ["b", "old"]},
            {"function": "f", "id": "b", "depends_on": ["far/a"]},
            {"function": "f", "id": "a", "group_name": "far"}])
        self.assertEqual(ids, ["c", "b", "a"])
        self.assertEqual(self.assert_alike("c")["reason"], "waits for 2 tasks")
        self.assertEqual(self.server.redis.smembers("{stint:main}:parents:c"),
                         {b"main/b", b"far/old"})
        self.assertEqual(self.server.redis.hget("{stint:main}:task", "c"),
                         b'f {"depends_on":["b","far/old"]}')
        self.assertEqual(self.server.redis.zrange("{stint:far}:children:old",
                                                  0, -1), [b"main/c"])
        for tasks, text in (
                ([{"function": "f", "depends_on": ["no"]}],
                 "there is no task no"),
                ([{"function": "f", "depends_on": ["far/no"]}],
                 "there is no task far/no"),
                ([{"function": "f", "id": "x", "depends_on": ["y"]},
                  {"function": "f", "id": "y", "depends_on": ["x"]}],
                 "a cycle: x -> y -> x")):
            with self.assertRaises(stint.Refused) as caught:
                self.client.queue_tasks(tasks)
            self.assertEqual(caught.exception.errors, {"depends_on": text})
        self.server.stint("queue-task", "f", "--id", "d", "--depends-on", "c")
        self.assertEqual(self.assert_alike("d")["reason"], "waits for 1 task")

    def test_no_receipt_after_an_interruption(self):
        """Redis may have forgotten the link, so its message stays."""
        self.client.queue_task("f", id="p", group_name="far")
        send, faults = redis.Redis.execute_command, [redis.ConnectionError()]

        def interrupted(conn, *args, **options):
            if faults and str(args[-1]).startswith("link far p "):
                raise faults.pop()
            return send(conn, *args, **options)

        with mock.patch.object(redis.Redis, "execute_command", interrupted):
            self.client.queue_task("f", depends_on=["far/p"])
        self.assertEqual(faults, [])
        self.assertEqual(self.server.redis.zcard("{stint:main}:messages"), 1)

    def test_an_id_in_two_groups(self):
        """Nothing is changed, and both are named."""
        for group in ("a", "b"):
            self.client.queue_task("f", id="x", group_name=group)
        self.client.queue_task("f", id="y", group_name="b")
        for call in (lambda: self.client.stop_task("x"),
                     lambda: self.client.task_status("x"),
                     lambda: self.client.wait("x", 0),
                     lambda: self.client.queue_task("f", depends_on=["x"])):
            with self.assertRaisesRegex(stint.Error, "groups a and b have"):
                call()
        self.client.stop_task("x", group="a")
        self.assertEqual(self.client.task_status("x", group="b")["status"],
                         "QUEUED")
        self.client.stop_task("y")
        self.client.wait("y", 0)

    def test_a_long_chain(self):
        n = 600
        self.client.queue_tasks(
            [{"function": "f", "id": "t%d" % i, "depends_on":
              ["t%d" % (i + 1)] if i < n - 1 else []} for i in range(n)])
        self.assertEqual(self.client.task_status("t0")["reason"],
                         "waits for 1 task")
        self.assertEqual(self.server.redis.zcard("{stint:main}:waiting"),
                         n - 1)

    def test_groups_in_parts(self):
        self.server.stint("group", "far", "--parts", "8")
        self.client.queue_task("f", id="first", group_name="far")
        self.client.delete_task("first")
        for name in ("wide", "far"):  # not as the client knows them
            self.server.stint("group", name, "--parts", "4")
        self.assertEqual(self.client._link.parts_of("far"), 8)
        tasks = [{"function": "f", "id": "t%d" % i, "group_name": g}
                 for i in range(50) for g in ("wide", "far")]
        self.assertEqual(len(self.client.queue_tasks(tasks)), 100)
        self.assertEqual(self.client._link.parts_of("wide"), 4)
        for g in ("wide", "far"):
            for part in range(4):  # each where it belongs
                base = "{stint:%s}" % part_name(g, part)
                for id in self.server.redis.hkeys(base + ":task"):
                    self.assertEqual(part_of_id(id.decode(), 4), part)
            self.assertEqual(len(self.server.stint(
                "list", "--json", "--group", g, "--limit",
                "100").splitlines()), 50)
            self.assertEqual(
                self.client.task_status("t7", group=g)["group_name"], g)
        other = stint.Client(self.server.url)
        self.assertEqual(other.task_status("t9", group="wide")["id"], "t9")
        self.assertEqual(len(list(other.list(group="wide"))), 50)
        self.server.stint("queue-task", "f", "--id", "theirs", "--group-name",
                          "wide")
        self.assertEqual(other.task_status("theirs")["group_name"], "wide")
        self.client.queue_tasks([
            {"function": "f", "id": "child%d" % i, "group_name": "wide",
             "depends_on": ["t%d" % i, "far/t%d" % i]} for i in range(20)])
        self.assertEqual(self.shown("child3")["reason"], "waits for 2 tasks")
        self.server.stint("fsck")
        other.close()

    def test_the_library_is_loaded_where_it_is_missing(self):
        self.server.redis.execute_command("FUNCTION", "FLUSH")
        self.client.queue_task("f", id="a")
        self.server.redis.execute_command("FUNCTION", "FLUSH")
        self.client.queue_task("f", id="b")
        self.assertEqual(self.shown("b")["status"], "QUEUED")
        with open(os.environ["STINT_LIBRARY"]) as f:
            old = f.read().replace("LIBRARY = '8 ", "LIBRARY = '0 ")
        self.server.redis.execute_command("FUNCTION", "LOAD", "REPLACE", old)
        stint.Client(self.server.url).queue_task("f", id="c")
        name = self.server.redis.execute_command(
            "FCALL", "stint_fleet_list", 1, "{stint}", "1", "0", "0")[2]
        self.assertTrue(name.startswith(b"8 "))
        self.server.redis.execute_command(  # another build of our version
            "FUNCTION", "LOAD", "REPLACE", old.replace(
                "LIBRARY = '0 ", "LIBRARY = '8 0"))
        stint.Client(self.server.url).queue_task("f", id="other")
        name = self.server.redis.execute_command(
            "FCALL", "stint_fleet_list", 1, "{stint}", "1", "0", "0")[2]
        self.assertTrue(name.startswith(b"8 0"))
        newer = old.replace("LIBRARY = '0 ", "LIBRARY = '8 ")
        self.server.redis.execute_command("FUNCTION", "LOAD", "REPLACE", newer)
        stint.Client(self.server.url).queue_task("f", id="d")
        name = self.server.redis.execute_command(
            "FCALL", "stint_fleet_list", 1, "{stint}", "1", "0", "0")[2]
        self.assertTrue(name.startswith(b"8 "))
        major = newer.replace("local PROTOCOL = '1'", "local PROTOCOL = '2'")
        self.server.redis.execute_command("FUNCTION", "LOAD", "REPLACE", major)
        with self.assertRaisesRegex(stint.Error, "protocol 2"):
            stint.Client(self.server.url).queue_task("f", id="e")
        name = self.server.redis.execute_command(  # it is left as it is
            "FCALL", "stint_fleet_list", 1, "{stint}", "2", "0", "0")[2]
        self.assertTrue(name.startswith(b"8 "))
        self.server.redis.execute_command("FUNCTION", "FLUSH")

    def test_without_the_library(self):
        path = os.environ.pop("STINT_LIBRARY")
        self.addCleanup(os.environ.update, STINT_LIBRARY=path)
        if stint.Client(self.server.url)._link.caller.library.read():
            self.skipTest("this package is an installed one")
        self.server.redis.execute_command("FUNCTION", "FLUSH")
        with self.assertRaisesRegex(stint.Error, "STINT_LIBRARY"):
            stint.Client(self.server.url).queue_task("f")
        self.server.stint("stats")  # loads it
        stint.Client(self.server.url).queue_task("f")
        self.server.redis.execute_command("FUNCTION", "FLUSH")
        with self.assertRaisesRegex(stint.Error, "is not Stint's library"):
            stint.Client(self.server.url, library=__file__).queue_task("f")

    def test_clients_of_all_kinds(self):
        for target in (redis.Redis(unix_socket_path=self.server.socket),
                       redis.Redis(unix_socket_path=self.server.socket,
                                   decode_responses=True)):
            c = stint.Client(target, namespace="other.space")
            id = c.queue_task("f", ["ü"], start_time="+1h", durability=1)
            self.assertEqual(c.task_status(id)["args"], ["ü"])
            with self.assertRaises(stint.NotFound):
                self.client.task_status(id)
            target.close()
        os.environ["STINT_URL"] = self.server.url
        self.addCleanup(os.environ.pop, "STINT_URL")
        with stint.Client() as c:
            c.queue_task("f")
        for wrong, kind in ((5, TypeError), ("http://x", stint.Error),
                            ("redis+other://x", stint.Error)):
            with self.assertRaises(kind):
                stint.Client(wrong)

    def test_url(self):
        """All that a URL of stint(1) says; a password may change."""
        server = Server()
        self.addCleanup(server.close)
        server.redis.config_set("requirepass", "one")
        path = os.path.join(server.dir.name, "password")
        with open(path, "wb") as f:
            f.write(b"\xef\xbb\xbfone\r\nnot this\r\n")
        url = "%s?db=2&namespace=other&password_file=%s" % (server.url, path)
        with stint.Client(url) as c:
            c.queue_task("f", id="a")
        admin = redis.Redis(unix_socket_path=server.socket, password="one",
                            db=2)
        self.addCleanup(admin.close)
        self.assertTrue(admin.keys("{other:main}*"))
        plain = server.url + "?db=2&namespace=other"
        with mock.patch.dict(os.environ, STINT_PASSWORD_FILE=path):
            with stint.Client(plain) as c:
                self.assertEqual(c.task_status("a")["status"], "QUEUED")
        with stint.Client(url, namespace="third") as c:
            with self.assertRaises(stint.NotFound):
                c.task_status("a")
        if hasattr(redis, "CredentialProvider"):
            with stint.Client(url) as c:
                with open(path, "w") as f:
                    f.write("two")
                admin.config_set("requirepass", "two")
                self.assertEqual(c.task_status("a")["status"], "QUEUED")
        with open(path, "w", encoding="utf-16") as f:
            f.write("two\n")
        with self.assertRaisesRegex(stint.Error, "is UTF-16: save it as"):
            stint.Client(url)
        os.unlink(path)
        with self.assertRaisesRegex(stint.Error, "password file"):
            stint.Client(url)

    def test_inside_a_run(self):
        with mock.patch.dict(os.environ, {"STINT_WORKER": "w",
                                          "STINT_FUNCTION": "f"}):
            with self.assertRaisesRegex(stint.Error, 'may_queue": true for f'):
                stint.Client()

    def test_without_redis_py(self):
        got = subprocess.run(
            [sys.executable, "-c",
             "import sys; sys.modules['redis'] = None\n"
             "import stint; stint.Client('redis://localhost')"],
            capture_output=True, text=True)
        self.assertIn("needs redis-py", got.stderr)

    def test_threads_share_a_client(self):
        def many():
            for _ in range(50):
                self.client.queue_task("f")

        threads = [threading.Thread(target=many) for _ in range(4)]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        self.assertEqual(self.server.redis.hlen("{stint:main}:task"), 200)


class LosesReplies:
    """A Redis client that loses every so many-th reply of one function."""

    def __init__(self, redis, verb, every=2, own=True):
        self.redis, self.verb, self.every = redis, "stint_" + verb, every
        self.n, self.heads = 0, []

    def execute_command(self, *args):
        reply = self.redis.execute_command(*args)
        if args[1] == self.verb:
            self.n += 1
            self.heads.append(args[6])
            if self.n % self.every == 1:
                raise redis.ConnectionError("lost")
        return reply


class Interrupted(WithServer):
    def test_the_next_call_does_not_get_the_reply_of_an_interrupted_one(self):
        self.client.stats()
        own = self.client._link.redis
        # Its reply comes late, so the pool does not see it.
        with mock.patch.object(own, "parse_response",
                               side_effect=KeyboardInterrupt):
            with self.assertRaises(KeyboardInterrupt):
                own.execute_command("BLPOP", "late", 0)
        self.assertEqual(own.execute_command("ECHO", "mine"), b"mine")


class Faults(WithServer):
    def client_on(self, target):
        c = stint.Client(target)
        c._link.is_own = True  # does not repeat by itself
        return c

    def test_a_lost_reply_of_queue_task(self):
        target = LosesReplies(self.server.redis, "queue_task")
        c = self.client_on(target)
        self.assertEqual(c.queue_task("f", id="a"), "a")
        self.assertEqual(target.heads, ["0i", "1i"])
        with self.assertRaises(stint.Refused):
            self.client.queue_task("f", id="a")
        c.queue_tasks({"function": "f", "id": "b%d" % i} for i in range(600))
        self.assertEqual(self.server.redis.hlen("{stint:main}:task"), 601)

    def test_another_task_with_that_id_is_no_success(self):
        self.client.queue_task("f", ["other"], id="a")
        c = self.client_on(LosesReplies(self.server.redis, "queue_task"))
        with self.assertRaises(stint.Refused):
            c.queue_task("f", ["mine"], id="a")

    def test_a_refused_try_is_none(self):
        """While Redis loads its data it has not looked at the task: that it
        finds an equal one later does not mean that this is ours."""
        class Loads:
            is_loading = True

            def execute_command(self, *args):
                if args[1] == "stint_queue_task" and Loads.is_loading:
                    Loads.is_loading = False
                    raise redis.BusyLoadingError("loading")
                return target.execute_command(*args)

        target = self.server.redis
        self.client.queue_task("f", id="a")
        with self.assertRaises(stint.Refused):
            self.client_on(Loads()).queue_task("f", id="a")

    def test_a_client_that_repeats_by_itself(self):
        """Its second try of the same call must not be refused, where the id is
        ours."""
        class Repeats:
            def execute_command(_, *args):
                if args[1] == "stint_queue_task":
                    self.server.redis.execute_command(*args)
                return self.server.redis.execute_command(*args)

        c = stint.Client(Repeats())
        self.assertEqual(len(c.queue_task("f")), 26)

    def test_a_repeated_signal_counts_once(self):
        class Repeats:
            def execute_command(_, *args):
                self.server.redis.execute_command(*args)
                return self.server.redis.execute_command(*args)

        self.client.queue_task("f", id="a")
        self.assertEqual(stint.Client(Repeats()).signal_task("a"), "AGAIN")
        self.assertEqual(self.client.signal_task("a", [1], key="k"), "KEPT")
        self.assertEqual(self.client.signal_task("a", [2], key="k"), "AGAIN")
        self.assertEqual([self.server.redis.hstrlen("{stint:main}:step:a", n)
                          for n in "123"],
                         [len('{"signal":true}'), len('{"signal":[1]}'), 0])
        with self.assertRaisesRegex(stint.Error, "larger than 65536"):
            self.client.signal_task("a", "x" * 65535)

    def test_lost_replies_of_changes(self):
        for verb, args in (("stop_task", ()), ("requeue_task", ()),
                           ("disable_task", ()), ("enable_task", ()),
                           ("delete_task", ())):
            self.server.redis.flushall()
            with stint.Client(self.server.url) as c:
                c.queue_task("f", id="a")
                if verb == "requeue_task":
                    c.stop_task("a")
            c = self.client_on(LosesReplies(self.server.redis, verb))
            getattr(c, verb)("a", *args)

    def test_a_lost_reply_of_an_action_whose_task_then_ends(self):
        own, key = self.server.redis, "{stint:main}:state"

        class Ends(LosesReplies):
            """The id of a task says how it ends."""

            def execute_command(self, *args):
                try:
                    return super().execute_command(*args)
                except redis.ConnectionError:
                    rest = own.hget(key, self.id).partition(b" ")[2]
                    status = self.id.partition("-")[0].encode()
                    own.hset(key, self.id, status + b" " + rest)
                    raise

        for verb in "enable_task", "resume_task", "run_now":
            for status in "COMPLETED", "EXPIRED":
                target = Ends(own, verb)
                id = target.id = f"{status}-{verb}"
                with self.subTest(id):
                    self.client.queue_task("f", id=id, repeats=2,
                                           disabled=verb == "enable_task")
                    if verb == "resume_task":
                        self.client.stop_task(id)
                    getattr(self.client_on(target), verb)(id)
                    with self.assertRaisesRegex(stint.StateError, status):
                        getattr(self.client, verb)(id)

    def test_a_lost_request_of_an_action_whose_task_had_ended(self):
        own, key = self.server.redis, "{stint:main}:state"

        class LosesRequest(LosesReplies):
            def execute_command(self, *args):
                if args[:2] == ("FCALL", "stint_" + verb) and verb not in lost:
                    lost.add(verb)
                    raise redis.ConnectionError("lost")
                return own.execute_command(*args)

        self.client.queue_task("f", id="a", repeats=2)
        self.client.stop_task("a")
        rest = own.hget(key, "a").partition(b" ")[2]
        own.hset(key, "a", b"COMPLETED " + rest)
        lost = set()
        for verb in "enable_task", "resume_task", "run_now":
            with self.assertRaisesRegex(stint.StateError, "COMPLETED"):
                getattr(self.client_on(LosesRequest(own, verb)), verb)("a")
            self.assertIn(verb, lost)

    def test_a_lost_reply_of_a_command_for_a_worker_that_goes(self):
        own = self.server.redis
        own.hset("{stint}:workers", mapping={"a": "{}", "b": "{}"})
        own.zadd("{stint}:leases", {"a": 9 * 10**12, "b": 9 * 10**12 + 1})
        self.assertEqual(len(self.client.command("resume", all=True)), 2)

        class Goes(LosesReplies):
            def execute_command(self, *args):
                if self.n == 1:
                    own.zadd("{stint}:leases", {"a": 1})
                return super().execute_command(*args)

        target = Goes(own, "fleet_command")
        with self.assertRaisesRegex(stint.Unreachable, "may have got"):
            self.client_on(target).command("disable", limit=1)
        self.assertEqual(target.n, 2)  # The other worker is not told.

    def test_redis_comes_back(self):
        server = Server("--appendonly", "yes", "--appendfsync",
                        "always")
        self.addCleanup(server.close)
        with stint.Client(server.url) as c:
            c.queue_task("f", id="a")
            server.stop()
            started = threading.Timer(0.5, server.start)
            started.start()
            self.assertEqual(c.queue_task("f", id="b"), "b")
            started.join()
            self.assertEqual(c.task_status("b")["status"], "QUEUED")

    def assert_gives_up_in_time(self, url):
        """Its timeout is a fraction of the bound, which is below the default.
        A machine that stalls does not do so in each of five tries."""
        for _ in range(5):
            began = time.monotonic()
            with stint.Client(url, timeout=1) as c:
                self.assertRaises(stint.Unreachable, c.queue_task, "f")
            if time.monotonic() - began < 5:
                return
        self.fail("the call outlasts its timeout")

    def test_redis_stays_away(self):
        self.assert_gives_up_in_time("unix:///nowhere/at/all")

    def test_who_is_away_is_named(self):
        """With the cause, and never with a password."""
        port = reserve_port()  # nobody listens there
        for url, words in (
                ("redis://:secret@127.0.0.1:%d" % port,
                 ("redis://:***@127.0.0.1:%d/0" % port, "refused")),
                ("unix://:secret@/nowhere",
                 ("unix://:***@/nowhere", "No such file")),
                ("redis+sentinel://127.0.0.1:%d/orders" % port,
                 ("redis+sentinel://127.0.0.1:%d/orders" % port, "orders")),
                ("redis+cluster://:secret@127.0.0.1:%d" % port,
                 ("redis+cluster://:***@127.0.0.1:%d" % port, "onnect"))):
            def check(timeout, url=url, words=words):
                with stint.Client(url, timeout=timeout) as c:
                    with self.assertRaises(stint.Unreachable) as caught:
                        c.queue_task("f")
                for word in words:
                    self.assertIn(word, str(caught.exception))
                self.assertNotIn("secret", str(caught.exception))
                self.assertEqual(caught.exception.code, "UNREACHABLE")

            with self.subTest(url):
                briefly(0.3, check)

    def test_protected_mode(self):
        """Redis says why before it is asked, and closes."""
        text = "DENIED Redis is running in protected mode because"
        with socket.create_server(("127.0.0.1", 0)) as server:
            def serve():
                for _ in range(20):
                    s, _ = server.accept()
                    s.sendall(b"-%s\r\n" % text.encode())
                    s.close()

            threading.Thread(target=serve, daemon=True).start()
            for _ in range(20):
                with stint.Client("redis://127.0.0.1:%d/1"
                                  % server.getsockname()[1], timeout=30) as c:
                    with self.assertRaisesRegex(stint.Error, text) as caught:
                        c.queue_task("f")
                self.assertEqual(caught.exception.code, "NOAUTH")

    def test_the_timeout_is_that_of_the_whole_call(self):
        """Of a server that takes all and says nothing."""
        with socket.create_server(("127.0.0.1", 0)) as server:
            self.assert_gives_up_in_time("redis://%s:%d" % server.getsockname())

    def test_replicas_that_come_back(self):
        set_ = self.server.redis.config_set
        set_("min-replicas-to-write", 1)
        self.addCleanup(set_, "min-replicas-to-write", 0)

        def check(timeout):
            with stint.Client(self.server.url, timeout=timeout) as c:
                with self.assertRaisesRegex(stint.Unreachable, "NOREPLICAS"):
                    c.queue_task("f", id="a")

        briefly(1, check)
        later = threading.Timer(0.3, set_, ("min-replicas-to-write", 0))
        later.start()
        self.client.queue_task("f", id="a")
        later.join()

    def test_errors_of_redis(self):
        self.server.redis.set("{stint:main}:task", "not a hash")
        with self.assertRaises(stint.Error) as caught:
            self.client.queue_task("f")
        self.assertIn("WRONGTYPE", str(caught.exception))


class Changing(WithServer):
    def test_each_verb(self):
        c = self.client
        c.queue_task("f", id="a")
        c.disable_task("a")
        self.assertEqual(self.assert_alike("a")["reason"], "disabled")
        c.enable_task("a")
        self.assertEqual(c.stop_task("a"), "STOPPED")
        self.assertEqual(self.assert_alike("a")["status"], "STOPPED")
        with self.assertRaises(stint.StateError):
            c.stop_task("a")
        self.assertIs(c.requeue_task("a", reset=True), False)
        self.assertEqual(self.assert_alike("a")["status"], "QUEUED")
        c.queue_task("f", id="late", repeats=0, start_time="-2m",
                     stop_time="+50ms", on_failure="next")
        c.stop_task("late")
        time.sleep(0.1)
        self.assertIs(c.requeue_task("late"), True)  # it runs once
        self.assertEqual(self.assert_alike("late")["on_failure"], "next")
        self.assertEqual(c.wait([], timeout=0), {})
        with self.assertRaises(stint.WaitTimeout) as caught:
            c.wait("a", timeout=0.05)
        self.assertEqual(caught.exception.left, ["a"])
        c.delete_task("a", group="main")
        for fails in (lambda: c.task_status("a"), lambda: c.stop_task("a"),
                      lambda: c.wait(["a"]), lambda: c.delete_task("a"),
                      lambda: c.task_status("a", group="no such: one"),
                      lambda: c.task_status("a", group="nowhere")):
            with self.assertRaises(stint.NotFound):
                fails()


    def test_one_is_deleted_while_somebody_waits(self):
        c = self.client
        c.queue_tasks([{"function": "f", "id": "a"},
                       {"function": "f", "id": "b"}])
        c.stop_task("b")
        later = threading.Timer(0.3, self.server.stint, ("delete-task", "a"))
        real = c._wait

        def found(*args):  # wait has seen both
            later.start()
            real(*args)

        with mock.patch.object(c, "_wait", found):
            self.assertEqual(c.wait(["a", "b"], timeout=120),
                             {"a": "GONE", "b": "STOPPED"})
        later.join()


CONFIG = {
    "groups": ["main", "far"], "concurrency": 4,
    "tasks": {
        "say": {"exec": ["echo", "{args.0}"]},
        "fail": {"exec": ["sh", "-c", "echo broken >&2; exit 3"]},
        "sum": {"exec": ["sh", "-c", 'echo "[42]" >&"$STINT_RESULT_FD"']},
        "nap": {"exec": ["sleep", "60"]},
    },
}


CHILD = """
import json, os, socket, struct, time
s = socket.socket(fileno=int(os.environ["STINT_CHILD_FD"]))
f = s.makefile("rwb")
def send(**frame):
    data = json.dumps(frame).encode()
    f.write(struct.pack(">I", len(data)) + data)
    f.flush()
send(type="hello", protocol=1)
frame = json.loads(f.read(struct.unpack(">I", f.read(4))[0]))
send(type="progress", run=frame["run"], percent=12.5, text="begun")
time.sleep(60)
"""


class Running(WithServer):
    """With a worker: statuses of tasks that have run."""

    def worker(self):
        path = os.path.join(self.server.dir.name, "worker.json")
        with open(path, "w") as f:
            json.dump(CONFIG, f)
        p = subprocess.Popen([PROGRAM, "worker", "--config", path, "--name",
                              "w1", "--url", self.server.url],
                             stderr=subprocess.DEVNULL)
        self.addCleanup(p.wait)
        self.addCleanup(p.kill)

    def test_queue_and_wait(self):
        c = self.client
        with self.assertRaises(stint.WaitTimeout):
            c.queue_and_wait("sum", wait=0.05)
        self.worker()
        for function, options, result in (
                ("sum", {}, [42]), ("sum", {}, [42]), ("fail", {}, None),
                ("sum", {"priority": 1}, [42])):
            t = c.queue_and_wait(function, wait=60, **options)
            self.assertEqual(t["result"], result)
            self.assertEqual(t, c.task_status(t["id"], output=True))

    def test_waiting_does_not_poll(self):
        id = self.client.queue_task("sum")
        self.server.redis.config_resetstat()
        with self.assertRaises(stint.WaitTimeout):
            self.client.wait(id, 0.5)
        calls = self.server.redis.info("commandstats")["cmdstat_fcall"]["calls"]
        self.assertLessEqual(calls, 4)  # groups, look, watch, look

    def test_what_came_of_them(self):
        self.worker()
        c = self.client
        ids = c.queue_tasks([
            {"function": "say", "id": "said", "args": ["hello ü"]},
            {"function": "fail", "id": "failed", "retry_failed": 1,
             "retry_delay": 0},
            {"function": "sum", "id": "summed", "repeats": 2, "period": 0},
            {"function": "nap", "id": "late", "timeout": 0.3},
            {"function": "say", "id": "child", "args": [1],
             "depends_on": ["summed"], "group_name": "far"},
            {"function": "say", "id": "orphan", "depends_on": ["failed"]},
            {"function": "say", "id": "cast", "args": ["x"],
             "broadcast": True},
            {"function": "nap", "id": "stopped"}])
        time.sleep(0.5)
        self.assertIn(c.stop_task("stopped"), ("STOPPING", "STOPPED"))
        ended = c.wait(ids, 120)
        self.assertEqual(ended, {
            "said": "COMPLETED", "failed": "FAILED", "summed": "COMPLETED",
            "late": "TIMEOUT", "child": "COMPLETED", "orphan": "FAILED",
            "cast": "COMPLETED", "stopped": "STOPPED"})
        for id in ids:
            with self.subTest(id):
                self.assert_alike(id)
        self.assertEqual(self.status("said")["output"], "hello ü\n")
        self.assertEqual(self.status("summed")["result"], [42])
        self.assertEqual(len(self.status("failed")["runs"]), 2)
        self.assertEqual(self.status("failed")["runs"][0]["evidence"]
                         ["exit_status"], 3)
        self.assertEqual(self.status("orphan")["reason"],
                         "it depends on main/failed, which ended FAILED")
        self.assertEqual([t["id"] for t in c.list(status="TIMEOUT")], ["late"])

    def test_what_runs(self):
        self.worker()
        c = self.client
        c.queue_task("nap", id="n")
        c.queue_task("nap", id="m", broadcast=True)
        until(lambda: all(c.task_status(id)["status"] == "RUNNING"
                          for id in "nm")
              and len(self.status("m")["runs"]) == 1
              and self.status("m")["runs"][0]["start_time"])
        self.assertEqual(self.assert_alike("n")["runs"][0]["status"],
                         "RUNNING")
        self.assertEqual(self.assert_alike("m")["reason"],
                         "broadcast: 0 of 1 workers have ended")

    def test_progress(self):
        """Said by a child: a script of a few lines, as PROTOCOL.md has it."""
        script = os.path.join(self.server.dir.name, "child.py")
        with open(script, "w") as f:
            f.write(CHILD)
        path = os.path.join(self.server.dir.name, "worker.json")
        with open(path, "w") as f:
            json.dump({"tasks": {"f": {"child": [sys.executable, script],
                                       "processes": 1}}}, f)
        p = subprocess.Popen([PROGRAM, "worker", "--config", path, "--url",
                              self.server.url], stderr=subprocess.DEVNULL)
        self.addCleanup(p.wait)
        self.addCleanup(p.kill)
        self.client.queue_task("f", id="f")
        until(lambda: "progress" in self.client.task_status("f"))
        self.assertEqual(self.assert_alike("f")["progress"],
                         {"percent": 12.5, "text": "begun"})


class Durability(WithServer):
    def assert_refused(self, durability, text):
        with self.assertRaises(stint.Refused) as caught:
            self.client.queue_task("f", durability=durability)
        self.assertEqual(list(caught.exception.errors), ["durability"])
        self.assertIn(text, caught.exception.errors["durability"])

    def test_levels(self):
        set_ = self.server.redis.config_set
        self.assert_refused(2, "appendonly no")
        set_("appendonly", "yes")
        self.assert_refused(2, "appendfsync is everysec")
        set_("appendfsync", "always")
        self.client.queue_task("f", durability=2)
        self.assert_refused(3, "min-replicas-to-write is 0")

        def check(timeout):
            id = "r%d" % timeout
            with stint.Client(self.server.url, timeout=timeout) as c:
                with self.assertRaises(stint.Unreachable) as caught:
                    c.queue_task("f", id=id, durability="replicas=1")
            self.assertEqual(str(caught.exception), "queued, but only 0 of 1 "
                             "replicas have confirmed it")
            self.assertEqual(self.client.task_status(id)["status"], "QUEUED")

        briefly(0.5, check)

    def test_with_a_replica(self):
        port = reserve_port()
        main = Server("--port", port, "--repl-diskless-sync-delay", "0")
        self.addCleanup(main.close)
        replica = Server("--replicaof", "127.0.0.1", str(port))
        self.addCleanup(replica.close)
        with stint.Client(main.url) as c:
            until(lambda: main.redis.info("replication")["connected_slaves"])
            c.queue_task("f", id="r", durability="replicas=1")
        self.assertTrue(replica.redis.hexists("{stint:main}:task", "r"))


if __name__ == "__main__":
    unittest.main()
