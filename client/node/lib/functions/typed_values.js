// SPDX-License-Identifier: MIT
// Checks arguments and results with a Standard Schema (zod, valibot and others).
// Values travel as plain JSON. Where a schema refuses a value that JSON cannot
// have carried as it was, it is offered what that value stands for: a Date for its
// text, say. So a value changes its type only where the schema asks for that.
'use strict';
const {isDeepStrictEqual, types} = require('node:util');

const {lossOf} = require('../base/json.js');

/** @typedef {{message: string, path?: readonly any[]}} Issue */
/** @typedef {{'~standard': {validate(value: unknown): any}}} Schema */

const DEPTH_MAX = 100; // JSON of that depth is refused later
const ROUNDS_MAX = 16; // of a check; a schema may tell its issues a few at a time
const ISSUES_SHOWN = 5;
const DEFAULTS_TRIED = 100; // members of the arguments of a unique task
const DATE = /^\d{4}-\d\d-\d\d(T\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d))?$/;
const BASE64 = /^[\w+/-]*={0,2}$/;

// A value does not fit its schema.
class Mismatch extends Error {
    name = 'Mismatch';
}

/** @param {string} what @param {any} schema */
function schemaCheck(what, schema) {
    if (typeof schema?.['~standard']?.validate !== 'function')
        throw new TypeError(`${what}: must be a Standard Schema, such as one of zod`);
}

/** The first test only saves time.
 * @param {unknown} v */
const isBytes = (v) => ArrayBuffer.isView(v) && types.isUint8Array(v);

/** Returns a copy as JSON will bring it. What JSON refuses stays as it is.
 * @param {any} value @returns {any} */
function travelled(value, depth = 0) {
    if (typeof value === 'bigint')
        return Number.isSafeInteger(Number(value)) ? Number(value) : value;
    if (value === null || (typeof value !== 'object' && typeof value !== 'function'))
        return value;
    if (isBytes(value)) // base64url with padding, as Python writes bytes
        return Buffer.from(value).toString('base64').replaceAll('+', '-').replaceAll('/', '_');
    const v = typeof value.toJSON === 'function' ? value.toJSON() ?? value : value;
    if (depth < DEPTH_MAX && Array.isArray(v)) {
        const items = [];
        for (let i = 0; i < v.length; i++)
            items.push(travelled(v[i], depth + 1) ?? null);
        return items;
    }
    if (depth === DEPTH_MAX || Object.prototype.toString.call(v) !== '[object Object]')
        return v;
    /** @type {Record<string, unknown>} */
    let copy = {};
    for (const key in v) {
        const one = Object.prototype.hasOwnProperty.call(v, key) ? v[key] : undefined;
        if (one !== undefined && key === '__proto__') // An assignment would set the prototype.
            copy = {...copy, [key]: travelled(one, depth + 1)};
        else if (one !== undefined)
            copy[key] = travelled(one, depth + 1);
    }
    return copy;
}

/** Returns what a value of JSON may stand for, or else the value.
 * @param {unknown} v */
function revived(v) {
    if (typeof v === 'string' && DATE.test(v))
        return new Date(v);
    if (typeof v === 'string' && v.length % 4 === 0 && BASE64.test(v))
        return Buffer.from(v, 'base64');
    return Number.isSafeInteger(v) ? BigInt(Number(v)) : v ?? undefined;
}

/** @param {Issue} issue @returns {any[]} */
function keysOf({path = []}) {
    return Array.from(path, (step) => typeof step === 'object' ? step.key : step);
}

/** Revives the value that an issue is about. Returns true if that changed it.
 * @param {{value: any}} box @param {Issue} issue */
function revive(box, issue) {
    const keys = ['value', ...keysOf(issue)], last = keys.pop();
    const has = (o, key) => o !== null && typeof o === 'object' && Object.hasOwn(o, key);
    const holder = keys.reduce((o, key) => has(o, key) ? o[key] : null, box);
    if (!has(holder, last))
        return false;
    const old = holder[last];
    holder[last] = revived(old);
    return !Object.is(holder[last], old);
}

