// SPDX-License-Identifier: MIT
// Reads and writes times, by the rules of core/text/time_text.c.
'use strict';
const {isDate} = require('node:util').types;

const TIME_MS_MAX = 253402300799999; // 9999-12-31T23:59:59.999Z
const UNITS = {'': 1000, s: 1000, ms: 1, m: 60000, h: 3600000, d: 86400000,
               w: 604800000};
const RELATIVE = /^([+-])(\d+)(?:\.(\d+))?([a-z]*)$/;
const SPAN = /^\+?(\d+)(?:\.(\d+))?(s|ms|m|h|d|w)$/;
const EPOCH = /^(\d+)(?:\.(\d+))?$/;
const DATE = new RegExp(
    /^(?<year>\d{4})(?<between>[-/])(?<month>\d\d?)\k<between>(?<day>\d\d?)/.source +
    String.raw`(?:[t ](?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:\.(?<fraction>\d+))?)?` +
    String.raw` *(?:(?<half>[ap])m *)?` +
    String.raw`(?<offset>z|utc|(?<sign>[+-])(?<hours>\d\d)(?::?(?<minutes>\d\d))?)?)?$`, 'i');

// Returns a decimal number of units in ms, or null after the year 9999.
function scale(whole, fraction, unitMs) {
    const nanos = BigInt((fraction ?? '').slice(0, 9).padEnd(9, '0'));
    const unit = BigInt(unitMs);
    const ms = BigInt(whole) * unit + nanos * unit / 1000000000n;
    return ms <= BigInt(TIME_MS_MAX) ? Number(ms) : null;
}

/** Returns the ms of a Temporal.Duration, or null. A day has 24 hours. Months and years have no
 * fixed length, so they are no span. The tag also knows the objects of a polyfill.
 * @param {any} v */
function durationMs(v) {
    if (v?.[Symbol.toStringTag] !== 'Temporal.Duration' || v.years !== 0 || v.months !== 0)
        return null;
    return v.with({weeks: 0, days: v.days + 7 * v.weeks}).total('milliseconds');
}

/** Returns the seconds of a Temporal.Duration, or of a string such as '5h'. Any other value stays
 * as it is, for the caller to check.
 * @param {any} v */
function inSeconds(v) {
    const m = typeof v === 'string' ? SPAN.exec(v) : null;
    const ms = m !== null ? scale(m[1], m[2], UNITS[m[3]]) : durationMs(v);
    return ms === null ? v : ms / 1000;
}

/** Returns the ms since the epoch of a Date, a Temporal.Instant or a Temporal.ZonedDateTime, or null.
 * @param {any} v @returns {number | null} */
function instantMs(v) {
    if (isDate(v))
        return v.getTime();
    return typeof v?.epochMilliseconds === 'number' ? v.epochMilliseconds : null;
}

function daysInMonth(year, month) {
    const leap = (year % 4 === 0 && year % 100 !== 0) || year % 400 === 0;
    return [31, leap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31][
        month - 1];
}

/** Reads a date in RFC 3339, or as spreadsheets save it. One without an offset is read as
 * if it were in UTC. Returns ms, or null.
 * @param {string} text @param {boolean} hasOffset */
function dateRead(text, hasOffset) {
    const m = DATE.exec(text)?.groups;
    if (m === undefined || (m.offset !== undefined) !== hasOffset)
        return null;
    const [year, month, day, shown, minute, second, hours, minutes] =
        [m.year, m.month, m.day, m.hour, m.minute, m.second, m.hours, m.minutes]
            .map((digits) => Number(digits ?? 0));
    if (year < 1969 || month < 1 || month > 12 || day < 1 || day > daysInMonth(year, month) ||
        (m.half ? shown < 1 || shown > 12 : shown > 23) || minute > 59 ||
        second > (minute === 59 ? 60 : 59) || hours > 23 || minutes > 59)
        return null;
    const hour = m.half ? shown % 12 + ('pP'.includes(m.half) ? 12 : 0) : shown;
    const offset = (hours * 60 + minutes) * (m.sign === '-' ? -60 : 60);
    const ms = Date.UTC(year, month - 1, day, hour, minute, second) -
        offset * 1000 + Number((m.fraction ?? '').slice(0, 3).padEnd(3, '0'));
    return ms >= 0 && ms <= TIME_MS_MAX ? ms : null;
}

// Is the text a time before 1970 or after 9999?
function timeIsOut(text) {
    return /^(\d{5,}-|(0\d|1[0-8])\d\d-|19[0-6]\d-|\d{13,}(\.|$))/.test(text);
}

// Returns {ms, relative}, or null. relative: to Redis's clock.
function timeRead(text) {
    if (text === 'now')
        return {ms: 0, relative: true};
    let m = RELATIVE.exec(text);
    if (m !== null) {
        const unit = Object.hasOwn(UNITS, m[4]) ? UNITS[m[4]] : null;
        const ms = unit !== null ? scale(m[2], m[3], unit) : null;
        return ms === null ? null
            : {ms: m[1] === '-' && ms !== 0 ? -ms : ms, relative: true};
    }
    m = EPOCH.exec(text);
    const ms = m !== null ? scale(m[1], m[2], 1000) : dateRead(text, true);
    return ms !== null ? {ms, relative: false} : null;
}

// Writes RFC 3339 in UTC with milliseconds.
function timeWrite(ms) {
    return new Date(ms).toISOString();
}

/** @param {number} ms */
function span(ms) {
    const whole = (unit) => Math.floor(Math.max(0, ms) / unit);
    const [s, m, h, d] = [1000, 60000, 3600000, 86400000].map(whole);
    return s < 120 ? `${s}.${whole(100) % 10} s` : m < 120 ? `${m} min ${s % 60} s`
        : h < 48 ? `${h} h ${m % 60} min` : `${d} d ${h % 24} h`;
}

module.exports = {TIME_MS_MAX, dateRead, daysInMonth, durationMs, inSeconds, instantMs, span,
                  timeIsOut, timeRead, timeWrite};
