# SPDX-License-Identifier: MIT
"""The key of a limit and a unique key may be any text. Rules and records hold
them in a form without blanks, which docs/keys.md describes."""
from __future__ import annotations

import re
from urllib.parse import quote, unquote

from ._generated import KEY_BYTES_MAX

LIMIT_RULE = ("NAME or NAME/KEY, with a NAME of A-Za-z0-9_.- and any KEY of up "
              "to %d bytes" % KEY_BYTES_MAX)
_MARK = "\x7f"  # begins an encoded unique key
_NAME = re.compile(r"[A-Za-z0-9_.-]{1,128}")
_PLAIN = re.compile(r"[!-~]{1,128}")
_TEXT = re.compile("[^\\x00\\ud800-\\udfff]+")


def is_key(v: object) -> bool:
    return (isinstance(v, str) and bool(_TEXT.fullmatch(v))
            and len(v.encode()) <= KEY_BYTES_MAX)


def is_limit(v: object) -> bool:
    name, slash, key = v.partition("/") if isinstance(v, str) else ("", "", "")
    return bool(_NAME.fullmatch(name)) and (not slash or is_key(key))


def _encoded(key: str) -> str:
    return quote(key, safe=":@").replace("~", "%7E")


def limit_stored(limit: str) -> str:
    name, slash, key = limit.partition("/")
    return name + slash + _encoded(key)


def unique_stored(key: str) -> str:
    return key if _PLAIN.fullmatch(key) else _MARK + _encoded(key)


def unique_shown(stored: str) -> str:
    return unquote(stored[1:]) if stored.startswith(_MARK) else stored
