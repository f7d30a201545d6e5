# SPDX-License-Identifier: MIT
"""Does run.call and run.map: queues the children of a workflow with the
ordinary client, and stores how they have ended.

A child's id follows from the key of its step, so a run that repeats the
queueing queues nothing twice. Lists that are too long for one step are stored
in its parts: NAME#ids0, NAME#ids1, ... and NAME#results0, ...

If Redis refuses some children, the step waits for the others. Then it tries the
rest again, and fails if that is refused while no child is under way. It also
waits for the owner of a unique key that is being stopped."""
from __future__ import annotations

import contextlib
import hashlib
import json
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import cached_property, partial
from typing import Any, NoReturn

from ..._base import check_mode, json as _json
from ..._base.errors import ChildFailed, Error, Refused, StepFailed, Unreachable
from ..._base.generated import (CHUNK_TASKS_MAX, ERROR_BYTES_MAX,
                                RESULT_BYTES_MAX, TAGS_MAX)
from ..._base.ids import id_join, id_text
from ..._base.module_key import MODULE
from ..._client.client import Client, _task_options
from ..._connection import testing_switch
from ..._connection.routing import Link
from ..._connection.scripts import Failed
from ..._control import large_values, status as _status
from ..._control.change_matching import act
from ..._control.masks import loss_of
from ..._functions import unique_key as _unique_key
from ..._functions.registry import Handler
from ..._functions.signature import Arguments, Signature, _are_json
from ..._queueing.encryption import keys_load
from ..._queueing.options import defaults_read
from ..._queueing.parents import deliver
from ..._queueing.record import unique_keys
from ..._runs import outcome
from ..journal.journal import Manner, Step, TooLarge, Trouble, Waits, is_large
from ..steps.keys import step_key
from ..values import model_defaults
from ..values.annotation_form import form_of
from ..values.step_values import decoded, generated, warn_of_dropped
from ..warn import warn
from ..workflow import Workflow
from .item_order import digests_of, places_of
from .mocked_tasks import task_replaced_by, with_mock

FULL_S = 1.0
PAGE_BYTES = 16 << 20  # of results; a page of over 256 KiB is stored in pieces
_FULL = ("OOM", "MISCONF")
_LEAVING = re.compile(r"task (\S+): it is being stopped")
_ANYTHING = Signature(None)

Call = tuple[Sequence[Any], Mapping[str, Any]]
# A child's result in a list, or what `failure` returns. Until a large result is
# loaded, it is a tuple with the group and the id.
Outcome = Any
Rows = dict[str, list[str]]


class Callee:
    """What run.call is given: a function and the options of its tasks."""

    def __init__(self, task: Any) -> None:
        self.handler: Handler | None = None
        replaced = task_replaced_by(task)
        #: The handler that calls a mock, if the task is one.
        self.mocked = replaced and with_mock(replaced, task)
        task = replaced.public if replaced else task
        if hasattr(type(task), "_as_child"):  # a Task of Django
            task = task._as_child()
        if isinstance(task, (str, Mapping)):
            given = {"function": task} if isinstance(task, str) else dict(task)
            self.name: str = given.pop("function", "")
            options = defaults_read(given)
        else:
            call = task.options() if hasattr(task, "options") else None
            self.handler = getattr(call, "_handler", None)
            if call is None or not isinstance(self.handler, Handler):
                raise TypeError(
                    "a child is a function under @task, or the name of one. "
                    "For other functions, such as %.80r, use run.step. A map "
                    "passes one argument, so put more into each item. In a "
                    'test, put a mock in the place of a @task: patch("m.task", '
                    "side_effect=fake). A mock takes no options()"
                    % (task,))
            self.name, options = call.name, call._options
        self.options = {k: v for k, v in options.items() if v is not None}
        self.group: str = self.options.get("group_name", "main")
        handler = self.mocked or self.handler
        self.signature = handler.signature if handler else _ANYTHING
        if "id" in self.options:
            raise ValueError("a child gets its id from its workflow: use the "
                             "option unique instead")
        if self.options.get("repeats", "cronline" not in self.options) == 0:
            raise ValueError("a child that repeats without end has no result")

    def task(self, link: Link, id: str, call: Arguments) -> dict[str, Any]:
        """Returns the options of one child."""
        task = _task_options(self.name, *call, self.options)
        if self.handler is not None:
            task[MODULE] = self.handler.settings["module"]
        key = id_text(task.get("unique"))
        if _unique_key.has_default_key(task):
            key = _unique_key.key_of(link, self.group, self.name, call,
                                     self.signature.shortest(*call))
            if not isinstance(key, str):
                key, _ = unique_keys(self.name, *call, keys_load())
        if isinstance(key, str):  # it must be in the part of its key
            return dict(task, id=id_join(id + "-0000", key), unique=key)
        return dict(task, id=id)


