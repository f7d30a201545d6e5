# SPDX-License-Identifier: MIT
"""`celery worker` and app.worker_main() start Stint's worker."""
import os
import signal
from unittest import mock

from celery import exceptions
from celery_tools import FOLDER, WAIT_S, Case, client, flush, shop

TICKS = """{"beat_schedule": {
    "often": {"task": "marks", "args": ["often"], "schedule": 0.2}}}"""
IMPORTS = """
from celery_app import app
app.conf.task_soft_time_limit = "0.2"
app.worker_main(["worker", "--pool", "threads", "--concurrency", "3"])
print("the script goes on")
"""
FACTORY = """
import os, celery

def main():
    %s
    app.conf.update(broker_url=os.environ["BROKER"],
                    result_backend=os.environ["BROKER"],
                    broker_transport="stint.celery:Transport")

    def inner():
        return "ran"

    inner.__module__ = "os"  # as if a module had defined it
    app.task(name="inner")(inner)
    try:
        app.worker_main(["worker", "-c", "1", "--max-tasks-per-child", "1"])
    finally:
        print("the script ends")

main()
"""
# It hides from child processes, as that of OpenTelemetry does before 0.63.
SITECUSTOMIZE = """
import os
os.environ["PYTHONPATH"] = ":".join(
    path for path in os.environ["PYTHONPATH"].split(":")
    if path != os.path.dirname(__file__))
"""
HEARS = """
import sys
from celery import signals
from celery_app import app, note

@signals.celeryd_init.connect
def hear(options, **_):
    note("options", {name: repr(value) for name, value in options.items()})
    note("site", getattr(sys.modules.get("sitecustomize"), "__file__", None))
    raise KeyError("of the receiver")
"""
TESTS = """
from celery.contrib.testing.worker import start_worker
from celery_app import app

%s
with start_worker(app, perform_ping_check=False):
    pass
"""


def signals():
    return [name for name, _ in shop.noted("signals")]


