# SPDX-License-Identifier: MIT
"""stint.django.Backend with a real worker, on the project in django_project
and the files of docs/guides/django.md. tests/clients.cmake runs it."""
import asyncio
import atexit
import importlib
import json
import os
import pathlib
import pickle
import re
import shutil
import subprocess
import sys
import unittest
from datetime import datetime, timedelta

import django
from asgiref.sync import async_to_sync
from django.core import checks
from django.db import connection, transaction
from django.test import override_settings
from django.utils import timezone
from test_client import PROGRAM, Server

import stint
from stint._outbox.outbox import outboxes
from stint._outbox.statements import STATEMENTS

HERE = pathlib.Path(__file__).resolve().parent
PACKAGE = "django.tasks" if django.VERSION >= (6,) else "django_tasks"
WAIT_S = 100

server = Server()
atexit.register(server.close)
client = stint.Client(server.url)
stint.set_default_client(client)
FOLDER = pathlib.Path(server.dir.name) / "project"
shutil.copytree(HERE / "django_project", FOLDER)
for name, text in re.findall(
        r"<!-- file: (\S+) -->\n```python\n(.*?)```",
        (HERE / "../../../docs/guides/django.md").read_text(), re.S):
    if django.VERSION[:2] == (6, 0):  # it passes no options on
        text = re.sub(r", timeout=30.*\)", ")", text)
    (FOLDER / name).parent.mkdir(exist_ok=True)
    (FOLDER / name).write_text(text.replace("django.tasks", PACKAGE))
sys.path.insert(0, str(FOLDER))
os.environ.update(DJANGO_SETTINGS_MODULE="all_settings", JOBS_URL=server.url)
django.setup()

api = importlib.import_module(PACKAGE)
errors = importlib.import_module(PACKAGE + ".exceptions")
InvalidTask = getattr(errors, "InvalidTask", None) or errors.InvalidTaskError
jobs = importlib.import_module("jobs.tasks")
backend = api.task_backends["default"]


def setUpModule():
    """The worker takes its Redis and its groups from the settings."""
    worker = subprocess.Popen(
        [PROGRAM, "worker", "--django", "--concurrency", "1", "--log-level",
         "error"], cwd=FOLDER, env=dict(
             os.environ, STINT_PYTHON=sys.executable, STINT_EMBEDDED="no"))
    unittest.addModuleCleanup(worker.wait)
    unittest.addModuleCleanup(worker.terminate)


def ended(result):
    client.wait(result.id, WAIT_S)
    result.refresh()
    return result


def signals_of(result):
    """Returns them by the attempt, since two processes note them."""
    noted = server.redis.lrange("signals:" + result.id, 0, -1)
    return sorted(map(json.loads, noted), key=lambda one: one[3])


def of_a_module():
    pass


