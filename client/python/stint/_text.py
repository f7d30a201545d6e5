# SPDX-License-Identifier: MIT
"""Reads and writes times, ids and names of parts."""
from __future__ import annotations

import binascii
import calendar
import os
import re
import sys
import time
from collections.abc import Iterable
from datetime import datetime, timedelta, timezone
from typing import Any

from ._key_text import unique_stored

TIME_MS_MAX = 253402300799999  # 9999-12-31T23:59:59.999Z
EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)

_UNITS_MS = {
    "": 1000, "s": 1000, "ms": 1, "m": 60000, "h": 3600000, "d": 86400000,
    "w": 604800000,
}
_DECIMAL = r"([0-9]+)(?:\.([0-9]+))?"
_RELATIVE = re.compile(r"([+-])%s(|s|ms|m|h|d|w)" % _DECIMAL)
_EPOCH = re.compile(_DECIMAL)
_DATE = re.compile(
    r"(?P<year>\d{4})(?P<between>[-/])(?P<month>\d\d?)(?P=between)"
    r"(?P<day>\d\d?)(?:[t ](?P<hour>\d\d?):(?P<minute>\d\d)"
    r"(?::(?P<second>\d\d)(?:\.(?P<fraction>\d+))?)? *(?:(?P<half>[ap])m *)?"
    r"(?P<offset>z|utc|(?P<sign>[+-])(?P<hours>\d\d)"
    r"(?::?(?P<minutes>\d\d))?)?)?", re.ASCII | re.IGNORECASE)


def cut(text: str, n: int) -> str:
    """Returns at most so many bytes of UTF-8."""
    return text.encode()[:n].decode("utf-8", "ignore")


def _scale(whole: str, fraction: str | None, unit_ms: int) -> int | None:
    if len(whole.lstrip("0")) > 15:
        return None
    nano = int((fraction or "0")[:9].ljust(9, "0"))
    ms = int(whole) * unit_ms + nano * unit_ms // 1000000000
    return ms if ms <= TIME_MS_MAX else None


def date_read(text: str, has_offset: bool) -> int | None:
    """Reads a date in RFC 3339, or as spreadsheets save it. One without an
    offset is read as if it were in UTC."""
    m = _DATE.fullmatch(text)
    if not m or bool(m["offset"]) != has_offset:
        return None
    year, month, day, hour, minute, second, hours, minutes = (
        int(m[name] or 0) for name in ("year", "month", "day", "hour", "minute",
                                       "second", "hours", "minutes"))
    if not (
        year >= 1 and 1 <= month <= 12
        and 1 <= day <= calendar.monthrange(year, month)[1]
        and (1 <= hour <= 12 if m["half"] else hour <= 23) and minute <= 59
        and (second <= 59 or (second == 60 and minute == 59))
        and hours <= 23 and minutes <= 59
    ):
        return None
    if m["half"]:
        hour = hour % 12 + (12 if m["half"] in "pP" else 0)
    seconds = calendar.timegm((year, month, day, hour, minute, second))
    seconds -= (hours * 60 + minutes) * (-60 if m["sign"] == "-" else 60)
    ms = seconds * 1000 + int((m["fraction"] or "0")[:3].ljust(3, "0"))
    return ms if 0 <= ms <= TIME_MS_MAX else None


def time_is_out(text: str) -> bool:
    """Is the text a time before 1970 or after 9999?"""
    return re.match(r"[0-9]{5,}-|(0[0-9]|1[0-8])[0-9]{2}-|19[0-6][0-9]-|"
                    r"[0-9]{13,}(\.|$)", text) is not None


def time_read(text: str) -> tuple[int, bool] | None:
    """Returns (ms, is it relative to Redis's clock), or None if it is no
    time."""
    ms: int | None = None
    if text == "now":
        return 0, True
    m = _RELATIVE.fullmatch(text)
    if m:
        ms = _scale(m[2], m[3], _UNITS_MS[m[4]])
        return None if ms is None else (-ms if m[1] == "-" else ms, True)
    m = _EPOCH.fullmatch(text)
    ms = _scale(m[1], m[2], 1000) if m else date_read(text, True)
    return None if ms is None else (ms, False)


def time_write(ms: int) -> str:
    """2026-11-23T20:02:50.123Z"""
    at = EPOCH + timedelta(milliseconds=ms)
    return "%s.%03dZ" % (at.strftime("%Y-%m-%dT%H:%M:%S"), ms % 1000)


