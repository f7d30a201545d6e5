# SPDX-License-Identifier: MIT
"""Takes the steps of docs/guides/from-celery.md under load, forwards and then
backwards. Every task and every tick has to run once. The class Handover does
the same for beat's own file, with an entry whose last match is months ago."""
import collections
import contextlib
import datetime
import os
import sqlite3
import subprocess
import sys
import threading

import celery
from celery import beat
from celery.schedules import crontab
from celery_tools import (
    FOLDER,
    HERE,
    STINT,
    URL,
    WAIT_S,
    Case,
    client,
    flush,
    shop,
)

ON_STINT = {"broker_transport": "stint.celery:Transport"}
ONE_QUEUE = {**ON_STINT, "broker_transport_options": {"stint_queues": ["mail"]}}
BEAT_KEPT = {**ONE_QUEUE, "stint_beat": False}
ALL_QUEUES = {**ON_STINT, "stint_beat": False}
SCHEDULES = {**ON_STINT, "stint_beat": True}
ORDERS_MAX = 30  # in one step, so that a slow machine does not get more to do

_CELERY = [sys.executable, "-m", "celery", "-q", "-A", "celery_site"]
COMMANDS = {
    "stint": [STINT, "worker", "--celery", "celery_site", "--concurrency", "1"],
    "celery": [*_CELERY, "worker", "--pool", "solo", "--without-mingle",
               "--without-gossip"],
    "beat": [*_CELERY, "beat", "-S", "django"],
    "prepare": [sys.executable, "-c", "import celery_site as s; s.prepare()"]}
notes = shop.notes


class Process:
    def __init__(self, number, role, settings, words):
        self.number, self.file = number, FOLDER / ("%s.%d" % (role, number))
        with open(self.file, "w") as log:
            self.process = subprocess.Popen(
                [*COMMANDS[role], *words], cwd=HERE, stdout=log, stderr=log,
                env={**os.environ, "STINT_PYTHON": sys.executable,
                     "DATABASE": str(FOLDER / "site.db"), "ROLE": role,
                     "NUMBER": str(number), "SETTINGS": repr(settings)})

    def log(self):
        return self.file.read_text()

    def wait(self):
        return self.process.wait(WAIT_S)

    def end(self):
        self.process.terminate()
        self.wait()


def count(key):
    return notes.scard(key) if key.startswith("ran:") else notes.llen(key)


def ids(key):
    return [one.decode() for one in notes.lrange(key, 0, -1)]


