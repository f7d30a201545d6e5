# SPDX-License-Identifier: MIT
"""Makes the arguments of the script queue_task out of a task's options, with
the same bytes as core/task/task.c (tests/vectors)."""
from __future__ import annotations

import functools
import hashlib
import json
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any

from .._base import ids, json as _json
from .._base.errors import Refused
from .._base.generated import (ANNOUNCED, ARGS_BYTES_MAX, CONTEXT_BYTES_MAX,
                               CRONLINE_DEFAULTS, DECLINED, FIELDS, STORED,
                               TAGS_MAX, Field)
from .._base.module_key import MODULE, without_module
from . import cron
from .encryption import Keys, keys_load, unseal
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
    "result_ttl", "failed_ttl", "discard_results", "max_crashes", "sync_output",
    "tags", "on_failure"))
# With these, it still takes one call, which it may share with other tasks.
_SHARED = _SIMPLE | {"id", "limits", "costs", "unique", "unique_for",
                     "on_duplicate"}
#: The key of a task's context that has OpenTelemetry's tracestate and baggage.
CARRIED = "stint.trace"
_OWN = ("args", "vars", "traceparent", "context")  # differ from task to task
# A batch has to stay the last member: see batch_of in lua/base/payloads.lua.
_BATCH_AT = STORED.index("batch")
_ARGS, _VARS, _TRACE, _CONTEXT, _ID = (CHECKS[name][1]
                                       for name in (*_OWN, "id"))


def unique_keys(function: str, args: Sequence[Any], vars: Mapping[str, Any],
                keys: Keys | None) -> tuple[str, str]:
    """Returns the SHA-1 of [function, args, vars] as canonical JSON, twice. In
    the first, 10.0 counts as 10, as it must in Node.js. The second tells them
    apart, as older data does."""
    def key_of(text: str) -> str:
        sha1 = hashlib.sha1(text.encode(), usedforsecurity=False).hexdigest()
        return keys.digest(sha1) if keys else sha1

    spelled = _json.canonical([function, args, vars])
    whole, former = _json.with_integers(spelled), key_of(spelled)
    return former if whole == spelled else key_of(whole), former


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


def rules_write(f: Options) -> str:
    """Writes KEY=VALUE for each rule that is stored."""
    if "cronline" in f:  # the script is told only that there is one
        f = {**CRONLINE_DEFAULTS, **f, "cronline": "1"}
    if f.get("immediate"):  # half a step above its priority
        f = {**f, "immediate": False, "priority": f.get("priority", 0) + 0.5}
    rules = []
    for name, value in f.items():
        field = FIELDS[name]
        if field.rule and (value != field.default or field.is_as_given):
            rules.append("%s=%s" % (field.rule, _rule_value(field, value)))
    for name in ANNOUNCED:
        if f.get(name):
            values = (map(ids.limit_stored, f[name]) if name == "limits"
                      else ["%s:%d" % (ids.limit_stored(limit), n)
                            for limit, n in f[name].items()] if name == "costs"
                      else [f[name]])
            rules += ["%s=%s" % (ANNOUNCED[name], value) for value in values]
    rules += [rule + "=1" for name, rule in DECLINED.items()
              if name in f and not f[name]]
    return " ".join(rules)


def _members(f: Options, module: str) -> str:
    """Writes the options that the stored JSON has, each behind a comma."""
    named = ',"module":"%s"' % module if module else ""
    return (_written(f, STORED[:_BATCH_AT]) + named
            + _written(f, STORED[_BATCH_AT:]))


def _written(f: Options, names: tuple[str, ...]) -> str:
    return "".join(',"%s":%s' % (name, _json.dumps(f[name])) for name in names
                   if name in f and f[name] != FIELDS[name].default
                   and (name != "task_name" or f[name] != f["function"]))


