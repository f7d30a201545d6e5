# SPDX-License-Identifier: MIT
"""Checks the options of a task. _base/generated.py has their table. core/task
does the same in C (tests/vectors)."""
from __future__ import annotations

import contextlib
import functools
import logging
import re
import time
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from typing import Any

from .._base import json as _json
from .._base.errors import Refused, cut, unknown_name
from .._base.generated import (DEPENDS_MAX, FIELDS, NEEDS, TAGS_MAX,
                               COST_MAX, TASK_LIMITS_MAX, WORD_BYTES_MAX)
from .._base.ids import FUNCTION, GROUP, id_text, is_key, is_limit
from .._base.time import (EPOCH, TIME_MS_MAX, date_read, in_seconds,
                          time_is_out, time_read, time_write)
from . import cron
from .cron import NoDatabase, ZoneError, first_s, zone_open


def times_localized(given: Mapping[str, Any]) -> Mapping[str, Any]:
    """Reads the times that have no offset, such as 2027-03-04 09:30, in the
    task's timezone, and returns the options with them in UTC. A task without a
    cronline then loses its timezone. What is wrong stays, for the checks."""
    if not isinstance(given.get("timezone"), str):
        return given
    times = {}
    for name in "start_time", "stop_time":
        text = given.get(name)
        ms = date_read(text, False) if isinstance(text, str) else None
        if ms is not None:
            with contextlib.suppress(ZoneError, NoDatabase, OverflowError):
                at_s = first_s(zone_open(given["timezone"]), ms // 1000)
                times[name] = time_write(at_s * 1000 + ms % 1000)
    options = {**given, **times}
    if times and "cronline" not in given:
        del options["timezone"]
    return options


_ID = r"[A-Za-z0-9_.:-]{1,128}"
_TIME_RANGE = "must be a time in the years 1970 to 9999"
_TIME_DIGITS = ("as a number it means seconds since the epoch; write a date "
                "as 2026-12-25T00:00:00Z")
_TIME_EARLY = ("is before 1990, because a number means seconds since 1970: "
               'write "+300s" or "+5m"')
_YEAR_1990_MS = 631152000000  # a smaller number is meant as a distance
_FAR_S = 315576000  # ten years
# The ms of seconds such as 20261225 and 202612251030.
_SPELLS_DATE = re.compile(
    r"(19|20)\d\d(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])(\d{4})?000")

Options = dict[str, Any]
_Reader = Callable[[Any, float, float], Any]


class Wrong(Exception):
    """The value is refused, with this text or else that of the table."""


# ---- Readers return the value in the option's unit, or raise Wrong ----------


def _matching(pattern: str | re.Pattern[str]) -> _Reader:
    fits = re.compile(pattern).fullmatch

    def read(v: Any, *_: float) -> str:
        if not isinstance(v, str) or not fits(v):
            raise Wrong
        return v

    return read


def _id(pattern: str) -> _Reader:
    read = _matching(pattern)
    return lambda v, *_: read(id_text(v), 0, 0)


def _limit(v: Any, *_: float) -> Any:
    if not is_limit(v):
        raise Wrong
    return v


def _list(item: _Reader, most: int) -> _Reader:
    def read(v: Any, *_: float) -> list[str]:
        if not isinstance(v, (list, tuple)) or len(v) > most:
            raise Wrong
        return [item(one, 0, 0) for one in v]

    return read


def _label(v: Any, *_: float) -> str:
    text: str = _matching("[^\\x00-\\x1f\\x7f\\ud800-\\udfff]+")(v, 0, 0)
    if len(text.encode("utf-8")) > WORD_BYTES_MAX:
        raise Wrong
    return text


def _json_text(*kinds: type) -> _Reader:
    def read(v: Any, *_: float) -> str:
        if not isinstance(v, kinds):
            raise Wrong
        try:
            return _json.dumps(v)
        except _json.Unfit as why:
            raise Wrong(str(why)) from None

    return read


def _number(v: Any, least: float, most: float) -> float:
    if isinstance(v, bool) or not isinstance(v, (int, float)):
        raise Wrong
    if v > most:
        raise Wrong("must be at most %d" % most)
    if not v >= least:
        raise Wrong
    return float(v)


def _seconds(v: Any, least: float, most: float) -> float:
    return int(_number(in_seconds(v), least, most) * 1000 + 0.5) / 1000


def _timeout(v: Any, least: float, most: float) -> Any:
    v = in_seconds(v)
    _number(v, least, most)
    if v == 0:
        raise Wrong
    return v


def _count(v: Any, least: float, most: float) -> int:
    x = _number(v, least, most)
    if x != int(x):
        raise Wrong
    return int(x)


def _factor(v: Any, least: float, most: float) -> float:
    return int(_number(v, least, most) * 100000 + 0.5) / 100000


def _flag(v: Any, *_: float) -> bool:
    if not isinstance(v, bool):
        raise Wrong
    return v


def _time(v: Any, *_: float) -> str:
    """Returns ms since the epoch, or +ms or -ms from Redis's now."""
    relative = False
    if isinstance(v, datetime):
        if v.utcoffset() is None:  # nobody knows when that is
            raise Wrong("needs a time zone, as in "
                        "datetime.now(timezone.utc)")
        ms = (v - EPOCH) // timedelta(milliseconds=1)
    elif isinstance(v, timedelta):
        ms, relative = v // timedelta(milliseconds=1), True
        if abs(ms) > TIME_MS_MAX:
            raise Wrong
    elif isinstance(v, str):
        found = time_read(v)
        if found is None:
            raise Wrong(_TIME_RANGE if time_is_out(v) else "")
        ms, relative = found
    elif isinstance(v, bool) or not isinstance(v, (int, float)):
        raise Wrong
    else:
        ms = int(v * 1000 + 0.5) if 0 <= v < 253402300800 else -1
    if not relative and not 0 <= ms <= TIME_MS_MAX:
        raise Wrong(_TIME_RANGE)
    is_number = (not v.strip("0123456789.") if isinstance(v, str)
                 else isinstance(v, (int, float)))
    if is_number and ms:
        if _SPELLS_DATE.fullmatch(str(ms)):
            raise Wrong(_TIME_DIGITS)
        if ms < _YEAR_1990_MS:
            raise Wrong(_TIME_EARLY)
        if abs(ms / 1000 - time.time()) > _FAR_S:
            _warn_of_seconds()
    return ("%+d" if relative else "%d") % ms


@functools.cache  # once in a process
def _warn_of_seconds() -> None:
    logging.getLogger("stint").warning(
        "a time as a number means seconds since 1970, and this one is more than"
        ' ten years before or after now. For a delay, pass "+300s" or a '
        "timedelta.")


def _cronline(v: Any, *_: float) -> str:
    if not isinstance(v, str):
        raise Wrong
    try:
        cron.Cron(v)
    except cron.CronError as why:
        raise Wrong(cut(str(why), 110)) from None
    return v


def _zone(v: Any, *_: float) -> str:
    if not isinstance(v, str):
        raise Wrong
    try:
        cron.zone_open(v)
    except cron.NoDatabase as why:
        raise Wrong("time zone %s: %s" % (v, why)) from None
    except cron.ZoneError:
        raise Wrong from None
    return v


def _unique(v: Any, *_: float) -> bool | str:
    v = id_text(v)
    if not isinstance(v, bool) and not is_key(v):
        raise Wrong
    return v if isinstance(v, bool) else str(v)


def _costs(v: Any, *_: float) -> dict[str, int] | None:
    if not isinstance(v, _json.DICTS) or len(v) > TASK_LIMITS_MAX or not all(
            type(n) is int and 0 <= n <= COST_MAX for n in v.values()):
        raise Wrong
    return {_limit(name, 0, 0): n for name, n in v.items()} or None


def _durability(v: Any, *_: float) -> int | str:
    """Returns 1 to 3, or replicas=N."""
    text = str(v) if type(v) is int else v
    _matching(r"[123]|replicas=([1-9][0-9]?|100)")(text, 0, 0)
    return int(text) if len(text) == 1 else str(text)


_READERS: dict[str, _Reader] = {
    "FUNCTION": _matching(FUNCTION), "ID": _id(_ID), "LABEL": _label,
    "GROUP": _matching(GROUP), "ARRAY": _json_text(list, tuple),
    "OBJECT": _json_text(*_json.DICTS), "TIME": _time, "TIMEOUT": _timeout,
    "SECONDS": _seconds, "COUNT": _count, "FACTOR": _factor, "FLAG": _flag,
    "IDS": _list(_id("(%s/)?%s" % (GROUP.pattern, _ID)), DEPENDS_MAX),
    "CRON": _cronline, "ZONE": _zone, "DURABILITY": _durability,
    "TAGS": _list(_matching("[A-Za-z0-9_.:/-]{1,64}"), TAGS_MAX),
    "LIMITS": _list(_limit, TASK_LIMITS_MAX), "COSTS": _costs,
    "BATCH": _matching("[A-Za-z0-9_.:-]{1,64}"),
    "CALLER": _matching("[A-Za-z0-9_.-]{1,128}(~[0-9]{1,3})?/"
                        "[A-Za-z0-9_.:-]{1,128}@[0-9]{1,16}([.][0-9]{1,7})?"),
    "TRACE": _matching(  # W3C Trace Context, version 00: no id is all zeros
        r"00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}"),
    "UNIQUE": _unique,
}
# For each name of an option: its name in FIELDS, its reader, its range, and the
# message for a wrong value.
CHECKS = {name: (name, _matching("|".join(map(re.escape, field.choices)))
                  if field.choices else _READERS[field.kind],
                  field.least, field.most, field.error)
           for name, field in FIELDS.items()}
CHECKS["group"] = CHECKS["group_name"]


def _compare(f: Options, given: Mapping[str, Any],
             errors: dict[str, str]) -> None:
    """Refuses values that are right alone, but not together."""
    for name in NEEDS:
        if name in f and given.keys().isdisjoint(NEEDS[name][0]):
            errors[name] = NEEDS[name][1]
    # begin generated: conflicts (schema/conflicts.toml)
    if f.get("missed", "one") != "one" and \
            ("cronline" not in given or f.get("broadcast")):
        errors["missed"] = (
            "needs a cronline, and no broadcast")
    if "batch" in f and f["batch"] == f.get("after_batch"):
        errors["after_batch"] = (
            "must not be the batch of the task")
    if f.get("on_failure", "end") == "next" and \
            "cronline" not in given and \
            f.get("repeats", 1) == 1 and \
            ("period" not in given or not "repeats" not in given):
        errors["on_failure"] = (
            "next has no meaning for a task that does not repeat: see "
            "retry_failed")
    if f.get("on_duplicate") and \
            not f.get("unique") and \
            not f.get("unique_for"):
        errors["on_duplicate"] = (
            "has no meaning without unique or unique_for")
    if f.get("max_crashes", 3) == 0:
        errors["max_crashes"] = (
            "must be a whole number >= 1 (-1: without end)")
    if f.get("broadcast") and \
            f.get("limits"):
        errors["limits"] = (
            "have no meaning for a broadcast")
    if f.get("broadcast") and \
            len(f.get("id", "")) > 120:
        errors["id"] = (
            "must be up to 120 characters with broadcast")
    # end generated: conflicts


def _field(name: str) -> str:
    return "group_name" if name == "group" else name


def each_read(given: Mapping[str, Any], errors: dict[str, str]) -> Options:
    f: Options = {}
    for name, value in times_localized(given).items():
        if name not in CHECKS:
            errors[str(name)] = unknown_name(name, FIELDS)
            continue
        field, read, least, most, text = CHECKS[name]
        try:
            f[field] = read(value, least, most)
        except Wrong as why:
            errors[name] = str(why) or text
        if field != name and given.get(field, value) != value:
            errors[name] = "differs from %s, its other name" % field
    return f


def defaults_read(given: Mapping[str, Any]) -> Options:
    """Checks each option by itself, since more may join them. Returns them by
    their names in FIELDS. Raises Refused."""
    errors = {name: "unknown option" for name in given
              if name in ("function", "args", "vars")}
    each_read({k: v for k, v in given.items()
                if v is not None or k not in CHECKS}, errors)
    if errors:
        raise Refused(errors)
    return {_field(name): value for name, value in given.items()}


def options_read(given: Mapping[str, Any], index: int) -> Options:
    """Raises Refused with a text for each wrong option."""
    errors = {} if "function" in given else {"function": "is required"}
    f = each_read(given, errors)
    _compare(f, given, errors)
    if errors:
        raise Refused(errors, index=index)
    return f