class Running(unittest.TestCase):
    def test_the_guide(self):
        # A list may show a task that moves twice.
        client.pause_group("mail", new=True)
        importlib.import_module("example")
        (receipt,) = client.list(group="mail")
        client.resume_group("mail")
        self.assertEqual((receipt["priority"], receipt["limits"]),
                         (5, ["mail/acme"]))
        self.assertEqual(ended(backend.get_result(receipt["id"])).return_value,
                         "sent 7")

    def test_a_success(self):
        before = timezone.now() - timedelta(milliseconds=1)
        result = jobs.echo.enqueue((1, b"a"), key={2: None})
        self.assertEqual(
            (result.status, result.attempts, result.started_at, result.args),
            ("READY", 0, None, [[1, "a"]]))
        self.assertLess(before, result.enqueued_at)
        ended(result)
        value = [[[1, "a"]], {"key": {"2": None}}]
        self.assertEqual((result.return_value, result.errors, result.attempts),
                         (value, [], 1))
        times = [before, result.enqueued_at, result.started_at,
                 result.last_attempted_at, result.finished_at]
        self.assertEqual(times, sorted(times))
        self.assertEqual(jobs.echo.get_result(result.id), result)
        self.assertEqual(signals_of(result), [
            ["Backend", "default", "READY", 0, [], None, False],
            ["Backend", "default", "RUNNING", 1, [], None, False],
            ["Backend", "default", "SUCCESSFUL", 1, [], value, True]])

    def test_the_outbox(self):
        connection.cursor().execute(STATEMENTS["sqlite"]["create"])
        self.addCleanup(outboxes.clear)
        results = [jobs.echo.enqueue_in(connection, 1), async_to_sync(
            jobs.echo.aenqueue_in)(connection, 2)]
        with transaction.atomic():
            lost = jobs.echo.enqueue_in(connection, 3)
            transaction.set_rollback(True)
        stint.outbox(lambda: connection)._relay(None)
        self.assertEqual([ended(one).return_value for one in results],
                         [[[1], {}], [[2], {}]])
        self.assertRaises(stint.NotFound, client.task_status, lost.id)

    def test_failures(self):
        for how, kind, text in (
                ("raise", json.JSONDecodeError, r"\ATraceback.*\n.* in fails"),
                ("chain", OSError, r"(?s)\ATraceback[^\n]*:\n.*JSONDecodeError"
                                   r".*OSError: outer\n\Z"),
                ("result", TypeError, "Unsupported type"),
                ("big", ValueError, "bytes of JSON"),
                ("nan", TypeError, "not finite"),
                ("exit", SystemExit, "sys.exit"),
                ("crash", stint.Error, "exit status 3")):
            result = ended(jobs.fails.enqueue(how))
            (error,) = result.errors
            self.assertEqual((result.status, error.exception_class),
                             ("FAILED", kind))
            self.assertRegex(error.traceback, text)
            self.assertLessEqual(result.started_at, result.finished_at)
            if how != "crash":
                self.assertEqual(signals_of(result)[-1][2:5], [
                    "FAILED", 1, [error.exception_class_path]])

    def test_async_tasks_and_calls(self):
        result = ended(asyncio.run(jobs.later.aenqueue("fine")))
        self.assertEqual(
            asyncio.run(jobs.later.aget_result(result.id)).return_value, 1)
        result = ended(jobs.later.enqueue("wrong"))
        self.assertIs(result.errors[0].exception_class, KeyError)
        self.assertEqual([one[2] for one in signals_of(result)],
                         ["READY", "RUNNING", "FAILED"])

    def test_retries_and_the_context(self):
        result = ended(jobs.third_time.using(
            priority=7, retry_failed=2, retry_delay=0).enqueue())
        self.assertEqual(result.return_value, [
            result.id, "RUNNING", 7, result.enqueued_at.isoformat(),
            result.worker_ids, 2])
        self.assertEqual(result.attempts, 3)
        self.assertEqual([e.traceback.split()[-1] for e in result.errors],
                         ["1", "2"])

    def test_a_run_that_could_not_start_is_no_attempt(self):
        result = ended(jobs.goes_back.enqueue())
        runs = client.task_status(result.id, runs=True)["runs"]
        self.assertGreater(len(runs), 1)
        self.assertEqual((result.return_value, result.attempts, result.errors),
                         (1, 1, []))

    def test_a_higher_priority_goes_first(self):
        client.pause_group("default", new=True)
        results = {n: jobs.lines_up.using(priority=n).enqueue()
                   for n in (0, -100, 100, -1, 7)}
        client.resume_group("default")
        self.assertEqual([ended(results[n]).return_value
                          for n in (100, 7, 0, -1, -100)], [1, 2, 3, 4, 5])

    def test_another_backend_has_its_own_options(self):
        result = ended(jobs.fails.using(backend="patient",
                                        queue_name="slow").enqueue("raise"))
        self.assertEqual((result.attempts, result.backend), (2, "patient"))
        self.assertEqual({one[1] for one in signals_of(result)}, {"patient"})
        self.assertRaises(errors.TaskResultDoesNotExist, backend.get_result,
                          result.id)

    def test_a_task_of_another_backend_outside_tasks_py(self):
        elsewhere = importlib.import_module("jobs.urls").elsewhere
        result = ended(elsewhere.using(backend="default").enqueue())
        self.assertEqual(result.return_value, "found")

    def test_a_task_that_is_queued_by_its_name(self):
        id = client.queue_task("shop.tasks.total", [[1, 2]], group="default")
        self.assertEqual(ended(backend.get_result(id)).return_value, 3)

    def test_timeouts_and_stops(self):
        self.assertGreater(ended(jobs.time_left.enqueue()).return_value, 1e8)
        result = jobs.sleeps.enqueue()
        server.redis.blpop("sleeping", WAIT_S)
        client.stop_task(result.id)
        self.assertEqual([e.exception_class for e in ended(result).errors],
                         [stint.Cancelled])
        result = ended(jobs.sleeps.using(timeout=0.1).enqueue())
        self.assertEqual([e.exception_class for e in result.errors],
                         [TimeoutError])


class Warm(unittest.TestCase):
    def test_a_pause_closes_the_connections(self):
        worker = subprocess.Popen(
            [PROGRAM, "worker", "--url", server.url, "--python", "warm_django",
             "--group", "warm", "--threads", "2", "--processes", "1",
             "--log-level", "error"], cwd=HERE,
            env=dict(os.environ, STINT_PYTHON=sys.executable,
                     DATABASE=str(FOLDER / "warm.db")))
        self.addCleanup(worker.wait)
        self.addCleanup(worker.terminate)
        for function, starts in ("plain", 1), ("awaits", 1), ("atomic", 2):
            id = client.queue_task(function, group_name="warm")
            self.assertEqual(client.results([id], WAIT_S, group="warm"),
                             [{"starts": starts, "was_open": starts > 1}])


