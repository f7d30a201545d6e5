# SPDX-License-Identifier: MIT
"""Writes JSON with the bytes of the C library (tests/vectors): compact, UTF-8,
integers of 64 bits, reals with as few digits as they need."""
from __future__ import annotations

import builtins
import json
import math
import re
from collections.abc import Iterable, Iterator
from json.encoder import encode_basestring
from typing import Any

from .generated import JSON_DEPTH_MAX

#: frozendict is new in Python 3.15, and no subclass of dict.
FROZEN: type[dict[Any, Any]] = getattr(builtins, "frozendict", dict)
DICTS = dict, FROZEN

# Python writes e+16, e-05 and \u001f; the C library e16, e-5 and \u001F.
_EXPONENT = re.compile(r"(e(?:\+|-0)[0-9]+)(?![^,\]}])")
_POINT_ZERO = re.compile(r"(\.0)(?=[,\]}])")
_ESCAPE = re.compile(r"\\(?:\\|u00([01][a-f]))")
_encode = json.JSONEncoder(ensure_ascii=False, check_circular=False,
                           separators=(",", ":")).encode
_encode_sorted = json.JSONEncoder(ensure_ascii=False, check_circular=False,
                                  separators=(",", ":"), sort_keys=True).encode
_scan = vars(json.JSONDecoder())["scan_once"]
_SHORT = 8  # items of a list


class StandIn:
    """Stands for something that is not stored. Its repr says what that is."""


class Unfit(ValueError):
    """The value has no JSON that Stint takes. The text says why, to stand
    behind a name: "holds a set"."""


def _walk(values: Iterable[Any], room: int, texts: list[Any],
          odd: list[Any]) -> None:
    """Checks all but the strings and the keys, which it adds to `texts`. It
    adds instances of subclasses, and reals with an exponent, to `odd`. It makes
    no call for the usual scalars."""
    for v in values:
        kind = type(v)
        if kind is str:
            texts.append(v)
        elif kind is int:
            if not -2**63 <= v < 2**63:
                raise Unfit("holds an integer of more than 64 bits")
        elif kind is float:
            if not (1e-4 <= v < 1e16 or -1e16 < v <= -1e-4 or v == 0):
                if not math.isfinite(v):
                    raise Unfit("holds a number that is not finite")
                odd.append(v)
        elif kind is dict and room:
            texts += v
            _walk(v.values(), room - 1, texts, odd)
        elif (kind is list or kind is tuple) and room:
            _walk(v, room - 1, texts, odd)
        elif kind is not bool and v is not None:
            odd.append(v)
            if not isinstance(v, (list, tuple, *DICTS)):
                _walk((_scalar(v),), room, texts, odd)
            elif not room:
                raise Unfit("must not be nested deeper than %d"
                            % JSON_DEPTH_MAX)
            elif isinstance(v, DICTS):
                texts += v
                _walk(v.values(), room - 1, texts, odd)
            else:
                _walk(v, room - 1, texts, odd)


def _scalar(v: Any) -> str | int | float:
    """Returns what json writes for an instance of a subclass, as of an enum."""
    if issubclass(type(v), str):
        return str.__str__(v)
    if issubclass(type(v), int):
        return int.__int__(v)
    if issubclass(type(v), float):
        return float.__float__(v)
    if isinstance(v, StandIn):
        raise Unfit("holds %r" % (v,))
    raise Unfit("holds a %s, which JSON cannot represent" % type(v).__name__)


def check(v: Any, depth: int = JSON_DEPTH_MAX) -> bool:
    """Raises Unfit as `dumps` would. Returns True if the value is *usual*: it
    holds no instance of a subclass, and no real with an exponent."""
    texts: list[Any] = []
    odd: list[Any] = []
    try:
        _walk((v,), depth, texts, odd)
    finally:  # A wrong key comes first, since it stands before its value.
        _check_texts(texts)
    return not odd


def _check_texts(texts: list[Any]) -> None:
    try:
        text = "".join(texts)
    except TypeError:
        key = next(one for one in texts if not issubclass(type(one), str))
        raise Unfit("holds a key that is not a string: "
                    "%.40r" % (key,)) from None
    if "\0" in text:
        raise Unfit("holds text with a NUL")
    try:
        if not text.isascii():
            text.encode()
    except UnicodeEncodeError:
        raise Unfit("holds text that is not Unicode") from None


def _outside_strings(pieces: list[str]) -> Iterator[int]:
    """Takes JSON that is split at a pattern, and yields the index of each match
    that is not within a string."""
    n_quotes = 0
    for i in range(1, len(pieces), 2):
        before = pieces[i - 1].replace("\\\\", "")
        n_quotes += before.count('"') - before.count('\\"')
        if n_quotes % 2 == 0:
            yield i


def _with_short_exponents(text: str) -> str:
    pieces = _EXPONENT.split(text)
    if len(pieces) == 1:
        return text
    for i in _outside_strings(pieces):
        pieces[i] = "e%d" % int(pieces[i][1:])
    return "".join(pieces)


def with_integers(text: str) -> str:
    """Takes what `canonical` has written of a list, and spells each whole real
    below 2^53 as an integer."""
    pieces = _POINT_ZERO.split(text)
    for i in _outside_strings(pieces):
        digits = pieces[i - 1][-16:]
        if digits.endswith("-0"):
            pieces[i - 1], pieces[i] = pieces[i - 1][:-2], "0"
        elif not digits.isdigit() or int(digits) < 2**53:
            pieces[i] = ""
    return "".join(pieces)


def _flat(values: list[Any]) -> str | None:
    """Writes the usual arguments, a few plain strings and integers, or returns
    None. For each call, json builds an encoder, which takes longer."""
    texts = []
    for one in values:
        if type(one) is str and one.isascii() and \
                "\\u" not in (text := encode_basestring(one)):
            texts.append(text)
        elif type(one) is int and -2**63 <= one < 2**63:
            texts.append(repr(one))
        else:
            return None
    return "[%s]" % ",".join(texts)


def loads(text: str) -> Any:
    """Does what json.loads does, but sooner for a text without blanks around
    it."""
    try:
        value, end = _scan(text, 0)
    except StopIteration:
        end = -1
    return value if end == len(text) else json.loads(text)


def dumps(v: Any, depth: int = JSON_DEPTH_MAX) -> str:
    """Returns the JSON. depth: of arrays and objects within each other. Raises
    Unfit."""
    if type(v) is int and -2**63 <= v < 2**63:
        return repr(v)
    if type(v) is list and len(v) <= _SHORT and depth and (flat := _flat(v)):
        return flat
    return written(v, check(v, depth))


def written(v: Any, is_usual: bool) -> str:
    """Returns the JSON of a value, given what `check` has returned for it."""
    text = encode_basestring(v) if type(v) is str else _encode(v)
    return _with_upper_escapes(text if is_usual
                               else _with_short_exponents(text))


def canonical(v: Any) -> str:
    """Writes a value that has passed `check`, with the keys of all objects in
    the order of their bytes."""
    return _with_upper_escapes(_with_short_exponents(_encode_sorted(v)))


def _with_upper_escapes(text: str) -> str:
    if "\\" in text and "\\u00" in text:  # One character is found sooner.
        return _ESCAPE.sub(
            lambda m: "\\u00" + m[1].upper() if m[1] else m[0], text)
    return text
