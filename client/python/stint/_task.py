# SPDX-License-Identifier: MIT
"""Checks a task's options and makes the arguments of the script queue_task.
_generated.py has the table of options. core/task does the same in C, with the
same bytes (tests/vectors)."""
from __future__ import annotations

import functools
import hashlib
import json
import logging
import re
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from typing import Any

from . import _cron, _json, _key_text, _text
from ._errors import Refused
from ._generated import (
    ANNOUNCED,
    ARGS_BYTES_MAX,
    CONTEXT_BYTES_MAX,
    CRONLINE_DEFAULTS,
    DEPENDS_MAX,
    FIELDS,
    NEEDS,
    STORED,
    TAGS_MAX,
    TASK_LIMITS_MAX,
    WORD_BYTES_MAX,
    Field,
)
from ._local_times import times_localized
from ._seal import Keys

FUNCTION = re.compile(r"[A-Za-z0-9_.:/-]{1,128}")
GROUP = re.compile(r"[A-Za-z0-9_.-]{1,128}")
_ID = r"[A-Za-z0-9_.:-]{1,128}"
_TIME_RANGE = "must be a time in the years 1970 to 9999"
_TIME_DIGITS = ("as a number it means seconds since the epoch; write a date "
                "as 2026-12-25T00:00:00Z")
# The ms of seconds such as 20261225 and 202612251030.
_SPELLS_DATE = re.compile(
    r"(19|20)\d\d(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])(\d{4})?000")
FORMS_KEPT = 256
# Two values of these types mean the same if they are equal. Two datetimes may
# not, in the hour that comes twice.
_KEPT_TYPES = (str, int, bool, float, timedelta)
# A task with only these options is simple: queueing it takes one call, and the
# outcome does not depend on other tasks.
_SIMPLE = frozenset((
    "function", "task_name", "group_name", "start_time", "stop_time", "timeout",
    "repeats", "period", "prevent_drift", "retry_failed", "retry_delay",
    "retry_backoff", "retry_max_delay", "immediate", "priority", "disabled",
    "result_ttl", "discard_results", "max_crashes", "sync_output", "tags",
    "on_failure"))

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
    return lambda v, *_: read(_text.id_text(v), 0, 0)


def _limit(v: Any, *_: float) -> Any:
    if not _key_text.is_limit(v):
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
        if type(v) is dict and not v:  # as vars mostly is
            return "{}"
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


def _in_seconds(v: Any) -> Any:
    if not isinstance(v, timedelta):
        return v
    return v.total_seconds() if v.microseconds else v // timedelta(seconds=1)


def _seconds(v: Any, least: float, most: float) -> float:
    return int(_number(_in_seconds(v), least, most) * 1000 + 0.5) / 1000


def _timeout(v: Any, least: float, most: float) -> Any:
    v = _in_seconds(v)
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
            raise Wrong
        ms = (v - _text.EPOCH) // timedelta(milliseconds=1)
    elif isinstance(v, timedelta):
        ms, relative = v // timedelta(milliseconds=1), True
        if abs(ms) > _text.TIME_MS_MAX:
            raise Wrong
    elif isinstance(v, str):
        found = _text.time_read(v)
        if found is None:
            raise Wrong(_TIME_RANGE if _text.time_is_out(v) else "")
        ms, relative = found
    elif isinstance(v, bool) or not isinstance(v, (int, float)):
        raise Wrong
    else:
        ms = int(v * 1000 + 0.5) if 0 <= v < 253402300800 else -1
    if not relative and not 0 <= ms <= _text.TIME_MS_MAX:
        raise Wrong(_TIME_RANGE)
    is_number = (not v.strip("0123456789.") if isinstance(v, str)
                 else isinstance(v, (int, float)))
    if is_number and ms and not 10**12 <= ms < 10**13:
        if _SPELLS_DATE.fullmatch(str(ms)):
            raise Wrong(_TIME_DIGITS)
        _warn_of_seconds()
    return ("%+d" if relative else "%d") % ms


@functools.cache  # once in a process
def _warn_of_seconds() -> None:
    logging.getLogger("stint").warning(
        "a time as a number means seconds since 1970, and this one is not "
        'between 2001 and 2286. For a delay, pass "+300s" or a timedelta.')


def _cronline(v: Any, *_: float) -> str:
    if not isinstance(v, str):
        raise Wrong
    try:
        _cron.Cron(v)
    except _cron.CronError as why:
        raise Wrong(_text.cut(str(why), 110)) from None
    return v


def _zone(v: Any, *_: float) -> str:
    if not isinstance(v, str):
        raise Wrong
    try:
        _cron.zone_open(v)
    except _cron.NoDatabase as why:
        raise Wrong("time zone %s: %s" % (v, why)) from None
    except _cron.ZoneError:
        raise Wrong from None
    return v


