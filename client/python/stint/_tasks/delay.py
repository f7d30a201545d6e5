# SPDX-License-Identifier: MIT
"""Queues the tasks of a function: `delay`, `delay_in` and `schedule`."""
from __future__ import annotations

import contextvars
import copy
import functools
import importlib
import time
from collections.abc import Mapping
from typing import Any, Generic, ParamSpec, TypeVar, Unpack

from .._base.errors import Refused
from .._base.module_key import MODULE
from .._client import aio_calls
from .._client.client import Client, _task_options
from .._client.declared_schedules import not_of_one_run, without_uniqueness
from .._client.default_client import default_client
from .._client.job import Habit, Job, Origin
from .._connection import call_order
from .._control.declaring import Declared
from .._control.wait import Watch
from .._functions import unique_key
from .._functions.registry import Handler
from .._functions.signature import Arguments
from .._outbox import rows
from .._outbox.insert import ainsert, insert
from .._queueing import inheritance
from .._queueing.option_types import Options
from .._queueing.options import defaults_read
from .._queueing.record import Form, Task
from .._runs.run import _running

P = ParamSpec("P")
R = TypeVar("R", covariant=True)  # the result


class Call(Generic[P, R]):
    """A function with options for its tasks."""

    # The form of the first task, a copy of the options that it was made of, and
    # these as Client.queue_tasks takes them.
    _prepared: tuple[Form | None, object, Mapping[str, Any]] = None, None, {}

    def __init__(self, handler: Handler, options: Mapping[str, Any],
                 given: frozenset[str] = frozenset()) -> None:
        self._handler = handler
        self._declared = options
        dropped = not_of_one_run(handler, given)
        self._options = options = {
            name: value for name, value in options.items()
            if name not in dropped} if dropped else options
        self._given = given  # the names that were passed to `options`
        self._habit = Habit()
        self._group: str = options.get("group_name") or "main"
        self._has_default_key = unique_key.has_default_key(options)
        self._is_new = options.keys().isdisjoint(("id", "unique", "unique_for"))

    @property
    def name(self) -> str:
        return self._handler.name

    def options(self, **options: Unpack[Options]) -> Call[P, R]:
        """Returns a copy with these options, too. None means that an option
        is not given. Limits are added to those that it has."""
        more = inheritance.over(self._declared, {
            name: value for name, value in defaults_read(options).items()
            if value is not None})
        return Call(self._handler, {**self._declared, **more},
                    self._given.union(more))

    def _task(self, call: Arguments,
              options: Mapping[str, Any]) -> dict[str, Any]:
        return {**_task_options(self.name, *call, options),
                MODULE: self._handler.settings["module"]}

    def _form_of(self, options: Mapping[str, Any]
                 ) -> tuple[Form | None, Mapping[str, Any]]:
        form, of, named = self._prepared
        if of != options:  # The program may have changed a list in them.
            return None, self._task(([], {}), options)
        return form, named

    def _keep_form(self, named: Mapping[str, Any], t: Task) -> None:
        if not (self._has_default_key or t.has_additions):
            self._prepared = t.form, {
                name: value.copy() if isinstance(value, (list, dict)) else value
                for name, value in self._options.items()}, named

    def _queue(self, client: Client, call: Arguments,
               is_awaited: bool = False) -> tuple[str, Watch | None]:
        """Returns the id, and the watch if Redis has noted one."""
        options, link = self._options, client._link
        if self._has_default_key:  # It depends on what Redis has.
            call_order.enter(link, [self._group])
            options = {**options, "unique": unique_key.key_of(
                link, self._group, self.name, call,
                self._handler.signature.shortest(*call))}
        form, named = self._form_of(options)
        t = client._queue_one({**named, "args": call[0], "vars": call[1]}, form,
                              watch := Watch(link) if is_awaited else None)
        if form is None:
            self._keep_form(named, t)
        return t.duplicate[1] if t.duplicate else t.id, (
            watch if t.watch else None)

    def _note_effect(self, method: str) -> None:
        if self._is_new and (run := _running()) is not None:
            run._note_effect("%s.%s" % (self.name, method), "queues")

    def _job(self, client: Client, id: str,
             watch: Watch | None = None) -> Job[R]:
        self._note_effect("delay")
        job: Job[R] = Job(id, group=self._group, client=client)
        job._handler = self._handler
        job._origin = Origin(self._handler.name, time.monotonic(), self._habit,
                             self._is_new, watch)
        return job

    def delay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """Queues a task with the default client."""
        call = self._handler.signature.encode(args, vars, checks=False)
        client = default_client()
        # A program that has waited for the last job will wait for this one.
        is_awaited, self._habit.is_awaited = self._habit.is_awaited, False
        try:
            return self._job(client, *self._queue(client, call, is_awaited))
        except Refused as why:
            refusal = why
        self._handler.signature.encode(args, vars)  # It names the parameter.
        raise refusal

    async def adelay(self, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """The same as `delay`, for asyncio."""
        call = self._handler.signature.encode(args, vars, checks=False)
        client = default_client()
        try:
            return self._job(client, await self._aqueue(client, call))
        except Refused as why:
            refusal = why
        self._handler.signature.encode(args, vars)  # It names the parameter.
        raise refusal

    async def _aqueue(self, client: Client, call: Arguments) -> str:
        if self._has_default_key:
            id, _ = await aio_calls.call(client, lambda c: self._queue(c, call))
            return id
        form, named = self._form_of(self._options)
        return await aio_calls.queue(
            client, {**named, "args": call[0], "vars": call[1]}, form=form,
            on_form=functools.partial(self._keep_form, named))

    def delay_on_commit(self, /, *args: P.args, **vars: P.kwargs) -> None:
        """Queues a task when Django's transaction commits, or now if there is
        none. The arguments are checked and copied now."""
        call = copy.deepcopy(self._handler.signature.encode(args, vars))
        context = contextvars.copy_context()  # for the on_queue hooks
        importlib.import_module("django.db.transaction").on_commit(
            lambda: context.run(self._queue, default_client(), call))

    def _row(self, call: Arguments) -> dict[str, Any]:
        """Returns the options of a task for the outbox."""
        options = rows.with_defaults(
            self._handler, {name: self._options[name] for name in self._given})
        if self._has_default_key:
            options["unique"] = unique_key.key_of(
                None, self._group, self.name, call,
                self._handler.signature.shortest(*call))
        return {"function": self.name, "args": call[0], "vars": call[1],
                **options}

    def delay_in(self, db: Any, /, *args: P.args, **vars: P.kwargs) -> Job[R]:
        """Inserts a task into the outbox, in the transaction of `db`."""
        job = insert(db, self._row(self._handler.signature.encode(args, vars)),
                     self.name + ".adelay_in")
        self._note_effect("delay_in")
        job._handler = self._handler
        return job

    async def adelay_in(self, db: Any, /, *args: P.args,
                        **vars: P.kwargs) -> Job[R]:
        """The same as `delay_in`, for asyncio."""
        job = await ainsert(
            db, self._row(self._handler.signature.encode(args, vars)))
        self._note_effect("delay_in")
        job._handler = self._handler
        return job

    def schedule(self, id: str, cronline: str, /, *args: P.args,
                 **vars: P.kwargs) -> Declared:
        """Declares a schedule as Client.schedule does, with these options."""
        return default_client().schedule(
            id, self.name, *self._handler.signature.encode(args, vars),
            **without_uniqueness(self.options(cronline=cronline)._options,
                                 self._given))
