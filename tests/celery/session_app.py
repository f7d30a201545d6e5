# SPDX-License-Identifier: MIT
"""The application of Celery's integration tests, for a worker in a process of
its own. Their conftest.py makes the same one inside the tests' process."""
import os

from celery.contrib.testing.app import TestApp
from t.integration.tasks import ClassBasedAutoRetryTask

app = TestApp(set_as_current=True, enable_logging=True, config={
    "broker_url": os.environ["TEST_BROKER"],
    "broker_transport": ("stint.celery:Transport"
                         if os.environ["WAY"] == "program" else None),
    "result_backend": os.environ["TEST_BACKEND"],
    "result_extended": True, "task_create_missing_queues": False})
app.register_task(ClassBasedAutoRetryTask)