def _unique(v: Any, *_: float) -> bool | str:
    if not isinstance(v, bool) and not _key_text.is_key(v):
        raise Wrong
    return v if isinstance(v, bool) else str(v)


def _durability(v: Any, *_: float) -> int | str:
    """Returns 1 to 3, or replicas=N."""
    text = str(v) if type(v) is int else v
    _matching(r"[123]|replicas=([1-9][0-9]?|100)")(text, 0, 0)
    return int(text) if len(text) == 1 else str(text)


_READERS: dict[str, _Reader] = {
    "FUNCTION": _matching(FUNCTION), "ID": _id(_ID), "LABEL": _label,
    "GROUP": _matching(GROUP), "ARRAY": _json_text(list, tuple),
    "OBJECT": _json_text(dict), "TIME": _time, "TIMEOUT": _timeout,
    "SECONDS": _seconds, "COUNT": _count, "FACTOR": _factor, "FLAG": _flag,
    "IDS": _list(_id("(%s/)?%s" % (GROUP.pattern, _ID)), DEPENDS_MAX),
    "CRON": _cronline, "ZONE": _zone, "DURABILITY": _durability,
    "TAGS": _list(_matching("[A-Za-z0-9_.:/-]{1,64}"), TAGS_MAX),
    "LIMITS": _list(_limit, TASK_LIMITS_MAX),
    "BATCH": _matching("[A-Za-z0-9_.:-]{1,64}"),
    "CALLER": _matching("[A-Za-z0-9_.-]{1,128}(~[0-9]{1,3})?/"
                        "[A-Za-z0-9_.:-]{1,128}@[0-9]{1,16}([.][0-9]{1,7})?"),
    "TRACE": _matching(  # W3C Trace Context, version 00: no id is all zeros
        r"00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}"),
    "UNIQUE": _unique,
}
# For each name of an option: its name in FIELDS, its reader, its range, and the
# message for a wrong value.
_CHECKS = {name: (name, _matching("|".join(map(re.escape, field.choices)))
                  if field.choices else _READERS[field.kind],
                  field.least, field.most, field.error)
           for name, field in FIELDS.items()}
_CHECKS["group"] = _CHECKS["group_name"]


def _compare(f: Options, given: Mapping[str, Any],
             errors: dict[str, str]) -> None:
    """Refuses values that are right alone, but not together."""
    for name in NEEDS:
        if name in f and given.keys().isdisjoint(NEEDS[name][0]):
            errors[name] = NEEDS[name][1]
    if f.get("missed", "one") != "one" and \
            ("cronline" not in given or f.get("broadcast")):
        errors["missed"] = "needs a cronline, and no broadcast"
    if "batch" in f and f["batch"] == f.get("after_batch"):
        errors["after_batch"] = "must not be the batch of the task"
    if f.get("on_failure") == "next" and "cronline" not in given and \
            f.get("repeats", 1) == 1:
        errors["on_failure"] = ("next has no meaning for a task that does not "
                                "repeat: see retry_failed")
    if "on_duplicate" in f and not f.get("unique") and not f.get("unique_for"):
        errors["on_duplicate"] = "has no meaning without unique or unique_for"
    if f.get("max_crashes") == 0:
        errors["max_crashes"] = FIELDS["max_crashes"].error
    if f.get("broadcast") and f.get("limits"):
        errors["limits"] = "have no meaning for a broadcast"
    if f.get("broadcast") and len(f.get("id", "")) > 120:
        errors["id"] = "must be up to 120 characters with broadcast"


def _field(name: str) -> str:
    return "group_name" if name == "group" else name


def _each_read(given: Mapping[str, Any], errors: dict[str, str]) -> Options:
    f: Options = {}
    for name, value in times_localized(given).items():
        if name not in _CHECKS:
            errors[str(name)] = _text.unknown_name(name, FIELDS)
            continue
        field, read, least, most, text = _CHECKS[name]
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
    _each_read({k: v for k, v in given.items()
                if v is not None or k not in _CHECKS}, errors)
    if errors:
        raise Refused(errors)
    return {_field(name): value for name, value in given.items()}


def options_read(given: Mapping[str, Any], index: int) -> Options:
    """Raises Refused with a text for each wrong option."""
    errors = {} if "function" in given else {"function": "is required"}
    f = _each_read(given, errors)
    _compare(f, given, errors)
    if errors:
        raise Refused(errors, index=index)
    return f


# ---- The task ---------------------------------------------------------------


def _whole(text: str) -> float:
    x = float(text)
    return int(x) if x.is_integer() and abs(x) < 2**53 else x


