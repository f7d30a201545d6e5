# SPDX-License-Identifier: MIT
"""Sets Django up for `stint worker --django`, and imports the tasks."""
from __future__ import annotations

import contextlib
import importlib
import os
import pathlib
import re
import sys

import django
from django.apps import apps
from django.utils.module_loading import autodiscover_modules

from ._registry import registry

_VARIABLE = "DJANGO_SETTINGS_MODULE"
_APP = "stint.django"


def _find_settings() -> None:
    """Takes the name of the settings from manage.py, unless it is set."""
    with contextlib.suppress(OSError):
        found = re.search(r"""%s["']\s*,\s*["']([\w.]+)["']""" % _VARIABLE,
                          pathlib.Path("manage.py").read_text("utf-8"))
        if found:
            os.environ.setdefault(_VARIABLE, found[1])
    if not os.environ.get(_VARIABLE):
        raise RuntimeError("--django needs %s, or a manage.py that sets it in "
                           "the worker's directory" % _VARIABLE)


def load(modules: list[str]) -> None:
    _find_settings()
    importlib.import_module(_APP)
    django.setup()
    autodiscover_modules("tasks")
    for name in modules:
        importlib.import_module(name)
    if not apps.is_installed(_APP) and registry.names == "module":
        print('stint: add "%s" to INSTALLED_APPS. Without it the application '
              "queues tasks by their bare names, and the worker serves those "
              "that only one app has." % _APP, file=sys.stderr)
        registry.add_bare_names()
