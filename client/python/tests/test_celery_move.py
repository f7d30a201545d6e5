# SPDX-License-Identifier: MIT
"""Takes the steps of docs/guides/from-celery.md under load, forwards and then
backwards. Every task and every tick has to run once."""
import collections
import contextlib
import os
import sqlite3
import subprocess
import sys
import threading

import celery
from celery_tools import FOLDER, HERE, STINT, URL, WAIT_S, Case, client, shop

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
        self.grows("sent:stored_tick:beat")  # its earlier ticks are noted then
        other = "sent:tick:" + ("beat" if ticks == "stint" else "stint")
        before = count(other)
        self.grows("sent:stored_tick:beat", "sent:tick:" + ticks)
        self.assertEqual(count(other), before)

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
        self.deploy(ALL_QUEUES, ["stint"])
        self.check("stint", "stint", "beat")
        self.deploy(SCHEDULES, ["stint"])
        self.check("stint", "stint", "stint")
        self.assertIn("must go on, because django-celery-beat",
                      self.workers[0].log())
        self.assertIn("leaves out the entry 'tick'", self.beat.log())
        self.disable_the_tick()

    def disable_the_tick(self):
        def enable(value):
            with contextlib.closing(sqlite3.connect(
                    FOLDER / "site.db", WAIT_S, isolation_level=None)) as db:
                db.execute("UPDATE django_celery_beat_periodictask "
                           "SET enabled = ? WHERE name = 'tick'", [value])

        def runs_twice():
            def runs():
                return client.task_status("beat.site:tick")["times_run"]

            before = runs()
            self.until(lambda: runs() >= before + 2)

        enable(False)
        runs_twice()
        before = count("sent:tick:stint")
        runs_twice()
        self.assertEqual(count("sent:tick:stint"), before)
        enable(True)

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
