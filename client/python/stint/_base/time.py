# SPDX-License-Identifier: MIT
"""Reads and writes times, by the rules of core/text/time_text.c."""
from __future__ import annotations

import calendar
import re
from datetime import UTC, datetime, timedelta
from typing import Any

TIME_MS_MAX = 253402300799999  # 9999-12-31T23:59:59.999Z
EPOCH = datetime(1970, 1, 1, tzinfo=UTC)

#: Seconds, a timedelta, or a string with a unit, such as "5h".
Span = float | timedelta | str

_UNITS_MS = {
    "": 1000, "s": 1000, "ms": 1, "m": 60000, "h": 3600000, "d": 86400000,
    "w": 604800000,
}
_DECIMAL = r"([0-9]+)(?:\.([0-9]+))?"
_RELATIVE = re.compile(r"([+-])%s(|s|ms|m|h|d|w)" % _DECIMAL)
_SPAN = re.compile(r"\+?%s(s|ms|m|h|d|w)" % _DECIMAL)
_EPOCH = re.compile(_DECIMAL)
_DATE = re.compile(
    r"(?P<year>\d{4})(?P<between>[-/])(?P<month>\d\d?)(?P=between)"
    r"(?P<day>\d\d?)(?:[t ](?P<hour>\d\d?):(?P<minute>\d\d)"
    r"(?::(?P<second>\d\d)(?:\.(?P<fraction>\d+))?)? *(?:(?P<half>[ap])m *)?"
    r"(?P<offset>z|utc|(?P<sign>[+-])(?P<hours>\d\d)"
    r"(?::?(?P<minutes>\d\d))?)?)?", re.ASCII | re.IGNORECASE)


def _scale(whole: str, fraction: str | None, unit_ms: int) -> int | None:
    if len(whole.lstrip("0")) > 15:
        return None
    nano = int((fraction or "0")[:9].ljust(9, "0"))
    ms = int(whole) * unit_ms + nano * unit_ms // 1000000000
    return ms if ms <= TIME_MS_MAX else None


def in_seconds(v: Any) -> Any:
    """Returns the seconds of a timedelta, or of a string such as "5h". Any
    other value stays as it is, for the caller to check."""
    if isinstance(v, timedelta):
        return (v.total_seconds() if v.microseconds
                else v // timedelta(seconds=1))
    m = _SPAN.fullmatch(v) if isinstance(v, str) else None
    ms = _scale(m[1], m[2], _UNITS_MS[m[3]]) if m else None
    return v if ms is None else ms / 1000 if ms % 1000 else ms // 1000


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
    at = EPOCH + timedelta(0, 0, 0, ms)
    return at.isoformat("T", "milliseconds")[:23] + "Z"


def span(ms: int) -> str:
    s, rest = divmod(max(0, ms), 1000)
    return ("%d.%d s" % (s, rest // 100) if s < 120 else
            "%d min %d s" % divmod(s, 60) if s < 7200 else
            "%d h %d min" % divmod(s // 60, 60) if s < 172800 else
            "%d d %d h" % divmod(s // 3600, 24))
