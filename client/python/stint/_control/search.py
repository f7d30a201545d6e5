# SPDX-License-Identifier: MIT
"""Finds tasks, as client/lib/look/search.c does. Redis leaves out those that
cannot fit; the client decides about the rest."""
from __future__ import annotations

import heapq
import logging
import re
from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime, timedelta
from typing import Any, TypedDict

from .._base import json as _json
from .._base.errors import Refused
from .._base.ids import LIMIT_RULE, is_limit, limit_stored
from .._connection.routing import Link
from .._queueing.options import options_read
from .error_digest import error_digest
from .queued_kinds import KINDS
from .status import ENDED, State, _outcome, status_dict

STEP = 150  # tasks that Redis looks at in a call
STATES = {"QUEUED", "ASSIGNED", "RUNNING", *ENDED}
WAITS = ("limit", "parent", "signal", "breaker", "function", "worker")
# Filters that have the form of a task's option.
_LIKE = {"function": "function", "id": "id", "batch": "batch",
         "tag": "function", "since": "stop_time", "until": "stop_time"}


class Filter(TypedDict, total=False):
    """The options of `stint list`; `since` is its --from."""

    # begin generated: filter
    status: str | Iterable[str] | None
    kind: str | Iterable[str] | None
    group: str | None
    function: str | None
    id: str | int | None
    task_name: str | None
    tag: str | None
    batch: str | None
    error: str | None
    text: str | None
    since: datetime | timedelta | float | str | None
    until: datetime | timedelta | float | str | None
    scheduled: bool | None
    limit_key: str | None
    waits_for: str | None
    error_digest: str | None
    # end generated: filter


def _lower(text: str) -> bytes:
    return text.encode("utf-8", "replace").lower()  # ASCII only, as in Lua


def _has(v: Any, text: bytes) -> bool:
    if isinstance(v, dict):
        v = [*v, *v.values()]
    if isinstance(v, list):
        return any(_has(one, text) for one in v)
    return text in _lower(v if isinstance(v, str) else _json.dumps(v))


def _read(link: Link, name: str, value: Any) -> Any:
    """Returns None for a value that no task can have."""
    option = _LIKE.get(name)
    if option == "stop_time" and str(value) in ("0", "0.0"):
        return 0  # the beginning, as over HTTP
    if option:
        try:
            value = options_read({"function": "f", option: value}, 0)[option]
        except Refused as why:
            if option == "stop_time" or not isinstance(value, str):
                raise Refused({name: why.errors[option]}) from None
            logging.getLogger("stint").warning(
                "no task matches the filter %s: it %s", name,
                why.errors[option])
            return None
    if option == "stop_time":
        return max(0, int(value) + (link.now_ms() if value[0] in "+-" else 0))
    if name != "scheduled" and not isinstance(value, str):
        raise Refused({name: "must be a string"})
    if name == "waits_for" and (value := value.lower()) not in WAITS:
        raise Refused({name: "must be one of " + ", ".join(WAITS)})
    if name == "limit_key" and not is_limit(value):
        raise Refused({name: "must be " + LIMIT_RULE})
    if name == "error_digest" and not re.fullmatch("[0-9a-f]{12}", value):
        raise Refused({name: "must be 12 of 0-9a-f"})
    if name == "kind":
        value = value.lower().split(",")
        if not set(KINDS).issuperset(value):
            raise Refused({name: "must be of " + ",".join(KINDS)})
    if name == "status":
        value = value.split(",")
    return _lower(value) if name in ("task_name", "error", "text") else value


def _waits_for(st: State, now_ms: int) -> str | None:
    if st.status != "QUEUED":
        return None
    if st.rule("wait"):
        return "parent"
    if st.rule("disabled"):
        return None
    if st.next_ms > now_ms:
        return "signal" if st.rule("awaits") == 2 else None
    if st.rule("parked"):
        return "breaker" if st.rule("parked") == 2 else "function"
    return "limit" if "limits" in st.rules and not st.rule("slot") else "worker"


