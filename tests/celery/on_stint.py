# SPDX-License-Identifier: MIT
"""A plugin for pytest that runs Celery's integration tests in the way that
$WAY names: see tests/celery/run. It changes one setting, and the worker."""
import contextlib
import functools
import os
import subprocess

import pytest
from celery._state import _set_task_join_will_block
from celery.contrib import pytest as fixtures
from celery.contrib.testing import worker as testing_worker

WAY = os.environ["WAY"]
IS_STINT = not WAY.startswith("control")


@contextlib.contextmanager
def embedded(app, **_):
    from stint.celery import Worker
    testing_worker.setup_app_for_worker(app, "error", None)
    with Worker(app, concurrency=1, program=os.environ["STINT"]):
        yield


@contextlib.contextmanager
def program(app, **_):
    testing_worker.setup_app_for_worker(app, "error", None)
    name = "gen%d" % os.getpid()  # the tests expect that of their own worker
    words = ([os.environ["STINT"], "worker", "--celery", "session_app",
              "--name", name, "--shutdown", "1"] if IS_STINT else
             ["celery", "-A", "session_app", "worker", "-n", name + "@%h"])
    with subprocess.Popen([*words, "--concurrency", "1"]) as worker:
        try:
            while not app.control.ping():
                assert worker.poll() is None
            yield
        finally:
            worker.terminate()


def start_worker(app, plain=testing_worker.start_worker, **options):
    """A few tests make an application of their own, with a broker in memory."""
    if app.conf.broker_url != os.environ["TEST_BROKER"]:
        return plain(app, **options)
    _set_task_join_will_block(False)  # as `plain` does: a test may leave it set
    return (embedded if WAY == "embedded" else program)(app, **options)


if IS_STINT:
    fixtures._create_app = functools.partial(
        fixtures._create_app, broker_transport="stint.celery:Transport")
if WAY != "control":
    testing_worker.start_worker = start_worker


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    """Keeps the tests of this share, which $SHARE names as 1/4."""
    share, shares = map(int, os.environ["SHARE"].split("/"))
    items[:] = items[share - 1::shares]
