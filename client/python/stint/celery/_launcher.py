# SPDX-License-Identifier: MIT
"""`celery worker` and app.worker_main() as the launcher of Stint's worker.

The launcher stays, because the program around it may have more to do, as
Airflow has its log server. It keeps the pidfile and the beat of -B."""
from __future__ import annotations

import argparse
import contextlib
import json
import logging
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import click
from stint_program import environment

from celery import beat, concurrency, platforms
from celery.app.utils import find_app
from celery.bin.worker import worker as command
from celery.exceptions import ImproperlyConfigured
from celery.utils.nodenames import gethostname, node_format, nodesplit

from .. import Error
from .._worker.in_application import _program
from . import _launch, _names
from ._node import described

#: For each flag that becomes a setting, where Celery's worker has its value.
_SETTINGS = {"worker_concurrency": "concurrency",
             "worker_max_tasks_per_child": "max_tasks_per_child",
             "worker_max_memory_per_child": "max_memory_per_child",
             "worker_send_task_events": "task_events",
             "worker_state_db": "statedb",
             "task_time_limit": "time_limit",
             "task_soft_time_limit": "soft_time_limit"}
#: The other flags that have an effect, by the names that Celery gives them.
_HEEDED = frozenset((*_SETTINGS.values(), *"""
    autoscale beat detach exclude_queues executable gid hostname include logfile
    loglevel pidfile pool purge queues schedule_filename scheduler uid
    umask""".split()))
_POOLS = ("prefork", "solo", "threads", "gevent", "eventlet")
_LEVELS = {logging.DEBUG: "debug", logging.INFO: "info",
           logging.WARNING: "warn"}


def _say(text: object) -> None:
    print("stint:", text, file=sys.__stderr__, flush=True)


def _pool_of(worker: Any) -> str | None:
    """Returns None for a pool that is not Celery's."""
    pool = concurrency.get_implementation(worker.pool_cls)
    path = "%s:%s" % (pool.__module__, pool.__name__)
    return next((name for name in _POOLS if concurrency.ALIASES[name] == path),
                None)


def _is_given(context: Any, name: str) -> bool:
    return bool(context and context.get_parameter_source(name)
                == click.core.ParameterSource.COMMANDLINE)


def _ignored(worker: Any, context: Any) -> Iterator[str]:
    for flag in context.command.params if context else ():
        if flag.name not in _HEEDED and _is_given(context, flag.name):
            yield max(flag.opts, key=len)
    if worker.options.get("autoscale"):
        yield "the minimum of --autoscale"
    if _pool_of(worker) is None:
        yield "--pool"


def _settings_of(worker: Any, context: Any, is_named: bool) -> dict[str, Any]:
    """Returns only what differs from the application's code, so that a reload
    takes up the rest. `is_named` says that -A has named the application."""
    conf = worker.app.conf
    wanted = {name: getattr(worker, at) for name, at in _SETTINGS.items()}
    wanted["worker_pool"] = _pool_of(worker) or "prefork"
    if scale := worker.options.get("autoscale"):
        wanted["worker_concurrency"] = int(
            (scale.split(",") if isinstance(scale, str) else scale)[0])
    elif (context and not context.params["concurrency"]
          and wanted["worker_pool"] == "prefork"):
        del wanted["worker_concurrency"]  # Stint also knows a container's quota
    settings = {name: value for name, value in wanted.items()
                if value != conf.get(name)}
    if worker.include or not is_named:
        settings["include"] = sorted({*conf.include} - {_launch.SCRIPT})
    if is_named and not context.args:  # those are settings, too
        return settings
    return {**_launch.changes_of(worker.app), **settings}


def _words_of(worker: Any, context: Any, queues: list[str]) -> Iterator[str]:
    name, host = nodesplit(worker.hostname)
    if (name, host) != ("celery", gethostname()):
        yield "--name=" + _names.worker_of(
            name if host == gethostname() else "%s.%s" % (name, host))
    if worker.loglevel != logging.WARNING or _is_given(context, "loglevel"):
        yield "--log-level=" + _LEVELS.get(worker.loglevel, "error")
    yield from ("--group=" + queue for queue in queues)