/** @param {string} what @param {readonly Issue[]} issues */
function mismatch(what, issues) {
    return new Mismatch(issues.slice(0, ISSUES_SHOWN).map((issue) =>
        `${[what, ...keysOf(issue).map(String)].join('.')}: ${issue.message}`).join('; '));
}

// A check is a generator that yields each answer of a schema, and gets it back without its promise.
// So the same check can run with and without waiting.

/** @template T @param {Generator<any, T>} check @returns {Promise<T>} */
async function awaited(check) {
    let step = check.next();
    while (!step.done)
        step = await Promise.resolve(step.value).then((answer) => check.next(answer),
                                                      (err) => check.throw(err));
    return step.value;
}

/** Throws TypeError if a schema answers with a promise.
 * @template T @param {Generator<any, T>} check @param {string} why @returns {T} */
function atOnce(check, why) {
    let step = check.next();
    for (; !step.done; step = check.next(step.value))
        if (typeof step.value?.then === 'function') {
            step.value.then(undefined, () => {});
            throw new TypeError(why);
        }
    return step.value;
}

/** Returns the schema's output for a value of JSON. Throws Mismatch.
 * @param {Schema} schema @param {string} what @param {unknown} json */
function* reading(schema, what, json) {
    const box = {value: travelled(json)}, first = new Map();
    const place = (issue) => keysOf(issue).map(String).join('.');
    for (let round = 1; ; round++) {
        const {value, issues} = yield schema['~standard'].validate(box.value);
        if (!issues)
            return value;
        // The first complaint about a place speaks of the value that was sent.
        for (const issue of issues.filter((one) => !first.has(place(one))))
            first.set(place(issue), issue);
        if (issues.filter((issue) => revive(box, issue)).length === 0 ||
            round === ROUNDS_MAX)
            throw mismatch(what, issues.map((issue) => first.get(place(issue))));
    }
}

/** Returns the type of a value that JSON carries as another type, or undefined.
 * @param {unknown} v */
function kindOf(v) {
    return typeof v === 'bigint' ? 'bigint' : typeof v !== 'object' ? undefined
        : isBytes(v) ? 'bytes' : types.isDate(v) ? 'Date' : undefined;
}

/** Returns the keys of a Date, a BigInt or bytes that the schema lets through, but that
 * the receiver would not get. A schema that takes the JSON as it is revives nothing.
 * @param {any} given @param {any} taken the schema's output for it
 * @param {any} read the receiver's @returns {string[] | undefined} */
function lostAt(given, taken, read, depth = 0) {
    const kind = kindOf(given);
    if (kind !== undefined) {
        const isGiven = (v) => kindOf(v) === kind &&
            (v === given || isDeepStrictEqual(travelled(v), travelled(given)));
        return isGiven(taken) && !isGiven(read) ? [] : undefined;
    }
    if (given === null || typeof given !== 'object' || depth === DEPTH_MAX)
        return undefined;
    for (const key of Array.isArray(given) ? given.keys() : Object.keys(given)) {
        const one = given[key];
        const keys = (typeof one !== 'object' && typeof one !== 'bigint') || taken?.[key] === undefined
            ? undefined : lostAt(one, taken[key], read?.[key], depth + 1);
        if (keys !== undefined)
            return [String(key), ...keys];
    }
    return undefined;
}

/** Returns what JSON would drop of a value that has travelled, or undefined.
 * @param {any} json @returns {string | undefined} */
function lossIn(json, depth = 0) {
    if (json === null || typeof json !== 'object' || depth === DEPTH_MAX)
        return undefined;
    let loss = lossOf(json);
    for (const one of Object.values(json))
        loss ??= lossIn(one, depth + 1);
    return loss;
}

/** Returns the JSON to send for a value. Throws Mismatch, also if the receiver would.
 * @param {Schema} schema @param {string} what @param {unknown} value */