class Move(Case):
    def setUp(self):
        flush()
        self.processes, self.workers, self.beat = [], [], None
        self.orders, self.orders_left = [], 0
        self.sender, self.sending = None, threading.Lock()

    def launch(self, role, settings, *words):
        self.worker = Process(len(self.processes), role, settings, words)
        self.processes.append(self.worker)
        self.addCleanup(self.worker.end)
        return self.worker

    def serve(self, role, settings, *words):
        one = self.launch(role, settings, *words)
        self.until(lambda: notes.sismember("ready", one.number))
        return one

    def send_with(self, settings):
        app = celery.Celery(broker=URL, set_as_current=False)
        app.conf.update(settings)
        self.addCleanup(app.close)
        with self.sending:
            self.sender, self.orders_left = app, ORDERS_MAX

    def order(self):
        with self.sending:
            self.orders_left -= 1
            self.orders.append(self.sender.send_task("order").id)

    @contextlib.contextmanager
    def load(self):
        ends = threading.Event()

        def send():
            while not ends.wait(0.1):
                if self.orders_left > 0:
                    self.order()

        thread = threading.Thread(target=send)
        thread.start()
        try:
            yield
        finally:
            ends.set()
            thread.join()

    def deploy(self, settings, *workers):
        """The new workers start before the old ones end. One beat runs."""
        self.orders_left = ORDERS_MAX
        old, self.workers = self.workers, [
            self.serve(role, settings, *words) for role, *words in workers]
        self.send_with(settings)
        for one in old:
            one.process.terminate()
        if self.beat is not None:
            self.beat.end()
        self.beat = self.serve("beat", settings)
        for one in old:
            self.assertEqual(one.wait(), 0, one.log())

    def drain(self, settings, queue):
        worker = self.launch("stint", settings, "--group", queue, "--drain")
        self.assertEqual(worker.wait(), 0, worker.log())
        return worker.log()

    def grows(self, *keys, by=1):
        before = {key: count(key) for key in keys}
        self.until(lambda: all(count(key) >= n + by
                               for key, n in before.items()))

    def check(self, orders, mails, ticks):
        """Says who has to run the orders and the mails, and who sends ticks."""
        self.until(lambda: len(client.schedules()) == (ticks == "stint"))
        self.order()
        last = self.orders[-1]
        self.until(lambda: notes.sismember("ran:mail:" + mails, "mail-" + last))
        self.assertTrue(notes.sismember("ran:order:" + orders, last))
        self.grows("sent:stored_tick:beat")
        if ticks == "beat":
            before = count("sent:tick:stint")
            self.grows("sent:stored_tick:beat", "sent:tick:beat")
            self.assertEqual(count("sent:tick:stint"), before)

    def half_made(self):
        worker = self.launch("celery", ONE_QUEUE)
        self.assertEqual(worker.wait(), 1)
        self.assertIn("need `stint worker --celery APP --group mail`",
                      worker.log())
        early = celery.Celery(broker=URL, set_as_current=False)
        early.conf.update(ONE_QUEUE)
        with early, self.assertLogs("stint.celery") as logs:
            early.send_task("mail", queue="mail", task_id="early")
        self.assertIn("mail wait in Stint, where no worker", logs.output[0])

    def forwards(self):
        for settings in ONE_QUEUE, BEAT_KEPT:
            self.deploy(settings, ["stint"], ["celery", "-X", "mail"])
            self.check("celery", "stint", "beat")
        self.deploy(ON_STINT, ["stint"])  # the database keeps the schedules
        self.check("stint", "stint", "beat")
        self.assertIn("has periodic tasks, so Stint leaves the schedules",
                      self.workers[0].log())
        self.deploy(SCHEDULES, ["stint"])
        self.check("stint", "stint", "stint")
        self.assertIn("must go on, because django-celery-beat",
                      self.workers[0].log())
        self.beat.end()
        self.grows("sent:tick:stint", by=2)
        self.disable_the_tick()

    def disable_the_tick(self):
        def enable(value):
            with contextlib.closing(sqlite3.connect(
                    FOLDER / "site.db", timeout=WAIT_S,
                    isolation_level=None)) as db:
                db.execute("UPDATE django_celery_beat_periodictask "
                           "SET enabled = ? WHERE name = 'tick'", [value])

        def refused():
            return {run["run_id"] for run in self.task("beat.site:tick")["runs"]
                    if "has it disabled" in (run["error"] or "")}

        enable(False)
        self.until(refused)
        self.assertEqual(len(client.schedules(trouble=True)), 1)
        before, first = count("sent:tick:stint"), refused()
        self.until(lambda: refused() - first)
        self.assertEqual(count("sent:tick:stint"), before)
        enable(True)
        self.grows("sent:tick:stint")

    def backwards(self):
        self.deploy(ALL_QUEUES, ["stint"])
        self.check("stint", "stint", "beat")
        self.deploy(BEAT_KEPT, ["stint"], ["celery", "-X", "mail"])
        self.assertIn("stint_queues lacks celery",
                      self.drain(BEAT_KEPT, "celery"))
        self.check("celery", "stint", "beat")
        self.deploy({}, ["celery"])
        self.assertIn("sends its tasks to Celery's lists",
                      self.drain({}, "mail"))
        self.check("celery", "celery", "beat")

    def test_each_step_and_back(self):
        self.assertEqual(self.launch("prepare", {}).wait(), 0)
        self.deploy({}, ["celery"])
        with self.load():
            self.check("celery", "celery", "beat")
            self.half_made()
            self.forwards()
            self.backwards()
        self.beat.end()
        sent = {"early", *self.orders, *("mail-" + id for id in self.orders),
                *(id for key in notes.keys("sent:*") for id in ids(key))}
        self.until(lambda: sent <= set(ids("ran")))
        self.workers[0].end()
        self.assertEqual([id for id, n in collections.Counter(
            ids("ran")).items() if n > 1], [])
        # Celery stores RETRY after it has sent the retry, whose SUCCESS may
        # come first on another worker.
        with contextlib.closing(sqlite3.connect(FOLDER / "site.db")) as results:
            self.assertEqual(sent - {id for id, in results.execute(
                "SELECT task_id FROM django_celery_results_taskresult "
                "WHERE status IN ('SUCCESS', 'RETRY')")}, set())


NOW = datetime.datetime.now(datetime.UTC)
YEARLY = "crontab(0, 0, day_of_month=1, month_of_year=%d)" % (
    (NOW.month + 5) % 12 + 1)
ENTRIES = """{"beat_schedule": {"yearly": {
    "task": "marks", "args": ["yearly"], "schedule": %s}}}""" % YEARLY
