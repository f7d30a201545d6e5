# SPDX-License-Identifier: MIT
"""Carries the search of lua/finding/search.lua. Redis decides which tasks fit.
This module tests only the filters that need plain text."""
from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime, timedelta
from typing import Any, TypedDict

from .._base import json as _json
from .._base.errors import Error, Refused, StateError
from .._connection import procedure
from .._connection.routing import Link
from .._connection.verbs import Verb
from .._queueing.options import options_read
from .error_digest import error_digest
from .status import State, _outcome, status_dict

_FIELDS = ("id", "function", "task_name", "error", "args", "vars", "unique")
# The letters beyond A to Z whose case is ignored, as in lua/base/letters.lua.
_SMALL = {0x3C2: "\u03c3", **{
    code: chr(code).lower()
    for first, last in ((0xC0, 0x12F), (0x132, 0x17E), (0x218, 0x21B),
                        (0x386, 0x3AB), (0x400, 0x42F), (0x490, 0x490))
    for code in range(first, last + 1)}}


class Filter(TypedDict, total=False):
    """The options of `stint list`; `since` is its --from."""

    # begin generated: filter
    status: str | Iterable[str] | None
    kind: str | Iterable[str] | None
    group: str | None
    function: str | None
    id: str | int | None
    id_prefix: str | None
    task_name: str | None
    tag: str | None
    batch: str | None
    error: str | None
    text: str | None
    since: datetime | timedelta | float | str | None
    until: datetime | timedelta | float | str | None
    scheduled: bool | None
    owing: bool | None
    limit_key: str | None
    waits_for: str | None
    error_digest: str | None
    # end generated: filter


def _word(name: str, value: Any) -> str:
    if value is None or value is False or value == "":
        return ""  # Redis refuses it.
    if name in ("scheduled", "owing"):
        return "1"
    if name in ("since", "until"):
        try:
            return "0" if str(value) in ("0", "0.0") else str(options_read(
                {"function": "f", "stop_time": value}, 0)["stop_time"])
        except Refused as why:
            raise Refused({name: why.errors["stop_time"]}) from None
    if not isinstance(value, str):
        raise Refused({name: "must be a string"})
    return value


def request_of(link: Link, filter: Mapping[str, Any],
               groups: Iterable[str] | None = None) -> tuple[str, list[str]]:
    """Returns the first part and the words of a request with this filter."""
    words = [word for name, value in filter.items() for word in (
        "from" if name == "since" else name, _word(name, value))]
    if groups is None:
        groups = link.groups_wanted(filter.get("group") or None)
    parts = link.parts(sorted(groups))
    return parts[0] if parts else "", ["parts", " ".join(parts), *words]


def carry(link: Link, verb: Verb, part: str, words: list[str],
          answer: procedure.Answerer = lambda *_: ()) -> Iterator[list[Any]]:
    """Runs a procedure, and raises Refused if the request is wrong."""
    try:
        yield from procedure.run(link, verb, part, words, answer)
    except Error as why:
        name, colon, text = str(why).partition(": ")
        if why.code != "INVALID" or not colon or " " in name:
            raise
        raise Refused({name: text}) from None


def _lower(text: str) -> bytes:
    small = text if text.isascii() else text.translate(_SMALL)
    return small.encode("utf-8", "replace").lower()


def _has(v: Any, text: bytes) -> bool:
    if isinstance(v, dict):
        v = [*v, *v.values()]
    if isinstance(v, list):
        return any(_has(one, text) for one in v)
    return text in _lower(v if isinstance(v, str) else _json.dumps(v))


def task_if_fits(f: Mapping[str, Any], row: list[str]) -> dict[str, Any] | None:
    """Decrypts a row, and returns its task if that has the filter's texts.
    Raises StateError if only a missing key could tell."""
    now_us, id, record, text, due, outcome, part = row[:7]
    t = status_dict(id, part, State(record, due), text, int(now_us) // 1000)
    run = _outcome(outcome)
    t["error"] = error = run["error"]
    fits = (("error" not in f or _has(error or "", _lower(f["error"])))
            and ("error_digest" not in f
                 or f["error_digest"] == error_digest(error or ""))
            and ("text" not in f
                 or _has([t[k] for k in _FIELDS if t[k]], _lower(f["text"]))))
    if not fits and (t.get("locked") or run["locked"]) and (
            "text" in f or "error" in f):
        raise StateError("the filters text and error need the key of encrypted "
                         f"tasks, such as {id}. Other filters do not")
    return t if fits else None


def search(link: Link, filter: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    part, words = request_of(link, filter)
    window: list[list[str]] = []
    for position, _, *rows in carry(link, "find_tasks", part,
                                    [*words, "errors", "1"]):
        window += rows
        if position:
            window.sort(key=lambda row: -float(row[8]))
            yield from (t for row in window if (t := task_if_fits(filter, row)))
            window.clear()
