// SPDX-License-Identifier: MIT
// Checks the options of a task. base/generated.js has their table; core/task does
// the same in C (tests/vectors).
'use strict';
const {ARGS_BYTES_MAX, COST_MAX, DEPENDS_MAX, FIELDS, NEEDS, TAGS_MAX, TASK_LIMITS_MAX,
       WORD_BYTES_MAX} = require('../base/generated.js');
const {GROUP, isKey, isLimit} = require('../base/ids.js');
const {JsonError, TooLarge, jsonWrite, lossRefuse} = require('../base/json.js');
const {idText, unknownName} = require('../base/option_names.js');
const {TIME_MS_MAX, dateRead, durationMs, inSeconds, instantMs, timeIsOut, timeRead, timeWrite} =
    require('../base/time.js');
const {warnOfMilliseconds, warnOnce} = require('../base/warn.js');
const {CronError, cronParse, firstS, zoneIsKnown} = require('./cron.js');

const TIME_RANGE = 'must be a time in the years 1970 to 9999';
const TIME_DIGITS = 'as a number it means seconds since the epoch; ' +
    'write a date as 2026-12-25T00:00:00Z';
const TIME_EARLY = 'is before 1990, because a number means seconds since 1970: ' +
    'write "+300s" or "+5m"';
const YEAR_1990_MS = 631152000000; // A smaller number, other than 0, is meant as a distance.
const FAR_MS = 315576000000; // ten years
// The ms of seconds such as 20261225 and 202612251030.
const SPELLS_DATE = /^(19|20)\d\d(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])(\d{4})?000$/;
const ID = '[A-Za-z0-9_.:-]{1,128}';

// Refuses a value with a better text than that of the table.
class Wrong extends Error {}

// ---- Readers return the value in the option's unit, or undefined ------------

function matching(pattern) {
    const whole = new RegExp(`^(?:${pattern})$`);
    return (v) => typeof v === 'string' && whole.test(v) ? v : undefined;
}

function id(pattern) {
    const read = matching(pattern);
    return (v) => read(idText(v));
}

function list(item, most) {
    return (v) => {
        if (!Array.isArray(v) || v.length > most)
            return undefined;
        const all = [...v].map((one) => item(one));
        return all.includes(undefined) ? undefined : all;
    };
}

function label(v) {
    // eslint-disable-next-line no-control-regex
    return typeof v === 'string' && /^[^\0-\x1f\x7f\p{Surrogate}]+$/u.test(v) &&
        Buffer.byteLength(v) <= WORD_BYTES_MAX ? v : undefined;
}

function number(v, least, most) {
    const n = typeof v === 'bigint' ? Number(v) : v;
    if (typeof n === 'number' && n > most)
        throw new Wrong(`must be at most ${most}`);
    return typeof n === 'number' && n >= least ? n : undefined;
}

// A number with so many steps to one, or undefined.
function rounded(v, least, most, steps) {
    const n = number(v, least, most);
    return n === undefined ? n : Math.trunc(n * steps + 0.5) / steps;
}

function seconds(v, least, most) {
    return rounded(inSeconds(v), least, most, 1000);
}

function count(v, least, most) {
    const n = number(v, least, most);
    return Number.isInteger(n) ? n : undefined;
}

function flag(v) {
    return typeof v === 'boolean' ? v : undefined;
}

// ms since the epoch, or +ms or -ms from Redis's now.
function time(v) {
    const atMs = instantMs(v), inMs = durationMs(v);
    if (inMs !== null)
        return Math.abs(inMs) > TIME_MS_MAX ? undefined : `${inMs < 0 ? '' : '+'}${Math.floor(inMs)}`;
    const ms = timeParse(atMs === null ? v : atMs / 1000);
    const isNumber = typeof v === 'string' ? /^[\d.]+$/.test(v) : atMs === null;
    if (isNumber && Number(ms) > 0) {
        if (SPELLS_DATE.test(ms))
            throw new Wrong(TIME_DIGITS);
        if (Number(ms) < YEAR_1990_MS)
            throw new Wrong(TIME_EARLY);
        if (Math.abs(Number(ms) - Date.now()) > FAR_MS)
            warnOnce('a time as a number means seconds since 1970, and this one is more than ' +
                     'ten years before or after now. For a delay, pass "+300s"');
    }
    return ms;
}