def _as_child_of(workflow: Mapping[str, Any],
                 task: dict[str, Any]) -> dict[str, Any]:
    """Gives a child the workflow's priority, unless it has its own, and as many
    of the workflow's tags as fit."""
    if "priority" in workflow:
        task.setdefault("priority", workflow["priority"])
    if "tags" in workflow:
        task["tags"] = list(dict.fromkeys(
            [*task.get("tags", ()), *workflow["tags"]]))[:TAGS_MAX]
    return task


# ---- What the client does ---------------------------------------------------


def _queue(client: Client, group: str, tasks: list[dict[str, Any]],
           may_exist: bool) -> list[str]:
    """Queues those that are not there yet. Returns GROUP/ID of all. A task gets
    another id if Redis says that it belongs to the part of its limits."""
    link, missing = client._link, tasks
    owners: dict[str, str] = {}
    for is_last_try in False, False, True:
        if may_exist:
            link.refresh(group)
            there = link.look(group, [task["id"] for task in missing])
            missing = [task for task in missing if task["id"] not in there]
        try:
            owners.update(zip([task["id"] for task in missing],
                              client.queue_tasks(missing)))
            break
        except Refused as why:  # a run that has lost the task may still queue
            for task, id in zip(missing, why._ids):
                task["id"] = id
            if is_last_try or why.code != "EXISTS" or "id" not in why.errors:
                raise
            may_exist = True
    return ["%s/%s" % (group, owners.get(task["id"], task["id"]))
            for task in tasks]


def _found(client: Client, group: str,
           tasks: list[dict[str, Any]]) -> list[str]:
    """Returns GROUP/ID of each task, or "" if it is not there."""
    ids = [task["id"] for task in tasks]
    there = client._link.look(group, ids)
    return ["%s/%s" % (group, id) if id in there else "" for id in ids]


def _located(link: Link, ref: str) -> str:
    """Returns PART/ID for GROUP/ID."""
    group, id = ref.split("/")
    return "%s/%s" % (link.route(group, id), id)


def _look(link: Link, refs: list[str], detail: str = "there") -> Rows:
    """Returns the rows of Link.look_in for the tasks that are still there, by
    GROUP/ID. A task may be missing because its group has other parts."""
    by_group: dict[str, list[str]] = {}
    for ref in refs:
        group, id = ref.split("/")
        by_group.setdefault(group, []).append(id)

    def look() -> Rows:
        return {"%s/%s" % (group, id): row
                for group, here in link.look_in(by_group, detail).items()
                for id, row in here.items() if row[1] != "-"}

    n_news, rows = link.n_news, look()
    for group in {ref.split("/")[0] for ref in refs if ref not in rows}:
        link.refresh(group)
    return rows if link.n_news == n_news else look()


def _statuses(link: Link, refs: list[str]) -> dict[str, str]:
    """Returns the status of each task that is still there, by PART/ID. It is
    STOPPING while the task is being stopped, or undoes its work."""
    states = {ref: _status.State(row[0])
              for ref, row in _look(link, refs).items()}
    return {_located(link, ref): "STOPPING" if not st.has_ended() and (
        "stopping" in st.rules or "ending" in st.rules) else st.status
            for ref, st in states.items()}


