# SPDX-License-Identifier: MIT
"""Stint, a distributed task queue on Redis: tasks in Python, and a client."""
from . import aio as aio
from ._error_names import name_errors as _name_errors
from ._tasks.task import TaskFunction, task
from ._worker.process import run
from ._client.client import Client
from ._client.declared_schedules import sync_schedules
from ._client.default_client import default_client, set_default_client
from ._base.errors import (ChildFailed, Error, NotFound, Refused, StateError,
                           StepFailed, TaskFailed, Unreachable, WaitTimeout)
from ._base.ids import id_for
from ._runs.hooks import NewTask, around, on_queue, on_start, on_stop
from ._tasks.limit import limit
from ._tasks.remote import remote
from ._tasks.session import Session, session
from ._client.job import Job
from ._outbox.outbox import Outbox, outbox
from ._outbox.table import outbox_table
from ._queueing.option_types import Options
from ._runs.outcome import check_result
from ._functions.registry import configure
from ._runs.run import Again, Cancelled, NoRetry, Retry, Run, current_run
from ._testing.testing import Testing, testing
from ._worker.in_application import Worker
from ._workflows.steps.blobs import Blob

__version__ = "0.6.0"
__all__ = ["Again", "Cancelled", "Client", "Error", "Job", "NoRetry",
           "NotFound", "Options", "Refused", "Retry", "Run", "StateError",
           "TaskFailed", "TaskFunction", "Unreachable", "WaitTimeout",
           "current_run", "default_client", "run", "set_default_client", "task",
           "Testing", "testing", "Worker", "around", "configure", "on_queue",
           "on_start", "on_stop", "sync_schedules", "ChildFailed", "StepFailed",
           "check_result", "NewTask", "limit", "Outbox", "outbox",
           "outbox_table", "id_for", "remote", "Blob", "Session", "session"]

_name_errors()
