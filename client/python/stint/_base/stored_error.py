# SPDX-License-Identifier: MIT
"""Stores the exception of a step as JSON, with tags for the types that JSON
lacks. error_copy.py builds an exception from that."""
from __future__ import annotations

import contextlib
import json
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import date, datetime, time, timedelta
from enum import Enum
from functools import cache
from pathlib import Path
from types import MemberDescriptorType, ModuleType
from typing import Any
from uuid import UUID

from . import json as _json, lazy_imports

VALUES_BYTES_MAX = 16384  # the arguments and fields of all causes together
MESSAGE_CHARS_MAX = 4096
_CAUSES_MAX = 4  # behind the exception itself
_DEPTH_MAX = 8
_END_CHARS = 1000  # what stays of each end of a text that has no room
_ITEMS_MAX = 100  # of a list of objects
UNSTORED = "<%s is not stored>"
TAG = "$stint"  # the only key of an object that stands for another type
COLLECTIONS = tuple, set, frozenset  # Their tags hold lists.
_READERS: dict[str, Callable[[Any], Any]] = {
    "pairs": dict, "frozendict": _json.FROZEN,
    **{kind.__name__: kind for kind in COLLECTIONS}}
# Exceptions of Python itself keep these outside their __dict__.
_SLOTS = {"OSError": ("errno", "strerror", "filename"),
          "BaseExceptionGroup": ("exceptions",)}
# The properties of a response that handlers branch on.
_PROPERTIES = ("ok", "is_success", "is_error", "is_client_error",
               "is_server_error", "reason_phrase", "text")
# The names of fields that may hold credentials.
# client/node/lib/base/stored_error.js has the same.
_SECRET = (
    "(?i)(headers?|hdrs|cookies?|config|configuration|options|request|^_?req|"
    "auth|authorization|password|secret|token|api[-_]?key|credentials?)$")
_SECRET_HEADER = "cookie|auth|token$|secret|key|signature|session|credential"
_HEADER_CHARS_MAX = 512
_MOCKS = "unittest.mock"
_STATUSES = ("status_code", "status", "http_status", "code")
# Within these, such a name belongs to what a service or a validator answers.
_ANSWER = "(^|_)(body|data|details?|errors|error_dict|issues|messages)$"


def _time_write(at: datetime) -> str:
    """Keeps the name of a ZoneInfo, which sums across summer time need."""
    zone = getattr(at.tzinfo, "key", None)
    return "%s %s" % (at.isoformat(), zone) if zone else at.isoformat()


def _time_read(text: str) -> datetime:
    from zoneinfo import ZoneInfo  # importing it is slow
    moment, _, zone = text.partition(" ")
    at = datetime.fromisoformat(moment)
    return at.astimezone(ZoneInfo(zone)) if zone else at


@cache
def _types() -> dict[type, tuple[Callable[[Any], Any], Callable[[Any], Any]]]:
    """Returns how to write and how to read each type that JSON lacks."""
    from decimal import Decimal  # importing it is slow
    return {
        bytes: (lambda v: v.hex(), bytes.fromhex),
        Decimal: (str, Decimal),
        UUID: (str, UUID),
        Path: (str, Path),
        datetime: (_time_write, _time_read),
        date: (date.isoformat, date.fromisoformat),
        time: (time.isoformat, time.fromisoformat),
        timedelta: (timedelta.total_seconds, lambda s: timedelta(seconds=s))}


def tag_of(value: Any) -> dict[str, Any] | None:
    """Returns the JSON that stands for a value of one of those types."""
    for kind, (write, _) in _types().items():
        if isinstance(value, kind):
            return {TAG: [kind.__name__, write(value)]}
    return None


def text_of(e: BaseException) -> str | None:
    try:
        text = str(e)[:MESSAGE_CHARS_MAX].replace("\0", "\ufffd")
    except Exception:
        return None
    return text.encode("utf-8", "replace").decode()


def path_of(kind: type) -> str:
    return "%s.%s" % (kind.__module__, kind.__qualname__)


def enum_tag(member: Enum, data: Any) -> dict[str, Any]:
    return {TAG: ["enum", path_of(type(member)), member.name, data]}


def member_of(path: str, name: str | None, value: Any) -> Any:
    """A deployment may have renumbered the members, or else renamed one.
    Returns the value if the member or its class is gone."""
    kind = class_of(path, Enum)
    with contextlib.suppress(AttributeError, TypeError, ValueError):
        return kind[name] if name in kind.__members__ else kind(value)
    return value


def is_record(value: Any) -> bool:
    """Tells whether it keeps its data as an object of Stripe does."""
    return (type(getattr(value, "__dict__", {}).get("_data")) is dict
            and hasattr(type(value), "__getattr__"))


def is_secret(name: object) -> bool:
    return bool(re.search(_SECRET, str(name)))


def _is_answer(name: object) -> bool:
    return bool(re.search(_ANSWER, str(name)))


