# SPDX-License-Identifier: MIT
"""Stores the exception of a step as JSON, and builds an exception from that.
The first run and every replay get the built one, so that they cannot differ."""
from __future__ import annotations

import contextlib
import json
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import date, datetime, time, timedelta
from enum import Enum
from functools import cache, partial
from pathlib import Path
from types import MemberDescriptorType, ModuleType, SimpleNamespace
from typing import Any, NoReturn
from uuid import UUID

from . import json as _json

VALUES_BYTES_MAX = 16384  # the arguments and fields of all causes together
MESSAGE_CHARS_MAX = 4096
_CAUSES_MAX = 4  # behind the exception itself
_DEPTH_MAX = 8
_END_CHARS = 1000  # what stays of each end of a text that has no room
_ITEMS_MAX = 100  # of a list of objects
TAG = "$stint"  # the only key of an object that stands for another type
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


def _text(e: BaseException) -> str | None:
    try:
        text = str(e)[:MESSAGE_CHARS_MAX].replace("\0", "\ufffd")
    except Exception:
        return None
    return text.encode("utf-8", "replace").decode()


def path_of(kind: type) -> str:
    return "%s.%s" % (kind.__module__, kind.__qualname__)


def enum_tag(member: Enum, data: Any) -> dict[str, Any]:
    return {TAG: ["enum", path_of(type(member)), data]}


def is_record(value: Any) -> bool:
    """Tells whether it keeps its data as an object of Stripe does."""
    return (type(getattr(value, "__dict__", {}).get("_data")) is dict
            and hasattr(type(value), "__getattr__"))


def _is_answer(name: object) -> bool:
    return bool(re.search(_ANSWER, str(name)))


def plain(value: Any, depth: int = _DEPTH_MAX, is_answer: bool = False) -> Any:
    """Returns plain data as JSON can keep it. Raises Unfit."""
    if depth == 0:
        raise _json.Unfit
    if isinstance(value, Enum):
        return enum_tag(value, plain(value.value, depth - 1))
    if tag := tag_of(value):
        return tag
    if isinstance(value, (list, tuple)):
        return [plain(one, depth - 1, is_answer) for one in value]
    if isinstance(value, dict) and TAG not in value:
        return {key: repr(Unstored(str(key)))  # A handler may dump the dict.
                if not is_answer and re.search(_SECRET, str(key))
                else plain(one, depth - 1, is_answer or _is_answer(key))
                for key, one in value.items()}
    if value is None or isinstance(value, (str, int, float)):
        return value
    if type(value).__module__ == "django.utils.functional" and (
            type(value).__name__ == "__proxy__"):  # a text to be translated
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
    return {name: value for name, value in found.items()
            if isinstance(name, str) and name.isidentifier()
            and not name.startswith(("__", "_stint_"))}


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
        """Keeps only Retry-After, because any other may hold credentials."""
        with contextlib.suppress(Exception):
            get = owner.headers.get
            after = get("Retry-After") or get("retry-after")
            return {"headers": {TAG: self._fitted(
                ["headers", after if isinstance(after, str) else None])}}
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
                if not name.startswith("_") and not re.search(_SECRET, name):
                    with contextlib.suppress(_json.Unfit):
                        fields.update(self._fitted({name: one}))
            for name in _PROPERTIES:
                with contextlib.suppress(Exception):
                    fields.update(self._fitted({name: getattr(value, name)}))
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
            "message": _text(e) or "", "fields": {}, "dropped": [], "args": []}
        for name, value in _attributes(e).items():
            with contextlib.suppress(Exception):  # also of a strange object
                found["dropped"].append(self._fitted(name))
                if not re.search(_SECRET, name):
                    found["fields"][name] = self._field(value, n_causes,
                                                        _is_answer(name))
                    found["dropped"].pop()
        if "headers" in found["dropped"] and (headers := self._headers(e)):
            found["dropped"].remove("headers")
            found["fields"].update(headers)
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