function timeParse(v) {
    const s = typeof v === 'bigint' ? Number(v) : v;
    if (typeof s === 'number' ? s < 0 || s >= 253402300800
                              : typeof s === 'string' && timeIsOut(s))
        throw new Wrong(TIME_RANGE);
    if (typeof s === 'number')
        return s >= 0 ? String(Math.trunc(s * 1000 + 0.5)) : undefined;
    const found = typeof s === 'string' ? timeRead(s) : null;
    if (found === null)
        return undefined;
    return (found.relative && found.ms >= 0 ? '+' : '') + found.ms;
}

function isObject(v) {
    return v !== null && typeof v === 'object' && !Array.isArray(v);
}

// The text of the JSON.
function tree(is) {
    return (v) => is(v) ? jsonWrite(v, lossRefuse) : undefined;
}

function cronline(v) {
    if (typeof v !== 'string' || v.includes('\0'))
        return undefined;
    cronParse(v);
    return v;
}

// 1 to 3, or replicas=N.
function durability(v) {
    const text = matching('[123]|replicas=([1-9][0-9]?|100)')(
        ['number', 'bigint'].includes(typeof v) ? String(v) : v);
    return text?.length === 1 ? Number(text) : text;
}

// Returns a number as it was written.
function timeout(given, least, most) {
    const v = inSeconds(given), s = seconds(v, least, most);
    return s === undefined || Number(v) === 0 ? undefined : v;
}

function costs(v) {
    const all = isObject(v) ? Object.entries(v) : null;
    return all && all.length <= TASK_LIMITS_MAX && all.every(([limit, n]) =>
        isLimit(limit) && Number.isInteger(n) && n >= 0 && n <= COST_MAX) ? {...v} : undefined;
}

const READERS = {
    FUNCTION: matching('[A-Za-z0-9_.:/-]{1,128}'), ID: id(ID),
    LABEL: label, GROUP: matching(GROUP), ARRAY: tree(Array.isArray),
    OBJECT: tree(isObject), TIME: time, SECONDS: seconds, COUNT: count,
    TIMEOUT: timeout,
    FACTOR: (v, least, most) => rounded(v, least, most, 100000), FLAG: flag,
    IDS: list(id(`(${GROUP}/)?${ID}`), DEPENDS_MAX), CRON: cronline,
    ZONE: (v) => typeof v === 'string' && zoneIsKnown(v) ? v : undefined,
    DURABILITY: durability, TAGS: list(matching('[A-Za-z0-9_.:/-]{1,64}'), TAGS_MAX),
    LIMITS: list((v) => isLimit(v) ? v : undefined, TASK_LIMITS_MAX), COSTS: costs,
    BATCH: matching('[A-Za-z0-9_.:-]{1,64}'),
    CALLER: matching('[A-Za-z0-9_.-]{1,128}(~[0-9]{1,3})?/' +
                     '[A-Za-z0-9_.:-]{1,128}@[0-9]{1,16}([.][0-9]{1,7})?'),
    // W3C Trace Context, version 00: no id is all zeros.
    TRACE: matching('00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-' +
                    '[0-9a-f]{2}'),
    UNIQUE: (v) => typeof v === 'boolean' || isKey(idText(v)) ? idText(v) : undefined,
    CHOICE: (v, _least, _most, choices) => choices.includes(v) ? v : undefined};

// ---- All of them ------------------------------------------------------------

