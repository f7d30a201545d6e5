# SPDX-License-Identifier: MIT
"""Stint, a distributed task queue on Redis: tasks in Python, and a client."""
from . import aio as aio
from ._calling import TaskFunction, task
from ._child import run
from ._client import Client
from ._declared_tasks import sync_schedules
from ._default import default_client, set_default_client
from ._errors import (ChildFailed, Error, NotFound, Refused, StateError,
                      StepFailed, TaskFailed, Unreachable, WaitTimeout)
from ._hooks import around, on_queue, on_start, on_stop
from ._job import Job
from ._options import Options
from ._outcome import check_result
from ._registry import configure
from ._run import Again, Cancelled, NoRetry, Retry, Run, current_run
from ._testing import Testing, testing
from ._worker import Worker

__version__ = "0.2.0"
__all__ = ["Again", "Cancelled", "Client", "Error", "Job", "NoRetry",
           "NotFound", "Options", "Refused", "Retry", "Run", "StateError",
           "TaskFailed", "TaskFunction", "Unreachable", "WaitTimeout",
           "current_run", "default_client", "run", "set_default_client", "task",
           "Testing", "testing", "Worker", "around", "configure", "on_queue",
           "on_start", "on_stop", "sync_schedules", "ChildFailed", "StepFailed",
           "check_result"]