def unique_key(function: str, args: str, vars: str, keys: Keys | None, *,
               as_spelled: bool = False) -> str:
    """Returns the SHA-1 of [function, args, vars] as canonical JSON. 10.0
    counts as 10, as it must in Node.js, unless `as_spelled`."""
    parts = [_json.dumps(function)]
    parts += [_json.dumps(_json.sort(
        json.loads(text, parse_float=None if as_spelled or ".0" not in text
                   else _whole))) for text in (args, vars)]
    sha1 = hashlib.sha1(("[%s]" % ",".join(parts)).encode("utf-8"),
                        usedforsecurity=False).hexdigest()
    return keys.digest(sha1) if keys else sha1


def _unique_key(f: Options, keys: Keys | None) -> str | None:
    """Returns the task's own key, or the default one, or None."""
    if isinstance(f.get("unique"), str):
        return str(f["unique"])
    if not f.get("unique") and not f.get("unique_for"):
        return None
    return unique_key(f["function"], f.get("args", "[]"), f.get("vars", "{}"),
                      keys)


def _former_rule(f: Options, key: str, keys: Keys | None) -> str:
    """Names the key that older clients make of the task, if that is another."""
    texts = f.get("args", "[]"), f.get("vars", "{}")
    if isinstance(f.get("unique"), str) or not any(".0" in t for t in texts):
        return ""
    former = unique_key(f["function"], *texts, keys, as_spelled=True)
    return "" if former == key else " former=" + former


def _context(values: Mapping[str, Any], index: int) -> str:
    try:
        text = _json.dumps(values)
    except _json.Unfit as why:
        raise Refused({"context": str(why)}, index=index) from None
    if len(text.encode("utf-8")) > CONTEXT_BYTES_MAX:
        raise Refused({"context": "too big: more than %d bytes"
                       % CONTEXT_BYTES_MAX}, index=index)
    return text


def _rule_value(field: Field, value: Any) -> str:
    if field.choices:
        return str(field.choices.index(value))
    if field.kind == "UNIQUE":  # True stands for a key that is made later
        return _key_text.unique_stored(str(value))
    if type(value) is int:
        return str(value)
    if field.kind == "SECONDS":
        return str(round(value * 1000))
    return ("%.5f" % value).rstrip("0").rstrip(".")


def _rules(f: Options) -> str:
    """Writes KEY=VALUE for each rule that differs from its default."""
    if "cronline" in f:  # the script is told only that there is one
        f = {**CRONLINE_DEFAULTS, **f, "cronline": "1"}
    if f.get("immediate"):  # half a step above its priority
        f = {**f, "immediate": False, "priority": f.get("priority", 0) + 0.5}
    rules = []
    for name, value in f.items():
        field = FIELDS[name]
        if field.rule and value != field.default:
            rules.append("%s=%s" % (field.rule, _rule_value(field, value)))
    for name in ANNOUNCED:
        if name in f:
            values = (map(_key_text.limit_stored, f[name]) if name == "limits"
                      else [f[name]])
            rules += ["%s=%s" % (ANNOUNCED[name], value) for value in values]
    return " ".join(rules)


def _arguments(f: Options) -> list[str]:
    members = []
    for name in "args", "vars", "context":
        if name in f and f[name] not in ("[]", "{}"):
            members.append('"%s":%s' % (name, f[name]))
    return members


def _members(f: Options) -> list[str]:
    """Writes the options that the stored JSON has."""
    return ['"%s":%s' % (name, _json.dumps(f[name])) for name in STORED
            if name in f and f[name] != FIELDS[name].default
            and (name != "task_name" or f[name] != f["function"])]


def _stored(f: Options, members: list[str]) -> bytes:
    """Writes what Redis keeps: the function, and the rest as JSON."""
    first = (['"sealed":"%s"' % f["sealed"]] if "sealed" in f
             else _arguments(f))
    return ("%s {%s}" % (f["function"], ",".join(first + members))).encode()


