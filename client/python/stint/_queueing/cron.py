# SPDX-License-Identifier: MIT
"""Reads cronlines and finds their next time, by the rules of core/time/cron.h.

A client needs its own copy: it refuses a wrong cronline and stores the first
match when it queues a task. Redis has no time zones, so no script can do that.
Workers find the later matches.

Local times are seconds since the epoch of what the clocks show."""
from __future__ import annotations

import re
from bisect import bisect_left
from calendar import monthrange
from datetime import UTC, date, timedelta, tzinfo

from .._base.errors import cut
from .._base.generated import CRON_TEXT_LEN
from .._base.time import EPOCH, time_read

_OFFSET_S_MAX = 26 * 3600
_DAY = timedelta(days=1)
_LAST = 0  # stands for L in a set of days

# Name, least, most, most that may be written, names, what is wanted.
_KINDS = (
    ("minute", 0, 59, 59, "", "a number from 0 to 59"),
    ("hour", 0, 23, 23, "", "a number from 0 to 23"),
    ("day of month", 1, 31, 31, "", "a number from 1 to 31, or L,"),
    ("month", 1, 12, 12, "jan feb mar apr may jun jul aug sep oct nov dec",
     "a number from 1 to 12 or a name (jan, feb, ...)"),
    ("day of week", 0, 6, 7, "sun mon tue wed thu fri sat",
     "a number from 0 to 7 or a name (sun, mon, ...)"),
)
_MACROS = {
    "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}


class CronError(ValueError):
    """The text names the field and what is wrong with it."""


# ---- Reading ----------------------------------------------------------------


def _number(text: str) -> int:
    return int(text) if re.fullmatch("0*[0-9]{1,3}", text) else -1


def _part_read(kind: int, part: str) -> set[int]:
    """Reads one element of a field's list: VALUE, A-B or *, perhaps /STEP."""
    name, least, most, number_max, names, wanted = _KINDS[kind]

    def fail(reason: str) -> CronError:
        return CronError('%s "%s": %s' % (name, cut(part, 40), reason))

    def value(text: str) -> int:
        n = (least + names.split().index(text.lower())
             if text.lower() in names.split() else _number(text))
        if not least <= n <= number_max:
            raise fail("%s is wanted" % wanted)
        return n

    if kind == 2 and part[0] in "Ll":
        if len(part) > 1:
            raise fail("L stands alone or in a list")
        return {_LAST}
    span, slash, step_text = part.partition("/")
    first, dash, last = span.partition("-")
    low, high, step = least, most, 1
    if span != "*":
        low = value(first)
        high = value(last) if dash else low
    if kind == 4 and high == 0 and low > 0:
        high = 7  # the Sunday at the end of the week
    if low > high:
        raise fail("the range ends before it begins; write it as a list of "
                   "two ranges")
    if slash:
        step = _number(step_text)
        if not 1 <= step <= most - least + 1:
            raise fail("after / a step from 1 to %d is wanted"
                       % (most - least + 1))
        high = high if dash else max(high, most)
    return {least if i > most else i for i in range(low, high + 1, step)}


def _field_read(kind: int, text: str) -> set[int]:
    found: set[int] = set()
    for part in text.split(","):
        if not part:
            raise CronError('%s "%s": an element of the list is empty'
                            % (_KINDS[kind][0], cut(text, 40)))
        found |= _part_read(kind, part)
    return found


def _every(text: str) -> str:
    """Returns the seconds of "1h30m", which other programs take in @every."""
    parts = re.findall(r"[0-9.]+[a-z]*", text)
    times = [time_read("+" + part) for part in parts]
    ms = sum(time[0] for time in times if time is not None)
    if "".join(parts) != text or None in times or not 0 < ms <= 10 ** 13:
        return "SECONDS"
    return ("%d.%03d" % divmod(ms, 1000)).rstrip("0").rstrip(".")


def _expand(text: str, words: list[str]) -> list[str]:
    """Replaces a name with @ by its five fields."""
    name = words[0].lower() if words else ""
    if name[:1] != "@":
        return words
    if name == "@every":
        raise CronError("@every is a period: give --period %s --repeats 0 "
                        "instead of a cronline" % _every(" ".join(words[1:])))
    if len(words) > 1:
        raise CronError('"%s": nothing may follow a name with @'
                        % cut(text, 40))
    if name == "@reboot":
        raise CronError("@reboot is not supported: let the host queue a "
                        "task without a cronline when it starts")
    if name not in _MACROS:
        raise CronError('"%s": @hourly, @daily, @midnight, @weekly, @monthly, '
                        "@yearly or @annually is wanted" % cut(words[0], 40))
    return _MACROS[name].split(" ")


class Cron:
    """A parsed expression. Raises CronError."""

    def __init__(self, text: str) -> None:
        if len(text.encode()) > CRON_TEXT_LEN:
            raise CronError("longer than %d bytes" % CRON_TEXT_LEN)
        words = _expand(text, re.findall(r"[^ \t]+", text))
        if len(words) < 5:
            raise CronError(
                "%d of five fields: the %s is missing (minute, hour, day of "
                "month, month, day of week)" % (len(words),
                                                _KINDS[len(words)][0]))
        if len(words) > 5:
            raise CronError(
                'more than five fields: "%s" is left over. For seconds, use '
                "--period instead; leave out a year or a user"
                % cut(words[5], 40))
        minutes, hours, self.days, self.months, self.weekdays = (
            _field_read(i, word) for i, word in enumerate(words))
        self.minutes = sorted(h * 60 + m for h in hours for m in minutes)
        self.either = words[2][0] != "*" and words[4][0] != "*"
        self.elapsed = words[1][0] == "*"  # see core/time/cron.h
        self.hourly = self.elapsed and len(hours) == 24
        longest = max(monthrange(2000, month)[1] for month in self.months)
        if not self.either and min(self.days) > longest:
            raise CronError(
                'day of month "%s": no month of this expression has such a '
                "day, it would never run" % cut(words[2], 40))

    # ---- Searching. An OverflowError says: not before the year 10000. --------

    def _day_fits(self, d: date) -> bool:
        by_day = d.day in self.days or (
            _LAST in self.days and d.day == monthrange(d.year, d.month)[1])
        by_week = d.isoweekday() % 7 in self.weekdays
        return (by_day or by_week) if self.either else (by_day and by_week)

    def _local_find(self, from_s: int) -> int:
        """Returns the first local time that matches, not before this one."""
        day, minute = divmod(-(-from_s // 60), 1440)
        d = today = EPOCH.date() + day * _DAY
        at = bisect_left(self.minutes, minute)
        if at == len(self.minutes):  # too late today
            d += _DAY
        while d.month not in self.months or not self._day_fits(d):
            d = d + _DAY if d.month in self.months else \
                d.replace(day=1) + monthrange(d.year, d.month)[1] * _DAY
        return ((d - EPOCH.date()).days * 1440
                + self.minutes[at if d == today else 0]) * 60

    def _once_find(self, zone: tzinfo, after_s: int) -> int:
        """Each local time counts once: a skipped one right after the gap."""
        spans = _spans(zone, after_s - 2 * _OFFSET_S_MAX, after_s + 1)
        shown_s = max(end - 1 + offset for _, end, offset in spans)
        local_s = self._local_find(shown_s + 1)
        at_s = local_s - _OFFSET_S_MAX
        for _, end, offset in _spans(zone, at_s, local_s + _OFFSET_S_MAX + 1):
            at_s = max(at_s, local_s - offset)
            if at_s < end:
                break
            at_s = end
        return at_s

    def _shown_find(self, zone: tzinfo, after_s: int) -> int:
        """Returns the first instant after that one at which clocks show a
        match."""
        at_s = after_s + 1
        while True:
            at_s = max(at_s, self._local_find(at_s - _OFFSET_S_MAX)
                       - _OFFSET_S_MAX)
            for start, end, offset in _spans(zone, at_s, at_s + _OFFSET_S_MAX):
                found_s = self._local_find(start + offset) - offset
                if found_s < end:
                    return found_s
            at_s += _OFFSET_S_MAX

    def next_ms(self, zone: tzinfo, after_ms: int) -> int | None:
        """Returns the first run strictly after that instant, or None."""
        found = []
        try:
            if not self.hourly:
                found.append(self._once_find(zone, after_ms // 1000))
            if self.elapsed:
                found.append(self._shown_find(zone, after_ms // 1000))
        except OverflowError:
            pass
        return min(found) * 1000 if found else None


# ---- Time zones -------------------------------------------------------------


class ZoneError(ValueError):
    """There is no such zone."""


class NoDatabase(ZoneError):
    """There are no zones at all here."""


def zone_open(name: str) -> tzinfo:
    """Raises ZoneError. Zones of right/ count leap seconds; the epoch does
    not."""
    import zoneinfo

    if name in ("UTC", "Etc/UTC"):
        return UTC
    if not re.fullmatch("(?!/|right/)[A-Za-z0-9_+/-]{1,64}", name):
        raise ZoneError(name)
    try:
        return zoneinfo.ZoneInfo(name)
    except zoneinfo.ZoneInfoNotFoundError:
        if not zoneinfo.available_timezones():
            raise NoDatabase("this host has no database of time zones "
                             "(package tzdata)") from None
        raise ZoneError(name) from None
    except (ValueError, OSError):  # a path, a directory
        raise ZoneError(name) from None


def _offset_s(zone: tzinfo, at_s: int) -> int:
    offset = (EPOCH + timedelta(seconds=at_s)).astimezone(zone).utcoffset()
    return 0 if offset is None else int(offset.total_seconds())


def _spans(zone: tzinfo, from_s: int, until_s: int) -> list[list[int]]:
    """Returns [first instant, first after it, offset] of each offset, in order.
    Looks at every hour: nowhere do clocks change twice in one."""
    spans = [[from_s, until_s, _offset_s(zone, from_s)]]
    for at_s in range(from_s + 3600, until_s + 3600, 3600):
        old, offset_s = spans[-1][2], _offset_s(zone, at_s)
        if offset_s == old:
            continue
        low, high = at_s - 3600, at_s  # it changes behind low, up to high
        while high - low > 1:
            middle = (low + high) // 2
            if _offset_s(zone, middle) == old:
                low = middle
            else:
                high = middle
        if high < until_s:
            spans[-1][1] = high
            spans.append([high, until_s, offset_s])
    return spans


def first_s(zone: tzinfo, local_s: int) -> int:
    """Returns the first instant at which clocks show that local time or a later
    one."""
    for from_s, until_s, offset_s in _spans(zone, local_s - 86400,
                                            local_s + 86400):
        if local_s - offset_s < until_s:
            return max(local_s - offset_s, from_s)
    return local_s