_DIGITS = "0123456789abcdefghjkmnpqrstvwxyz"
_PAIRS = [first + second for first in _DIGITS for second in _DIGITS]
_MADE_ID = re.compile("0[%s]{9}[ef][%s]{2}[89abrstv][%s]{12}"
                      % ((_DIGITS,) * 3))
_DIGIT_OF_BYTE = _DIGITS.encode() * 8


def id_make() -> str:
    """Makes a UUIDv7, which sorts by time to the microsecond, in base 32."""
    ms, ns = divmod(time.time_ns(), 1000000)
    chance = os.urandom(13)
    # The version 7, the fraction of the ms, the variant 2, and 62 random bits.
    n = 7 << 16 | ns // 1000 * 4096 // 1000 << 4 | 2 << 2 | chance[12] & 3
    return "".join((
        _PAIRS[ms >> 40], _PAIRS[ms >> 30 & 1023], _PAIRS[ms >> 20 & 1023],
        _PAIRS[ms >> 10 & 1023], _PAIRS[ms & 1023], _PAIRS[n >> 10],
        _PAIRS[n & 1023], chance[:12].translate(_DIGIT_OF_BYTE).decode()))


def id_time(id: str) -> int | None:
    """Returns the ms at which `id_make` has made the id, or None for other
    ids."""
    if not _MADE_ID.fullmatch(id):
        return None
    return sum(_DIGITS.index(digit) << 5 * i
               for i, digit in enumerate(reversed(id[:10])))


def part_slot(id: str) -> int:
    """Returns the slot of an id, as Redis Cluster has it. The parts of a
    broadcast, ID@1 and so on, live where it lives."""
    return binascii.crc_hqx(id.partition("@")[0].encode(), 0) % 16384


# Each bit of a slot, and the bits in the last four characters of an id that
# change it alone: CRC-16 is linear. core/redis/part.c has the same.
_PATTERNS = (0x0158, 0x0AAD, 0x27B3, 0x11C4, 0x31FB, 0x22AA, 0x0881,
             0x27B7, 0x1104, 0x22C0, 0x0048, 0x088D, 0x23F3, 0x022E)


def _distance(a: str, b: str) -> int:
    """Counts the characters to add, drop or change to turn a into b."""
    row = list(range(len(b) + 1))
    for i, letter in enumerate(a, 1):
        corner, row[0] = row[0], i
        for k, other in enumerate(b, 1):
            corner, row[k] = row[k], min(row[k] + 1, row[k - 1] + 1,
                                         corner + (letter != other))
    return row[-1]


def unknown_name(name: object, known: Iterable[str]) -> str:
    """Returns the sentence that refuses an unknown option."""
    word = str(name)[:32].lower()
    nearest = min(known, key=lambda one: _distance(word, one), default=None)
    return ("unknown option; the nearest is " + nearest if nearest
            else "unknown option; the call has none")


def id_text(v: Any) -> Any:
    """Returns the text of an id that is an integer or a UUID. Any other value
    stays as it is."""
    uuid = sys.modules.get("uuid")  # importing it is slow
    if isinstance(v, int) and not isinstance(v, bool) and v.bit_length() < 400:
        return "%d" % v
    return str(v) if uuid and isinstance(v, uuid.UUID) else v


def id_join(id: str, key: str) -> str:
    """Changes the end of a new id so that it has the slot of a unique key."""
    stored = unique_stored(key)
    differ, bits = part_slot(id[:-4] + "0000") ^ part_slot(stored), 0
    for i, pattern in enumerate(_PATTERNS):
        bits ^= pattern if differ >> i & 1 else 0
    return id[:-4] + "".join("01234567pqrstuvw"[bits >> shift & 15]
                             for shift in (12, 8, 4, 0))


def part_of_id(id: str, n: int) -> int:
    """Tells in which of n parts a task lives."""
    return part_slot(id) % n if n > 1 else 0


def release_of(worker: str) -> str | None:
    """The name of a worker that has a release ends with +RELEASE."""
    return worker.partition("+")[2] or None


def part_name(group: str, part: int) -> str:
    return group if part == 0 else "%s~%d" % (group[:124], part)


def span(ms: int) -> str:
    s, rest = divmod(max(0, ms), 1000)
    return ("%d.%d s" % (s, rest // 100) if s < 120 else
            "%d min %d s" % divmod(s, 60) if s < 7200 else
            "%d h %d min" % divmod(s // 60, 60) if s < 172800 else
            "%d d %d h" % divmod(s // 3600, 24))