def _is_lazy_text(value: Any) -> bool:
    """Tells whether it is a text that Django has yet to translate."""
    return (type(value).__module__ == "django.utils.functional"
            and type(value).__name__ == "__proxy__")


def plain(value: Any, depth: int = _DEPTH_MAX, is_answer: bool = False) -> Any:
    """Returns plain data as JSON can keep it. Raises Unfit."""
    if depth == 0:
        raise _json.Unfit
    if isinstance(value, Enum):
        return enum_tag(value, plain(value.value, depth - 1))
    if tag := tag_of(value):
        return tag
    if isinstance(value, (list, *COLLECTIONS)):
        items = [plain(one, depth - 1, is_answer) for one in value]
        return next(({TAG: [kind.__name__, items]} for kind in COLLECTIONS
                     if isinstance(value, kind)), items)
    if isinstance(value, _json.DICTS) and TAG not in value:
        members = {key: UNSTORED % (key,)  # A handler may dump the dict.
                   if not is_answer and is_secret(key)
                   else plain(one, depth - 1, is_answer or _is_answer(key))
                   for key, one in value.items()}
        return members if all(isinstance(key, str) for key in value) else {
            TAG: ["pairs", [[plain(key, depth - 1), one]
                            for key, one in members.items()]]}
    if value is None or isinstance(value, (str, int, float)):
        return value
    if _is_lazy_text(value):
        return str(value)
    if is_record(value):
        return {TAG: ["object", plain(value._data, depth, is_answer)]}
    raise _json.Unfit


def _slots_of(kind: type) -> Iterable[str]:
    """Returns the fields that a class keeps outside __dict__. A class in C,
    such as an error of a database's driver, has these too."""
    if kind.__module__ == "builtins":
        return _SLOTS.get(kind.__name__, ())
    return [name for name, one in vars(kind).items()
            if isinstance(one, MemberDescriptorType)]


def _attributes(owner: object) -> dict[str, Any]:
    found = {name: getattr(owner, name) for kind in type(owner).__mro__
             for name in _slots_of(kind) if hasattr(owner, name)
             and not (kind is OSError and getattr(owner, name) is None)}
    found.update(getattr(owner, "__dict__", {}))
    if is_record(owner):
        found.update(found.pop("_data"))
    if _is_lazy_text(found.get("message")) and found.get("params"):
        with contextlib.suppress(Exception):  # A plural needs its number.
            found["message"] = str(found["message"]) or (
                found["message"] % found["params"]).replace("%", "%%")
    return {name: value for name, value in found.items()
            if isinstance(name, str) and name.isidentifier()
            and not name.startswith(("__", "_stint_"))}


def headers_of(owner: Any) -> dict[str, str | None]:
    """Returns the headers of what has the status of a response, with None for
    each value that may be a credential or is long. Raises for anything else."""
    if not any(isinstance(getattr(owner, name, None), int)
               for name in _STATUSES):
        raise _json.Unfit
    return {name.lower(): value if type(value) is str
            and len(value) <= _HEADER_CHARS_MAX
            and not re.search(_SECRET_HEADER, name.lower()) else None
            for name, value in owner.headers.items()}


