# SPDX-License-Identifier: MIT
"""`stint worker --celery` starts this twice. With `describe`, it prints what
the worker has to know of the application's settings. With `serve`, it is the
worker's child."""
from __future__ import annotations

import argparse
import json
import os
import sys
import traceback
from typing import Any

from celery.app.utils import find_app
from celery.exceptions import ImproperlyConfigured

from ._node import connect, shares_of
from ._process import serve
from ._url import url_of

_LEVELS = {"error": "ERROR", "warn": "WARNING", "info": "INFO",
           "debug": "DEBUG"}
_POOLS_THAT_WAIT = ("threads", "gevent", "eventlet")


def _described(app: Any, queues: list[str]) -> dict[str, Any]:
    conf = app.conf
    concurrency = str(1 if conf.worker_pool == "solo"
                      else conf.worker_concurrency)
    return {"url": url_of(connect(app)),
            "groups": shares_of(app, queues),
            "concurrency": int(concurrency) if concurrency.isdigit() else 0,
            "has_threads": conf.worker_pool in _POOLS_THAT_WAIT,
            "max_tasks": int(conf.worker_max_tasks_per_child or 0),
            "max_rss_kb": int(conf.worker_max_memory_per_child or 0)}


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
    try:
        if given.job == "serve":
            serve(find_app(given.app), given.name, _LEVELS[given.log_level],
                  given.queues)
            return
        with os.fdopen(os.dup(1), "w") as answer:
            os.dup2(2, 1)  # the import may print
            json.dump(_described(find_app(given.app), given.queues), answer)
        os._exit(0)  # the import may have started threads
    except ImproperlyConfigured as why:
        print("stint:", why, file=sys.__stderr__)
    except Exception:
        traceback.print_exc(file=sys.__stderr__)
    sys.exit(1)


main()
