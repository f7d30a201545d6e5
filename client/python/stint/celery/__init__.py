# SPDX-License-Identifier: MIT
"""Lets Stint keep and run the tasks of a Celery application:

    app.conf.broker_transport = "stint.celery:Transport"
    stint worker --celery proj.app

docs/guides/from-celery.md is the manual."""
from ._embedded import Worker
from ._transport import Transport

__all__ = ["Transport", "Worker"]