def named(path: str) -> Iterator[Any]:
    """Yields what the path may name. It imports nothing, because the path comes
    from Redis."""
    words = path.split(".")
    for n in range(len(words) - 1, 0, -1):
        found: Any = sys.modules.get(".".join(words[:n]))
        for word in words[n:]:
            found = getattr(found, "__dict__", {}).get(word)
        if found is not None:
            yield found


def class_of(path: str, base: type) -> Any:
    return next((one for one in named(path)
                 if isinstance(one, type) and issubclass(one, base)), None)


def classes_of(paths: list[str]) -> list[Any]:
    """Returns the loaded ones of the classes of an exception. One that has
    moved to another module is known by its name and its base."""
    found: list[Any] = [None]
    for path in reversed(paths):
        kind = class_of(path, Exception)
        if kind is None and found[-1] and "<locals>" not in path:
            moved = [one for one in type.__subclasses__(found[-1])
                     if one.__qualname__ == path.rpartition(".")[2]
                     and class_of(path_of(one), Exception) is one]
            kind = moved[0] if len(moved) == 1 else None
        found.append(kind)
    return [kind for kind in reversed(found) if kind is not None]


def _lack(name: str) -> str:
    return ("the stored copy of a step's error lacks the field %s. Catch the "
            "error inside the step, and return or raise what the workflow needs"
            % name)


class Unstored(_json.StandIn):
    """Stands for a field that is not stored, and for all that is read from it.
    A handler may log it before it undoes its work, but cannot branch on it."""

    def __init__(self, name: str, _: object = None) -> None:
        self._name = name.lstrip("_")

    def __repr__(self) -> str:
        return "<%s is not stored>" % self._name

    def __format__(self, _: str) -> str:
        return repr(self)

    def __getattr__(self, name: str) -> Unstored:
        if name.startswith("_"):  # Python and libraries probe for these.
            raise AttributeError(name)
        return self

    def __call__(self, *_: Any, **__: Any) -> Unstored:
        return self

    def _refuse(self, *_: Any) -> NoReturn:
        raise TypeError(_lack(self._name))

    __getitem__ = __call__
    __bool__ = __contains__ = __eq__ = __hash__ = __iter__ = __len__ = _refuse
    __add__ = __float__ = __ge__ = __gt__ = __int__ = __le__ = __lt__ = _refuse


class Headers(Unstored):
    """Stands for headers, of which only Retry-After is stored."""

    def __init__(self, retry_after: str | None) -> None:
        super().__init__("headers")
        self._retry_after = retry_after

    def get(self, name: str, default: Any = None) -> Any:
        if name.lower() != "retry-after":
            return Unstored("headers[%r]" % name)
        return default if self._retry_after is None else self._retry_after

    def __getitem__(self, name: str) -> Any:
        if (value := self.get(name)) is None:
            raise KeyError(name)
        return value

    def __contains__(self, name: str) -> bool:  # type: ignore[override]
        return bool(self.get(name))

    def __bool__(self) -> bool:  # type: ignore[override]
        return True


def _refuse_of_task(_: object, name: str) -> NoReturn:
    raise AttributeError(
        "the cause lacks the field %s, because a task keeps only the class and "
        "the message of its error. Catch the error inside the child, and "
        "return what the workflow needs" % name)


class Fields(SimpleNamespace):
    """Stands for an object that was a field of an exception."""

    def __getattr__(self, name: str) -> Unstored:
        if name not in vars(self).get("_dropped", ()):
            raise AttributeError(_lack(name))
        return Unstored(name)

    def __repr__(self) -> str:
        return repr({name: value for name, value in vars(self).items()
                     if name[0] != "_"})

    def __bool__(self) -> bool:
        return "_is_false" not in vars(self)

    def json(self) -> Any:
        text = self.text
        return text if isinstance(text, Unstored) else json.loads(text)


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
    if tag == "object":
        return Fields(**value)
    if tag == "headers":
        return Headers(value)
    if tag == "error":
        return built(json.loads(value))
    if tag == "enum":
        with contextlib.suppress(TypeError, ValueError):  # its class is gone
            return class_of(data[TAG][1], Enum)(value)
    return next((read(value) for kind, (_, read) in _types().items()
                 if kind.__name__ == tag), value)


