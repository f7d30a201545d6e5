# SPDX-License-Identifier: MIT
"""`stint worker --celery` starts this twice. With `describe`, it prints what
the worker has to know of the application's settings. With `serve`, it is the
worker's child. Under `celery worker`, only `serve` is needed."""
from __future__ import annotations

import argparse
import json
import os
import sys
import traceback
from collections.abc import Callable
from typing import Any, NoReturn

from celery.app.utils import find_app
from celery.exceptions import ImproperlyConfigured
from celery.utils.nodenames import default_nodename, gethostname

from . import _launch
from ._node import described
from ._process import serve

_LEVELS = {"error": "ERROR", "warn": "WARNING", "info": "INFO",
           "debug": "DEBUG"}


def _serve_launched(given: argparse.Namespace, launch: _launch.Launch) -> None:
    def serve_it(app: Any) -> None:
        _launch.apply_settings(app, launch)
        serve(app, launch["hostname"], _LEVELS[given.log_level], given.queues,
              launched_with=launch["options"])

    def serve_and_exit(app: Any) -> NoReturn:
        """No process must go on with the script."""
        status = _status_of(lambda: serve_it(app))
        for stream in sys.stdout, sys.stderr:
            stream.flush()
        os._exit(status)

    sys.path[:], sys.argv[:] = launch["path"], launch["argv"]
    app = None if given.app == _launch.SCRIPT else find_app(given.app)
    if not _launch.is_complete(app, launch):
        _launch.run_script(launch, serve_and_exit)
    serve_it(app)


def _do(given: argparse.Namespace) -> None:
    if launch := _launch.take():
        _serve_launched(given, launch)
    elif given.job == "serve":
        serve(find_app(given.app),
              default_nodename(given.name and "%s@%s" % (given.name,
                                                         gethostname())),
              _LEVELS[given.log_level], given.queues)
    else:
        with os.fdopen(os.dup(1), "w") as answer:
            os.dup2(2, 1)  # the import may print
            json.dump(described(find_app(given.app), given.queues, {}), answer)
        os._exit(0)  # the import may have started threads


def _status_of(job: Callable[[], None]) -> int:
    """Does the job, and returns the exit status."""
    try:
        job()
    except SystemExit as end:
        if not isinstance(end.code, str):
            return end.code or 0
        print(end.code, file=sys.__stderr__)
    except ImproperlyConfigured as why:
        print("stint:", why, file=sys.__stderr__)
    except Exception:
        traceback.print_exc(file=sys.__stderr__)
    else:
        return 0
    return 1


def main() -> None:
    parser = argparse.ArgumentParser("python3 -m stint.celery",
                                     description=__doc__)
    parser.add_argument("job", choices=("describe", "serve"))
    parser.add_argument("app")
    parser.add_argument("--name")
    parser.add_argument("--log-level", choices=_LEVELS, default="warn")
    parser.add_argument("--queues", action="extend", default=[],
                        type=lambda text: text.split(","))
    given = parser.parse_args()
    sys.exit(_status_of(lambda: _do(given)))


main()
