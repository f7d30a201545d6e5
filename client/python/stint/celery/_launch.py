# SPDX-License-Identifier: MIT
"""What `celery worker` hands over to the worker that it starts (_launcher.py),
and how that worker gets the same application.

It is JSON in one variable. client/cli/commands/fleet/worker_celery.c reads the
members that `describe` would print, and the process that loads the application
reads `launch`."""
from __future__ import annotations

import json
import os
import runpy
import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any, NoReturn, TypedDict

from celery.exceptions import ImproperlyConfigured

VARIABLE = "STINT_CELERY_LAUNCH"
SCRIPT = "__main__"  # in place of a name: only the script makes the application
SETTING_CHARS_MAX = 4096  # a variable has at most 128 KiB


class Launch(TypedDict):
    hostname: str
    settings: dict[str, Any]
    options: dict[str, Any]  # for celeryd_init
    broker: list[Any] | None  # see is_complete; None with -A
    path: list[str]
    argv: list[str]
    main_module: str | None  # with `python -m`
    main_file: str | None


def _plain(value: Any) -> bool:
    """Tells if the value comes back from JSON as it is."""
    try:
        text = json.dumps(value)
    except (TypeError, ValueError):
        return False
    return len(text) <= SETTING_CHARS_MAX and bool(json.loads(text) == value)


def changes_of(app: Any) -> dict[str, Any]:
    """Returns the settings that a script may have changed after the import."""
    return {name: value for name, value in app.conf.changes.items()
            if _plain(value)}


def _broker_of(app: Any) -> list[Any]:
    return [str(app.conf.broker_transport), str(app.conf.broker_url)]


def launch_of(worker: Any, settings: dict[str, Any], options: dict[str, Any],
              is_named: bool) -> Launch:
    main = sys.modules[SCRIPT]
    options = {name: list(value) if isinstance(value, tuple) else value
               for name, value in options.items()}
    return {"hostname": worker.hostname, "settings": settings, "argv": sys.argv,
            "options": {name: value for name, value in options.items()
                        if _plain(value)},
            "broker": None if is_named else _broker_of(worker.app),
            "path": [os.path.abspath(folder) for folder in sys.path],
            "main_module": getattr(main.__spec__, "name", None),
            "main_file": getattr(main, "__file__", None)}


def name_of(app: Any) -> str:
    """Returns a name by which another process can import the application, or
    SCRIPT. Raises ImproperlyConfigured."""
    main = sys.modules[SCRIPT]
    if all(type(task).__module__ != SCRIPT for task in app.tasks.values()):
        for name, module in list(sys.modules.items()):
            # One that is still being imported is what starts the worker.
            if (type(module) is ModuleType and module is not main
                    and not getattr(module.__spec__, "_initializing", False)
                    and name.partition(".")[0] != "celery"):
                for attribute, value in list(vars(module).items()):
                    if value is app:
                        return "%s:%s" % (name, attribute)
    if not os.path.isfile(getattr(main, "__file__", "")):
        raise ImproperlyConfigured(
            "Stint's worker loads the application in a process of its own, so "
            "define the application and its tasks in a file")
    return SCRIPT


def take() -> Launch | None:
    """Removes the variable, because a task may start another worker."""
    text = os.environ.pop(VARIABLE, None)
    return json.loads(text)["launch"] if text else None


def is_complete(app: Any, launch: Launch) -> bool:
    """Tells if the import has configured the application. With Flask, a module
    often makes an empty one, and the script calls what configures it."""
    return (launch["broker"] is None or launch["main_file"] is None
            or app is not None and _broker_of(app) == launch["broker"])


def run_script(launch: Launch, serve: Callable[[Any], NoReturn]) -> NoReturn:
    """Runs the script again, up to the line that makes Celery's worker."""
    from celery.apps.worker import Worker

    def stand_in(worker: Any, app: Any = None, **_: Any) -> NoReturn:
        serve(app or worker.app)

    Worker.__init__ = stand_in
    if launch["main_module"]:
        runpy.run_module(launch["main_module"], run_name=SCRIPT, alter_sys=True)
    else:
        runpy.run_path(str(launch["main_file"]), run_name=SCRIPT)
    raise ImproperlyConfigured(
        "Stint's worker has run %s again to load the application, but this "
        "time it has started no worker" % launch["main_file"])


def apply_settings(app: Any, launch: Launch) -> None:
    for name, value in launch["settings"].items():
        # In Celery 5.3, a name with Django's prefix hides the plain one.
        app.conf[name] = app.conf[app.conf._to_keys(name)[0]] = value