def _instance(kind: type[Exception], cause: dict[str, Any]) -> Exception:
    """It does not call __init__, whose arguments are unknown."""
    e = kind.__new__(kind)
    object.__setattr__(e, "args", tuple(
        untagged(cause["args"]) or cause["message"] and [cause["message"]]))
    # Some classes look into their __dict__. Properties hide these entries.
    vars(e).update(dict.fromkeys(cause["dropped"]))
    for name, value in cause["fields"].items():
        with contextlib.suppress(AttributeError, TypeError):
            object.__setattr__(e, name, untagged(value))
    if "errors" in cause:
        vars(e).update(
            error_count=cause["errors"].__len__,
            json=lambda **_: json.dumps(cause["errors"]),
            errors=lambda **_: [dict(one, loc=tuple(one["loc"]))
                                for one in cause["errors"]])
    if "cause" in cause:
        object.__setattr__(e, "__cause__", built(cause["cause"]))
    return e


def _is_fixed(e: Exception, name: str) -> bool:
    """Tells whether it is a field of a class in C that nobody can set."""
    try:
        if isinstance(getattr(type(e), name, None), MemberDescriptorType):
            object.__setattr__(e, name, getattr(e, name))
    except AttributeError:
        return True
    return False


def _subclasses(base: type) -> Iterator[type]:
    """Yields each class before its bases, and leaves out those of this file."""
    kinds: list[type] = type.__subclasses__(base)
    for kind in kinds:
        if "_stint_copy" not in vars(kind):
            yield from _subclasses(kind)
            yield kind


def _class_now(paths: list[str], known: type, _: object) -> type:
    """Returns what `isinstance` takes for the class of a copy. boto3 makes its
    classes when they are first named, and again for each session. So this looks
    at each test, and inherits from all classes with one of these paths."""
    kinds = [kind for kind in _subclasses(known) if path_of(kind) in paths]
    if len(kinds) > 1:
        with contextlib.suppress(Exception):
            return type(kinds[0].__name__, tuple(dict.fromkeys(kinds)),
                        {"_stint_copy": True})
    return kinds[0] if kinds else known


def built(cause: dict[str, Any]) -> Exception:
    """Returns an exception of the first stored class that this process can make
    one of. `isinstance` is true for each class that the exception had."""
    kinds = classes_of(cause["classes"]) or [Exception]
    is_known = len(kinds) == len(cause["classes"]) and "of_task" not in cause
    missing = {"__getattr__": _refuse_of_task} if "of_task" in cause else {}
    for kind in kinds:
        with contextlib.suppress(Exception):
            e = _instance(kind, cause)
            fixed = {name: None for name in cause["fields"]
                     if _is_fixed(e, name)}  # A subclass hides these.
            if (kind is kinds[0] and is_known and not fixed
                    and not cause["dropped"] and _text(e) == cause["message"]):
                return e
            # A class, a field, or what its text needs, is missing.
            return _instance(type(kinds[0].__name__, (kind,), {
                **{name: property(partial(Unstored, name))
                   for name in cause["dropped"]},
                **missing, **fixed, "_stint_copy": True,
                "__class__": property(
                    partial(_class_now, cause["classes"], kinds[0])),
                "__module__": kinds[0].__module__,
                "__repr__": lambda _: "%s(%r)" % (
                    cause["classes"][0].rpartition(".")[2], cause["message"]),
                "__str__": lambda _: cause["message"]}), cause)
    return _instance(Exception, cause)