ID = "beat.shop:yearly"


class Handover(Case):
    def setUp(self):
        flush()
        self.folder = FOLDER / self.id()
        self.folder.mkdir()

    @contextlib.contextmanager
    def beat(self, settings, file="file"):
        app = celery.Celery("shop", broker=URL, set_as_current=False)
        app.conf.update(eval(ENTRIES, {"crontab": crontab}), **settings,
                        result_expires=None)
        app.connection().as_uri()  # beat's banner loads the transport so
        with app, contextlib.closing(beat.PersistentScheduler(
                app, schedule_filename=str(self.folder / file))) as scheduler:
            yield scheduler

    def age(self, file="file"):
        """Leaves a file in which the last match has not been sent."""
        with self.beat({}, file) as scheduler:
            entry = scheduler.schedule["yearly"]
            entry.last_run_at = NOW - datetime.timedelta(days=400)
            entry.total_run_count = 1

    def beat_looks(self, settings, file="file"):
        with self.beat(settings, file) as scheduler:
            scheduler.tick()

    def beat_misses_a_tick(self):
        """A beat with the transport ends before the entry's match."""
        self.age()
        with self.beat(ON_STINT) as scheduler:
            scheduler.is_due = lambda _: (False, 60)
            scheduler.tick()

    def move(self):
        notes.delete("note:signals")
        worker = self.start("--concurrency", "1", settings=ENTRIES)
        self.until(lambda: [name for name, _ in shop.noted("signals")].count(
            "heartbeat_sent") >= 2)  # it has made up, and moved the messages
        return worker

    def sent(self):
        """Returns the number of ticks that have been sent and not revoked."""
        return notes.llen("celery") + sum(
            task["status"] != "STOPPED"
            for task in client.search(function="marks"))

    def test_catching_up_leaves_the_other_entries_alone(self):
        """With --quiet, beat catches up after its first tick."""
        long_ago = NOW - datetime.timedelta(days=400)
        self.age()
        with self.beat(ON_STINT) as scheduler:
            scheduler.reserve = next  # as in django-celery-beat
            scheduler.add(name="stored", task="marks", schedule=3600,
                          args=["stored"], last_run_at=long_ago)
            scheduler.schedule["yearly"].last_run_at = NOW
            scheduler.has_caught_up = True
            scheduler.tick()
            del scheduler.has_caught_up
            later = NOW + datetime.timedelta(days=400)
            notes.set("stint-celery:tick:" + ID, "workers " + later.isoformat())
            scheduler.tick()
            self.assertEqual(self.sent(), 1)
            self.assertGreater(max(scheduler._heap).time, later.timestamp())

    def test_the_way_there_and_back_and_there(self):
        self.beat_misses_a_tick()
        worker = self.move()
        self.until(lambda: shop.noted("yearly"))
        self.assertIn("delete beat's file", worker.log())
        self.assertNotIn("run-now", worker.log())
        self.beat_looks(ON_STINT)  # its file lacks the tick that Stint has sent
        self.assertEqual(self.sent(), 1)

        self.age("old")  # a beat without the transport was left running
        self.beat_looks({}, "old")
        self.until(lambda: any(client.search(function="marks",
                                             status="STOPPED")))
        self.assertIn("Workers revoke the ticks", worker.log())
        self.assertEqual(shop.noted("yearly"), [1])

        worker.end()  # a rollback in one step
        client.run_now(ID)  # as at its next match
        self.until(lambda: "--drain" in subprocess.run(
            [STINT, "doctor", "--url", URL], capture_output=True,
            text=True).stdout)
        self.age()
        drain = self.start("--drain", "--concurrency", "1",
                           settings=ENTRIES + ' | {"broker_transport": None}')
        self.assertEqual(drain.process.wait(WAIT_S), 0)
        self.assertRegex(drain.log(), "delete beat's file .* before you start")
        self.assertRegex(drain.log(), "'yearly' that .* due at .*-01 00:00:00"
                                      ".* send the task marks yourself")
        for file in self.folder.glob("file*"):
            file.unlink()
        self.beat_looks({})
        self.assertEqual((self.sent(), list(client.schedules())), (1, []))

        self.age()  # the old beat sends the next tick
        self.beat_looks({})
        self.assertIn("`stint run-now ID", self.move().log())
        self.until(lambda: len(shop.noted("yearly")) == 2)
        self.assertEqual((self.sent(), client.task_status(ID)["times_run"]),
                         (2, 0))
        client.run_now(ID)  # that is no tick, although beat has sent the last
        self.until(lambda: len(shop.noted("yearly")) == 3)
