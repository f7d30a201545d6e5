// SPDX-License-Identifier: MIT
// Reads cronlines and finds their next time, by the rules of core/time/cron.h.
//
// A client needs its own copy: it refuses a wrong cronline and stores the first
// match when it queues a task. Redis has no time zones, so no script can do
// that. Workers find the later matches.
//
// Local times are seconds since the epoch of what the clocks show.
'use strict';
const {existsSync, statSync} = require('node:fs');
const path = require('node:path');

const {CRON_TEXT_LEN} = require('../base/generated.js');
const {daysInMonth, timeRead} = require('../base/time.js');

const DAY_S = 86400;
const TO_MS = 253402300800000; // the year 10000
const FROM_MS = -62135596800000; // the year 1
const LAST_DAY = 0; // stands for L in a set of days

// Name, least, most, most that may be written, what is wanted, names.
const KINDS = [
    ['minute', 0, 59, 59, 'a number from 0 to 59', []],
    ['hour', 0, 23, 23, 'a number from 0 to 23', []],
    ['day of month', 1, 31, 31, 'a number from 1 to 31, or L,', []],
    ['month', 1, 12, 12, 'a number from 1 to 12 or a name (jan, feb, ...)',
     ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct',
      'nov', 'dec']],
    ['day of week', 0, 6, 7, 'a number from 0 to 7 or a name (sun, mon, ...)',
     ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat']],
];
const MACROS = {
    '@hourly': '0 * * * *', '@daily': '0 0 * * *', '@midnight': '0 0 * * *',
    '@weekly': '0 0 * * 0', '@monthly': '0 0 1 * *', '@yearly': '0 0 1 1 *',
    '@annually': '0 0 1 1 *',
};

// The text names the field and what is wrong with it.
class CronError extends Error {
    name = 'CronError';
}

// ---- Reading ----------------------------------------------------------------

// Messages show 40 bytes of it, as in C.
function shown(text) {
    return Buffer.from(text).toString('utf8', 0, 40);
}

function numberRead(text) {
    return /^0*\d{1,3}$/.test(text) ? Number(text) : -1;
}

// Reads one element of a field's list: VALUE, A-B or *, perhaps /STEP.
function partRead([name, least, most, numberMax, wanted, names], part) {
    const refuse = (reason) => {
        throw new CronError(`${name} "${shown(part)}": ${reason}`);
    };
    const value = (text) => {
        const at = names.indexOf(text.toLowerCase());
        const n = at >= 0 ? least + at : numberRead(text);
        return n >= least && n <= numberMax ? n : refuse(`${wanted} is wanted`);
    };
    if (name === 'day of month' && /^l/i.test(part))
        return part.length === 1 ? [LAST_DAY]
                                 : refuse('L stands alone or in a list');
    const [, span, stepText] = /^([^/]*)(?:\/(.*))?$/s.exec(part);
    const [, first, last] = /^([^-]*)(?:-(.*))?$/s.exec(span);
    let low = least, high = most, step = 1;
    if (span !== '*') {
        low = value(first);
        high = last === undefined ? low : value(last);
    }
    if (high === 0 && low > 0 && name === 'day of week')
        high = 7; // the Sunday at the end of the week
    if (low > high)
        refuse('the range ends before it begins; write it as a list of two ranges');
    if (stepText !== undefined) {
        const size = most - least + 1;
        step = numberRead(stepText);
        if (step < 1 || step > size)
            refuse(`after / a step from 1 to ${size} is wanted`);
        if (last === undefined)
            high = Math.max(high, most);
    }
    return Array.from({length: Math.floor((high - low) / step) + 1}, (_, i) =>
        low + i * step > most ? least : low + i * step);
}

function fieldRead(kind, text) {
    return new Set(text.split(',').flatMap((part) => {
        if (part === '')
            throw new CronError(`${kind[0]} "${
                shown(text)}": an element of the list is empty`);
        return partRead(kind, part);
    }));
}