def _fits(f: dict[str, Any], t: dict[str, Any], st: State,
          now_ms: int) -> bool:
    ms = (st.stop_ms if st.has_ended() else
          st.start_ms if st.status == "RUNNING" else st.next_ms)
    places = ("id", "function", "task_name", "error", "args", "vars", "unique")
    return bool(
        st.status in f.get("status", [st.status])
        and all(t[k] == f[k] for k in ("function", "batch") if k in f)
        and t["kind"] in f.get("kind", [t["kind"]])
        and t["id"].startswith(f.get("id", ""))
        and f.get("since", ms) <= ms <= f.get("until", ms)
        and (not f.get("scheduled") or t["repeats"] != 1 or t["cronline"])
        and ("error_digest" not in f
             or f["error_digest"] == error_digest(t["error"] or ""))
        and ("tag" not in f or f["tag"] in t["tags"])
        and ("waits_for" not in f or f["waits_for"] == _waits_for(st, now_ms))
        and ("limit_key" not in f
             or any(f["limit_key"] in (one, one.partition("/")[0])
                    for one in t["limits"]))
        and all(_has(t[k] or "", f[k])
                for k in f.keys() & {"task_name", "error"})
        and ("text" not in f
             or _has([t[k] for k in places if t[k]], f["text"])))


def _candidates(link: Link, f: dict[str, Any],
                sweeps: bool) -> Iterator[tuple[str, ...]]:
    """Yields part, now, id, record, task, due and outcome."""
    groups, is_exact = sorted(link.groups_wanted(f.get("group"))), False
    for group in groups if "id" in f else ():
        part = link.route(group, f["id"])
        now, *row = link.call("task_status", part, "2", f["id"])
        if len(row[1]) > 1:
            is_exact = True
            yield part, now, f["id"], *row[:4]
    args = [*(f.get(k, "") for k in ("function", "id", "since", "until")),
            "1" if f.get("scheduled") else "",
            *(f.get(k, "") for k in ("error", "text")),
            *(_lower('"%s"' % f[k]) for k in ("tag", "batch") if k in f),
            *([_lower('"' + limit_stored(f["limit_key"]).partition("%")[0])]
              if "limit_key" in f else []),
            *([f["task_name"]] if "task_name" in f else [])]
    parts = [] if is_exact else list(link.parts(groups))
    wanted = set(f.get("status", STATES))
    words = [f["waits_for"].upper()] if "waits_for" in f else []
    if words == ["LIMIT"] and "/" in f.get("limit_key", ""):
        words.append("/" + limit_stored(f["limit_key"]))
    words[:0] = ["+" + kind for kind in f.get("kind", ())]

    def walk(part: str, states: set[str]) -> Iterator[tuple[str, ...]]:
        cursor = None
        while states and cursor != "":
            now, cursor, _, *rows = link.call(
                "search", part, STEP, cursor or "",
                " ".join([*states, *words]), *args)
            for i in range(0, len(rows), 6):
                yield part, now, *rows[i:i + 6]

    for part in parts:
        yield from (one[:-1] for one in walk(part, wanted.difference(ENDED)))
    # The newest first: a task's cursor holds its score.
    ended = (walk(part, wanted.intersection(ENDED)) for part in sorted(parts))
    for one in heapq.merge(*ended, key=lambda r: -float(r[-1].split(",")[2])):
        yield one[:-1]
    for part in parts if sweeps else ():
        yield from (one[:-1] for one in walk(part, wanted | {"RECORDS"}))


def search(link: Link, given: Mapping[str, Any], sweeps: bool = False
           ) -> Iterator[tuple[dict[str, Any], State]]:
    """sweeps: misses no task that moves meanwhile, but yields many twice."""
    f = {k: _read(link, k, v) for k, v in given.items() if v not in (None, "")}
    for name, what in (("waits_for", "wait for something"),
                       ("kind", "have a kind")):
        if name not in f:
            continue
        if "QUEUED" not in f.get("status", STATES):
            raise Refused({name: "only QUEUED tasks " + what})
        f["status"] = ["QUEUED"]
    if "error_digest" in f and "kind" not in f:
        f["status"] = {"FAILED", "TIMEOUT"} & {*f.get("status", STATES)}
        if not f["status"]:
            raise Refused({"status": "must be FAILED or TIMEOUT to look for "
                                     "errors"})
    for row in () if None in f.values() else _candidates(link, f, sweeps):
        part, now, id, record, text, due, outcome = row
        st, error = State(record, due), _outcome(outcome)["error"]
        t = dict(status_dict(id, part, st, text, int(now) // 1000), error=error)
        if _fits(f, t, st, int(now) // 1000):
            yield t, st
