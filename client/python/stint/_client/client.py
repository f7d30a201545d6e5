# SPDX-License-Identifier: MIT
"""The client: queues tasks, looks at them and changes them through Redis."""
from __future__ import annotations

import contextlib
import logging
import os
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import islice, takewhile
from typing import TYPE_CHECKING, Any, TypeVar, Unpack

from .._base import check_mode
from .._base.errors import Error, NotFound, Refused, TaskFailed, WaitTimeout
from .._base.generated import CHUNK_TASKS_MAX
from .._base.ids import GROUP, id_text, random_digits
from .._base.time import Span, in_seconds
from .._connection import call_order, testing_switch
from .._connection.routing import Link
from .._connection.scripts import Failed, text_of
from .._connection.verbs import Verb
from .._control import (batches, change_matching, declaring, fleet,
                        search as _search, status as _status)
from .._control.actions import ACTIONS
from .._control.audit import record
from .._control.declaring import Declared
from .._control.events import Events
from .._control.fleet import backlog_read
from .._control.graph import graph_read
from .._control.limits import (Limits, Setting, breakers_read, call_parts,
                               limit_set, limit_words, limits_list)
from .._control.schedules import schedules_read
from .._control.state_and_signals import signal_encode
from .._control.status import steps_read
from .._control.streams import Follower
from .._control.wait import Watch
from .._control.why import explain
from .._functions.untyped_values import without_models
from .._queueing.batch_join import cycle_check
from .._queueing.durability import durability_check, durability_wait
from .._queueing.encryption import Keys, keys_load
from .._queueing.options import options_read
from .._queueing.parents import deliver, is_far, parents_order
from .._queueing.record import Form, Task
from .._queueing.send import Flight, Progress, resume
from .._queueing.send_shared import try_once
from .._runs import tracing
from .._runs.hooks import hooked
from .arguments import checking
from .muted import mute

if TYPE_CHECKING:
    from uuid import UUID

type TaskId = str | int | UUID

G = TypeVar("G")
Reply = list[Any]  # Client has a `list` of its own
Tasks = list[Task]
Texts = list[str]
Schedules = list[dict[str, Any]]
Duplicate = Callable[[str, str, int], None]


def _id(given: TaskId) -> str:
    id = id_text(given)
    if not isinstance(id, str):
        raise TypeError("pass the id of a task")
    return id


def _bare(id: str) -> str:
    """Returns the ID of GROUP/ID."""
    return id.rpartition("/")[2]


def _by_group(groups: Mapping[str, G]) -> dict[G, Texts]:
    """Takes the group of each id, and returns the ids of each group."""
    ids: dict[G, Texts] = {}
    for id, group in groups.items():
        ids.setdefault(group, []).append(id)
    return ids


def _not_found(id: str) -> NotFound:
    return NotFound("there is no task %.128s. A finished task is deleted "
                    "after its result_ttl, or when Redis is short of memory. "
                    "To read it later, give it a longer result_ttl" % id)


def _several(one: str, other: str, id: str) -> Error:
    """Ids are unique in a group only."""
    return Error("groups %s and %s have a task %s: say which one is meant "
                 "(group=)" % (one, other, id), "INVALID")


def _task_options(function: str, args: Sequence[Any],
                  vars: Mapping[str, Any] | None,
                  options: Mapping[str, Any]) -> dict[str, Any]:
    task = {"function": function, "args": () if args is None else args,
            "vars": {} if vars is None else vars}
    for name, value in options.items():
        if value is not None:
            task[name] = value
    return task


def _task_make(options: Mapping[str, Any], index: int,
               keys: Keys | None) -> Task:
    """An option that is None counts as not given. That is rare, so this looks
    for such options only after a refusal."""
    options, context = hooked(options)
    try:
        return Task(options, index, keys, context)
    except Refused:
        given = {name: value for name, value in options.items()
                 if value is not None}
        if len(given) == len(options):
            raise
    return Task(given, index, keys, context)


def _ids_told(queued: Tasks, duplicate: Duplicate | None) -> Texts:
    """Returns the ids of queued tasks, and tells of their duplicates."""
    ids = []
    for t in queued:
        ids.append(t.duplicate[1] if t.duplicate else t.id)
        if t.duplicate and duplicate is not None:
            duplicate(t.duplicate[0].lower(), t.duplicate[1], t.index)
    return ids


def _ended(found: dict[str, Texts]) -> dict[str, str]:
    """Returns the end states among the records that Link.look found."""
    ended = {}
    for id, (stored, text, *_) in found.items():
        st = _status.State(stored)
        if st.has_ended() or text == "-":
            ended[id] = st.status if st.has_ended() else "GONE"
    return ended