class _Writer:
    """Writes an exception and its causes, which share the room."""

    def __init__(self) -> None:
        self._room = VALUES_BYTES_MAX

    def _fitted(self, value: Any, is_answer: bool = False) -> Any:
        """Raises Unfit for what is no plain data, or finds no room."""
        data = plain(value, is_answer=is_answer)
        size = len(_json.dumps(data).encode("utf-8"))
        if size > self._room:
            raise _json.Unfit
        self._room -= size
        return data

    def _headers(self, owner: Any) -> dict[str, Any]:
        with contextlib.suppress(Exception):
            return {"headers": {TAG: self._fitted(
                ["headers", headers_of(owner)], is_answer=True)}}
        return {}

    def _request(self, e: Any, message: str) -> dict[str, Any]:
        """A URL may hold credentials. It stays if the message has it, too."""
        with contextlib.suppress(Exception):
            url, method = str(e.request.url), e.request.method
            if url in message:
                return {TAG: ["object", self._fitted({
                    "url": url, "method": method,
                    "_dropped": ["headers", "content", "body"]})]}
        return {}

    def _field(self, value: Any, n_causes: int, is_answer: bool = False) -> Any:
        """Copies an exception as a cause is copied. Of another object, it keeps
        the public fields that are plain data. The same holds for each item of
        a list."""
        with contextlib.suppress(_json.Unfit):
            return self._fitted(value, is_answer)
        if isinstance(value, (str, bytes)) and len(value) > 2 * _END_CHARS:
            gap: Any = " ... " if isinstance(value, str) else b" ... "
            return self._fitted(value[:_END_CHARS] + gap + value[-_END_CHARS:])
        if (type(value) in (list, tuple) and len(value) <= _ITEMS_MAX
                and not any(isinstance(one, (list, tuple)) for one in value)):
            return [self._field(one, n_causes) for one in value]
        if is_answer and type(value) is dict and len(value) <= _ITEMS_MAX:
            return {self._fitted(str(key)): self._field(one, n_causes)
                    for key, one in value.items()}
        if isinstance(value, Exception) and n_causes:
            copy = self.exception(value, 0)
            self._fitted([copy["classes"], copy["message"]])
            return {TAG: ["error", json.dumps(copy)]}  # It keeps its own tags.
        fields = {}
        if not isinstance(value, (type, ModuleType)):
            for name, one in _attributes(value).items():
                if not name.startswith("_") and not is_secret(name):
                    with contextlib.suppress(_json.Unfit):
                        fields.update(self._fitted({name: one}))
            for name in _PROPERTIES:
                with contextlib.suppress(Exception):
                    fields.update(self._fitted({name: getattr(value, name)}))
            if "text" not in fields and type(value).__module__ == _MOCKS:
                with contextlib.suppress(Exception):  # Tests give only json().
                    fields["text"] = self._fitted(json.dumps(value.json()))
            fields.update(self._headers(value))
        if not fields:
            raise _json.Unfit
        if "ok" in fields and not value:  # as a response of requests is
            fields["_is_false"] = True
        with contextlib.suppress(Exception):
            fields["_dropped"] = self._fitted([
                name for name in dir(value) if name[0] != "_"
                and name not in fields
                and not callable(getattr(type(value), name, None))])
        return {TAG: ["object", fields]}

    def exception(self, e: Exception, n_causes: int) -> dict[str, Any]:
        found: dict[str, Any] = {
            "classes": [path_of(kind) for kind in type(e).__mro__
                        if issubclass(kind, Exception)],
            "message": text_of(e) or "", "fields": {}, "dropped": [],
            "args": []}
        for name, value in _attributes(e).items():
            with contextlib.suppress(Exception):  # also of a strange object
                found["dropped"].append(self._fitted(name))
                if not is_secret(name):
                    found["fields"][name] = self._field(value, n_causes,
                                                        _is_answer(name))
                    found["dropped"].pop()
        for name in list(found["dropped"]):
            if kept := (self._headers(e).get("headers")
                        if name in ("headers", "hdrs") else
                        name in ("request", "_request")
                        and self._request(e, found["message"])):
                found["dropped"].remove(name)
                found["fields"][name] = kept
        if type(e).__module__.startswith("pydantic_core"):
            with contextlib.suppress(Exception):  # An input may be a password.
                found["errors"] = self._fitted(
                    json.loads(vars(type(e))["json"](e, include_input=False)))
        with contextlib.suppress(_json.Unfit):
            found["args"] = self._fitted(e.args)
        if n_causes and isinstance(e.__cause__, Exception):
            found["cause"] = self.exception(e.__cause__, n_causes - 1)
        return found


def stored(e: Exception) -> dict[str, Any]:
    return _Writer().exception(e, _CAUSES_MAX)


def of_task(error_class: str, error: str) -> dict[str, Any]:
    """Returns the stored form of what a task has failed with. `error` may have
    the names of steps and of the class before the message."""
    name = error_class.rpartition(".")[2]
    found = re.search(r"(?:^|: )%s(?:: |\Z)" % re.escape(name), error)
    return {"classes": [error_class], "fields": {}, "dropped": [], "args": [],
            "message": error[found.end():] if found else error, "of_task": True}


def _loaded(path: str) -> Iterator[Any]:
    words = path.split(".")
    for n in range(len(words) - 1, 0, -1):
        found: Any = sys.modules.get(".".join(words[:n]))
        for word in words[n:]:
            found = getattr(found, "__dict__", {}).get(word)
        if found is not None:
            yield found


def named(path: str) -> list[Any]:
    """Returns what the path may name. It comes from Redis, so this imports only
    what the program has declared with `lazy import`."""
    found = list(_loaded(path))
    if not found:
        for _ in lazy_imports.resolve_for(path):
            if found := list(_loaded(path)):
                break
    return found


def class_of(path: str, base: type) -> Any:
    return next((one for one in named(path)
                 if isinstance(one, type) and issubclass(one, base)), None)


def untagged(data: Any,
             more: Mapping[str, Callable[..., Any]] | None = None) -> Any:
    """Returns the data with the value of each tag in its place. `more` has
    functions that read further tags."""
    if isinstance(data, list):
        return [untagged(one, more) for one in data]
    if not isinstance(data, dict):
        return data
    if TAG not in data:
        return {key: untagged(one, more) for key, one in data.items()}
    tag, value = data[TAG][0], untagged(data[TAG][-1], more)
    if more and tag in more:
        return more[tag](*data[TAG][1:-1], value)
    if tag == "enum":
        return member_of(data[TAG][1], data[TAG][2], value)
    if tag in _READERS:
        return _READERS[tag](value)
    return next((read(value) for kind, (_, read) in _types().items()
                 if kind.__name__ == tag), value)