function* writing(schema, what, value) {
    const json = travelled(value); // at once: the caller may change its objects
    const {value: taken, issues} = yield schema['~standard'].validate(value);
    if (issues)
        throw mismatch(what, issues);
    const loss = lossIn(json);
    if (loss !== undefined)
        throw new Mismatch(`${what} ${loss}`);
    let read;
    try {
        read = yield* reading(schema, what, json);
    } catch (err) {
        throw err instanceof Mismatch
            ? new Mismatch(`${err.message} (after it was converted to JSON and ` +
                           `back)`) : err;
    }
    const path = lostAt(value, taken, read);
    if (path !== undefined)
        throw mismatch(what, [{path, message: 'would arrive as another value: ' +
            'let the schema ask for its type alone, or convert it yourself'}]);
    return json;
}

/** @param {Schema} schema @param {string} what @param {unknown} json */
function valueRead(schema, what, json) {
    return awaited(reading(schema, what, json));
}

/** @param {Schema} schema @param {string} what @param {unknown} value */
function valueWrite(schema, what, value) {
    return awaited(writing(schema, what, value));
}

// As null, a last argument that is undefined would hide its parameter's default.
function argsTrim(args) {
    return args.at(-1) !== undefined ? args
        : args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);
}

/** @param {Schema[]} schemas @param {unknown[]} args */
function countCheck(schemas, args) {
    if (args.length > schemas.length)
        throw new Mismatch(`the task takes ${schemas.length} argument${
            schemas.length === 1 ? '' : 's'}, not ${args.length}`);
}

/** Within a run, Promise.all is watched, and would take longer than most schemas.
 * @param {Schema[]} schemas @param {unknown[]} args */
function* argsReading(schemas, args) {
    countCheck(schemas, args);
    const values = [];
    for (let i = 0; i < schemas.length; i++)
        values.push(yield* reading(schemas[i], `argument ${i + 1}`, args[i]));
    return values;
}

/** @param {Schema[]} schemas @param {unknown[]} args */
function argsRead(schemas, args) {
    return awaited(argsReading(schemas, args));
}

/** Does what argsWrite does, for one argument after the other.
 * @param {Schema[]} schemas @param {unknown[]} args */
function* argsWriting(schemas, args) {
    countCheck(schemas, args);
    const json = [];
    for (let i = 0; i < schemas.length; i++)
        json.push(yield* writing(schemas[i], `argument ${i + 1}`, args[i]));
    return json.slice(0, args.length);
}

/** @param {Schema[]} schemas @param {unknown[]} args */
async function argsWrite(schemas, args) {
    countCheck(schemas, args);
    return (await Promise.all(schemas.map(
        (schema, i) => valueWrite(schema, `argument ${i + 1}`, args[i])))).slice(0, args.length);
}

/** Returns the arguments without the values that the schemas would fill in. So all
 * ways to write one call get one unique key.
 * @param {Schema[]} schemas @param {unknown[]} args as argsWrite returned them */
function* argsShortening(schemas, args) {
    const short = travelled(args), full = yield* argsReading(schemas, args);
    let tries = 0;
    const shorten = function* (holder, keys) {
        for (const key of Object.keys(holder)) {
            const value = holder[key], at = [...keys, key];
            if (tries++ >= DEFAULTS_TRIED)
                return;
            delete holder[key];
            let read = null;
            try {
                read = yield* argsReading(schemas, short);
            } catch {
                // The schema needs the value.
            }
            if (isDeepStrictEqual(read, full) &&
                isDeepStrictEqual(travelled(at.reduce((o, k) => o?.[k], read)), value))
                continue;
            holder[key] = value;
            if (value !== null && typeof value === 'object' && !Array.isArray(value))
                yield* shorten(value, at);
        }
    };
    yield* shorten(short, []);
    return short;
}

module.exports = {Mismatch, argsRead, argsShortening, argsTrim, argsWrite, argsWriting, atOnce,
                  awaited, lostAt, revived, schemaCheck, travelled, valueRead, valueWrite};