// "1h30m", as "@every" has it elsewhere, in seconds.
function everyRead(text) {
    const parts = text.match(/[0-9.]+[a-z]*/g) ?? [];
    const ms = parts.reduce((sum, part) => sum + (timeRead(`+${part}`)?.ms ??
                                                  NaN), 0);
    return parts.join('') === text && ms > 0 && ms <= 1e13 ? ms / 1000
                                                           : 'SECONDS';
}

function macroExpand(text, words) {
    const name = words[0];
    if (!name?.startsWith('@'))
        return words;
    if (name.toLowerCase() === '@every')
        throw new CronError(`@every is a period: give --period ${
            everyRead(words.slice(1).join(' '))} --repeats 0 instead of a ` +
            'cronline');
    if (words.length > 1)
        throw new CronError(`"${shown(text)}": nothing may follow a name ` +
                            'with @');
    if (Object.hasOwn(MACROS, name.toLowerCase()))
        return MACROS[name.toLowerCase()].split(' ');
    throw new CronError(name.toLowerCase() === '@reboot'
        ? '@reboot is not supported: let the host queue a task without a cronline ' +
          'when it starts'
        : `"${shown(name)}": @hourly, @daily, @midnight, @weekly, @monthly, ` +
          '@yearly or @annually is wanted');
}

// Returns sets of numbers; minutes are those of a day, in order.
function cronParse(text) {
    if (Buffer.byteLength(text) > CRON_TEXT_LEN)
        throw new CronError(`longer than ${CRON_TEXT_LEN} bytes`);
    const words = macroExpand(text, text.match(/[^ \t]+/g) ?? []);
    if (words.length < KINDS.length)
        throw new CronError(`${words.length} of five fields: the ${
            KINDS[words.length][0]} is missing (minute, hour, day of ` +
            'month, month, day of week)');
    if (words.length > KINDS.length)
        throw new CronError(`more than five fields: "${shown(words[5])}" is ` +
            'left over. For seconds, use --period instead; leave out a year or a user');
    const [minutes, hours, days, months, weekdays] =
        KINDS.map((kind, i) => fieldRead(kind, words[i]));
    const either = words[2][0] !== '*' && words[4][0] !== '*';
    const longest = Math.max(...[...months].map((m) => daysInMonth(2000, m)));
    if (!either && Math.min(...days) > longest)
        throw new CronError(`day of month "${shown(words[2])}": no month of ` +
                            'this expression has such a day, it would never ' +
                            'run');
    return {days, months, weekdays, either,
            minutes: [...hours].flatMap((h) => [...minutes].map((m) =>
                h * 60 + m)).sort((a, b) => a - b),
            isHourly: hours.size === 24,
            elapsed: words[1][0] === '*'}; // see core/time/cron.h
}

// ---- Searching. Infinity: not before the year 10000. -------------------------

function dayMatches(c, date) {
    const day = date.getUTCDate();
    const byDay = c.days.has(day) || (c.days.has(LAST_DAY) && day ===
        daysInMonth(date.getUTCFullYear(), date.getUTCMonth() + 1));
    const byWeekday = c.weekdays.has(date.getUTCDay());
    return c.either ? byDay || byWeekday : byDay && byWeekday;
}

// The first local time that matches, not before this one.
function localFind(c, fromS) {
    const minute = Math.ceil(fromS / 60), today = Math.floor(minute / 1440);
    const later = c.minutes.find((m) => m >= minute - today * 1440);
    const date = new Date((later === undefined ? today + 1 : today) *
                          DAY_S * 1000);
    while (!c.months.has(date.getUTCMonth() + 1) || !dayMatches(c, date)) {
        if (!(date.getTime() < TO_MS))
            return Infinity;
        if (c.months.has(date.getUTCMonth() + 1))
            date.setUTCDate(date.getUTCDate() + 1);
        else
            date.setUTCMonth(date.getUTCMonth() + 1, 1);
    }
    const day = date.getTime() / 1000 / DAY_S;
    return day * DAY_S + 60 * (day === today ? later : c.minutes[0]);
}