def _named_by_flag(app: Any, context: Any) -> str | None:
    """Returns the value of -A."""
    given = context and context.find_root().params.get("app")
    if given is not app:
        return given if isinstance(given, str) else None
    # Celery 5.3 keeps only the application, which other modules may have, too.
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("-A", "--app", nargs="?")
    name: str | None = parser.parse_known_args()[0].app
    with contextlib.suppress(ImportError, AttributeError):  # a script's own -A
        if name and find_app(name) is app:
            return name
    return None


def _command_of(worker: Any, context: Any) -> tuple[list[str], dict[str, str]]:
    """Returns the words and the environment. Raises ImproperlyConfigured, or
    Error if there is no program."""
    app = worker.app
    given = _named_by_flag(app, context)
    is_named = given is not None
    queues = list(map(_names.option_for, app.amqp.queues.consume_from.values()))
    settings = _settings_of(worker, context, is_named)
    options = {**(context.params if context else {}), **worker.options}
    handed = {**described(app, queues, settings),
              "launch": _launch.launch_of(worker, settings, options, is_named)}
    return ([_program(), "worker", "--celery",
             given or _launch.name_of(app),
             *_words_of(worker, context, queues)],
            {**environment(), "STINT_PYTHON": sys.executable,
             "STINT_LAUNCHER_PID": str(os.getpid()),
             _launch.VARIABLE: json.dumps(handed)})


@contextlib.contextmanager
def _passing_signals(process: subprocess.Popen[bytes]) -> Iterator[None]:
    """Keeps Celery's meanings. For Stint's worker, the first signal to stop is
    a warm shutdown and the second a cold one, and it counts those of a launcher
    apart from those that it gets directly."""
    is_warm = False

    def warm(*_: object) -> None:
        nonlocal is_warm
        if not is_warm:
            is_warm = True
            process.send_signal(signal.SIGTERM)

    def cold(*_: object) -> None:
        warm()
        process.send_signal(signal.SIGINT)  # two of a kind may arrive as one

    handlers = {
        "TERM": cold if os.environ.get("REMAP_SIGTERM") == "SIGQUIT" else warm,
        "INT": lambda *_: cold() if is_warm else warm(), "QUIT": cold,
        "USR1": lambda *_: None}  # Celery's worker survives it, too
    if not os.isatty(1):  # at a terminal, SIGHUP says that it is closed
        handlers["HUP"] = lambda *_: process.send_signal(signal.SIGHUP)
    before = {name: platforms.signals[name] for name in handlers}
    platforms.signals.update(handlers)
    try:
        yield
    finally:
        platforms.signals.update(before)


def _run(worker: Any, words: list[str], env: dict[str, str]) -> int:
    with contextlib.ExitStack() as stack:
        if worker.pidfile:
            stack.callback(platforms.create_pidlock(worker.pidfile).release)
        if worker.purge:
            worker.purge_messages()
        if worker.options.get("beat"):
            service = beat.EmbeddedService(
                worker.app, schedule_filename=worker.schedule_filename,
                scheduler_cls=worker.scheduler)
            service.start()
            stack.callback(service.stop)
        log = stack.enter_context(open(node_format(
            worker.logfile, worker.hostname), "ab")) if worker.logfile else None
        process = subprocess.Popen(words, env=env, stdout=log, stderr=log)
        with _passing_signals(process):
            status = process.wait()
    return status if status >= 0 else 128 - status


def take_over(worker: Any) -> None:
    """Makes the `start` of Celery's worker run Stint's worker instead."""
    context = click.get_current_context(silent=True)
    if context and context.command is not command:  # the application's own
        context = None
    try:
        words, env = _command_of(worker, context)
    except (ImproperlyConfigured, Error) as why:
        _say("`celery worker` cannot start Stint's worker: %s" % why)
        raise SystemExit(1) from None
    worker.statedb = None  # Celery's bootstep would lock the file

    def start() -> None:
        _say("The queues of %s have moved, so it runs: %s"
             % (worker.hostname, " ".join(["stint", *words[1:]])))
        if ignored := ", ".join(_ignored(worker, context)):
            _say("These have no effect on Stint: %s." % ignored)
        worker.exitcode = _run(worker, words, env)

    worker.start = start
