# SPDX-License-Identifier: MIT
"""Workers, groups and their backlogs, as client/lib/fleet/ and
client/lib/groups/settings.c have them."""
from __future__ import annotations

import json
from typing import Any

from .._base.errors import Error, NotFound, Unreachable
from .._base.ids import part_name, release_of
from .._base.time import time_write
from .._connection.routing import Link
from .._connection.verbs import StatsReply as At, Verb

Rows = list[dict[str, Any]]

SPREAD_TRIES = 20  # of others' changes in a row
COUNTED_MAX = 100000  # ended tasks of a group whose records task_counts reads
_STATUSES = ("queued", "assigned", "running", "completed", "failed", "timeout",
             "stopped", "expired")
_NUMBERS = ("pid", "concurrency", "running", "skew_ms", "reconnects",
            "leases_lost", "outbox", "calls", "calls_us", "reaped",
            "reaper_calls", "rss_kb")
_COUNTS = {"queued": At.QUEUED, "due": At.DUE, "unknown": At.PARKED,
           "disabled": At.DISABLED, "waiting": At.WAITING,
           "broadcasts": At.BROADCASTS, "assigned": At.ASSIGNED,
           "running": At.RUNNING, "completed": At.COMPLETED,
           "failed": At.FAILED, "timeout": At.TIMEOUT, "stopped": At.STOPPED,
           "expired": At.EXPIRED, "retained": At.RETAINED}


def _worker(name: str, left_ms: int, record: str) -> dict[str, Any]:
    try:
        o = dict(json.loads(record))
    except (TypeError, ValueError):
        o = {}
    if left_ms < 0:
        o.update(status="DEAD", running=0, busy=0, loading=False)
    left = [one["function"] for one in o.get("standing", ())
            if one.get("stands_back")]
    return {
        "name": name, "shown": o.get("name", ""),
        "release": release_of(name),
        "status": o.get("status", ""),
        **{key: o.get(key, "") for key in ("host", "version")},
        **{key: ",".join(o.get(key, ())) for key in ("groups", "functions")},
        **{key: o.get(key, 0) for key in _NUMBERS},
        "started": time_write(o["started_ms"]) if o.get("started_ms") else None,
        "heartbeat_age_ms": max(0, o.get("lease_ms", 0) - left_ms),
        "load": o.get("load"), "runs": o.get("runs", []),
        "troubles": o.get("troubles", []),
        **({"loading": True} if o.get("loading") else {}),
        **({"stands_back_from": left} if left else {}),
        "busy": o.get("busy", o.get("running", 0))}