class Form:
    """What follows from the options apart from those of _OWN.
    Tasks share it, so nobody may change it. Raises Refused."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        f = self.options = options_read(without_module(options), 0)
        self.module: str = options.get(MODULE, "")
        self.members = _members(f, self.module)
        self.has_key = bool(f.get("unique") or f.get("unique_for"))
        self.customer = (ids.customer_of(f["limits"][0]) if f.get("limits")
                         else None)
        level, _, replicas = str(f.get("durability", 1)).partition("replicas=")
        #: The attributes with which each Task begins.
        self.fields = {
            "id": f.get("id"), "made": "id" not in f, "function": f["function"],
            "group": f.get("group_name", "main"), "rules": rules_write(f),
            "start": f.get("start_time", "+0"), "stop": f.get("stop_time", ""),
            "is_simple": f.keys() <= _SIMPLE, "may_share": f.keys() <= _SHARED,
            "depends": f.get("depends_on", []), "cronline": f.get("cronline"),
            "broadcast": f.get("broadcast", False),
            "timezone": f.get("timezone", "UTC"), "level": int(level or 1),
            "replicas": int(replicas or level == "3")}

    def with_id(self, id: str) -> Form:
        """Returns a copy with that id in place of its own."""
        form = object.__new__(Form)
        form.__dict__ = {**self.__dict__, "options": {**self.options, "id": id},
                         "fields": {**self.fields, "id": id}}
        return form


@functools.lru_cache(FORMS_KEPT, typed=True)  # typed, since True == 1
def _kept_form(**options: Any) -> Form:
    return Form(options)


def _form(given: Mapping[str, Any]) -> Form:
    """Checks options that come again and again only once."""
    options = dict(given)
    for name in _OWN:
        options.pop(name, None)
    for name, value in options.items():
        if type(value) in _KEPT_TYPES and (name in CHECKS or name == MODULE):
            continue
        if type(value) in (list, tuple) and len(value) <= TAGS_MAX and \
                name in CHECKS and all(type(one) is str for one in value):
            options[name] = tuple(value)
        else:
            return Form(options)
    # Tasks with their own ids share a form, too. A broadcast does not, because
    # the form checks the length of its id.
    if "id" not in options or "broadcast" in options:
        return _kept_form(**options)
    id, options["id"] = _ID(options["id"], 0, 0), "any"
    return _kept_form(**options).with_id(id)


def _has_room(arguments: str, context: dict[str, Any]) -> bool:
    """Tells if a task can carry its trace. Encryption adds a third."""
    size = len(json.dumps(context, ensure_ascii=False, separators=(",", ":"),
                          default=str).encode(errors="replace"))
    return (size <= CONTEXT_BYTES_MAX
            and len(arguments.encode()) <= ARGS_BYTES_MAX * 2 // 3)


class Task:
    """A checked task, as the script queue_task takes it. Raises Refused. Pass
    the form of an earlier task if only the options of _OWN differ. `new_id`
    takes the place of the id that would be made."""

    id: str
    made: bool  # no other task can have the id
    function: str
    group: str
    rules: str
    start: str
    stop: str
    is_simple: bool
    may_share: bool
    depends: list[str]
    cronline: str | None
    broadcast: bool
    timezone: str
    level: int
    replicas: int
    may_exist = False  # it has been sent, perhaps with success
    has_additions = False  # A hook has added options, so its form is its own.
    watch = ""  # who waits for it, if its first try may tell Redis
    # KEPT or REPLACED, and the id of the other task
    duplicate: tuple[str, str] | None = None
    generation = 0  # above those of its parents in the same list

    def __init__(self, options: Mapping[str, Any], index: int = 0,
                 keys: Keys | None = None,
                 context: Mapping[str, Any] | None = None,
                 form: Form | None = None, new_id: str = "") -> None:
        args, vars, trace = "[]", "{}", None
        try:
            form = form or _form(options)
            if "args" in options:
                args = _ARGS(options["args"], 0, 0)
            given = options.get("vars", {})
            if type(given) is not dict or given:
                vars = _VARS(given, 0, 0)
            if "traceparent" in options:
                trace = _TRACE(options["traceparent"], 0, 0)
            if "context" in options:
                _CONTEXT(options["context"], 0, 0)
                if CARRIED in options["context"] and not _has_room(
                        args + vars, {**(context or {}), **options["context"]}):
                    del options["context"][CARRIED]
                context = {**(context or {}), **options["context"]}
        except (Wrong, Refused):
            # This names all that is wrong.
            options_read(without_module(options), index)
            raise
        self.__dict__ = form.fields.copy()
        self.form, self._trace = form, trace
        self.index = index  # in the list as it was given
        if self.made:
            self.id = new_id or (ids.id_make() if form.customer is None
                                 else ids.id_make_for(form.customer))
        if form.has_key:
            key = self._key_set(options, keys)
            if self.made and (new_id or form.customer is None):
                self.id = ids.id_join(self.id, key)
        own = ',"args":' + args if args != "[]" else ""
        if vars != "{}":
            own += ',"vars":' + vars
        if context:
            own += ',"context":' + _context(context, index)
        if keys:
            self.rules = ("%s seal=%s" % (self.rules, keys.id)).lstrip()
            plain = "{%s}" % own[1:]
            if len(plain.encode("utf-8")) <= ARGS_BYTES_MAX:  # else refused
                own = ',"sealed":"%s"' % keys.seal(self.function, self.id,
                                                   plain)
        self._own = own if self.depends else ""
        self._text_set(own + (self._members() if trace else form.members))
        if len(self.text) - len(self.function) - 1 > ARGS_BYTES_MAX:
            how = ", plain or encrypted" if keys else ""
            if "caller" in form.options:
                how += ". Store it with run.blob, and pass the child its handle"
            raise Refused({"args": "too big: with vars more than %d bytes%s"
                                   % (ARGS_BYTES_MAX, how)}, index=index)

    def _members(self, **changed: Any) -> str:
        if self._trace:
            changed["traceparent"] = self._trace
        return _members({**self.form.options, **changed}, self.form.module)

    def _text_set(self, members: str) -> None:
        """Writes what Redis keeps: the function, and the rest as JSON."""
        self.text = f"{self.function} {{{members[1:]}}}".encode()

    def _key_set(self, options: Mapping[str, Any], keys: Keys | None) -> str:
        """Returns the task's own unique key, or makes the default one."""
        key = self.form.options.get("unique")
        if not isinstance(key, str):
            key, former = unique_keys(self.function, options.get("args", []),
                                      options.get("vars", {}), keys)
            self.rules = rules_write({**self.form.options, "unique": key})
            self.rules += "" if former == key else " former=" + former
        return key

    def inherit_unique(self, rules: str, parts: int) -> None:
        """Makes the task unique, as its function demands. `rules` is what Redis
        has answered with UNIQUE. `parts` says how many its group has."""
        key, blank, rest = rules.removeprefix("unique=").partition(" ")
        if not key:
            own = json.loads(self.text.partition(b" ")[2])
            if "sealed" in own:
                own = unseal(own["sealed"], self.function)
            key, _ = unique_keys(self.function, own.get("args", []),
                                 own.get("vars", {}), keys_load())
        self.rules = f"{self.rules} unique={key}{blank}{rest}".lstrip()
        self.watch = ""
        if self.made and parts > 1 and self.form.customer is None:
            self.id = ids.id_join(self.id, ids.unique_shown(key))

    def move(self, id: str) -> bool:
        """Takes the id that Redis has named with ELSEWHERE. Returns False if
        the task's id is the user's own, and not one that Stint has made."""
        if not self.made and "caller" not in self.form.options:
            return False
        self.id, self.watch = id, ""
        return True

    def size(self) -> int:
        size = len(self.text) + 1024
        for ref in self.depends:
            size += len(ref) + 1
        return size

    def depend_on(self, refs: list[str]) -> None:
        """Takes the parents as GROUP/ID, in their order. A worker looks for an
        id alone in the task's own group, so the text keeps other groups."""
        given = self.form.options.get("depends_on", self.depends)
        named = [name if "/" in name or ref.startswith(self.group + "/")
                 else ref for name, ref in zip(given, refs)]
        if "depends_on" in self.form.options and named != given:
            self._text_set(self._own + self._members(depends_on=named))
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