@checking
class Client:
    """Queues, reads and changes tasks in Redis.

    `redis` is a URL as in stint(1), a client of redis-py, or any object with
    its execute_command. None means $STINT_URL, which a worker sets for its
    runs. `namespace` is the prefix of all keys; None means that of the URL, or
    "stint". `timeout` is how many seconds a call may take, with its retries.

    A method that takes the id of a task looks in all groups, unless you pass
    `group` or write GROUP/ID. It raises NotFound if there is no such task, and
    StateError if the task's status forbids the change. Threads may share a
    Client if they may share its client of Redis."""

    def __init__(self, redis: Any = None, *, namespace: str | None = None,
                 timeout: Span = 10, library: str | None = None) -> None:
        keys_load()  # a wrong file is told now, not at the first task
        self._link = Link(redis, namespace, in_seconds(timeout), library)

    def close(self) -> None:
        """Closes the connection, unless you have passed it in."""
        if self._link.is_made:
            self._link.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # ---- Queueing -----------------------------------------------------------

    def queue_task(self, /, function: str, args: Sequence[Any] = (),
                   vars: Mapping[str, Any] | None = None, *,
                   duplicate: Duplicate | None = None, **options: Any) -> str:
        """Queues one task, and returns its id. The options are those of `stint
        queue-task`, such as start_time, timeout and retry_failed. An option
        that is None counts as not given. Raises Refused, which names every
        wrong option. `duplicate` is as for `queue_tasks`."""
        wanted = _task_options(function, args, vars, options)
        return self.queue_tasks([wanted], duplicate=duplicate)[0]

    def queue_tasks(self, tasks: Iterable[Mapping[str, Any]],
                    progress: Progress | None = None, *,
                    duplicate: Duplicate | None = None) -> Texts:
        """Queues any number of tasks, and returns their ids in the same order.
        Each task is a dict of function, args, vars and options. An option that
        is None counts as not given. A parent may stand behind its child. It
        calls `progress(done, all)` from time to time.

        It checks all tasks before it queues the first. If Redis then refuses
        one, for example because its id exists, the tasks sent before stay
        queued, and `Refused.index` names the refused one.

        If another task owns the unique key of one, you get the id of that task,
        and it calls `duplicate("kept" or "replaced", id, index)`."""
        keys = keys_load()
        given: Tasks = []
        with tracing.sending(tasks) as traced:
            for options in traced:
                given.append(_task_make(options, len(given), keys))
            if given:
                with self._link.deadline.call():
                    self._queue(given, progress)
        return _ids_told(given, duplicate)

    def _queue(self, given: Tasks, progress: Progress | None) -> None:
        t, link = given[0], self._link
        # A client that repeats calls needs a Flight to judge an id that exists.
        if len(given) == 1 and t.may_share and progress is None and \
                (t.made or not link.repeats) and not testing_switch.active:
            if not link.is_blocking:
                call_order.enter(link, (t.group,))
            why = try_once(link, t)
            if why is None:
                return
            resume(link, t, why)
        t.watch = ""
        self._queue_any(given, progress)

    def _queue_one(self, options: Mapping[str, Any], form: Form | None,
                   watch: Watch | None = None) -> Task:
        """Queues the task of a `delay`. It has the name of the watch if Redis
        has noted that, too."""
        with tracing.sending((options,)) as (traced,):
            whole, context = hooked(traced)
            t = Task(whole, 0, keys_load(), context,
                     form if whole is traced else None)
            t.has_additions = whole is not traced
            if watch is not None and t.is_simple and watch.may_block():
                t.watch = watch.name
            with self._link.deadline.call():
                self._queue([t], None)
        return t

    def _queue_any(self, given: Tasks, progress: Progress | None) -> None:
        call_order.enter(self._link, (t.group for t in given))
        replicas = max(t.replicas for t in given)
        durability_check(self._link, max(t.level for t in given), replicas)
        try:
            ordered = parents_order(self._link, given)
        except Refused as why:  # an earlier call may bring the parent
            if why.code != "NOTFOUND" or not call_order.catch_up(self._link):
                raise
            ordered = parents_order(self._link, given)
        cycle_check(self._link, ordered)
        if any(t.cronline for t in given):
            now_ms = self._link.now_ms()
            for t in given:
                t.cron_start(now_ms)
        flight = Flight(self._link, len(given), progress)
        try:
            flight.run(ordered)
        except Refused as why:
            why.done, why._ids = len(flight.queued), tuple(t.id for t in given)
            raise
        finally:
            self._nudge(flight.queued)
        durability_wait(self._link, replicas, ordered[0].group)
        if testing_switch.active:
            testing_switch.active._queued()

    def schedule(self, /, id: str, function: str, args: Sequence[Any] = (),
                 vars: Mapping[str, Any] | None = None,
                 **options: Any) -> Declared:
        """Declares a task: creates the task with that id, or changes it if it
        differs. Returns "created", "changed", "unchanged", or "restarted" for
        a schedule that a failure had ended. A changed task keeps its history.
        The options are those of `queue_task`. But a `period` repeats without
        end unless you pass `repeats`, and a schedule goes on after a failed
        run unless you pass `on_failure`. Raises Refused, also if a schedule of
        another group has the id."""
        task = declaring.declaration({
            **_task_options(function, args, vars, options), "id": id_text(id)})
        call_order.enter(self._link, [task.group])
        with self._link.deadline.call(), call_order.sending(self._link, False):
            return declaring.declare(self._link, task)

    def sync_schedules(self, owner: str,
                       schedules: Iterable[Mapping[str, Any]], *,
                       release: str | None = None, rollback: bool = False,
                       allow_empty: bool = False, dry_run: bool = False
                       ) -> dict[str, Any]:
        """Makes the schedules of `owner` match `schedules`: creates, changes,
        moves and removes them. Each is a dict of id, function, cronline or
        period, and other options. Returns {"superseded", "changes"}, with the
        changes as `stint schedules sync --json` prints them.

        If later schedules have replaced these, it changes nothing, and
        "superseded" is True, unless you pass `rollback`. The same schedules
        count as new with another `release`, by default $STINT_RELEASE. A
        process that is no worker removes none that a live worker declares.

        Raises Refused for a wrong schedule, and for an empty list that would
        remove some, unless you pass `allow_empty`. Raises StateError if Redis
        has refused some changes; the others are made."""
        flags = {"rollback": rollback, "empty": allow_empty, "dry": dry_run}
        return declaring.synchronize(
            self._link, owner, schedules, release,
            " ".join(name for name, is_set in flags.items() if is_set))

    def forget_owner(self, owner: str) -> None:
        """Forgets which earlier schedules an owner has had, so that they can
        be synchronized again without `rollback`. It changes no schedule."""
        with self._link.deadline.call():
            self._link.call("fleet_owner", None, "forget", owner)
        record(self._link, "forget", f"/owners/{owner}")

    def schedules(self, *, group: str | None = None, trouble: bool = False
                  ) -> Schedules:
        """Returns the schedules as `stint schedules --json` prints them, those
        with a problem first. With `trouble`, it returns only those."""
        return schedules_read(self._link, group, trouble)

    def _nudge(self, queued: Tasks) -> None:
        """Starts broadcasts and tells other groups of children at once. If that
        fails, a reaper does it a little later."""
        fired, told = set(), set()
        for t in queued:
            part = self._link.route(t.group, t.id)
            if t.broadcast:
                fired.add(part)
            if "behind=" in t.rules or (t.depends and is_far(self._link, t)):
                told.add(part)
        try:
            for part in fired:
                self._link.call("fire", part, "10")
            for part in told:
                deliver(self._link, part)
        except (Error, Failed, ValueError):  # ValueError: a broken message
            pass

    # ---- Looking ------------------------------------------------------------

    def _locate(self, group: str | None, id: str) -> str:
        """Returns the part that has, or would have, the task."""
        if group is not None:
            if not GROUP.fullmatch(group):
                raise _not_found(id)
            return self._link.route(group, id)
        looks = self._link.look_in(
            dict.fromkeys(self._link.group_names(), [id]))
        found = [name for name, here in looks.items()
                 if id in here and here[id][1] != "-"]
        if not found:
            raise _not_found(id)
        if len(found) > 1:
            raise _several(found[0], found[1], id)
        return self._link.route(found[0], id)

    def _looking(self, group: str | None, look: Callable[[], Any]) -> Any:
        """Looks again if the group turns out to have other parts."""
        n_news = self._link.n_news
        with self._link.deadline.call():
            try:
                return look()
            except NotFound:
                self._link.look_again(group)
                if self._link.n_news == n_news:
                    raise
                return look()

    def _cast_runs(self, part: str, id: str, reply: Reply) -> Reply:
        """Returns the runs of a running broadcast: each is a task, ID@N."""
        st = _status.State(reply[1])
        n = st.rule("parts") if st.rule("cast") else 0
        if st.status != "RUNNING" or n > _status.CAST_MAX:
            return []
        ids = ["%s@%d" % (id, i) for i in range(1, n + 1)]
        runs = []
        while ids:
            got = self._link.call("task_status", part, "outcomes",
                                  *ids[:CHUNK_TASKS_MAX])
            told = len(got) // 5  # as many as the reply has room for
            runs += [_status.run_from_part(one, got[1 + 5 * i], got[4 + 5 * i])
                     for i, one in enumerate(ids[:told])]
            ids = ids[told:]
        return [run for run in runs if run is not None]

    def _lines(self, part: str, id: str, page: Texts, runs: bool) -> Texts:
        """Returns the lines of ended runs; without `runs` at least the latest.
        Runs that end meanwhile make pages overlap."""
        lines: dict[str, None] = {}
        n = 0
        while page and page[-1] == "MORE":
            n += len(page) - 1
            lines.update(dict.fromkeys(page[:-1]))
            if lines and not runs:
                return list(lines)
            page = self._link.call("task_status", part, "runs %d" % n, id)[5]
        return list({**lines, **dict.fromkeys(page)})

    def task_status(self, id: TaskId, *, group: str | None = None,
                    output: bool = False, runs: bool = False) -> dict[str, Any]:
        """Returns a task as a dict, as `stint task-status --json` prints it.
        `output` adds the result, output and error of the last run. `runs` adds
        all runs that are kept, newest first."""
        id = _id(id)

        def look() -> dict[str, Any]:
            part = self._locate(group, id)
            reply = self._link.call("task_status", part, "runs 0"
                                    if output or runs else "runs 0 bare", id)
            if reply[2] in ("", "-"):
                raise _not_found(id)
            reply[5] = self._lines(part, id, reply[5], runs)
            parts = self._cast_runs(part, id, reply) if runs else []
            return _status.status_full(id, part, reply, parts, output, runs)

        got: dict[str, Any] = self._looking(group, look)
        return got

    def task_steps(self, id: TaskId, *,
                   group: str | None = None) -> fleet.Rows:
        """Returns the steps of a workflow in the order in which they began, as
        `stint task-status --json` prints them. Other tasks have none."""
        id = _id(id)

        def look() -> fleet.Rows:
            part = self._locate(group, id)
            if self._link.call("task_status", part, "there", id)[2] != "+":
                raise _not_found(id)
            return steps_read(self._link, part, id)

        got: fleet.Rows = self._looking(group, look)
        return got

    def list(self, /, *, limit: int | None = None,
             **filter: Unpack[_search.Filter]) -> Iterator[dict[str, Any]]:
        """Is another name for `search`."""
        return islice(_search.search(self._link, filter), limit)

    def search(self, *, limit: int | None = None,
               **filter: Unpack[_search.Filter]) -> Iterator[dict[str, Any]]:
        """Yields the tasks that fit the filters of `stint list`: all, or up to
        `limit`. A filter without a value is refused. A task that changes
        meanwhile may be missed, or come twice."""
        return islice(_search.search(self._link, filter), limit)

    def why(self, id: TaskId, *, group: str | None = None) -> dict[str, Any]:
        """Returns why a task does not run, or how it has ended, as `stint why
        --json` prints it."""
        id = _id(id)
        got: dict[str, Any] = self._looking(
            group, lambda: explain(self._link, self._locate(group, id), id))
        return got

    def graph(self, id: TaskId, *, group: str | None = None,
              limit: int | None = 10000) -> dict[str, Any]:
        """Returns all tasks that one is connected with by dependencies, as
        `stint graph --json` prints them. Raises Error if they are more than
        `limit`."""
        id = _id(id)
        got: dict[str, Any] = self._looking(group, lambda: graph_read(
            self._link, self._locate(group, id), id, limit or 10**6))
        return got

    def events(self, *, group: str | None = None, id: TaskId | None = None,
               ended: bool = False, after: str | int | None = None,
               follow: bool = False, limit: int | None = None
               ) -> Iterator[dict[str, Any]]:
        """Yields events as `stint events --json` prints them: all that are
        kept, or those behind the cursor `after`. With `follow`, it begins at
        the present by default, and waits for more, even while Redis is away. A
        group has events only after `keep_events`."""
        events = Events(self._link, group, id_text(id), ended,
                        id_text(after) or ("$" if follow else "0"))
        return islice(events.read(follow), limit)

    # ---- Workers and groups -------------------------------------------------

    def workers(self) -> fleet.Rows:
        """Returns all workers, as `stint workers --json` prints them."""
        return fleet.workers(self._link)

    def releases(self) -> fleet.Rows:
        """Returns the last 200 releases of workers, the newest first. Each has
        `release`, `first_seen` and the number of its live `workers`."""
        return fleet.releases(self._link)

    def command(self, verb: str, *, worker: str | None = None,
                group: str | None = None, limit: int | None = None,
                all: bool = False) -> fleet.Rows:
        """Sends "disable", "resume", "terminate" or "kill" to workers, and
        returns those that got it. Raises NotFound if no live worker fits."""
        if not (worker or group or limit or all):
            raise Error("which workers? Pass worker, group, limit or all=True",
                        "INVALID")
        told = fleet.command(self._link, verb, worker, group, limit)
        record(self._link, verb, f"/workers/{worker}" if worker else "/workers",
               group=group, limit=limit)
        return told

    def stats(self, *, group: str | None = None) -> fleet.Rows:
        """Returns the counts of each group, as `stint stats --json`."""
        return [fleet.stats(self._link, name)
                for name in sorted(self._link.groups_wanted(group))]

    def task_counts(self, *, group: str | None = None) -> fleet.Rows:
        """Counts the tasks that each group has now, by status, as `stint stats
        --kept --json`. In `stats`, the counts of finished tasks only grow."""
        return [fleet.task_counts(self._link, name)
                for name in sorted(self._link.groups_wanted(group))]

    def backlog(self, *, group: str | None = None) -> fleet.Rows:
        """Counts the tasks that are due and have not started, by what they
        wait for, as `stint backlog --json` prints them."""
        return [row for name in sorted(self._link.groups_wanted(group))
                for row in backlog_read(self._link, name)]

    def pause_group(self, group: str, *, new: bool = False) -> None:
        """Gives no more tasks of the group to workers. The tasks that are
        already running go on. It raises NotFound for a group that nobody has
        used, unless you say that the group is `new`."""
        fleet.setting_change(self._link, "pause_group", group,
                             "1" if new else "0")
        record(self._link, "pause", f"/groups/{group}")

    def resume_group(self, group: str) -> None:
        """Lets workers take the tasks of a paused group again."""
        fleet.setting_change(self._link, "resume_group", group)
        record(self._link, "resume", f"/groups/{group}")

    def keep_events(self, keep: int, *, group: str = "main") -> None:
        """Makes the group keep about `keep` entries of events. With 0, the
        default, it keeps none."""
        fleet.setting_change(self._link, "keep_events", group, str(keep))
        for part in self._link.parts([group])[1:]:  # trims their streams
            self._link.call("keep_events", part, str(keep))
        record(self._link, "events", f"/groups/{group}", keep=keep)

    # ---- Limits -------------------------------------------------------------

    def set_limit(self, limit: str, *, running: Setting = None,
                  rate: Setting = None, per: Span | None = None,
                  burst: Setting = None, waiting: Setting = None,
                  weight: Setting = None, hold: Span | None = None,
                  group: str = "main") -> None:
        """Sets the limit NAME or NAME/KEY, as `stint limit` does. At most
        `running` tasks run at once, and `waiting` wait. Those that start within
        `per` seconds cost at most `rate`, and `burst` of that starts at once. A
        key gets `weight` turns for one. No task starts in the next `hold`
        seconds. None keeps a setting, "none" lifts it, and 0 allows nothing."""
        values: dict[str, Any] = {
            "running": running, "rate": rate, "per": per, "burst": burst,
            "waiting": waiting, "weight": weight, "hold": hold}
        limit_set(self._link, group, limit, limit_words(values))
        record(self._link, "change", f"/limits/{limit}", group, **values)

    def delete_limit(self, limit: str, *, group: str = "main") -> None:
        """Removes all settings of the limit, which then lets all tasks
        through."""
        limit_set(self._link, group, limit, [])
        record(self._link, "delete", f"/limits/{limit}", group)

    def pause_limit(self, limit: str, *, group: str = "main") -> None:
        """Lets no task start that names the limit. Runs that are under way go
        on. The pause of NAME holds all its keys."""
        limit_set(self._link, group, limit, ["paused", "1"])
        record(self._link, "pause", f"/limits/{limit}", group)

    def resume_limit(self, limit: str, *, group: str = "main") -> None:
        """Ends the pause of the limit."""
        limit_set(self._link, group, limit, ["paused", "0"])
        record(self._link, "resume", f"/limits/{limit}", group)

    def limits(self, limit: str | None = None, *,
               group: str = "main") -> Limits:
        """Returns the named limit, or all that have settings, as `stint limits
        --json` prints them."""
        return limits_list(self._link, group, limit)

    # ---- Waiting ------------------------------------------------------------

    def wait(self, ids: TaskId | Iterable[TaskId],
             timeout: Span | None = None, *,
             group: str | None = None) -> dict[str, str]:
        """Waits until all tasks have ended, and returns their statuses by id.
        After `timeout` seconds it raises WaitTimeout, with the ids that are
        left."""
        wanted = ([_id(one) for one in ids] if isinstance(ids, Iterable)
                  and not isinstance(ids, str) else [_id(ids)])
        until, where, ended = self._find_all(wanted, in_seconds(timeout), group)
        for id in wanted:
            if id not in where:
                raise _not_found(id)
        self._wait(Watch(self._link), wanted, where, ended, until)
        return {id: ended[id] for id in wanted}

    def results(self, ids: Iterable[TaskId], timeout: Span | None = None, *,
                group: str | None = None) -> Reply:
        """Waits as `wait` does, and returns the results in the same order, as
        plain JSON. It reads thousands of them in a few round trips. For the
        first task without a result, it raises what `Job.get` raises. It does
        not wait for the tasks that come after a missing id."""
        if isinstance(ids, str):
            raise TypeError("pass a list of ids")
        wanted, began = [_id(one) for one in ids], time.monotonic()
        seconds = in_seconds(timeout)
        try:
            until, where, ended = self._find_all(wanted, seconds, group)
            there = {id: where[id]
                     for id in takewhile(where.__contains__, wanted)}
            self._wait(Watch(self._link), [*there], where, ended, until)
        except WaitTimeout as late:  # An earlier task may have failed.
            self.results(wanted[:wanted.index(late.left[0])], 0, group=group)
            raise
        found = self._look(_by_group(there), "outcomes")
        results = []
        for id in wanted:
            if id not in there:
                raise _not_found(id)
            state, text, _, outcome = found[where[id]].get(id, ["-"] * 4)
            task = text != "-" and _status.completed_read("", state, outcome)
            task = task or self._finished(
                id, where[id],
                seconds and max(0, began + seconds - time.monotonic()))
            results.append(_status.result_of(self._link, id, task))
        return results

    def _finished(self, id: str, group: str | None,
                  timeout: float | None) -> dict[str, Any]:
        """Waits until the task has ended, and returns it with its outcome."""
        task = self.task_status(id, group=group, output=True)
        while task["status"] not in _status.ENDED:  # again after a requeue
            self.wait(id, timeout, group=task["group_name"])
            task = self.task_status(id, group=group, output=True)
        return task

    def _find_all(self, wanted: Texts, timeout: float | None, group: str | None
                  ) -> tuple[float, dict[str, str], dict[str, str]]:
        """Begins a wait. Returns when it times out, the group of each task that
        is there, and the status of each that has ended."""
        if testing_switch.active:
            testing_switch.active._wait(self, wanted, group, timeout)
        until = time.monotonic() + (float("inf") if timeout is None
                                    else timeout)
        where: dict[str, str] = {}  # the group of each
        ended: dict[str, str] = {}
        for named, own in _by_group(
                {id: id.rpartition("/")[0] or group for id in wanted}).items():
            given = _by_group({id: _bare(id) for id in own})  # by bare id
            found = self._link.find(self._link.groups_wanted(named), [*given])
            for name, bare in found.items():
                here = {id: row for key, row in bare.items()
                        for id in given[key]}
                for id in here:
                    if where.setdefault(id, name) != name:
                        raise _several(where[id], name, id)
                ended.update(_ended(here))
        return until, where, ended

    def follow(self, id: TaskId, *, after: int | str | None = None,
               timeout: Span | None = None,
               group: str | None = None) -> Iterator[dict[str, Any]]:
        """Yields the entries of a task's stream as `Job.follow` does."""
        id, link, seconds = _id(id), self._link, in_seconds(timeout)
        until = time.monotonic() + (float("inf") if seconds is None
                                    else seconds)
        follower: Follower = self._looking(group, lambda: Follower(
            link, self._locate(group, id), id, after or 0))
        if testing_switch.active:
            with contextlib.suppress(WaitTimeout):
                testing_switch.active._wait(self, [id], group, seconds)
            until = 0
        yield from follower.entries(until)
        if follower.status != "COMPLETED":
            task = self.task_status(id, group=group, output=True)
            raise TaskFailed({**task, "status": follower.status})

    def _look(self, wanted: dict[str, Texts],
              detail: str = "there") -> dict[str, dict[str, Texts]]:
        """Does what Link.look_in does, for ids that may be GROUP/ID."""
        found = self._link.look_in(
            {name: map(_bare, ids) for name, ids in wanted.items()}, detail)
        return {name: {id: here[_bare(id)] for id in wanted[name]
                       if _bare(id) in here} for name, here in found.items()}

    def _wait(self, watch: Watch, wanted: Texts, where: dict[str, str],
              ended: dict[str, str], until: float) -> None:
        while still := [id for id in wanted if id not in ended]:
            if time.monotonic() >= until:
                raise WaitTimeout("%d of %d have not ended"
                                  % (len(still), len(wanted)), still)
            watch.sleep_for_all({_bare(id): where[id] for id in still}, until)
            open_ = _by_group({id: where[id] for id in still})
            for name, here in self._look(open_).items():
                ended.update(_ended(here))
                ended.update((id, "GONE") for id in open_[name]
                             if id not in here)

    def queue_and_wait(self, /, function: str, args: Sequence[Any] = (),
                       vars: Mapping[str, Any] | None = None, *,
                       wait: Span | None = None,
                       **options: Any) -> dict[str, Any]:
        """Queues one task, and returns task_status(output=True) once it has
        ended in any way, with a result of any size. After `wait` seconds it
        raises WaitTimeout with the id, and the task goes on."""
        wait_s: float | None = in_seconds(wait)
        until = time.monotonic() + (float("inf") if wait_s is None else wait_s)
        watch = Watch(self._link)
        wanted = _task_options(function, args, vars, options)
        with tracing.sending([wanted]) as (traced,):
            t = _task_make(traced, 0, keys_load())
            if not t.rules and watch.may_block():
                t.watch = watch.name
            with self._link.deadline.call():
                self._queue([t], None)
        if t.watch:
            part = self._link.route(t.group, t.id)
            told = watch.sleep(part, [t.id], until, is_known=True)
            if told and traced.get("id") is None:
                reply: Reply = ["0", told[0], text_of(t.text), "",
                                told[1], []]
                return _status.status_full(t.id, part, reply, [], True, False)
        id = t.duplicate[1] if t.duplicate else t.id
        if testing_switch.active:
            testing_switch.active._wait(self, [id], t.group, wait_s)
        ended = _ended(self._link.look(t.group, [id]))
        self._wait(watch, [id], {id: t.group}, ended, until)
        return _status.with_result(
            self._link, self.task_status(id, group=t.group, output=True))

    # ---- Circuit breakers ---------------------------------------------------

    def set_breaker(self, failures: int, window: Span = 60, *,
                    group: str = "main") -> None:
        """Makes the breaker of a function open after this many `failures` with
        the same error within `window` seconds. With 0 failures, breakers never
        open."""
        call_parts(self._link, "set_breaker", group, str(failures),
                   "%.0f" % (in_seconds(window) * 1000))
        self._link.register(group)
        record(self._link, "breaker", f"/groups/{group}", failures=failures,
               window=window)

    def close_breaker(self, function: str, *, group: str = "main") -> None:
        """Closes the breaker of a function, which then releases its tasks at a
        growing rate."""
        call_parts(self._link, "close_breaker", group, function)
        record(self._link, "close-breaker", f"/groups/{group}",
               function=function)

    def breakers(self, *, group: str = "main") -> dict[str, Any]:
        """Returns the settings of `set_breaker`, and the functions whose
        breakers are open or closing."""
        return breakers_read(call_parts(self._link, "breakers", group))

    # ---- Batches ------------------------------------------------------------

    def batch(self, name: str) -> dict[str, Any]:
        """Returns the counts of a batch, as `stint batch NAME --json` prints
        them. All methods for batches raise NotFound if there is no such
        batch."""
        return batches.Batch(self._link, name).status()

    def close_batch(self, name: str) -> None:
        """Closes a batch. Only running tasks can then add members, and the
        batch ends with its last task."""
        batches.Batch(self._link, name).change("close")

    def stop_batch(self, name: str) -> None:
        """Stops all tasks of a batch, and lets nobody add members."""
        batches.Batch(self._link, name).stop()
        record(self._link, "stop", f"/batches/{name}")

    def requeue_batch(self, name: str) -> None:
        """Queues the FAILED and TIMEOUT tasks of a batch again."""
        batches.Batch(self._link, name).requeue()
        record(self._link, "requeue", f"/batches/{name}")

    def delete_batch(self, name: str) -> None:
        """Stops a batch, and removes it with its tasks. Raises StateError if
        some still run after ten seconds."""
        batches.Batch(self._link, name).delete()
        record(self._link, "delete", f"/batches/{name}")

    # ---- Changing -----------------------------------------------------------

    def _change(self, verb: Verb, group: str | None, id: TaskId,
                done: tuple[str, ...], *more: str) -> str:
        """Returns the script's word. A repeated call that finds the task in a
        state of `done` has succeeded before."""
        id = _id(id)

        part = ""

        def change() -> str:
            nonlocal part
            part = self._locate(group, id)
            try:
                reply = self._link.caller.call(verb, part, id, *more)
                if verb == "signal_task" and len(reply) > 2 and reply[2]:
                    logging.getLogger("stint").warning(
                        "task %s keeps this signal for later, and waits for "
                        "one with the name %s", id, reply[2])
                return str(reply[1])
            except Failed as why:
                state = {"NOTFOUND": "GONE", "STATE": why.text.split(" ")[-1]
                         }.get(why.code)
                if self._link.deadline.tries > 1 and state in done:
                    return "AGAIN"
                if why.code == "NOTFOUND":
                    raise _not_found(id) from None
                raise why.as_error() from why.__cause__

        word: str = self._looking(group, change)
        for name in (name for name in ACTIONS if ACTIONS[name].verb == verb):
            record(self._link, name, f"/tasks/{id}", part, 1)
        if verb == "signal_task" and word != "AGAIN":
            record(self._link, "signal", f"/tasks/{id}", part, 1)
        return word

    def stop_task(self, id: TaskId, *, now: bool = False,
                  group: str | None = None) -> str:
        """Stops a task. Returns "STOPPED", or "STOPPING" if it has yet to end:
        it is running, or it is a workflow that first waits for its children and
        runs its undos. With `now`, a workflow does neither."""
        word = self._change("stop_task", group, id, ACTIONS["stop"].done_in,
                            *(("now",) if now else ()))
        return "STOPPING" if word == "STOPPING" else "STOPPED"

    def requeue_task(self, id: TaskId, *, reset: bool = False,
                     dependents: bool = False, from_step: str | None = None,
                     group: str | None = None) -> bool:
        """Queues an ended task again, due at once. `reset` sets its counters to
        0. `dependents` also requeues the tasks that failed because of it.
        Returns True if its stop_time has passed, so that it runs once and does
        not repeat. A schedule does not make up for the runs that it has missed,
        even with missed=all.

        A workflow goes on from the step that has failed. With `from_step`, it
        repeats that step and all later ones, and with `reset` all of them. A
        failure stays if a later step may have undone the work, and then the
        logger "stint" warns of it. It also warns if `from_step` keeps steps
        whose work may have been undone."""
        id = _id(id)
        words: list[str] = []
        refusals: list[Error] = []

        def on_task(role: str, why: Error | None, word: str) -> None:
            if role != "other":
                words.append(word)
            if why and (role != "other" or why.code == "EXISTS"):
                refusals.append(why)

        change_matching.act(self._link, "requeue", {}, {
            "reset": bool(reset), "dependents": bool(dependents), "tell": True,
            "from_step": from_step}, refs=self._refs(group, [id]),
            on_task=on_task)
        if not words or refusals:
            raise refusals[0] if refusals else _not_found(id)
        return words[0] == "ONCE"

    def _refs(self, group: str | None, ids: Iterable[str]) -> Sequence[str]:
        """Returns PART/ID of those tasks that may exist."""
        refs, known = [], set()
        for ref in ids:
            named, _, id = ref.rpartition("/")  # GROUP/ID, or ID
            name = named or group
            if name not in known:
                known.add(name)
                self._link.look_again(name)
            with contextlib.suppress(NotFound):
                refs.append(f"{self._locate(name, id)}/{id}")
        return refs

    def signal_task(self, id: TaskId, data: Any = True, *,
                    name: str | None = None, key: TaskId | None = None,
                    group: str | None = None) -> str:
        """Sends a signal to a task. A workflow takes it with `wait_for(name)`,
        and a task that runs in steps takes signals without a `name`. Returns
        "WOKEN" if the task was waiting for it, "KEPT" if the task keeps it for
        its next wait, or "AGAIN" if the task has already had a signal with this
        `key`. `data` must not be None, which a wait returns after its
        timeout."""
        id = _id(id)
        if name == "":
            raise Refused({"name": "must not be empty"})
        return self._change("signal_task", group, id, (),
                            os.urandom(8).hex() if key is None
                            else id_text(key),
                            signal_encode(id, without_models(data)),
                            *(() if name is None else (name,)))

    def act(self, action: str, filter: Mapping[str, Any] | None = None, *,
            priority: int | None = None, reset: bool = False,
            dependents: bool = False, dry_run: bool = False, now: bool = False,
            ids: Iterable[TaskId] | None = None,
            **named: Unpack[_search.Filter]) -> dict[str, int]:
        """Changes all tasks that fit the filters, as --matching does. `action`
        names an action, such as "stop", "requeue" or "run-now". Without a
        status, a requeue takes only failed tasks. Returns the counts matched,
        done and failed, and those of needed, skipped, lone_children,
        kept_failures and others_ended that are not 0. With `now`, "stop" and
        "delete" drop the undos of workflows.

        Pass the filters as named arguments, or as the dict `filter`. An empty
        filter, and one without a value, are refused. `since=0` fits every task.

        With `ids`, it changes these tasks instead, so that none of them runs or
        fails because another was changed first. Then `group` is the only
        filter, and an id without a task counts as failed."""
        if filter and named:
            raise Refused({"filter": "does not go with named filters"})
        filter = dict(filter or named)
        ids = filter.pop("ids", ids)
        options = {"priority": None if priority is None else repr(priority),
                   "reset": bool(reset), "dependents": bool(dependents),
                   "dry_run": bool(dry_run), "now": bool(now)}
        if ids is None:
            return change_matching.act(self._link, action, filter, options)
        if isinstance(ids, str):
            raise Refused({"ids": "must be a list of ids"})
        unique = dict.fromkeys(map(str, ids))
        refs = self._refs(filter.pop("group") if filter.get("group") else None,
                          unique)
        counts = change_matching.act(self._link, action, filter, options,
                                     refs=refs)
        for name in "matched", "failed":
            counts[name] += len(unique) - len(refs)
        return counts

    def set_priority(self, id: TaskId, priority: int, *,
                     group: str | None = None) -> None:
        """Sets the priority, -100 to 100, of a task that has not ended."""
        options_read({"function": "f", "priority": priority}, 0)
        self._change("set_priority", group, id, (), "%d" % priority)

    # begin generated: actions (schema/actions.toml)
    def stop_run(self, id: TaskId, *, group: str | None = None) -> None:
        """Stops the current run of a schedule, but not the schedule. The worker
        ends all processes of the run. The run is not retried, and the next one
        follows as planned. A task that does not repeat is STOPPED."""
        action = ACTIONS["stop-run"]
        self._change(action.verb, group, id, action.done_in, random_digits())

    def resume_task(self, id: TaskId, *, group: str | None = None) -> None:
        """Lets a stopped schedule go on, without an extra run. A cronline goes
        on at its next match, and an interval when its period is over. Runs that
        were missed while the schedule was stopped are not made up for, even
        with missed=all."""
        action = ACTIONS["resume"]
        self._change(action.verb, group, id, action.done_in, random_digits())

    def delete_task(self, id: TaskId, *, group: str | None = None) -> None:
        """Deletes a task that is QUEUED or has ended. Its runs are deleted with
        it, and its id is free again. Tasks that depend on a QUEUED task
        fail."""
        action = ACTIONS["delete"]
        self._change(action.verb, group, id, action.done_in)

    def enable_task(self, id: TaskId, *, group: str | None = None) -> None:
        """Lets a disabled task run. It is no error if the task is enabled
        already."""
        action = ACTIONS["enable"]
        self._change(action.verb, group, id, action.done_in, random_digits())

    def disable_task(self, id: TaskId, *, group: str | None = None) -> None:
        """Keeps a task from starting until it is enabled. A run that has
        started goes on. It is no error if the task is disabled already."""
        action = ACTIONS["disable"]
        self._change(action.verb, group, id, action.done_in)

    def run_now(self, id: TaskId, *, group: str | None = None) -> None:
        """Makes a QUEUED task due now. The times of a cronline and the grid of
        prevent_drift stay as they are, so this run is an extra one. The task
        still waits for its limits. A workflow's sleep ends, and so does its
        wait for a signal, as if none had come. If steps wait for their retries,
        only those begin. It is an error if the task is disabled or waits for
        other tasks, but not if it is due already."""
        action = ACTIONS["run-now"]
        self._change(action.verb, group, id, action.done_in, random_digits())
    # end generated: actions


if check_mode.is_on:
    mute(Client)
