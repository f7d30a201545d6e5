# SPDX-License-Identifier: MIT
"""Calls scripts, and knows in which part of a group a task lives. A group is
believed to have one part until Redis says otherwise: queue_task refuses a wrong
number, and a client that does not find a task asks."""
from __future__ import annotations

import contextlib
import time
from collections.abc import Hashable, Iterable, Mapping
from typing import TYPE_CHECKING, Any
from weakref import WeakValueDictionary

from .._base.errors import Error
from .._base.generated import CHUNK_TASKS_MAX, PARTS_MAX
from .._base.ids import GROUP, part_name, part_of_id
from . import testing_switch
from .deadline import Deadline
from .open import Cluster, Opened, connect
from .scripts import Caller, Failed, Library
from .turns import Turns
from .verbs import Verb

if TYPE_CHECKING:
    from .._queueing.send_shared import SharedCall
    from .._queueing.send_together import Gatherer
    from .call_order import Places, Repeated
    from .inbox import Inboxes

REGISTER_AGAIN_S = 10.0
CALLS_AT_ONCE = 64


class _Group:
    parts = 1
    is_sure = False  # a part of the group said so, and not the fleet
    is_registered = False
    registered_at = 0.0  # by time.monotonic()


class Link:
    def __init__(self, redis: Any, namespace: str | None, timeout_s: float,
                 library: str | None) -> None:
        self.deadline = Deadline(timeout_s)
        opened = (redis if isinstance(redis, Opened)
                  else connect(redis, self.deadline))
        self.deadline, self.url = opened.deadline or self.deadline, opened.url
        if namespace is None:
            namespace = opened.namespace or "stint"
        if not GROUP.fullmatch(namespace):
            raise Error("the namespace must be 1 to 128 of A-Za-z0-9_.-",
                        "INVALID")
        self.redis, self.is_made = opened.redis, opened.is_made
        self.pool = getattr(self.redis, "connection_pool", None)
        self.is_cluster = isinstance(self.redis, Cluster)
        self.may_watch = True  # until Redis refuses it
        self.inboxes: WeakValueDictionary[Hashable, Inboxes] = (
            WeakValueDictionary())  # by Deadline.scope()
        self.repeats = opened.repeats
        self.is_blocking = opened.deadline is None  # not of stint.aio
        self.shared_calls: dict[str, SharedCall] = {}  # open ones, by part
        self.gatherer: Gatherer | None = None  # of stint.aio
        self.places: Places = {}  # of stint.aio
        self.repeated: Repeated = {}
        self.caller = Caller(self.redis, opened.shown, namespace,
                             self.deadline, Library(library))
        # stint.aio takes turns by itself. In a cluster, a node that hangs would
        # hold up the calls to all others.
        if self.is_made and self.is_blocking and not self.is_cluster:
            self.caller.turns = Turns(self.deadline)
        self._known: dict[str, _Group] = {}
        # How often a group has turned out to have other parts. A look is stale
        # if this has grown since, whichever thread or coroutine has learnt it.
        self.n_news = 0

    @property
    def _groups(self) -> dict[str, _Group]:
        """Each test has other groups than Redis."""
        test = testing_switch.active
        return test._groups.setdefault(self, {}) if test else self._known

    def close(self) -> None:
        """Closes all pools: redis-py leaves open those that it is given."""
        self.redis.close()
        sentinel = getattr(self.pool, "sentinel_manager", None)
        for pool in [self.pool] + [one.connection_pool for one in
                                   getattr(sentinel, "sentinels", ())]:
            if pool is not None:
                pool.disconnect()

    def call(self, verb: Verb, group: str | None, *args: Any) -> list[Any]:
        """Calls a script. Raises Error."""
        try:
            return self.caller.call(verb, group, *args)
        except Failed as why:
            raise why.as_error() from why.__cause__

    def call_each(self, verb: Verb, calls: list[tuple[str, list[str]]]
                  ) -> list[list[Any]]:
        """Calls a script that only reads, with each part and its arguments. One
        server gets all calls together. If one fails, they go one by one, and
        are repeated as usual."""
        plain = [command for part, args in calls
                 if (command := self.caller.plain_command(verb, part, args))]
        if len(plain) > 1 and hasattr(self.redis, "pipeline") and not (
                self.is_cluster or testing_switch.active):
            with self.deadline.call(), contextlib.suppress(Failed):
                return self.caller.together(verb, plain)
        return [self.call(verb, part, *args) for part, args in calls]

    def now_ms(self) -> int:
        """Returns the time of Redis's clock."""
        return int(self.call("fleet_list", None, "none")[0]) // 1000

    # ---- Groups and their parts ---------------------------------------------

    def parts_of(self, group: str) -> int:
        return self._groups.get(group, _Group).parts

    def parts(self, groups: Iterable[str]) -> list[str]:
        return [part_name(group, k) for group in groups
                for k in range(self.parts_of(group))]

    def learn(self, group: str, n: int, sure: bool) -> None:
        """Notes the parts of a group."""
        known = self._groups.setdefault(group, _Group())
        if not 1 <= n <= PARTS_MAX or (known.is_sure and not sure):
            return
        known.is_sure = sure
        if known.parts != n:
            known.parts, known.is_registered = n, False
            self.n_news += 1

    def refresh(self, group: str) -> None:
        """Asks Redis for the parts of a group."""
        reply = self.call("parts", group)
        self.learn(group, int(reply[1]), True)

    def look_again(self, group: str | None) -> None:
        """Refreshes the groups in which a task was not found."""
        names = [group] if group is not None else [
            name for name, known in self._groups.items() if known.parts > 1]
        for name in filter(GROUP.fullmatch, names):
            self.refresh(name)

    def route(self, group: str, id: str) -> str:
        """Returns the part in which the task lives."""
        n = self.parts_of(group)
        return group if n == 1 else part_name(group, part_of_id(id, n))

    def is_registered(self, group: str) -> bool:
        """Returns True if `register` has nothing to do."""
        known = self._groups.get(group, _Group)
        return known.is_registered and (self.is_cluster or (
            time.monotonic() - known.registered_at < REGISTER_AGAIN_S))

    def register(self, group: str, again_s: float | None = None) -> int:
        """Tells the fleet of the group, and again after so many seconds: Redis
        may have lost its data. In a cluster the default is never, as the group
        must go on while the fleet's node is away. Returns its parts."""
        groups, now = self._groups, time.monotonic()
        known = groups.get(group) or groups.setdefault(group, _Group())
        if known.is_registered and (
                now - known.registered_at < (again_s or REGISTER_AGAIN_S)
                or self.is_cluster and not again_s):
            return known.parts
        text = group if known.parts == 1 else "%s %d" % (group, known.parts)
        if again_s is None:
            known.registered_at = now  # Other threads need not renew it, too.
        try:
            self.call("fleet_heartbeat", None, "", "{}", "0", text)
        except BaseException:
            known.is_registered = False
            raise
        known.is_registered, known.registered_at = True, now
        return known.parts

    def group_names(self) -> list[str]:
        """Returns all groups. There may be thousands: Redis lists them in
        pages."""
        names: dict[str, None] = {}
        cursor = ""
        while True:
            reply = self.call("fleet_list", None, "groups", cursor)
            end = 4 + int(reply[3])
            for text in reply[4:end]:
                name, _, n = text.partition(" ")
                self.learn(name, int(n or 1), False)
                names[name] = None
            if len(reply) != end + 1 or not reply[end]:
                return list(names)
            cursor = reply[end]

    def groups_wanted(self, group: str | None) -> list[str]:
        """Returns the group, or all if it is None."""
        if group is None:
            return self.group_names()
        if not GROUP.fullmatch(group):
            raise Error("%.100s is not a name of a group" % group, "INVALID")
        self.refresh(group)
        return [group]

    # ---- Tasks --------------------------------------------------------------

    def look_in(self, wanted: Mapping[str, Iterable[str]],
                detail: str = "there") -> dict[str, dict[str, list[str]]]:
        """Takes ids by group, and returns [state record, "+", due, outcome] of
        each task that is there, by group and id. "-" instead of "+": only its
        id is kept. Only the detail "outcomes" reads the outcome."""
        found: dict[str, dict[str, list[str]]] = {name: {} for name in wanted}
        by_part: dict[tuple[str, str], list[str]] = {}
        for group, ids in wanted.items():
            for id in ids:
                place = group, self.route(group, id)
                by_part.setdefault(place, []).append(id)
        chunks = [(place, own[at:at + CHUNK_TASKS_MAX])
                  for place, own in by_part.items()
                  for at in range(0, len(own), CHUNK_TASKS_MAX)]
        while some := chunks[:CALLS_AT_ONCE]:
            del chunks[:CALLS_AT_ONCE]
            replies = self.call_each("task_status", [
                (part, [detail, *own]) for (_, part), own in some])
            for (place, own), reply in zip(some, replies):
                told = (len(reply) - 1) // 5  # as many as it had room for
                for i, id in enumerate(own[:told]):
                    if reply[2 + 5 * i]:
                        found[place[0]][id] = reply[1 + 5 * i:5 + 5 * i]
                chunks += [(place, own[at:at + told])
                           for at in range(told, len(own), told)]
        return found

    def find(self, groups: list[str],
             ids: list[str]) -> dict[str, dict[str, list[str]]]:
        """Does what `look_in` does, for ids that may be in any of the groups.
        It asks all groups for one chunk of ids, and a group that has some of
        these for all that are still missing. So only the first chunk is sure
        to show an id that two groups have."""
        found: dict[str, dict[str, list[str]]] = {name: {} for name in groups}
        left = sorted(groups, key=lambda name: name != "main")
        while ids and left:
            likely = next((name for name in left if found[name]), None)
            chunk = [] if likely else ids[:CHUNK_TASKS_MAX]
            likely = likely or left[0]
            looks = self.look_in({**dict.fromkeys(left, chunk), likely: ids})
            for name, here in looks.items():
                found[name].update(here)
            ids = [id for id in ids[len(chunk):] if id not in looks[likely]]
            left.remove(likely)
        return found

    def look(self, group: str, ids: Iterable[str]) -> dict[str, list[str]]:
        """Does what `look_in` does, for one group."""
        return self.look_in({group: ids})[group]

    def has_id(self, group: str, id: str) -> bool:
        """Is the id there, live or retained?"""
        n_news = self.n_news
        if self.look(group, [id]):
            return True
        self.refresh(group)
        return self.n_news != n_news and bool(self.look(group, [id]))
