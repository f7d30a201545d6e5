# SPDX-License-Identifier: MIT
"""The life of `stint worker --celery`: its start and end, its death, the switch
from Celery, beat_schedule, and other libraries in its processes."""
import contextlib
import os
import signal
import subprocess
import types
from pathlib import Path

import celery
import redis
from celery import exceptions
from celery.utils.collections import LimitedSet
from celery.worker.state import Persistent
from celery_tools import FOLDER, STINT, URL, WAIT_S, Case, client, flush, shop

import stint.celery

BEAT = """{"timezone": "Europe/Rome", "beat_schedule": {
    "each night": {"task": "marks", "args": ["night"],
                   "schedule": crontab(30, 3, "mon-fri")},
    %s}}"""
OFTEN = """"often": {"task": "marks", "args": ["often"], "schedule": 0.2},
    "theirs": {"task": "x", "schedule": 3600, "options": {"queue": "other"}}"""


def schedules():
    return {task["id"]: task for task in client.search(scheduled=True)
            if task["status"] in ("QUEUED", "RUNNING")}


class Workers(Case):
    def setUp(self):
        flush()

    def test_the_time_limits_of_the_application(self):
        for name, error in (
                ("task_soft_time_limit", exceptions.SoftTimeLimitExceeded),
                ("task_time_limit", exceptions.TimeLimitExceeded)):
            worker = self.start(settings=repr({name: 1}))
            self.assertRaises(error, self.get, shop.holds.delay("never"))
            worker.end()

    def test_a_killed_worker(self):
        first = self.start("--concurrency", "2", "--heartbeat", "1")
        early, late = shop.holds.delay("go"), shop.holds_late.delay("go")
        self.until(lambda: self.runs(early) and self.runs(late))
        waiting, stopped = shop.add.delay(1), shop.add.delay(2)
        first.process.kill()
        client.stop_task(stopped.id)  # no worker is up to tell Celery
        self.start("--concurrency", "2", "--group", "celery,celery")
        self.assertRaises(exceptions.WorkerLostError, self.get, early)
        self.assertIn("WorkerLostError", self.ends(early.id, "FAILED")["error"])
        self.assert_revoked(stopped)
        shop.note("go")
        self.assertEqual([self.runs(early), self.get(late), self.get(waiting)],
                         [1, 2, 1])
        client.requeue_task(early.id)
        self.assertEqual(self.ends(early.id)["result"], "2")

    def test_a_run_of_a_worker_that_was_cut_off_stores_its_result(self):
        first = self.start("--concurrency", "2", "--heartbeat", "1")
        early, late = shop.holds.delay("go"), shop.holds_late.delay("go")
        self.until(lambda: self.runs(early) and self.runs(late))
        first.process.send_signal(signal.SIGSTOP)
        self.addCleanup(first.process.send_signal, signal.SIGCONT)
        self.start("--concurrency", "2")
        self.ends(early.id, "FAILED")
        self.until(lambda: self.runs(late) == 2)
        first.process.send_signal(signal.SIGCONT)
        self.until(lambda: "event=stale id=" + late.id in first.log())
        shop.note("go")
        self.until(lambda: shop.app.AsyncResult(early.id).successful())
        self.assertEqual([self.runs(early), self.get(late)], [1, 2])

    def test_the_switch_and_the_signals(self):
        old = celery.Celery(broker=URL, set_as_current=False)
        before = [old.send_task("marks", ["moved", n], priority=9 - n).id
                  for n in range(10)]
        shop.notes.lpush("celery", "no message")
        stored, in_file = (old.send_task("marks", ["revoked"]).id
                           for _ in range(2))
        shop.app.backend.mark_as_revoked(stored)
        state = types.SimpleNamespace(revoked=LimitedSet())
        state.revoked.add(in_file)
        Persistent(state, str(FOLDER / "state")).save()
        worker = self.start(OWN_QUEUE="own", settings=repr({
            "stint_rerun_lost_tasks": True, "worker_concurrency": 1,
            "worker_state_db": str(FOLDER / "state")}))
        self.until(lambda: len(shop.noted("moved")) == 10)
        for id in before:
            self.ends(id)
        for id in stored, in_file:
            self.assert_revoked(shop.app.AsyncResult(id))
        self.assertEqual(shop.noted("revoked"), [])
        self.assertRegex(worker.log(), r"no effect on Stint:\n.*--group celery,"
                                       r"mail:eu,everyone,feeds,own\.\n[^-]")
        self.assertEqual(shop.notes.lrange("stint-celery:refused:celery", 0, 9),
                         [b"no message"])
        self.assertEqual(shop.notes.keys("stint-celery:moving:*"), [])
        after = shop.app.AsyncResult(old.send_task("crashes").id)
        self.assertRaises(exceptions.WorkerLostError, self.get, after)
        self.assertEqual(self.runs(after), 5)
        self.assertEqual(self.get(shop.process.delay()),
                         [0, "ForkPoolWorker-1"])

        last = shop.holds.delay("ending")
        self.until(lambda: self.runs(last))
        worker.process.terminate()
        self.until(lambda: "worker_shutting_down" in dict(
            shop.noted("signals")))
        shop.note("ending")
        self.assertEqual(worker.process.wait(WAIT_S), 0)
        self.assertEqual(self.get(last), 1)
        names = list(dict(shop.noted("signals")))
        self.assertEqual(names[:3], ["celeryd_init", "worker_init",
                                     "celeryd_after_setup"])
        self.assertEqual(sorted(names[3:]), [
            "heartbeat_sent", "worker_before_create_process",
            "worker_process_init", "worker_process_shutdown", "worker_ready",
            "worker_shutdown", "worker_shutting_down"])
        self.assertEqual([name for name, _ in shop.noted("signals")].count(
            "worker_shutting_down"), 1)

    def test_a_killed_listener_and_sigterm_for_all_processes(self):
        shop.notes.lpush("stint-celery:refused:celery", "no message")
        worker = self.start("--concurrency", "1")
        self.get(shop.add.delay(1))
        self.until(lambda: "could not take: 1" in worker.log())
        listener = dict(shop.noted("signals"))["worker_ready"]
        os.kill(listener, signal.SIGKILL)
        self.until(lambda: "has ended by signal 9" in worker.log())
        old = celery.Celery(broker=URL, set_as_current=False)
        self.get(shop.app.AsyncResult(old.send_task("add", [1]).id))
        for pid in (worker.process.pid,
                    *{pid for _, pid in shop.noted("signals")} - {listener}):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
        self.assertEqual(worker.process.wait(WAIT_S), 0)
        self.assertLessEqual({"worker_shutting_down", "worker_shutdown"},
                             set(dict(shop.noted("signals"))))

    def test_beat_schedule(self):
        first = self.start("--concurrency", "1", settings=BEAT % OFTEN)
        self.until(lambda: len(shop.noted("often")) >= 2)
        flush()  # the worker declares them again
        _, (night, task), (often, _) = sorted(self.until(
            lambda: len(found := schedules()) == 3 and found).items())
        self.assertEqual((task["cronline"], task["timezone"]),
                         ("30 3 * * 1,2,3,4,5", "Europe/Rome"))
        celery.Celery(broker=URL, set_as_current=False).send_task(
            "marks", ["by beat"], headers={"celery_beat_task": True})
        self.until(lambda: "has sent marks, which this worker" in first.log())
        client.run_now(night)
        self.until(lambda: shop.noted("night"))
        first.end()
        second = self.start("--concurrency", "1", "--heartbeat", "1",
                            settings=BEAT % "")
        self.until(lambda: list(schedules()) == [night])
        self.assertEqual(often, "beat.shop:often")
        self.until(lambda: often + " is removed" in self.worker.log())
        shop.notes.delete("note:signals")
        self.start("--concurrency", "1", "--heartbeat", "1",
                   settings=BEAT % OFTEN)  # a rolling rollback
        self.until(lambda: "worker_ready" in dict(shop.noted("signals")))
        self.assertNotIn("schedules forget", self.worker.log())
        second.end()
        self.until(lambda: len(schedules()) == 3)
        self.worker.end()
        shop.notes.set("stint-celery:tick:" + night,
                       "workers 2020-01-01T00:00:00+00:00")
        self.start("--concurrency", "1", settings=BEAT % OFTEN + """ | {
            "broker_transport_options": {"stint_queues": ["feeds"]}}""")
        self.until(lambda: not schedules())
        self.until(lambda: "because this worker leaves the schedules to"
                   in self.worker.log())
        self.until(lambda: "Nobody sends the ticks of each night"
                   in self.worker.log())

    def test_ticks_wait_for_no_process_but_give_way_to_beat(self):
        def ticks():
            return sum(1 for _ in client.search(function="marks", limit=None))

        def tickers():
            return [row for row in client.workers() if row["status"] == "ACTIVE"
                    and row["groups"] == "beat.shop"]

        busy = shop.holds.delay("go")
        self.start("--concurrency", "1", settings=BEAT % OFTEN)
        self.until(lambda: self.runs(busy))
        first, = self.until(tickers)
        client.command("terminate", worker=first["name"])
        self.until(lambda: [row for row in tickers()
                            if row["name"] != first["name"]])
        before = ticks()
        self.until(lambda: ticks() >= before + 3)
        self.assertEqual(shop.noted("often"), [])
        # This tick of beat stays the last one, however slow the machine is.
        shop.notes.set("stint-celery:tick:beat.shop:often",
                       "beat 2200-01-01T00:00:00+00:00")
        self.until(lambda: [(run["status"], run["error"]) for run in self.task(
            "beat.shop:often")["runs"]].count(
                ("STOPPED", "`celery beat` has sent this tick")) >= 2)
        self.assertEqual(list(client.schedules(trouble=True)), [])
        self.worker.process.terminate()
        self.until(lambda: not tickers())
        shop.note("go")
        self.assertEqual(self.worker.process.wait(WAIT_S), 0)

    def test_two_applications_with_one_name(self):
        for queue in "celery", "feeds":
            self.start("--concurrency", "1", "--group", queue, settings=repr({
                "task_routes": {"mark*": {"queue": queue}},
                "beat_schedule": {"tick": {"task": "marks", "args": [queue],
                                           "schedule": 3600}}}))
            self.until(lambda: "worker_ready" in dict(shop.noted("signals")))
            shop.notes.delete("note:signals")
        self.assertEqual(sorted(schedules()),
                         ["beat.shop.to.feeds:tick", "beat.shop:tick"])
        for id in schedules():
            client.run_now(id)
        self.until(lambda: shop.noted("celery") and shop.noted("feeds"))

    def test_a_rate_that_has_left_the_code(self):
        client.set_limit("rate.rated", rate=1, per=3600, group="celery")
        results = [shop.rated.delay() for _ in range(3)]
        self.start("--concurrency", "1", settings=repr(
            {"task_annotations": {"rated": {"rate_limit": None}}}))
        self.assertEqual([self.get(one) for one in results], ["ran"] * 3)

    def test_going_back(self):
        declared = [{"id": "s", "function": "add", "group_name": "beat.shop",
                     "cronline": "@yearly"}]
        client.sync_schedules("beat.shop", declared)
        last = (shop.add.s(1) | shop.add.s(1)).delay()
        worker = self.start("--drain", "--concurrency", "1",
                            settings='{"broker_transport": None}')
        self.assertEqual(worker.process.wait(WAIT_S), 0)
        self.assertIn("sends its tasks to Celery's lists", worker.log())
        self.assertIn("The schedule s is removed", worker.log())
        self.assertEqual((self.get(last.parent), shop.notes.llen("celery"),
                          schedules()), (1, 1, {}))
        self.assertFalse(
            client.sync_schedules("beat.shop", declared)["superseded"])

    def test_what_cannot_start_says_why(self):
        worker = self.start(settings=BEAT % '"odd": {"task": "add", "schedule":'
                            ' 5, "relative": True}')
        self.assertNotEqual(worker.process.wait(WAIT_S), 0)
        self.assertRegex(worker.log(), "entry .*odd.* it has relative=True")
        for words, status, text in (
                (["--python", "x"], 2, "does not go with"),
                (["--namespace", "x"], 2, "set stint_url"),
                ([], 1, "No module named 'missing'")):
            worker = self.start(*words, app="missing")
            self.assertEqual(worker.process.wait(WAIT_S), status)
            self.assertIn(text, worker.log())

    def test_2000_tasks(self):
        self.start("--concurrency", "1", MORE_TASKS="2000")
        for n in 0, 1999:
            self.assertEqual(self.get(shop.app.send_task(
                "shop.department.tasks.number_%d" % n)), n)
        self.assertGreater(client.workers()[0]["functions"].count(","), 2000)

    def test_a_reload_warns_of_a_new_queue(self):
        file = FOLDER / "queues"
        file.write_text("celery")
        worker = self.start("--concurrency", "1", settings="""{"task_queues":
            [Queue(name) for name in open(%r).read().split()]}""" % str(file))
        self.assertEqual(self.get(shop.add.delay(1)), 1)
        self.until(client.workers)
        self.assertNotIn("Restart it", worker.log())
        file.write_text("celery mail")
        worker.process.send_signal(signal.SIGHUP)
        self.until(lambda: "Restart it to serve mail." in worker.log())

    def test_django_sentry_and_opentelemetry(self):
        self.start("--concurrency", "1", app="celery_django",
                   DATABASE=str(FOLDER / "db"))
        for _ in range(2):  # the fix-up closes the connection in between
            self.assertEqual(self.get(shop.app.send_task(
                "connects", [{1}], serializer="pickle")), [True, "{1}"])
        for n in 1, 2:  # so do both threads of the listener
            shop.app.send_task("outer", countdown=3600).revoke()
            self.until(lambda n=n: len(shop.noted("was closed")) == n)
            self.until(lambda: not shop.notes.exists(
                "stint-celery:searching:celery"))
        self.assertEqual(shop.noted("was closed"), [True, True])
        self.until(lambda: len(shop.noted("was closed at a heartbeat")) > 1)
        self.assertTrue(all(shop.noted("was closed at a heartbeat")))
        inner = self.get(shop.app.send_task("outer"))
        self.ends(inner, "FAILED")
        self.assertEqual(shop.noted("sentry"), [["KeyError", inner]])
        spans = {name: rest for name, *rest in shop.noted("spans")}
        trace = spans["run/outer"][0]
        self.assertEqual([spans["apply_async/inner"], spans["run/inner"]],
                         [[trace, True], [trace, False]])
        self.assertEqual(schedules(), {})
        self.assertNotIn("no effect", self.worker.log())

    def test_sentry_lacks_the_arguments_of_an_encrypted_task(self):
        keys = Path(__file__).parents[3] / "tests/vectors/seal.keys"
        self.start("--concurrency", "1", app="celery_django",
                   DATABASE=str(FOLDER / "db"), STINT_KEY_FILE=str(keys))
        shop.app.send_task("pays")  # The worker encrypts what this sends.
        event, = self.until(lambda: shop.noted("whole events"))
        self.assertIn("ValueError", event)
        self.assertNotIn("ZANZIBAR", event)

    def test_a_worker_inside_the_process(self):
        for _ in range(2):
            with stint.celery.Worker(shop.app, program=STINT):
                self.assertEqual(self.get(shop.flaky.delay(1)), 1)


class Unmoved(Case):
    def test_doctor_names_the_list_of_a_queue_that_has_not_moved(self):
        flush()
        self.start("--concurrency", "1",
                   settings=repr({"broker_transport": None}))
        redis.Redis.from_url(URL).lpush("celery", "{}")
        self.until(lambda: "wait in Celery's list celery" in subprocess.run(
            [STINT, "doctor", "--url", URL], capture_output=True,
            text=True).stdout)
