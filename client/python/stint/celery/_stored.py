# SPDX-License-Identifier: MIT
"""Reads the periodic tasks that django-celery-beat has stored. Its scheduler
copies the entries of beat_schedule there, where people may edit them."""
from __future__ import annotations

import sys
from typing import Any


def _tasks() -> Any:
    """Returns None unless django-celery-beat is installed and has its table."""
    if "django_celery_beat.apps" not in sys.modules:
        return None
    tasks = sys.modules["django_celery_beat.models"].PeriodicTask.objects
    tables = sys.modules["django.db"].connections[
        tasks.db].introspection.table_names()
    return tasks if tasks.model._meta.db_table in tables else None


def has_tasks() -> bool:
    """Raises the errors of the database, as the other functions do."""
    tasks = _tasks()
    return tasks is not None and bool(tasks.exists())


def has_enabled_tasks_besides(names: list[str]) -> bool:
    tasks = _tasks()
    return tasks is not None and bool(
        tasks.filter(enabled=True).exclude(name__in=names).exists())


def is_disabled(name: str) -> bool:
    tasks = _tasks()
    return tasks is not None and bool(
        tasks.filter(name=name, enabled=False).exists())
