# SPDX-License-Identifier: MIT
"""Writes JSON with the bytes of the C library (tests/vectors): compact, UTF-8,
integers of 64 bits, reals with as few digits as they need."""
from __future__ import annotations

import json
import math
import re
from json.encoder import encode_basestring
from typing import Any

from .generated import JSON_DEPTH_MAX

# Python writes e+16, e-05 and \u001f; the C library e16, e-5 and \u001F.
_DIFFERENT = ("e+", "e-", "\\u")
_TOKEN = re.compile(r'("(?:[^"\\]|\\.)*")|e[+-][0-9]+')
_encode = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode
_scan = vars(json.JSONDecoder())["scan_once"]
_SHORT = 8  # items of a list
_ESCAPE = re.compile(r"\\(?:u(....)|.)")


class StandIn:
    """Stands for something that is not stored. Its repr says what that is."""


class Unfit(ValueError):
    """The value has no JSON that Stint takes. The text says why, to stand
    behind a name: "holds a set"."""


def _check(v: Any, room: int) -> None:
    if isinstance(v, str):
        if "\0" in v:
            raise Unfit("holds text with a NUL")
        if not v.isascii() and re.search("[\ud800-\udfff]", v):
            raise Unfit("holds text that is not Unicode")
    elif isinstance(v, int):
        if not -2**63 <= v < 2**63:
            raise Unfit("holds an integer of more than 64 bits")
    elif isinstance(v, float):
        if not math.isfinite(v):
            raise Unfit("holds a number that is not finite")
    elif isinstance(v, (list, tuple, dict)):
        if room == 0:
            raise Unfit("must not be nested deeper than %d" % JSON_DEPTH_MAX)
        for child in v:
            if type(child) is str and child.isascii() and "\0" not in child:
                continue  # the usual case, without a call
            if isinstance(v, dict) and not isinstance(child, str):
                raise Unfit("holds a key that is not a string: "
                            "%.40r" % (child,))
            _check(child, room - 1)
        if isinstance(v, dict):
            for child in v.values():
                _check(child, room - 1)
    elif isinstance(v, StandIn):
        raise Unfit("holds %r" % (v,))
    elif v is not None:
        raise Unfit("holds a %s, which JSON cannot "
                    "represent" % type(v).__name__)


def check(v: Any) -> None:
    """Raises Unfit as `dumps` would."""
    _check(v, JSON_DEPTH_MAX)


def _token(m: re.Match[str]) -> str:
    if m[1] is None:
        return "e%d" % int(m[0][1:])
    return _ESCAPE.sub(lambda m: "\\u" + m[1].upper() if m[1] else m[0], m[0])


def sort(v: Any) -> Any:
    """The same with the keys of all objects in the order of their bytes."""
    if isinstance(v, dict):
        return {key: sort(v[key]) for key in sorted(v)}
    if isinstance(v, (list, tuple)):
        return [sort(child) for child in v]
    return v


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
    _check(v, depth)
    text: str = encode_basestring(v) if type(v) is str else _encode(v)
    for part in _DIFFERENT:
        if part in text:
            return _TOKEN.sub(_token, text)
    return text