class _Form:
    """What follows from the options apart from args, vars and traceparent.
    Tasks share it, so nobody may change it."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        f = self.options = options_read(options, 0)
        self.rules, self.members = _rules(f), _members(f)
        self.is_simple = f.keys() <= _SIMPLE
        level, _, replicas = str(f.get("durability", 1)).partition("replicas=")
        self.level = int(level or 1)
        self.replicas = int(replicas or self.level == 3)


@functools.lru_cache(FORMS_KEPT, typed=True)  # typed, since True == 1
def _kept_form(**options: Any) -> _Form:
    return _Form(options)


def _form(options: Options) -> _Form:
    """Checks options that come again and again only once."""
    for name, value in options.items():
        if type(value) in _KEPT_TYPES and name in _CHECKS:
            continue
        if type(value) in (list, tuple) and len(value) <= TAGS_MAX and \
                name in _CHECKS and all(type(one) is str for one in value):
            options[name] = tuple(value)
        else:
            return _Form(options)
    return _kept_form(**options)


def _read(options: Mapping[str, Any], index: int) -> tuple[_Form, Options]:
    """Returns the form, and what options_read would return."""
    shared = dict(options)
    own: Options = {}
    try:
        for name in "args", "vars", "traceparent":
            if name in shared:
                own[name] = _CHECKS[name][1](shared.pop(name), 0, 0)
        form = _form(shared)
    except (Wrong, Refused):
        options_read(options, index)  # it names all that is wrong
        raise
    return form, {**form.options, **own}


class Task:
    """A checked task, as the script queue_task takes it. Raises Refused."""

    __slots__ = ("_options", "broadcast", "cronline", "depends", "duplicate",
                 "function", "generation", "group", "id", "index", "level",
                 "is_simple", "made", "may_exist", "note", "replicas", "rules",
                 "start", "stop", "text", "timezone", "watch")

    def __init__(self, options: Mapping[str, Any], index: int = 0,
                 keys: Keys | None = None,
                 context: Mapping[str, Any] | None = None) -> None:
        form, f = _read(options, index)
        self.is_simple = form.is_simple
        self.watch = ""  # who waits for it, if `send_simple` may tell Redis
        self.may_exist = False  # it has been sent, perhaps with success
        self.index = index  # in the list as it was given
        self.made = "id" not in f  # no other task can have the id
        self.id: str = f.get("id") or _text.id_make()
        key = None if form.is_simple else _unique_key(f, keys)
        former = "" if key is None else _former_rule(f, key, keys)
        if key is not None:
            f["unique"] = key
            self.id = f.get("id") or _text.id_join(self.id, key)
        # KEPT or REPLACED, and the id of the other task
        self.duplicate: tuple[str, str] | None = None
        self.note = ""  # what Redis says about a declaration, as "restarted"
        self.group: str = f.get("group_name", "main")
        self.function: str = f["function"]
        self.start: str = f.get("start_time", "+0")
        self.stop: str = f.get("stop_time", "")
        self.rules = form.rules if key is None else _rules(f) + former
        if context:
            f["context"] = _context(context, index)
        if keys:
            self.rules = ("%s seal=%s" % (self.rules, keys.id)).lstrip()
            plain = "{%s}" % ",".join(_arguments(f))
            if len(plain.encode("utf-8")) <= ARGS_BYTES_MAX:  # else refused
                f["sealed"] = keys.seal(self.function, self.id, plain)
        self.text = _stored(f, _members(f) if "traceparent" in f
                            else form.members)
        self.depends: list[str] = f.get("depends_on", [])
        self._options = f if self.depends else None
        self.generation = 0  # above those of its parents in the same list
        self.level, self.replicas = form.level, form.replicas
        self.broadcast = f.get("broadcast", False)
        self.cronline: str | None = f.get("cronline")
        self.timezone: str = f.get("timezone", "UTC")
        if len(self.text) - len(self.function) - 1 > ARGS_BYTES_MAX:
            how = ", plain or encrypted" if keys else ""
            raise Refused({"args": "too big: with vars more than %d bytes%s"
                                   % (ARGS_BYTES_MAX, how)}, index=index)

    def size(self) -> int:
        size = len(self.text) + 1024
        for ref in self.depends:
            size += len(ref) + 1
        return size

    def depend_on(self, refs: list[str]) -> None:
        """Takes the parents as GROUP/ID, in their order. A worker looks for an
        id alone in the task's own group, so the text keeps other groups."""
        given = self._options["depends_on"] if self._options else self.depends
        named = [name if "/" in name or ref.startswith(self.group + "/")
                 else ref for name, ref in zip(given, refs)]
        if self._options and named != given:
            f = {**self._options, "depends_on": named}
            self.text = _stored(f, _members(f))
        self.depends = refs

    def cron_start(self, now_ms: int) -> None:
        """Sets start to the cronline's first match at or after start_time,
        which stays as the rule `begin`."""
        if self.cronline is None or "begin=" in self.rules:
            return
        start = int(self.start)
        if self.start[0] in "+-":
            start += now_ms
        zone = _cron.zone_open(self.timezone)
        first = _cron.Cron(self.cronline).next_ms(zone, start - 1)
        if first is None:
            raise Refused({"cronline": "it never matches"},
                          index=self.index)
        self.rules += " begin=%d" % start
        if self.rules.startswith("declare="):
            match = _cron.Cron(self.cronline).next_ms(zone, now_ms - 1)
            self.rules += " match=%d" % (match or first)
        self.start = str(first)