def _stops_deliver(link: Link, part: str) -> None:
    """Lets the stops arrive that a workflow in this part has sent before it was
    requeued. Later they would fail its step."""
    losses = None
    while losses != link.deadline.losses:  # an interruption cuts it short
        losses = link.deadline.losses
        try:
            deliver(link, part, answers=False)
        except Failed as why:
            raise why.as_error() from why.__cause__


def _requeue(client: Client, own: str, refs: list[str], mark: str) -> list[str]:
    """Requeues those children of the workflow `own` that have not completed.
    Returns PART/ID of those that have to end first."""
    link, statuses = client._link, _statuses(client._link, refs).items()
    link.refresh(own.split("/")[0])
    part = link.route(*own.split("/"))
    if any(status not in _status.ENDED and not ref.startswith(part + "/")
           for ref, status in statuses):
        _stops_deliver(link, part)
        statuses = _statuses(link, refs).items()
    failed = [ref for ref, status in statuses
              if status in _status.ENDED and status != "COMPLETED"]
    if failed:
        act(link, "requeue", {}, {"mark": mark, "children": own}, refs=failed)
    return [ref for ref, status in statuses if status == "STOPPING"]


def _without_deleted(client: Client, refs: list[str]) -> list[str]:
    """Returns the same list, with "" for each task that is gone."""
    there = _statuses(client._link, refs)
    return [ref if _located(client._link, ref) in there else "" for ref in refs]


def failure(id: str, group: str, status: str, error: str,
            error_class: str | None) -> Outcome:
    return {"id": id, "group": group, "status": status,
            "error": outcome.clean(error, ERROR_BYTES_MAX),
            "error_class": error_class}


def _outcome_read(ref: str, rows: Rows, is_left: bool) -> Outcome:
    group, id = ref.split("/")
    if ref not in rows:
        return failure(id, group, "GONE", "it has been deleted", None)
    record, _, _, payload = rows[ref]
    st, last = _status.State(record), _status._outcome(payload)
    if is_left and not st.has_ended():
        return failure(id, group, "UNFINISHED",
                       "it is detached or shared, and goes on", None)
    if not st.has_ended():  # somebody has requeued it just now
        raise Waits
    if last["locked"]:
        raise Trouble(outcome.unrun(Error(
            "the outcome of %s is %s" % (id, last["locked"]), "NOAUTH")),
            is_final=False)
    if st.status == "COMPLETED":
        is_large = "result_bytes" in (last["evidence"] or ())
        return (group, id) if is_large else [last["result"]]
    return dict(failure(id, group, st.status,
                        last["error"] or _status._reason(st, "", None, 0),
                        (last["evidence"] or {}).get("error_class")),
                payload=payload)


def _loaded(client: Client, group: str, id: str) -> Outcome:
    return [large_values.load(client._link, group, id)[0]]


def _cause_read(payload: str) -> dict[str, Any]:
    """Returns the member `cause`, if a child in Python has left one."""
    try:
        text = _status._object(payload)["cause"]
        return {"cause": json.loads(text)["python"]}
    except (LookupError, TypeError, ValueError):
        return {}


# ---- The step ---------------------------------------------------------------


