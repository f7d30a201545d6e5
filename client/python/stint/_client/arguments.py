# SPDX-License-Identifier: MIT
"""Checks the arguments of the methods of Client by schema/calls.toml, and gives
each value one form. client/node/lib/client/arguments.js does the same."""
from __future__ import annotations

import functools
import math
import numbers
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, TypeVar

from .._base.errors import Refused, unknown_name
from .._base.ids import id_text
from .._base.time import in_seconds
from .._control.status import ENDED
from .methods import ALIASES, CALLS, FILTER

C = TypeVar("C", bound=type)
_FILTERING = ("list", "search", "act")
_STATUSES = ("QUEUED", "ASSIGNED", "RUNNING", *ENDED)


class WrongName(Refused, TypeError):
    """It is a TypeError, as for any other function of Python."""


class _Wrong(Exception):
    """Says what the value must be."""


def _ids(v: Any) -> Any:
    is_one = isinstance(v, str) or not isinstance(v, Iterable)
    return id_text(v) if is_one else [id_text(one) for one in v]


def _words(v: Any) -> str:
    words = [v] if isinstance(v, str) or not isinstance(v, Iterable) else [*v]
    if not all(isinstance(word, str) for word in words):
        raise _Wrong("must be a word, or a list of words")
    return ",".join(words)


def _statuses(v: Any) -> str:
    text = _words(v).upper()
    if text and not set(text.split(",")) <= set(_STATUSES):
        raise _Wrong("must be of " + ", ".join(_STATUSES))
    return text


def _most(v: Any) -> int | None:
    if v == math.inf:
        return None
    if not isinstance(v, numbers.Real) or v < 0 or v % 1:
        raise _Wrong("must be a whole number >= 0")
    return int(float(v)) or None


def _filter(v: Any) -> dict[str, Any]:
    if not isinstance(v, Mapping):
        raise _Wrong("must be a dict")
    for name in v:
        if ALIASES.get(name, name) not in FILTER:
            raise WrongName({name: unknown_name(name, FILTER)})
    if v.get("ids", ()) is None:
        raise Refused({"ids": "has no value"})
    return _read("act", v.items(), ())


def _flag(v: Any) -> Any:
    if isinstance(v, str) and v.lower() in ("false", "no", "off", "0"):
        raise _Wrong("must be true or false")
    return v


_READERS: dict[str, Callable[[Any], Any]] = {
    "id": id_text, "ids": _ids, "statuses": _statuses, "words": _words,
    "seconds": in_seconds, "most": _most, "flag": _flag, "filter": _filter,
}


def _group_moved(read: dict[str, Any]) -> dict[str, Any]:
    """Moves the GROUP of GROUP/ID from `id` to `group`. The id may come from a
    stranger, so it must not lead out of a group that is given."""
    id = read.get("id", read.get("ids"))  # `wait` takes a single id, too
    group, slash, id = id.partition("/") if isinstance(id, str) else ("",) * 3
    if not group or not slash:
        return read
    if read.get("group", group) != group:
        raise Refused({"group": "differs from the group in the id"})
    return {**read, "group": group, "id": id} if "id" in read else read


def _read(call: str, given: Iterable[tuple[str, Any]],
          required: tuple[str, ...]) -> dict[str, Any]:
    kinds, read = CALLS[call], dict[str, Any]()
    for spelled, value in given:
        name = ALIASES.get(spelled, spelled)
        if name not in kinds:
            raise WrongName({spelled: unknown_name(spelled, kinds)})
        try:
            if value is not None and kinds[name] in _READERS:
                value = _READERS[kinds[name]](value)
        except _Wrong as why:
            raise Refused({spelled: str(why)}) from None
        # An empty filter and a signal's None must be seen, to be refused.
        if value is None and name not in (*required, "data") \
                and kinds[name] != "most" \
                and (call not in _FILTERING or name not in FILTER
                     or name == "ids"):
            continue
        name = "since" if name == "from" else name  # `from` is a keyword
        if name in read and read[name] != value:
            raise WrongName({spelled: "is given twice"})
        read[name] = value
    # The id of a filter names no group.
    return read if call in _FILTERING else _group_moved(read)


def _checked(method: Callable[..., Any]) -> Callable[..., Any]:
    code = method.__code__
    first = code.co_varnames[1:code.co_argcount]
    required = first[:len(first) - len(method.__defaults__ or ())]

    @functools.wraps(method)
    def call(self: Any, /, *args: Any, **named: Any) -> Any:
        if len(args) > len(first):
            return method(self, *args, **named)  # Python names the fault.
        given = (*zip(first, args), *named.items())
        return method(self, **_read(method.__name__, given, required))

    @functools.wraps(method)
    def iterate(self: Any, /, *args: Any, **named: Any) -> Iterator[Any]:
        yield from call(self, *args, **named)

    # These two fail when they are iterated, whatever the fault is.
    return iterate if method.__name__ in ("list", "search") else call


def checking(client: C) -> C:
    """Lets the methods of the class check their arguments."""
    for name in CALLS:
        setattr(client, name, _checked(getattr(client, name)))
    return client
