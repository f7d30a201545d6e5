# SPDX-License-Identifier: MIT
"""The names of Django's tasks. They come from django.tasks, or from its
backport django_tasks if that is an installed app or Django is older than 6."""
from __future__ import annotations

from importlib import import_module
from importlib.util import find_spec
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

_IS_BACKPORT = not find_spec("django.tasks") or any(
    app.partition(".")[0] == "django_tasks" for app in settings.INSTALLED_APPS)
_PACKAGE = "django_tasks" if _IS_BACKPORT else "django.tasks"
if not find_spec(_PACKAGE):
    raise ImproperlyConfigured("stint.django.Backend needs Django 6, or the "
                               "package django-tasks")

base: Any = import_module(_PACKAGE + ".base")
signals: Any = import_module(_PACKAGE + ".signals")
backends: Any = import_module(_PACKAGE).task_backends
BaseBackend: Any = import_module(_PACKAGE + ".backends.base").BaseTaskBackend
BaseTask: Any = base.Task
Status: Any = base.TaskResultStatus
normalize_json: Any = import_module(
    "django_tasks.utils" if _IS_BACKPORT else "django.utils.json"
).normalize_json

_exceptions = import_module(_PACKAGE + ".exceptions")
DoesNotExist: type[Exception] = _exceptions.TaskResultDoesNotExist
InvalidTask: type[Exception] = (getattr(_exceptions, "InvalidTask", None)
                                or _exceptions.InvalidTaskError)