def _text(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def returned(flow: Workflow, name: str, callee: Callee,
             stored: list[tuple[int, Outcome]], step: Step) -> Any:
    """Returns what the step returns, or raises ChildFailed. `stored` has each
    outcome with the index of its child."""
    beside = {**step, "tagged": True} if callee.mocked else step
    results = [decoded(flow, callee.signature.result, name, one[0],
                       {"lost": loss} if (loss := loss_of(one[0])) else beside,
                       "##%d" % i) if isinstance(one, list) else None
               for i, one in stored]
    # The first stored failure comes first, whatever order a set has here.
    failed = {i: stored[i][1]
              for i in sorted(range(len(stored)), key=lambda i: stored[i][0])
              if isinstance(stored[i][1], dict)}
    if failed:
        raise ChildFailed(name, failed, results, step.get("cause"))
    return results if step.get("map") else results[0]


class Children:
    """One run.call or run.map in one run."""

    def __init__(self, flow: Workflow, manner: Manner, name: str,
                 callee: Callee, calls: list[Call], is_map: bool,
                 is_set: bool, end: str) -> None:
        self._run, self._journal, self._manner = flow.run, flow.journal, manner
        self._flow, self._waits = flow, flow.waits
        self._stops = [0]  # of the children that this run has looked at
        self._rows: Rows | None = None  # of all children, with their outcomes
        # The open children that the end of the map does not stop. GROUP/ID of
        # each leads to its PART/ID.
        self._detached: dict[str, str] = {}
        self._with_client: Callable[..., Awaitable[Any]] = partial(
            manner.with_client, flow.run)
        self._name, self._callee = name, callee
        self._calls, self._is_map, self._end_detail = calls, is_map, end
        self._stored: Step = flow.journal.steps.get(name) or {}
        # The first run fixes both, whatever later runs are given.
        self._key: str = (self._stored.get("key")
                          or step_key(flow.run.task, name))
        self._count: int = self._stored.get("count", len(calls))
        self._own = "%s/%s" % (flow.run.group, flow.run.id)
        # Each value has these members.
        self._kind: dict[str, Any] = {"map": True} if is_map else {}
        # For each child, the place of its item. A set has another order in each
        # process, so its children are sorted.
        self._places = list(range(len(calls)))
        if is_set and (not self._stored or "sorted" in self._stored):
            self._places.sort(key=lambda i: repr(calls[i]))
            self._calls = [calls[i] for i in self._places]
            self._kind["sorted"] = True
        self._refusal: Refused | None = None  # then no more are queued

    async def do(self) -> Any:
        step = self._stored
        if self._callee.mocked and not testing_switch.active:
            raise Trouble(TypeError(
                "the child of step %s is a mock, which a worker cannot run: "
                "use stint.testing()" % self._name))
        if step and step.get("map", False) != self._is_map:
            raise Trouble(Error(
                "step %s was stored by run.%s, and is used by run.%s: give it "
                "another name, but only if it may run again" % (
                    self._name, "call" if self._is_map else "map",
                    "map" if self._is_map else "call"), "INVALID"))
        if self._is_map and (not step or "items" in step):
            self._find_items()
        if step.get("status") not in ("COMPLETED", "FAILED"):
            if check_mode.is_on:  # A run finds out when the children end.
                self._check_count(self._count)
            self._journal.begin(self._name, "begin_call",
                                loop=self._manner.loop)
            try:
                step = await self._go_on()
            except Refused as why:
                step = await self._end("fail", {
                    "error": outcome.clean("a child was refused: %s" % why,
                                           ERROR_BYTES_MAX),
                    "error_class": "stint.Refused", "parts": 0})
            except TooLarge as why:
                step = await self._end("fail", {
                    "error": str(why.error), "error_class": "stint.Error",
                    "parts": 0})
            except Error as why:
                await self._give_up(why)
        if step.get("parts"):
            outcomes = [one for k in range(step["parts"])
                        for one in self._part("results", k)["outcomes"]]
        elif step["status"] == "FAILED":
            raise StepFailed(self._name, step["error"], step["error_class"])
        elif self._is_map:
            outcomes = [[one] for one in step["result"]]
        else:
            outcomes = [[step["result"]]]
        self._check_count(len(outcomes))
        stored = sorted(enumerate(outcomes),
                        key=lambda one: self._places[one[0]])
        return returned(self._flow, self._name, self._callee, stored,
                        {**step, "map": self._is_map})

    def _find_items(self) -> None:
        """Notes the items of a new map, or puts them into their first order."""
        stored = self._stored.get("items")
        try:
            now = digests_of(self._arguments if stored is None else [
                self._callee.signature.encode(*one) for one in self._calls])
        except Refused:  # The signature has changed since.
            now = stored or ""
        self._kind["items"] = stored = now if stored is None else stored
        if now == stored or len(now) != len(stored):  # The count is checked.
            return
        if places := places_of(stored, now):
            self._calls = [self._calls[i] for i in places]
            self._places = [self._places[i] for i in places]
        elif self._run._is_strict or check_mode.is_on:
            raise Trouble(ValueError(
                "step %s began with other items, so an item would get the "
                "result of another: get them from a step" % self._name))

    def _check_count(self, count: int) -> None:
        """With another number of items, an item would get another's result."""
        if len(self._calls) != count:
            raise Trouble(ValueError(
                "step %s began with %d items, and now has %d: get them from a "
                "step" % (self._name, count, len(self._calls))))

    async def _give_up(self, why: Error) -> NoReturn:
        """A Redis that is away or full must not cost an attempt."""
        if why.code in _FULL:  # it answers at once, and the task is due at once
            await self._manner.sleep(FULL_S)
        elif not isinstance(why, Unreachable):
            raise Trouble(why, is_final=False) from None
        self._run.log("stint: step %s will be tried again: %s"
                      % (self._name, why))
        await self._again()

    async def _again(self) -> NoReturn:
        """Asks for another run, whatever other branches wait for."""
        await self._journal.ask(self._manner, "join", self._name)
        raise Waits from None

    def _part_name(self, what: str, k: int) -> str:
        return "%s#%s%d" % (self._name, what, k)

    def _part(self, what: str, k: int) -> Step:
        return self._journal.steps.get(self._part_name(what, k), {})

    async def _go_on(self) -> Step:
        chunks: list[list[str]] = [
            list(self._part("ids", k).get("children", []))
            for k in range(-(-self._count // CHUNK_TASKS_MAX))]
        is_requeued = self._stored.get("status") == "REQUEUED"
        if is_requeued:
            await self._wait_for(await self._with_client(
                lambda client: _requeue(
                    client, self._own, self._all_refs(client._link, chunks),
                    self._mark())))
        for k, chunk in enumerate(chunks):  # a refusal leaves a part short
            if k * CHUNK_TASKS_MAX + len(chunk) < min(
                    (k + 1) * CHUNK_TASKS_MAX, self._count):
                chunk.clear()
        if is_requeued:
            for chunk in chunks:
                chunk[:] = await self._with_client(
                    partial(_without_deleted, refs=chunk))
        is_whole = all(chunk and all(chunk) for chunk in chunks)
        if not is_whole:
            self._arguments  # noqa: B018  (a wrong one stores nothing)
        if is_requeued or not self._stored or not is_whole:
            await self._journal.ask(self._manner, "call", self._name,
                                    self._end_detail, _text({
                                        "key": self._key, "count": self._count,
                                        **self._kind}))
        for k, chunk in enumerate(chunks):
            if not (chunk and all(chunk)):
                chunk[:] = await self._queue(k, chunk)
        refs = sum(chunks, [])
        if self._refusal and (owner := _LEAVING.fullmatch(
                self._refusal.errors.get("unique", ""))):
            await self._wait_for([await self._with_client(
                lambda client: _located(
                    client._link, "%s/%s" % (self._callee.group, owner[1])))])
        if self._refusal and not any(refs):
            raise self._refusal
        await self._wait_for(await self._with_client(
            partial(self._open, refs=[ref for ref in refs if ref])))
        if self._detached:
            step = await self._journal.ask(
                self._manner, "join", self._name, "parts detached",
                children=list(self._detached.values())[-CHUNK_TASKS_MAX:])
            if not step["stop"]:  # The end of the map has not come.
                raise Waits
            self._stops.append(step["stop"])
        if self._stored:
            await self._waits.follow(self._stored, max(self._stops))
        try:
            return await self._collect(refs)
        except Waits:
            await self._again()

    def _all_refs(self, link: Link, chunks: list[list[str]]) -> list[str]:
        """Returns GROUP/ID of all children that may exist. A run may have ended
        after it had queued a chunk, and before it had stored the ids."""
        refs = sum(chunks, [])
        if [] in chunks:
            refs += ["%s/%s" % (self._callee.group, task["id"])
                     for task in self._tasks(link, chunks.index([]))]
        return refs

    async def _wait_for(self, left: list[str]) -> None:
        """A later run looks at the children before the last 250."""
        if left:
            await self._journal.ask(self._manner, "join", self._name, "parts",
                                    children=left[-CHUNK_TASKS_MAX:])
            raise Waits

    def _mark(self) -> str:
        """Returns a number that stays until the workflow is requeued again."""
        text = "%s %s %s" % (self._key, self._stored["attempts"],
                             self._stored.get("stop", 0))
        return str(int(hashlib.sha256(text.encode()).hexdigest()[:12], 16))

    @cached_property
    def _arguments(self) -> list[Arguments]:
        self._check_count(self._count)
        signature = self._callee.signature
        encoded: list[Arguments] = []
        try:
            for call in self._calls:
                encoded.append(signature.encode(*call))
        except Refused as why:
            warn(self._run, "step %s has wrong arguments for the child with "
                 "the index %d. No handler gets that error, so nothing is "
                 "undone. Check such data in a step."
                 % (self._name, len(encoded)))
            raise Trouble(why) from None
        typed = [(one, data) for one, data in zip(self._calls, encoded)
                 if not _are_json(*one[0], *one[1].values())]
        with contextlib.suppress(Refused):  # The child says why.
            warn_of_dropped(self._run, [one for one, _ in typed],
                            [signature.decode(*data) for _, data in typed],
                            "the arguments of step " + self._name)
        return encoded

    def _child_id(self, i: int) -> str:
        return "%s-%d" % (self._key[:20], i)

    def _tasks(self, link: Link, k: int) -> list[dict[str, Any]]:
        """Returns the options of the children of the kth chunk."""
        first = k * CHUNK_TASKS_MAX
        return [_as_child_of(self._run.task,
                             self._callee.task(link, self._child_id(i), call))
                for i, call in enumerate(
                    self._arguments[first:first + CHUNK_TASKS_MAX], first)]

    async def _queue(self, k: int, stored: list[str]) -> list[str]:
        """Queues the children of the kth chunk for which `stored` has no id.
        Returns GROUP/ID of all, with "" for those that were refused."""
        first, callee = k * CHUNK_TASKS_MAX, self._callee
        known = stored or [""] * min(CHUNK_TASKS_MAX, self._count - first)

        def queue(client: Client) -> list[str]:
            tasks = [dict(task, caller=self._journal.callers[self._name])
                     for task, ref in zip(self._tasks(client._link, k), known)
                     if not ref]
            if callee.mocked and testing_switch.active:
                testing_switch.active._mocked_children.update(
                    (task["id"], callee.mocked) for task in tasks)
            if self._refusal is None:
                try:
                    return _queue(client, callee.group, tasks,
                                  bool(self._stored))
                except Refused as why:
                    self._refusal = why
            return _found(client, callee.group, tasks)

        queued = iter(await self._with_client(queue))
        refs = [ref or next(queued) for ref in known]
        if self._refusal and "blocks that session" in str(self._refusal):
            raise Trouble(self._refusal)  # It is a bug.
        if self._own in refs:
            refs = ["" if ref == self._own else ref for ref in refs]
            self._refusal = Refused({
                "unique": "the workflow itself owns this key, so it would wait "
                          "for itself"})
        if all(refs) or (any(refs) and not stored):
            await self._journal.ask(
                self._manner, "part", self._part_name("ids", k),
                children=[ref for ref in refs if ref])
        return refs

    def _open(self, client: Client, refs: list[str]) -> list[str]:
        """Returns PART/ID of the children that have not ended, except those
        that it notes as detached."""
        if not self._stored and not self._end_detail:  # They are new.
            return list(dict.fromkeys(
                _located(client._link, ref) for ref in refs[-CHUNK_TASKS_MAX:]))
        # If the workflow has waited for nothing else, they have likely ended.
        link, is_last_look = client._link, len(refs) == 1 or (
            len(refs) <= CHUNK_TASKS_MAX and all(
                step.get("status") in ("COMPLETED", "FAILED", None)
                or step is self._stored
                for step in list(self._journal.steps.values())))
        rows = _look(link, refs, "outcomes" if is_last_look else "there")
        self._rows = rows if is_last_look else None
        states = {ref: _status.State(rows[ref][0])
                  for ref in refs if ref in rows}
        self._stops += [st.stop_ms for st in states.values()]
        left = {ref: _located(link, ref) for ref, st in states.items()
                if not st.has_ended()}
        self._detached = {ref: left[ref] for ref in left
                          if self._end_detail and states[ref].rule("detached")}
        return [left[ref] for ref in left if ref not in self._detached]

    async def _outcomes(self, refs: list[str], first: int) -> list[Outcome]:
        rows = self._rows or await self._with_client(lambda client: _look(
            client._link, [ref for ref in refs if ref], "outcomes"))
        return [_outcome_read(ref, rows, ref in self._detached) if ref
                else failure(self._child_id(i), self._callee.group, "REFUSED",
                             str(self._refusal), "stint.Refused")
                for i, ref in enumerate(refs, first)]

    async def _collect(self, refs: list[str]) -> Step:
        """Stores the outcomes, and ends the step."""
        page: list[Outcome] = []
        failed: list[Outcome] = []
        cause: dict[str, Any] = {}
        size = n_parts = 0
        for first in range(0, len(refs), CHUNK_TASKS_MAX):
            for one in await self._outcomes(
                    refs[first:first + CHUNK_TASKS_MAX], first):
                if isinstance(one, tuple):
                    one = await self._with_client(
                        partial(_loaded, group=one[0], id=one[1]))
                if isinstance(one, dict):
                    payload = one.pop("payload", "")
                    cause = cause if failed else _cause_read(payload)
                    failed.append(one)
                else:
                    self._note_defaults(one[0])
                n_bytes = outcome.size_of(_text(one)) + 1
                if page and size + n_bytes > PAGE_BYTES:
                    await self._page_store(n_parts, page)
                    page, size, n_parts = [], 0, n_parts + 1
                page.append(one)
                size += n_bytes
        size += len(self._kind.get("items", ""))
        if not failed and not n_parts and (size <= RESULT_BYTES_MAX
                                           or not self._is_map):
            results = [one[0] for one in page]
            return await self._end("complete", {
                "result": results if self._is_map else results[0]})
        await self._page_store(n_parts, page)
        if not failed:
            return await self._end("complete", {"parts": n_parts + 1})
        return await self._end("fail", {
            "error": outcome.clean(ChildFailed._summary(failed, len(refs)),
                                   ERROR_BYTES_MAX),
            "error_class": failed[0]["error_class"], "parts": n_parts + 1,
            **cause})

    def _note_defaults(self, result: Any) -> None:
        """Without the form, a run looks for what the annotation generates."""
        codec, kind = self._callee.signature.result, self._kind
        if not codec.is_plain:
            with contextlib.suppress(_json.Unfit):  # `returned` says why.
                value = codec.decode(result)
                if "defaults" not in kind:
                    kind.update(defaults={}, form=form_of(codec).digest)
                if form_of(codec).has_set:
                    kind["sets"] = True
                model_defaults.note(kind["defaults"], value)
                if generated(codec, result, value):
                    kind.pop("form", None)

    async def _page_store(self, k: int, outcomes: list[Outcome]) -> None:
        name, value = self._part_name("results", k), {"outcomes": outcomes}
        text = _text(outcomes)
        await self._journal.ask(self._manner, "part", name, "", '{"%s":%s}' % (
            "result" if is_large(text) else "outcomes", text))
        self._journal.steps[name] = value

    async def _end(self, op: str, value: dict[str, Any]) -> Step:
        if op == "fail":  # a requeue opens the step again
            value.update(key=self._key, count=self._count)
        detail = "0 never" if op == "fail" else "0"
        step = self._waits.last = await self._journal.ask(
            self._manner, op, self._name, detail,
            _text({**value, **self._kind}))
        return {**value, **self._kind, **step}