// Refuses values that are right alone, but not together.
function compare(f, given, errors) {
    for (const {name, others, error} of NEEDS)
        if (f[name] !== undefined && others.every((other) => given[other] === undefined))
            errors[name] = error;
    // begin generated: conflicts (schema/conflicts.toml)
    if (!((f.missed ?? "one") === "one") && (given.cronline === undefined || f.broadcast))
        errors.missed = "needs a cronline, and no broadcast";
    if (f.batch !== undefined && f.batch === f.after_batch)
        errors.after_batch = "must not be the batch of the task";
    if ((f.on_failure ?? "end") === "next" && given.cronline === undefined && (f.repeats ?? 1) === 1 && (given.period === undefined || !(given.repeats === undefined)))
        errors.on_failure = "next has no meaning for a task that does not repeat: see retry_failed";
    if (f.on_duplicate && !(f.unique) && !(f.unique_for))
        errors.on_duplicate = "has no meaning without unique or unique_for";
    if ((f.max_crashes ?? 3) === 0)
        errors.max_crashes = "must be a whole number >= 1 (-1: without end)";
    if (f.broadcast && f.limits?.length > 0)
        errors.limits = "have no meaning for a broadcast";
    if (f.broadcast && f.id?.length > 120)
        errors.id = "must be up to 120 characters with broadcast";
    // end generated: conflicts
}

// Returns {f, errors}: the options in use, and a text for each that is wrong.
// An option that is undefined is not given.
function optionsRead(given) {
    if (!isObject(given))
        return {f: {}, errors: {task: 'must be a JSON object'}};
    const {f, errors} = valuesRead(
        given, given.function === undefined ? {function: 'is required'} : {});
    compare(f, given, errors);
    return {f, errors};
}

/** Adds one option to f, or what is wrong with it to errors.
 * @param {string} key @param {unknown} value
 * @param {Record<string, any>} f @param {object} errors */
function valueRead(key, value, f, errors) {
    const name = key === 'group' ? 'group_name' : key;
    if (value === undefined)
        return;
    if (!Object.hasOwn(FIELDS, name)) {
        errors[name] = unknownName(name, Object.keys(FIELDS));
        return;
    }
    const {kind, least, most, choices, error} = FIELDS[name];
    try {
        f[name] = READERS[kind](value, least, most, choices);
        if (f[name] === undefined)
            errors[key] = error;
        else if (kind === 'SECONDS' || kind === 'TIMEOUT')
            warnOfMilliseconds(name, value);
    } catch (err) {
        if (!(err instanceof Wrong || err instanceof CronError ||
              err instanceof JsonError))
            throw err;
        errors[name] = err instanceof TooLarge ? `too big: more than ${ARGS_BYTES_MAX} bytes`
            : err.message.replace(/^is nested/, 'must not be nested');
    }
}

/** Returns the options with the times that have no offset read in their timezone. A task
 * without a cronline then loses that zone.
 * @param {Record<string, any>} given */
function timesLocalized(given) {
    if (READERS.ZONE(given.timezone) === undefined)
        return given;
    const options = {...given};
    for (const name of ['start_time', 'stop_time']) {
        const ms = typeof given[name] === 'string' ? dateRead(given[name], false) : null;
        if (ms === null)
            continue;
        options[name] = timeWrite(firstS(given.timezone, Math.floor(ms / 1000)) * 1000 + ms % 1000);
        if (given.cronline === undefined)
            delete options.timezone;
    }
    return options;
}

// The same as optionsRead for some of a task's options: it checks each by itself.
function valuesRead(given, errors = {}) {
    const f = {};
    for (const [key, value] of Object.entries(timesLocalized(given)))
        valueRead(key, value, f, errors);
    if (given.group !== undefined && (given.group_name ?? given.group) !== given.group)
        errors.group_name = 'differs from group: pass only group';
    return {f, errors};
}

module.exports = {optionsRead, valueRead, valuesRead};
