# SPDX-License-Identifier: MIT
"""Builds an exception from what stored_error.py has stored. The first run and
every replay get the built one, so that they cannot differ."""
from __future__ import annotations

import contextlib
import json
import logging
from collections.abc import Iterator, Mapping
from functools import partial
from types import MemberDescriptorType, SimpleNamespace
from typing import Any, NoReturn

from . import json as _json
from .stored_error import UNSTORED, class_of, path_of, text_of, untagged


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


def printed(text: str, why: str) -> str:
    """Returns a text that stands for another. It may go into a request or a
    result, so that warns."""
    logging.getLogger("stint").warning("a string now contains %s: %s", text,
                                       why)
    return text


class Unstored(_json.StandIn):
    """Stands for a field that is not stored, and for all that is read from it.
    A handler may log it before it undoes its work, but cannot branch on it."""

    def __init__(self, name: str, _: object = None) -> None:
        self._name = name.lstrip("_")

    def __repr__(self) -> str:
        return UNSTORED % self._name

    def __str__(self) -> str:
        return printed(repr(self), _lack(self._name))

    def __format__(self, _: str) -> str:
        return str(self)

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


class Headers(Mapping[str, Any]):
    """Has what stored_error.headers_of has returned."""

    def __init__(self, stored: dict[str, str | None]) -> None:
        self._stored = stored

    def __getitem__(self, name: str) -> Any:
        value = self._stored[name.lower()]
        return Unstored("headers[%r]" % name) if value is None else value

    def __iter__(self) -> Iterator[str]:
        return iter(self._stored)

    def __len__(self) -> int:
        return len(self._stored)

    def __repr__(self) -> str:
        return repr(dict(self))


def _refuse_of_task(_: object, name: str) -> NoReturn:
    raise AttributeError(
        "the cause lacks the field %s, because only the class and the message "
        "of this error are stored. Catch the error inside the child or the "
        "step, and return what the workflow needs" % name)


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


def _read(data: Any) -> Any:
    return untagged(data, {"object": lambda fields: Fields(**fields),
                           "headers": Headers,
                           "error": lambda text: built(json.loads(text))})


def _instance(kind: type[Exception], cause: dict[str, Any]) -> Exception:
    """It does not call __init__, whose arguments are unknown."""
    e = kind.__new__(kind)
    object.__setattr__(e, "args", tuple(
        _read(cause["args"]) or cause["message"] and [cause["message"]]))
    # Some classes look into their __dict__. Properties hide these entries.
    vars(e).update(dict.fromkeys(cause["dropped"]))
    for name, value in cause["fields"].items():
        with contextlib.suppress(AttributeError, TypeError):
            object.__setattr__(e, name, _read(value))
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
                    and not cause["dropped"]
                    and text_of(e) == cause["message"]):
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
