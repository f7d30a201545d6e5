# SPDX-License-Identifier: MIT
"""The backend for Django's tasks. docs/guides/django.md is its manual. Except
for the outbox, it uses only the public names of the package."""
from __future__ import annotations

import contextlib
import functools
import importlib
import os
import re
import sys
from typing import Any

from django.conf import settings
from django.core import checks
from django.utils import timezone
from django.utils.module_loading import import_string

from .. import Client, Error, NotFound, default_client, task
from .._django_task import QUEUE, Task, as_json, faults_of, of_tasks, options_of
from .._outbox.insert import insert
from .django_api import (BaseBackend, BaseTask, DoesNotExist, InvalidTask,
                         backends, signals)
from .._control.status import with_result
from .django_results import new_result, result_of
from .django_runs import function_for

_NO_TIMEOUT_S = 3650 * 86400  # the most that a worker takes
_ID = re.compile(r"[A-Za-z0-9_.:-]{1,128}")

# The first Task of each function, by the function's name.
_declared: dict[str, Any] = {}
# Django makes a backend for each thread, and these share their clients.
_client_for = functools.cache(Client)
if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_client_for.cache_clear)


def _serve(one: Any, defaults: dict[str, Any]) -> None:
    """Makes the Task a function of Stint, unless it is one already."""
    name = one.module_path
    known = _declared.get(name)
    if known is None or known.func is not one.func:  # a module may be reloaded
        _declared[name] = one
    if known is None:
        given = {**defaults, **getattr(one, "stint_options", {})}
        of_function = {"timeout": given.get("timeout") or _NO_TIMEOUT_S,
                       **{k: given[k] for k in given.keys() - of_tasks(given)}}
        try:
            task(name=name, **of_function)(
                function_for(lambda: _declared[name]))
        except (ValueError, Error) as why:
            del _declared[name]
            raise InvalidTask("%s: %s" % (name, why)) from None


def _find(name: str) -> Any:
    """Returns the Task of that name, or None. It may import the module."""
    with contextlib.suppress(ImportError, ValueError):
        found = import_string(name)
        if isinstance(found, BaseTask):
            return found
    return _declared.get(name)  # its module may call it by another name


def serve_all() -> None:
    """Lets this process run all Tasks that the project's URLs and apps import.
    That includes those of other backends, since `using` can send them here."""
    if getattr(settings, "ROOT_URLCONF", None):
        importlib.import_module(settings.ROOT_URLCONF)
    ours = next(backends[alias] for alias in backends
                if settings.TASKS[alias]["BACKEND"] == "stint.django.Backend")
    for module in list(sys.modules.values()):
        for value in list(getattr(module, "__dict__", {}).values()):
            if issubclass(type(value), BaseTask):  # leaves lazy objects alone
                with contextlib.suppress(InvalidTask):  # nor can it be queued
                    _serve(value, ours.defaults)


class Backend(BaseBackend):  # type: ignore[misc]
    """The backend for Django's setting TASKS. Each task is a function of Stint,
    and each queue a group. In OPTIONS, `url` names the Redis, and all other
    entries are defaults for the options of `stint.task`."""

    task_class = Task
    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        self.defaults = dict(self.options)
        self._url = self.defaults.pop("url", None)
        self._faults = faults_of(self.defaults)
        self._has_text_as_queues = isinstance(params.get("QUEUES"), str)

    @property
    def client(self) -> Client:
        """The client for this backend's Redis."""
        return _client_for(self._url) if self._url else default_client()

    def validate_task(self, task: Any) -> None:
        """Also refuses names that Stint cannot store, and wrong OPTIONS."""
        super().validate_task(task)
        if not QUEUE.fullmatch(task.queue_name):
            raise InvalidTask("Queue %r must be 1 to 128 of A-Za-z0-9_.-"
                              % task.queue_name)
        if self._faults:
            raise InvalidTask("TASKS[%r]['OPTIONS']: %s"
                              % (self.alias, "; ".join(self._faults)))
        _serve(task, self.defaults)

    def enqueue(self, task: Any, args: Any, kwargs: Any) -> Any:
        """Queues the task at once, also inside a transaction. If another task
        owns its unique key, it returns the result of that task."""
        self.validate_task(task)
        args, kwargs = as_json([args, kwargs])
        now, duplicates = timezone.now(), []
        id = self.client.queue_task(
            task.module_path, args, kwargs,
            duplicate=lambda how, *_: duplicates.append(how),
            **options_of(task, self.defaults, self.alias))
        result = self.get_result(id) if duplicates else new_result(
            task, id, args, kwargs, enqueued_at=now, backend=self.alias)
        if "kept" not in duplicates:
            signals.task_enqueued.send(type(self), task_result=result)
        return result

    def enqueue_in(self, db: Any, task: Any, args: Any, kwargs: Any) -> Any:
        """Inserts the task into the outbox, in the transaction of `db`."""
        self.validate_task(task)
        args, kwargs = as_json([args, kwargs])
        job = insert(db, {"function": task.module_path, "args": args,
                          "vars": kwargs,
                          **options_of(task, self.defaults, self.alias)},
                     "aenqueue_in")
        result = new_result(task, job.id, args, kwargs,
                            enqueued_at=timezone.now(), backend=self.alias)
        signals.task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> Any:
        """Returns the result of a task that any process has queued, for as long
        as Stint keeps the task."""
        if not _ID.fullmatch(str(result_id)):
            raise DoesNotExist(result_id)
        try:
            status = self.client.task_status(str(result_id), output=True,
                                             runs=True)
        except NotFound:
            raise DoesNotExist(result_id) from None
        declared = _find(status["function"])
        if declared is None or (self.queues and
                                status["group_name"] not in self.queues):
            raise DoesNotExist(result_id)
        if "locked" in status:
            raise Error("task %s: %s" % (result_id, status["locked"]), "NOAUTH")
        return result_of(declared, self.alias,
                         with_result(self.client._link, status))

    def check(self, **kwargs: Any) -> list[Any]:
        """Checks the settings, without a call to Redis."""
        faults = [("stint.E001", "QUEUES", "%r must be 1 to 128 of "
                   "A-Za-z0-9_.-" % name) for name in sorted(self.queues)
                  if not QUEUE.fullmatch(name)]
        if self._has_text_as_queues:
            faults.append(("stint.E001", "QUEUES", "must be a list of names"))
        faults += [("stint.E002", "OPTIONS", text) for text in self._faults]
        try:
            if self._url:
                _client_for(self._url)
        except Error as why:
            faults.append(("stint.E003", "OPTIONS", str(why)))
        return [checks.Error("TASKS[%r][%r]: %s" % (self.alias, key, text),
                             id=id) for id, key, text in faults]
