# SPDX-License-Identifier: MIT
"""Makes the arguments of the script queue_task out of a task's options, with
the same bytes as core/task/task.c (tests/vectors)."""
from __future__ import annotations

import functools
import hashlib
import json
from collections.abc import Mapping
from datetime import timedelta
from typing import Any

from .._base import ids, json as _json
from .._base.errors import Refused
from .._base.generated import (ANNOUNCED, ARGS_BYTES_MAX, CONTEXT_BYTES_MAX,
                               CRONLINE_DEFAULTS, FIELDS, STORED, TAGS_MAX,
                               Field)
from . import cron
from .encryption import Keys
from .options import CHECKS, Options, Wrong, options_read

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
        return ids.unique_stored(str(value))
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
            values = (map(ids.limit_stored, f[name]) if name == "limits"
                      else [f[name]])
            rules += ["%s=%s" % (ANNOUNCED[name], value) for value in values]
    return " ".join(rules)


def _arguments(f: Options) -> list[str]:
    members = []
    for name in "args", "vars", "context":
        if name in f and len(f[name]) > 2:  # it is not empty
            members.append(f'"{name}":{f[name]}')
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
        if type(value) in _KEPT_TYPES and name in CHECKS:
            continue
        if type(value) in (list, tuple) and len(value) <= TAGS_MAX and \
                name in CHECKS and all(type(one) is str for one in value):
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
                own[name] = CHECKS[name][1](shared.pop(name), 0, 0)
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
        self.id: str = f.get("id") or ids.id_make()
        key = None if form.is_simple else _unique_key(f, keys)
        former = "" if key is None else _former_rule(f, key, keys)
        if key is not None:
            f["unique"] = key
            self.id = f.get("id") or ids.id_join(self.id, key)
        # KEPT or REPLACED, and the id of the other task
        self.duplicate: tuple[str, str] | None = None
        self.note = ""  # what Redis says about a declaration, as "restarted"
        self.group: str = f.get("group_name", "main")
        self.function: str = f["function"]
        self.start: str = f.get("start_time", "+0")
        self.stop: str = f.get("stop_time", "")
        self.rules = (form.rules if key in (None, form.options.get("unique"))
                      else _rules(f) + former)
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
        zone = cron.zone_open(self.timezone)
        first = cron.Cron(self.cronline).next_ms(zone, start - 1)
        if first is None:
            raise Refused({"cronline": "it never matches"},
                          index=self.index)
        self.rules += " begin=%d" % start
        if self.rules.startswith("declare="):
            match = cron.Cron(self.cronline).next_ms(zone, now_ms - 1)
            self.rules += " match=%d" % (match or first)
        self.start = str(first)
