# SPDX-License-Identifier: MIT
"""Sets Django up for `stint worker --django`, and imports the tasks."""
from __future__ import annotations

import importlib
import sys

import django
from django.apps import apps
from django.utils.module_loading import autodiscover_modules

from .._django_settings import backends_of_stint, find_settings
from .._functions.registry import registry

_APP = "stint.django"


def load(modules: list[str]) -> None:
    find_settings()
    importlib.import_module(_APP)
    django.setup()
    autodiscover_modules("tasks")
    for name in modules:
        importlib.import_module(name)
    if backends_of_stint():
        importlib.import_module("stint._integrations.django_backend").serve_all()
    if not apps.is_installed(_APP) and any(
            one.name != one.bare_name for one in registry.handlers.values()):
        print('stint: add "%s" to INSTALLED_APPS. Without it the application '
              "queues tasks by their bare names, and the worker serves those "
              "that only one app has." % _APP, file=sys.stderr)
        registry.add_bare_names()
