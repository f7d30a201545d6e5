# SPDX-License-Identifier: MIT
"""Schedules are listed and synchronized."""
import asyncio
import json
import os
import subprocess
import unittest
from datetime import UTC, datetime
from unittest import mock

import stint
from stint import task
from stint._control import declaring
from test_calling import worker_start
from test_client import PROGRAM, Server

LEAP = "0 3 29 2 *"


@task(cronline=LEAP, timezone="Europe/Rome")
def leap():
    pass


@task(period=3600, id="hourly", start_time="2020-01-01T00:00:00Z")
def when():
    raise ValueError(stint.current_run().scheduled_time.isoformat())


def changes(result):
    return " ".join("%(id)s:%(change)s" % c for c in result["changes"])


class Schedules(unittest.TestCase):
    def setUp(self):
        self.server = Server()
        self.addCleanup(self.server.close)
        self.client = stint.Client(self.server.url)
        self.addCleanup(self.client.close)

    def sync(self, places, **options):
        return self.client.sync_schedules("shop", [
            {"id": id, "function": "f", "cronline": LEAP, "group_name": group}
            for id, group in places.items()], **options)

    def places(self):
        return {s["id"]: s["group_name"] for s in self.client.schedules()
                if not s["disabled"]}

    def test_declarations_are_in_the_audit_log(self):
        self.client.schedule("d", "f", ["secret"], cronline=LEAP)
        for _ in range(2):
            self.client.schedule("d", "f", ["private"], cronline="0 4 29 2 *")
        self.sync({"a": "main", "b": "main"})
        self.sync({"a": "far"}, dry_run=True)
        self.sync({"a": "other"})
        log = subprocess.run(
            [PROGRAM, "audit", "--json", "--url", self.server.url],
            check=True, capture_output=True, text=True).stdout
        entries = [json.loads(line) for line in reversed(log.splitlines())]
        self.assertEqual([e["details"]["action"] for e in entries], [
            "declare", "declare", "sync", "sync", "sync-move", "sync-remove"])
        self.assertEqual(entries[1]["changes"]["cronline"],
                         {"old": LEAP, "new": "0 4 29 2 *"})
        self.assertEqual(entries[1]["changes"]["args"]["old"], "(hidden)")
        self.assertEqual(entries[4]["changes"]["group_name"],
                         {"old": "main", "new": "other"})
        self.assertEqual(entries[5]["changes"]["cronline"],
                         {"old": LEAP, "new": None})
        self.assertNotRegex(log, "secret|private")

    def test_an_id_in_another_group_is_refused(self):
        self.client.schedule("a", "f", cronline=LEAP)
        with self.assertRaisesRegex(stint.Refused, "in the group main"):
            self.client.schedule("a", "f", cronline=LEAP, group="other")
        self.client.stop_task("a")
        with self.assertRaisesRegex(stint.StateError, "in the group main"):
            self.sync({"a": "far", "b": "far"})
        self.assertEqual(self.places(), {"a": "main", "b": "far"})
        self.client.sync_schedules("blog", [  # another owner may use the id
            {"id": "b", "function": "f", "cronline": LEAP}])
        self.client.delete_task("a")
        self.client.queue_task("f", id="a")  # and so may a plain task
        self.assertEqual(self.client.schedule("a", "f", period=5, group="far"),
                         "created")

    def test_a_declared_period_repeats(self):
        def declared(**options):
            self.client.schedule("a", "f", **options)
            status = self.client.task_status("a")
            return status["repeats"], status["on_failure"]

        self.assertEqual(declared(period=60), (0, "next"))
        self.assertEqual(declared(repeats=0), (0, "next"))
        self.assertEqual(declared(period=5, on_failure="next"), (0, "next"))
        self.assertEqual(declared(period=5, on_failure="end"), (0, "end"))
        self.assertEqual(declared(period=5, retry_failed=0), (0, "next"))
        self.assertEqual(declared(period=5, retry_failed=2, retry_delay=1),
                         (0, "next"))
        self.assertEqual(declared(period=5, retry_failed=2, repeats=1),
                         (1, "end"))
        self.assertEqual(declared(), (1, "end"))
        with self.assertRaisesRegex(stint.Refused, "name repeats"):
            declared(period=5, retry_failed=2)
        with self.assertRaisesRegex(stint.Refused, "does not repeat"):
            self.client.queue_task("f", period=5, on_failure="next")
        plain = self.client.queue_task("f", period=5)
        self.assertEqual(self.client.task_status(plain)["repeats"], 1)

    def test_a_stopped_schedule_stays_so(self):
        self.client.schedule("a", "f", cronline=LEAP)
        self.client.stop_task("a")
        with self.assertLogs("stint", "WARNING"):
            self.assertEqual(self.client.schedule("a", "f", [1], period=5),
                             "changed")
        status = self.client.task_status("a")
        self.assertEqual((status["status"], status["args"]), ("STOPPED", [1]))

    def test_only_a_worker_removes_what_a_live_worker_declares(self):
        with mock.patch.object(declaring, "own_worker", "w"):
            self.sync({"backup": "main", "report": "main"})
        with mock.patch.dict(os.environ, STINT_WORKER="w"):  # a task's program
            self.assertEqual(
                changes(self.sync({"new": "main", "report": "main"})),
                "backup:kept new:created report:unchanged")
        self.assertEqual(changes(self.sync({"report": "main"})),
                         "backup:kept report:unchanged new:removed")

    def test_an_unchanged_schedule_takes_at_most_one_call(self):
        subprocess.run([PROGRAM, "group", "wide", "--parts", "3", "--url",
                        self.server.url], check=True, capture_output=True)
        places = {f"s{i:03}": "main" if i < 200 else "wide" for i in range(230)}
        self.sync(places)
        self.assertEqual(self.places(), places)
        self.client.schedule("a", "f", cronline=LEAP)
        caller = self.client._link.caller
        with mock.patch.object(caller, "once", wraps=caller.once) as once:
            self.client.schedule("a", "f", cronline=LEAP)
            self.assertEqual(once.call_count, 1)
            self.assertEqual([(c["id"], c["change"])
                              for c in self.sync(places)["changes"]],
                             [(id, "unchanged") for id in places])
            self.assertLess(once.call_count, 60)

    def test_an_old_worker_undoes_nothing_but_a_rollback_does(self):
        old, new = {"a": "main", "b": "main"}, {"a": "other"}
        self.assertEqual(changes(self.sync(old)), "a:created b:created")
        self.assertEqual(changes(self.sync(new, dry_run=True)),
                         "a:moved b:removed")
        self.assertEqual(self.places(), old)
        self.assertEqual(changes(self.sync(new)), "a:moved b:removed")
        with self.assertLogs("stint", "WARNING"):
            self.assertEqual(self.sync(old),
                             {"superseded": True, "changes": []})
        self.assertEqual(self.places(), new)
        self.sync(old, rollback=True)
        self.assertEqual(self.places(), old)
        self.sync(new, release="v3")
        self.assertEqual(self.places(), new)
        self.client.forget_owner("shop")
        self.sync(old)
        self.assertEqual(self.places(), old)

    def test_a_synchronization_is_cut_off_at_every_call(self):
        old, new = {"a": "main", "b": "main"}, {"a": "other", "c": "main"}
        caller, calls = self.client._link.caller, 0
        real = caller.once

        def once(*args):
            nonlocal left
            left -= 1
            if left < 0:
                raise KeyboardInterrupt
            return real(*args)

        while True:
            self.sync(old, rollback=True)
            self.assertEqual(self.places(), old)
            caller.once, left, calls = once, calls, calls + 1
            try:
                self.sync(new, rollback=True)
                break
            except KeyboardInterrupt:
                caller.once = real
            copies = [s for s in self.client.schedules() if s["id"] == "a"]
            self.assertTrue(copies)
            self.assertLess(sum(not s["disabled"] for s in copies), 2)
            if calls % 2:  # otherwise the next round takes it back
                self.sync(new, rollback=True)
                self.assertEqual(self.places(), new)
        self.assertGreater(calls, 10)

    def test_workers_of_different_modules_start_at_once(self):
        other = stint.Client(self.server.url)
        self.addCleanup(other.close)
        caller = self.client._link.caller
        real = caller.once

        def start(client, owner, module):
            with mock.patch.object(declaring, "own_worker", module):
                return declaring.synchronize(client._link, owner, [
                    {"id": module, "function": "f", "cronline": LEAP}],
                    None, "from=" + module)

        def once(*args):
            if next(calls) == at:
                start(other, f"shop{at}", f"b{at}")
            return real(*args)

        caller.once = once
        for at in range(1, 5):
            calls = iter(range(1000))
            self.assertFalse(
                start(self.client, f"shop{at}", f"a{at}")["superseded"])
            self.assertEqual(len(other.schedules()), 2 * at)

    def test_an_old_worker_leaves_a_shared_schedule_to_the_newer_set(self):
        def start(module, period):
            with mock.patch.object(declaring, "own_worker", module):
                return changes(declaring.synchronize(
                    self.client._link, "shop",
                    [{"id": id, "function": "f", "period": period, "repeats": 0}
                     for id in ("common", module)], None, "from=app;" + module))

        start("x", 100)
        start("x", 200)
        start("y", 200)
        self.assertEqual(sorted(start("x", 100).split()),
                         ["common:kept", "x:changed", "y:kept"])

    def test_what_is_refused_changes_nothing(self):
        self.sync({"a": "main"})
        good = {"id": "b", "function": "f", "period": 5}
        for wrong in ([], [good, good], [good, {"id": "c", "function": "f"}],
                      [{**good, "id": None}], [{**good, "unique": True}]):
            self.assertRaises(stint.Refused, self.client.sync_schedules,
                              "shop", wrong)
        self.assertRaises(stint.StateError, self.client.sync_schedules, "blog",
                          [{**good, "id": "a"}])
        self.assertEqual(self.places(), {"a": "main"})
        with self.assertRaisesRegex(stint.Error, r"pass allow_empty \(.*\)$"):
            self.sync({})
        self.assertEqual(changes(self.sync({}, allow_empty=True)), "a:removed")

    def test_a_call_of_a_scheduled_function_is_one_run(self):
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))
        for job in (leap.delay(), when.delay(), asyncio.run(leap.adelay()),
                    leap.options(group="far", id="extra").delay()):
            status = job.status()
            self.assertEqual((status["cronline"], status["repeats"]), (None, 1))
        self.assertEqual(job.id, "extra")
        self.assertEqual(self.places(), {})
        job = leap.options(cronline="@yearly").delay()
        self.assertEqual(job.status()["timezone"], "Europe/Rome")

    def test_functions_declare_schedules(self):
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))
        self.assertEqual(changes(stint.sync_schedules("shop")),
                         "hourly:created leap:created")
        worker_start(self.addCleanup, self.server, "test_schedules", ["when"])
        while not self.client.task_status("hourly")["times_failed"]:
            self.assertRaises(stint.WaitTimeout, self.client.wait, ["hourly"],
                              timeout=0.05)
        listed = self.client.schedules()
        self.assertEqual([s["trouble"] for s in listed], ["failing", None])
        self.assertIn(datetime(2020, 1, 1, tzinfo=UTC).isoformat(),
                      listed[0]["error"])
        printed = subprocess.check_output(
            [PROGRAM, "schedules", "--json", "--url", self.server.url])
        self.assertEqual(
            [{**s, "reason": ""} for s in listed],
            [{**json.loads(s), "reason": ""} for s in printed.splitlines()])
        self.client.stop_task("leap")
        with self.assertLogs("stint", "WARNING"):
            self.assertEqual(changes(stint.sync_schedules("shop")),
                             "hourly:unchanged leap:stopped")