class Steps(unittest.TestCase):
    def test_a_queryset_is_a_list_and_a_row_has_its_loaded_relations(self):
        job = jobs.lists.delay()
        self.assertEqual(job.get(WAIT_S), [[1, 2], [1, 2], True, 0, True, None])

    def test_a_task_is_a_child_with_its_options(self):
        self.assertEqual(ended(jobs.calls.enqueue()).return_value,
                         [[[1], {"key": 2}], [1], 7])


class Waiting(unittest.TestCase):
    def test_a_deferred_task(self):
        at = (timezone.now() + timedelta(days=1)).replace(microsecond=5000)
        deferred = jobs.echo.using(run_after=at, priority=-3, queue_name="mail")
        result = backend.get_result(deferred.enqueue().id)
        self.addCleanup(client.delete_task, result.id)
        self.assertEqual((result.status, result.task), ("READY", deferred))
        self.assertLessEqual(result.enqueued_at, timezone.now())
        client.stop_task(result.id)
        result.refresh()
        self.assertEqual((result.status, result.attempts,
                          result.errors[0].exception_class),
                         ("FAILED", 0, stint.Cancelled))

    @override_settings(USE_TZ=False)
    def test_times_without_zones(self):
        at = datetime(2100, 1, 1, 12)
        result = jobs.echo.using(run_after=at).enqueue()
        self.assertEqual(client.task_status(result.id)["start_time"][:19],
                         "2100-01-01T11:00:00")
        result = backend.get_result(result.id)
        self.assertEqual(result.task.run_after, at)
        self.assertLessEqual(result.enqueued_at, datetime.now())

    def test_a_unique_task(self):
        once = jobs.echo.using(unique="once", disabled=True)
        first, second = once.enqueue(1), once.enqueue(2)
        self.assertEqual((second.id, second.args), (first.id, [1]))
        self.assertEqual(len(signals_of(first)), 1)

    def test_results_that_are_not_there(self):
        foreign = client.queue_task("os.getcwd", group="default", disabled=True)
        for id in "nothing", "", "a b", "x" * 999, 7, foreign:
            self.assertRaises(errors.TaskResultDoesNotExist,
                              backend.get_result, id)
        self.assertRaises(errors.TaskResultMismatch, jobs.fails.get_result,
                          jobs.echo.enqueue().id)


class Declaring(unittest.TestCase):
    def test_what_is_refused(self):
        for wrong in ({"timeout": -1}, {"timeuot": 1}, {"group": "mail"},
                      {"retry_on": KeyError}, {"queue_name": "unknown"},
                      {"backend": "any", "queue_name": "a b"}):
            self.assertRaises(InvalidTask, jobs.echo.using, **wrong)
        self.assertRaises(TypeError, jobs.echo.enqueue, object())

    @unittest.skipIf(django.VERSION[:2] == (6, 0), "it passes no options on")
    def test_options_of_the_decorator(self):
        self.assertRaises(InvalidTask, api.task(grace="x"), of_a_module)
        made = api.task(retry_on=KeyError, retry_failed=4)(of_a_module)
        status = client.task_status(made.using(disabled=True).enqueue().id)
        self.assertEqual((status["retry_failed"], status["function"]),
                         (4, "test_django.of_a_module"))

    @unittest.skipIf(django.VERSION < (6, 1), "its tasks cannot be pickled")
    def test_options_survive_pickle(self):
        copy = pickle.loads(pickle.dumps(jobs.echo.using(timeout=3)))
        self.assertEqual(copy.stint_options, {"timeout": 3})

    def test_system_checks(self):
        self.assertEqual(checks.run_checks(), [])
        with override_settings(TASKS={"default": {
                "BACKEND": "stint.django.Backend", "QUEUES": ["a b"],
                "OPTIONS": {"url": "ftp://x", "timeout": "soon"}}}):
            self.assertEqual(sorted(one.id for one in checks.run_checks()),
                             ["stint.E001", "stint.E002", "stint.E003"])
        with override_settings(TASKS={"default": {
                "BACKEND": "stint.django.Backend", "QUEUES": "mail"}}):
            self.assertEqual([one.id for one in checks.run_checks()],
                             ["stint.E001"])

    @unittest.skipIf(django.VERSION < (6,), "the backport is an app")
    def test_the_checks_run_though_nothing_imports_a_task(self):
        (FOLDER / "wrong.py").write_text(
            "INSTALLED_APPS = ['stint.django']\nTASKS = {'default': {'BACKEND':"
            " 'stint.django.Backend', 'QUEUES': ['a b']}}")
        self.assertIn("stint.E001", subprocess.run(
            [sys.executable, "-m", "django", "check", "--settings", "wrong"],
            cwd=FOLDER, capture_output=True, text=True).stderr)