def workers(link: Link) -> Rows:
    rows, cursor = {}, ""  # pages may overlap
    while True:
        now, _, _, _, *page, cursor = link.call("fleet_list", None, "workers",
                                                cursor)
        for name, lease, record in zip(page[::3], page[1::3], page[2::3]):
            rows[name] = _worker(name, int(lease) - int(now) // 1000, record)
        if not cursor:
            return list(rows.values())


def releases(link: Link) -> Rows:
    rows = link.call("fleet_list", None, "releases")[4:]
    live = [w["release"] for w in workers(link) if w["status"] != "DEAD"]
    return [{"release": name, "first_seen": time_write(int(at)),
             "workers": live.count(name)}
            for name, at in zip(rows[::2], rows[1::2])]


def command(link: Link, verb: str, worker: str | None, group: str | None,
            limit: int | None) -> Rows:
    if verb not in ("disable", "resume", "terminate", "kill"):
        raise Error("no such command: %.60s" % verb, "INVALID")
    told: Rows = []
    perhaps = 0  # gone now, but an earlier try may have reached them
    for w in workers(link):
        if limit and len(told) + perhaps >= limit:
            break
        if w["status"] == "DEAD" or \
                worker not in (None, w["name"], w["shown"] or None) or \
                group not in (None, *w["groups"].split(",")):
            continue
        if link.call("fleet_command", None, verb, w["name"])[1] == "OK":
            told.append({k: w[k] for k in ("name", "host", "pid", "groups")})
        elif link.deadline.tries > 1:
            perhaps += 1
    if perhaps:
        raise Unreachable("a worker has gone while Redis did not answer, and "
                          "may have got the command", "UNKNOWN")
    if not told:
        raise NotFound("there is no such live worker")
    return told


def _extra(reply: list[Any], at: int) -> int:
    """Returns a number of the verb stats that may be absent or empty."""
    return int(reply[at] or 0) if at < len(reply) else 0


def stats(link: Link, group: str) -> dict[str, Any]:
    rows = [link.call("stats", group, "breakers")]
    # Parts that the group had before keep their counts.
    parts = max(link.parts_of(group), _extra(rows[0], At.PARTS))
    rows += [link.call("stats", part_name(group, k), "breakers")
             for k in range(1, parts)]
    ages = [int(r[0]) // 1000 - int(r[At.OLDEST_DUE])
            for r in rows if int(r[At.OLDEST_DUE])]
    return {"group": group,
            **{key: sum(int(r[i]) for r in rows) for key, i in _COUNTS.items()},
            "workers": max(int(r[At.WORKERS]) for r in rows),
            "oldest_due_ms": max([0, *ages]),
            "paused": any(int(r[At.PAUSED]) for r in rows),
            "breakers_open": max(_extra(r, At.BREAKERS) for r in rows),
            "failed_runs": sum(_extra(r, At.FAILED_RUNS) for r in rows),
            "due_held": sum(_extra(r, At.DUE_HELD) for r in rows)}


def task_counts(link: Link, group: str) -> dict[str, Any]:
    counts, guessed = dict.fromkeys(_STATUSES, 0), 0
    parts = link.parts_of(group)
    for k in range(parts):
        cursor = None
        while cursor != "":
            _, cursor, _, unread, *found = link.call(
                "kinds", part_name(group, k), cursor or "",
                COUNTED_MAX // parts, "status")
            guessed += int(unread)
            for status, tasks in zip(found[::2], found[1::2]):
                counts[status.lower()] += int(tasks)
    return {"group_name": group, **counts, "complete": guessed == 0}


def setting_change(link: Link, verb: Verb, group: str, *args: str) -> None:
    """Changes part 0, and then the others."""
    link.groups_wanted(str(group))
    link.call(verb, group, *args)
    link.register(group)
    settings_spread(link, group)


def settings_spread(link: Link, group: str) -> None:
    """Copies the settings of part 0 until they stay the same. So the last
    change wins in all parts."""
    copied = None
    for _ in range(SPREAD_TRIES):
        reply = link.call("set_parts", group, "settings", "-")
        parts, text = int(reply[2]), reply[8]
        if parts == 1 or copied == (parts, text):
            return
        for k in range(1, parts):
            link.call("set_parts", part_name(group, k), "take", "-", 1, 1, text)
        copied = parts, text


_REASONS = ("worker", "paused", "function", "breaker", "limit", "parent")


def backlog_read(link: Link, group: str) -> list[dict[str, Any]]:
    rows: dict[tuple[str, str], dict[str, Any]] = {}
    for part in link.parts([group]):
        reply = link.call("backlog", part)
        for i in range(1, len(reply), 6):
            reason, name, tasks, wait, age, complete = reply[i:i + 6]
            row = rows.setdefault((reason, name), {
                "group_name": group, "reason": reason, "name": name or None,
                "tasks": 0, "wait_s": 0, "age_s": 0, "complete": True})
            row["tasks"] += int(tasks)
            row["wait_s"] = max(row["wait_s"], int(wait) / 1000)
            row["age_s"] = max(row["age_s"], int(age) / 1000)
            row["complete"] &= complete == "1"
    return sorted(
        (row for row in rows.values() if row["reason"] in _REASONS),
        key=lambda row: (_REASONS.index(row["reason"]), bool(row["name"]),
                         -row["tasks"], row["name"]))