// The first instant after that one at which clocks show a match.
function shownFind(c, zone, afterS) {
    for (let atS = afterS + 1;; atS += DAY_S) {
        atS = Math.max(atS, localFind(c, atS - OFFSET_S_MAX) - OFFSET_S_MAX);
        if (atS === Infinity)
            return atS;
        const all = spans(zone, atS, atS + DAY_S);
        for (const [i, {fromS, offsetS}] of all.entries()) {
            const foundS = localFind(c, fromS + offsetS) - offsetS;
            if (foundS < (all[i + 1]?.fromS ?? atS + DAY_S))
                return foundS;
        }
    }
}

// The first run strictly after that instant, in ms, or null.
function cronNextMs(c, zone, afterMs) {
    if (afterMs >= TO_MS)
        return null;
    const afterS = Math.floor(Math.max(afterMs, FROM_MS) / 1000);
    let nextS = c.elapsed ? shownFind(c, zone, afterS) : Infinity;
    if (!c.elapsed || !c.isHourly) {
        // Each local time counts once: a skipped one right after the gap.
        const localS = localFind(c, latestLocalS(zone, afterS) + 1);
        if (localS < Infinity)
            nextS = Math.min(nextS, firstS(zone, localS));
    }
    return nextS * 1000 < TO_MS ? nextS * 1000 : null;
}

// ---- Time zones -------------------------------------------------------------
// Offsets of time zones, by the database of Node.js. Instants are seconds since
// the epoch, local times what clocks show, in the same unit.

const HOUR_S = 3600;
const OFFSET_S_MAX = 16 * HOUR_S; // Manila had 15:56
const JUMP_S_MAX = 26 * HOUR_S; // a day was doubled at the date line

function zoned(name, atS) {
    return Temporal.Instant.fromEpochMilliseconds(atS * 1000).toZonedDateTimeISO(name);
}

// Will workers find a zone of that name? Their files are checked if this host
// has them.
function zoneIsKnown(name) {
    if (!/^[A-Za-z0-9_+-][A-Za-z0-9_+/-]{0,63}$/.test(name))
        return false;
    if (name === 'UTC' || name === 'Etc/UTC')
        return true;
    if (/^[+-]/.test(name)) // Temporal takes offsets
        return false;
    try {
        if (zoned(name, 0).timeZoneId !== name) // It takes any case.
            return false;
    } catch {
        return false;
    }
    const files = process.env.TZDIR || '/usr/share/zoneinfo';
    return !existsSync(files) ||
        Boolean(statSync(path.join(files, name),
                         {throwIfNoEntry: false})?.isFile());
}

// Returns the offsets between two instants: [{fromS, offsetS}…].
function spans(name, fromS, toS) {
    const found = [];
    for (let at = zoned(name, fromS); at !== null && at.epochMilliseconds <= toS * 1000;
         at = at.getTimeZoneTransition('next'))
        found.push({fromS: at.epochMilliseconds / 1000, offsetS: at.offsetNanoseconds / 1e9});
    return found;
}

// Returns the latest local time that clocks have shown up to that instant.
function latestLocalS(name, atS) {
    const all = spans(name, atS - JUMP_S_MAX, atS);
    return Math.max(...all.map(({offsetS}, i) =>
        (i + 1 < all.length ? all[i + 1].fromS - 1 : atS) + offsetS));
}

// Returns the first instant at which clocks show that local time or a later
// one.
function firstS(name, localS) {
    const all = spans(name, localS - OFFSET_S_MAX, localS + OFFSET_S_MAX);
    for (let i = 0; ; i++) {
        const at = Math.max(localS - all[i].offsetS, all[i].fromS);
        if (i + 1 === all.length || at < all[i + 1].fromS)
            return at;
    }
}

module.exports = {CronError, cronNextMs, cronParse, firstS, zoneIsKnown};
