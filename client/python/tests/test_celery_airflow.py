# SPDX-License-Identifier: MIT
"""Airflow runs a DAG through `airflow celery worker`, with one setting. The
worker has a folder of its own for logs, so only its log server shows them."""
import contextlib
import json
import os
import signal
import urllib.request

from celery_tools import FOLDER, URL, Case, client
from redis_server import reserve_port

WAIT_S = 1200  # Each of Airflow's processes takes long to start.
THE_SETTING = {"broker_transport": "stint.celery:Transport"}
DAG = """
from airflow.sdk import dag, task

@dag
def small():
    @task
    def first():
        return 20

    @task
    def second(n):
        print("the sum is", n + 22)

    second(first())

small()
"""


def environment(port):
    settings = {
        "CORE__EXECUTOR": "CeleryExecutor",
        "CORE__LOAD_EXAMPLES": "False",
        "CORE__DAGS_ARE_PAUSED_AT_CREATION": "False",
        "CORE__DAGBAG_IMPORT_TIMEOUT": WAIT_S,
        "CORE__HOSTNAME_CALLABLE": "this_host.name",
        "CORE__SIMPLE_AUTH_MANAGER_ALL_ADMINS": "True",
        "CORE__EXECUTION_API_SERVER_URL":
            "http://127.0.0.1:%d/execution/" % port,
        "API__HOST": "127.0.0.1", "API__PORT": port,
        "API__SECRET_KEY": "s" * 64, "API_AUTH__JWT_SECRET": "j" * 64,
        "WORKERS__EXECUTION_API_TIMEOUT": 100,
        "LOGGING__WORKER_LOG_SERVER_PORT": reserve_port(),
        "CELERY__BROKER_URL": URL, "CELERY__RESULT_BACKEND": URL,
        "CELERY__OPERATION_TIMEOUT": 100, "CELERY__SYNC_PARALLELISM": 1,
        "CELERY__EXTRA_CELERY_CONFIG": json.dumps(THE_SETTING)}
    return {"AIRFLOW_HOME": str(FOLDER), **{
        "AIRFLOW__" + name: str(value) for name, value in settings.items()}}


class Airflow(Case):
    wait_s = WAIT_S

    def setUp(self):
        self.port = reserve_port()
        self.env = environment(self.port)
        for name, text in (("dags/small.py", DAG), ("config/this_host.py",
                           "def name(): return '127.0.0.1'")):
            (FOLDER / name).parent.mkdir()
            (FOLDER / name).write_text(text)

    def airflow(self, *words, **env):
        one = self.python("-m", "airflow", *words, **self.env, **env)
        self.addCleanup(self.kill, one.process.pid)
        return one

    def kill(self, group):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(group, signal.SIGKILL)

    def api(self, path, body=None):
        """Returns {} while the server is not there."""
        request = urllib.request.Request(
            "http://127.0.0.1:%d/%s" % (self.port, path),
            body and json.dumps(body).encode(), {
                "Content-Type": "application/json",
                "Accept": "application/json",
                "Authorization": "Bearer " + self.token})
        with contextlib.suppress(OSError), urllib.request.build_opener(
                urllib.request.ProxyHandler({})).open(request) as answer:
            return json.load(answer)
        return {}

    def test_a_dag_and_its_logs(self):
        for words in ("db", "migrate"), ("dags", "reserialize"):
            one = self.airflow(*words)
            self.assertEqual(one.process.wait(WAIT_S), 0, one.log())
        self.airflow("api-server")
        self.airflow("scheduler", "--skip-serve-logs")
        worker = self.airflow(
            "celery", "worker", "--concurrency", "1",
            AIRFLOW__LOGGING__BASE_LOG_FOLDER=str(FOLDER / "worker"))
        self.token = ""
        self.token = self.until(lambda: self.api("auth/token"))["access_token"]
        runs = "api/v2/dags/small/dagRuns"
        self.assertTrue(
            self.api(runs, {"dag_run_id": "one", "logical_date": None}))
        self.until(lambda: self.api(runs + "/one").get("state") in (
            "success", "failed"))
        self.assertEqual(self.api(runs + "/one")["state"], "success",
                         worker.log())
        self.assertIn("the sum is 42", json.dumps(
            self.api(runs + "/one/taskInstances/second/logs/1")), worker.log())
        worker.process.terminate()
        self.assertEqual(worker.process.wait(WAIT_S), 0, worker.log())
        self.assertEqual([task["status"] for task in client.search(
            function="execute_workload")], ["COMPLETED"] * 2)