class Launcher(Case):
    def setUp(self):
        flush()

    def celery(self, *words, **more):
        return self.python("-m", "celery", "-A", "celery_app", "worker", *words,
                           **more)

    def script(self, text):
        (FOLDER / "script.py").write_text(text)
        return self.python(str(FOLDER / "script.py"))

    def test_flags_and_a_signal_to_all_processes(self):
        pidfile = FOLDER / "worker.pid"
        worker = self.celery(
            "-Q", "celery,feeds", "-X", "feeds", "-c", "2", "-n", "one@there",
            "-l", "INFO", "-O", "fair", "--without-gossip", "--pidfile",
            str(pidfile), "--max-tasks-per-child", "1", settings=TICKS)
        self.assertEqual([self.get(shop.add.delay(n)) for n in (1, 2, 3)],
                         [1, 2, 3])
        row, = self.until(client.workers)
        self.assertEqual((row["groups"], row["concurrency"]),
                         ("celery,beat.shop", 2))
        self.assertRegex(row["name"], r"^one\.there\.")
        self.until(lambda: "worker_ready" in signals())
        self.assertEqual(shop.app.control.ping(limit=1, timeout=WAIT_S),
                         [{"one@there": {"ok": "pong"}}])
        self.assertRegex(worker.log(), "no effect on Stint: (-O|--optimization)"
                                       r", --without-gossip\.")
        self.until(lambda: "succeeded in" in worker.log())
        self.assertEqual(int(pidfile.read_text()), worker.process.pid)
        self.assertGreater(signals().count("worker_process_init"), 2)
        self.assertEqual(signals().count("worker_init"), 1)
        self.assertEqual(list(client.schedules()), [])  # they stay with beat

        last = shop.holds.delay("go")
        self.until(lambda: self.runs(last))
        os.killpg(worker.process.pid, signal.SIGTERM)
        self.until(lambda: "worker_shutting_down" in signals())
        worker.process.terminate()  # in Celery, a second one changes nothing
        beats = signals().count("heartbeat_sent")
        self.until(lambda: signals().count("heartbeat_sent") > beats)
        shop.note("go")
        self.assertEqual((worker.process.wait(WAIT_S), self.get(last)), (0, 1))
        self.assertFalse(pidfile.exists())

    def test_beat_a_logfile_and_a_cold_shutdown(self):
        log = FOLDER / "worker.log"
        worker = self.celery(
            "-B", "-s", str(FOLDER / "beat"), "-c", "2", "-f", str(log),
            "--soft-time-limit", "0.2", settings=TICKS)
        self.until(lambda: len(shop.noted("often")) >= 2)
        self.assertRaises(exceptions.SoftTimeLimitExceeded, self.get,
                          shop.holds.delay())
        self.get(shop.talks.delay())
        self.until(lambda: "logged" in log.read_text())
        last = shop.holds.apply_async(soft_time_limit=999)
        self.until(lambda: self.runs(last))
        worker.process.send_signal(signal.SIGQUIT)
        self.assertEqual(worker.process.wait(WAIT_S), 0)

    def hearing(self, *words):
        """Returns the options of each celeryd_init of a program."""
        site = FOLDER / "site"
        site.mkdir(exist_ok=True)
        (site / "sitecustomize.py").write_text(SITECUSTOMIZE)
        (FOLDER / "hears.py").write_text(HEARS)
        paths = "%s:%s:%s" % (site, FOLDER, os.environ["PYTHONPATH"])
        with mock.patch.dict(os.environ, PYTHONPATH=paths):
            worker = self.python(*words)
        self.assertEqual(self.get(shop.add.delay(1)), 1)
        self.assertEqual(set(shop.noted("site")),
                         {str(site / "sitecustomize.py")})
        self.until(lambda: "KeyError: 'of the receiver'" in worker.log())
        return shop.noted("options")

    def test_the_worker_starts_as_its_launcher_did(self):
        first, second = self.hearing(
            "-m", "celery", "-A", "hears", "worker", "-c", "1", "-Q", "celery",
            "--max-tasks-per-child", "7", "-l", "info")
        self.assertEqual(first["max_tasks_per_child"], "7")
        self.assertEqual({name: second.get(name) for name in first}, first)

    def test_and_so_it_does_under_the_command_of_pip(self):
        options, = self.hearing(
            "-c", "import stint_program; stint_program.main()", "worker",
            "--celery", "hears", "--concurrency", "1")
        self.assertEqual(
            (options["max_tasks_per_child"], options["prefetch_multiplier"]),
            ("None", "4"))

    def test_the_advice_to_a_test_that_starts_celerys_worker(self):
        worker = self.script(TESTS % "")
        self.assertEqual(worker.process.wait(WAIT_S), 1)
        self.assertRegex(worker.log(), r"ImproperlyConfigured: .* of celery,"
                                       r".*stint\.celery\.Worker\(app\)")
        worker = self.script(TESTS % "app.conf.broker_url = 'memory://'")
        self.assertEqual(worker.process.wait(WAIT_S), 0, worker.log())

    def test_the_exit_status(self):
        worker = self.celery("-l", "warning", settings="""{"stint_beat": "yes",
            "beat_schedule":
            {"odd": {"task": "add", "schedule": 5, "relative": True}}}""")
        self.assertEqual(worker.process.wait(WAIT_S), 2)
        self.assertIn("it has relative=True", worker.log())
        self.assertIn("--log-level=warn", worker.log())

    def test_a_script_that_imports_the_application(self):
        worker = self.script(IMPORTS)
        self.assertEqual(self.get(shop.add.delay(1)), 1)
        self.assertEqual(self.until(client.workers)[0]["concurrency"], 3)
        self.until(lambda: "soft_time_limit: As in Celery, it does not work on "
                   "threads" in worker.log())
        worker.process.terminate()
        self.assertEqual(worker.process.wait(WAIT_S), 0)
        self.assertEqual(worker.log().count("the script goes on"), 1)

    def test_a_script_that_configures_the_application(self):
        (FOLDER / "empty.py").write_text("import celery; app = celery.Celery()")
        worker = self.script(FACTORY % "from empty import app")
        self.assertEqual(self.get(shop.app.send_task("inner")), "ran")
        self.assertIn("--celery empty:app", worker.log())

    def test_a_script_that_makes_the_application_and_is_killed(self):
        worker = self.script(FACTORY % "app = celery.Celery()")
        for _ in range(2):
            self.assertEqual(self.get(shop.app.send_task("inner")), "ran")
        self.until(client.workers)
        worker.process.kill()
        worker.process.wait(WAIT_S)
        self.worker = None
        self.until(lambda: not client.workers())
        self.assertNotIn("the script ends", worker.log())
