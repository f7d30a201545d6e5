# SPDX-License-Identifier: MIT
"""Lets Stint keep and run the tasks of a Celery application:

    app.conf.broker_transport = "stint.celery:Transport"
    celery -A proj.app worker      # or: stint worker --celery proj.app

docs/guides/from-celery.md is the manual."""
from . import _own_worker
from ._embedded import Worker
from ._transport import Transport

_own_worker.watch()

__all__ = ["Transport", "Worker"]
