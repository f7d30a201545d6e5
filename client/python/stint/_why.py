# SPDX-License-Identifier: MIT
"""Says why a task does not run, in the sentences of
client/lib/diagnose/why.c."""
from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from ._batches import Batch
from ._errors import Error
from ._fleet import workers
from ._link import Link
from ._status import State
from ._text import span, time_write

PARENTS_NAMED = 5
NO_DEADLINE_MS = 315576000000
_LACKS = {"running": "as many run as may",
          "rate": "as many have started as may",
          "order": "an earlier task comes first"}
_DOINGS = {"running": "is running", "ready": "waits for a worker",
           "doomed": "is about to be stopped, deleted or disabled",
           "parked": "waits for a worker that can run it",
           "breaker": "is held by its breaker", "limit": "waits for a limit",
           "step": "waits for its next step", "retry": "waits for its retry"}


def _many(n: int, one: str, more: str) -> str:
    return "%d %s" % (n, one if n == 1 else more)


class Why:
    """reply: that of why.lua."""

    def __init__(self, link: Link, part: str, reply: list[Any]) -> None:
        r = reply + [""] * 7
        self.link, self.part, self.group = link, part, part.partition("~")[0]
        self.st, self.function = State(r[1]), r[2].partition(" ")[0]
        self.now = int(r[0]) // 1000
        self.parents, self.limit, self.lack = r[8], r[10], r[11]
        self.other, self.doing, self.unset = r[14:17]
        (self.due, self.place, self.ended, self.live, self.resting, self.paused,
         self.room) = (int(r[i] or 0) for i in (
             3, 12 if self.limit else 4, 5, 6, 7, 9, 13))
        self.ahead: int | None = None
        self.about_s: float | None = None

    def _parent(self, ref: str) -> str:
        part, _, id = ref.partition("/")
        name = "batch " + id[1:] if id[0] == "@" else re.sub(r"~\d+", "", ref)
        try:
            if id[0] != "@":
                r = self.link.call("task_status", part, "there", id)
                status = State(r[1]).status if r[2] else "GONE"
                return "%s (%s)" % (name, status)
            b = Batch(self.link, id[1:]).status()
        except Error:
            return name + " (?)"
        return "%s (%s; %d of %d tasks have ended)" % (
            name, b["status"].replace("open", "open until somebody closes it"),
            b["total"] - b["pending"], b["total"])

    def _waits(self, n: int) -> str:
        named = [self._parent(ref) for ref in self.parents[:PARENTS_NAMED]]
        more = " … and %d more" % (n - len(named)) if n > len(named) else ""
        return "It waits for %s." % (", ".join(named) + more if named
                                     else _many(n, "task", "tasks"))

    def _not_due(self) -> Iterator[str]:
        rule, left = self.st.rule, span(self.due - self.now)
        tries = rule("failed") - rule("past")
        of = " of %d" % rule("retry") if rule("retry") > 0 else ""
        if rule("awaits") != 2:
            yield "%s is due in %s." % (
                "Its next step" if rule("awaits") else
                "Retry %d%s" % (tries, of) if tries > 0 else
                "Its last run failed; the next one" if rule("failed") else
                "Its next run" if rule("run") else "It", left)
        elif self.due - self.st.stop_ms >= NO_DEADLINE_MS:
            yield "It waits for a signal."
        else:
            yield ("It waits for a signal; without one it continues in %s."
                   % left)
        if rule("late"):
            yield "Its stop_time has passed: it runs once."
        elif 0 < rule("expire") < self.due:
            yield "Its stop_time comes first: it will expire in %s." % span(
                rule("expire") - self.now)

    def _breaker(self) -> Iterator[str]:
        if self.st.rule("cast"):
            return
        r = self.link.call("breakers", self.part)
        for i in range(4, len(r), 7):
            function, state, since, trial, _, _, id = r[i:i + 7]
            if function == self.function and state == "open":
                yield ("The breaker of %s has been open for %s: too many runs "
                       "failed as task %s did. The next trial is in %s." % (
                           function, span(self.now - int(since)), id,
                           span(int(trial) - self.now)))
            elif function == self.function and self.st.rule("parked"):
                yield ("The breaker of %s is closing: its tasks follow, spread "
                       "out." % function)

    def _holds(self) -> Iterator[str]:
        if self.st.rule("disabled"):
            yield "It is disabled until somebody enables it."
        if self.st.rule("wait"):
            yield self._waits(self.st.rule("wait"))
        if self.due > self.now:
            yield from self._not_due()
        if self.paused:
            yield "The group is paused, for %s." % span(self.now - self.paused)
        yield from self._breaker()

    def _line(self) -> str:
        return _many(self.place, "task is", "tasks are") + " ahead of it"

    def _turn(self, active: list[Any]) -> Iterator[str]:
        if self.st.rule("cast"):
            yield "It is due: it is about to be given to every worker."
            return
        rate = "and nothing of its group ended in the last minute"
        if self.ended:
            ms = self.place * 60000 // self.ended
            self.about_s = round(ms / 1000, 1)
            rate = "about %s at the present rate" % span(ms)
        yield ("It is due; %s, %s." % (self._line(), rate) if self.place
               else "It is due and the next in line.")
        slots = sum(w["concurrency"] for w in active)
        if 0 < slots <= sum(w["running"] for w in active):
            yield ("The only slot of its worker is taken." if slots == 1
                   else "All %d slots of the workers are taken." % slots)

    def _workers(self, is_in_line: bool) -> Iterator[str]:
        group, function = self.group, self.function
        serving = [w for w in workers(self.link) if w["status"] != "DEAD"
                   and group in w["groups"].split(",")]
        knowing = [w for w in serving if function in w["functions"].split(",")]
        active = [w for w in knowing if w["status"] == "ACTIVE"]
        if not self.live:
            yield "No live worker serves group %s." % group
        elif self.resting >= self.live == 1:
            yield "The only worker of group %s is disabled." % group
        elif self.resting >= self.live:
            yield "All %d workers of group %s are disabled." % (
                self.live, group)
        elif not knowing:
            yield ("No live worker of group %s knows function %s."
                   % (group, function))
        elif not active:
            yield ("Every worker of group %s that knows function %s is "
                   "disabled or about to leave." % (group, function))
        elif is_in_line:
            yield from self._turn(active)
        yield from self._troubles([w for w in serving if w["troubles"]])

    def _troubles(self, troubled: list[Any]) -> Iterator[str]:
        if troubled:
            first = min(troubled, key=lambda w: str(w["name"]))
            yield "Worker %s has trouble: %s." % (
                first["name"], "; ".join(first["troubles"]))
        if len(troubled) > 1:
            yield "In all, %d workers of group %s have trouble." % (
                len(troubled), self.group)

    def _queued(self) -> Iterator[str]:
        holds = list(self._holds())
        yield from holds
        self.ahead = None if holds else self.place
        if self.limit and not holds:
            is_full = self.lack == "running"
            is_idle = is_full and self.doing != "running"
            yield "It is due, and waits for limit %s: %s." % (
                self.limit, "no slot is free" if is_idle else _LACKS[self.lack])
            if self.doing in _DOINGS:
                yield "Task %s %s, and %s." % (
                    self.other, "keeps a slot" if is_full else "is ahead",
                    _DOINGS[self.doing])
            if self.room > self.now:
                yield "There is room in %s." % span(self.room - self.now)
            if self.place:
                yield self._line() + "."
        key = self.st.rule("parked") == 1 and self.st.rule("seal")
        zone = self.st.rule("parked") == 1 and self.st.rule("zoned")
        if zone:
            yield "It waits for a worker that has its time zone."
        elif key:
            yield ("It is encrypted, and waits for a worker with key %d in its "
                   "STINT_KEY_FILE." % key)
        yield from self._workers(not (holds or key or zone or self.limit))

    def _held(self) -> Iterator[str]:
        st, rule = self.st, self.st.rule
        if st.status == "ASSIGNED":
            yield ("Worker %s has it in hand and starts it as soon as a slot "
                   "is free." % st.worker)
        elif st.status == "RUNNING":
            yield "It has been running on %s for %s, since %s%s." % (
                "all workers" if rule("cast") else st.worker,
                span(self.now - st.start_ms), time_write(st.start_ms),
                "; %d of %d have ended" % (rule("parts") - rule("open"),
                                           rule("parts"))
                if rule("cast") else "")
            if rule("stopping"):
                yield "It is being stopped."
            if rule("disabled"):
                yield "It is disabled: no run will follow this one."
        else:
            yield "Its record in Redis cannot be read."
        if any((w["name"], w["status"]) == (st.worker, "DEAD")
               for w in workers(self.link)):
            yield ("That worker gives no sign of life; its tasks will be given "
                   "to others.")
        if rule("sent") > rule("heard"):
            yield "It keeps %s for later waits." % _many(
                rule("sent") - rule("heard"), "signal", "signals")

    def _ended(self, reason: str) -> Iterator[str]:
        st = self.st
        yield "It ended %s %s ago, at %s%s%s%s" % (
            st.status, span(self.now - st.stop_ms), time_write(st.stop_ms),
            ", on " + st.worker if st.start_ms and st.worker[0] not in "-*"
            else "", reason and ": " + reason,
            "" if reason.endswith(tuple(".!?\n")) else ".")

    def tell(self, id: str, reason: str) -> dict[str, Any]:
        """reason: that of task_status, if the task has ended."""
        st = self.st
        text = " ".join(self._ended(reason) if st.has_ended() else
                        self._queued() if st.status == "QUEUED" else
                        self._held())
        if self.unset:
            text += (" Its limit %s has no settings in group %s, and restricts "
                     "nothing." % (self.unset, self.group))
        return {"id": id, "status": st.status, "reason": text,
                "ahead": self.ahead, "about_s": self.about_s}
