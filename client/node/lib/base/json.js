// SPDX-License-Identifier: MIT
// Reads and writes JSON with the bytes of the C library (tests/vectors):
// compact, reals with as few digits as they need. Integers that a number cannot
// hold are BigInts.
'use strict';
const {randomBytes, randomUUID} = require('node:crypto');

const {JSON_DEPTH_MAX, LARGE_BYTES_MAX} = require('./generated.js');

const INT64_MAX = 2n ** 63n - 1n;
// Halves of surrogate pairs: UTF-8 has none.
const HALVES = /\p{Surrogate}/gu;

// The value has no JSON that Stint takes. The text stands behind a name: "holds
// NaN".
class JsonError extends Error {
    name = 'JsonError';
}

// The JSON would have more than TEXT_MAX characters. Callers have lower bounds of their own.
class TooLarge extends JsonError {}

const TEXT_MAX = LARGE_BYTES_MAX;

/** Throws TooLarge if so many characters are too many, before more memory is spent on them.
 * @param {number} length */
function lengthCheck(length) {
    if (length > TEXT_MAX)
        throw new TooLarge(`is larger than ${TEXT_MAX} bytes`);
}

// ---- Writing ----------------------------------------------------------------

// Writes a point or an exponent, so that a real stays one.
function realWrite(x) {
    const [mantissa, exponent] = x.toExponential().split('e');
    if (x !== 0 && (exponent < -4 || exponent >= 16))
        return `${mantissa}e${Number(exponent)}`;
    return Number.isInteger(x) ? `${x}.0` : String(x);
}

/** @param {bigint} n */
function bigintWrite(n) {
    if (n > INT64_MAX || n < -INT64_MAX - 1n)
        throw new JsonError('holds an integer of more than 64 bits');
    return String(n);
}

/** Refuses an escape of JSON.stringify, or returns it as the C library writes it.
 * @param {string} escape @param {string | undefined} code the digits behind \u */
function escapeWrite(escape, code) {
    if (code === '0000')
        throw new JsonError('holds text with a NUL');
    if (code?.startsWith('d')) // half of a surrogate pair
        throw new JsonError('holds text that is not Unicode');
    return code === undefined ? escape : `\\u${code.toUpperCase()}`;
}

/** An onEscape that turns half of a surrogate pair into U+FFFD.
 * @type {typeof escapeWrite} */
const halfReplace = (escape, code) => code?.startsWith('d') ? '\ufffd' : escapeWrite(escape, code);

/** Returns what JSON.stringify would write in place of an object or a BigInt.
 * @param {any} v @param {string | number} key */
function plain(v, key) {
    if (ArrayBuffer.isView(v)) // toJSON would make an array of all its elements
        lengthCheck(2 * Object(v).length);
    if (typeof v.toJSON === 'function')
        v = v.toJSON(String(key));
    return v instanceof Number || v instanceof String || v instanceof Boolean || v instanceof BigInt
        ? v.valueOf() : v;
}

// JSON.stringify refuses BigInts, and writes very large and very small reals in another way than the
// C library. It gets these as strings that begin with PREFIX, which never leaves the process.
const PREFIX = randomBytes(12).toString('hex');
const PREFIXED = new RegExp(`"${PREFIX}([^"]*)"`, 'g');

// Walks a value once before JSON.stringify writes it, and refuses what JSON cannot hold. It copies
// only the objects in which it replaces something.
class Walk {
    #hasPrefixes = false;
    #length = 0; // The JSON has about so many characters, or more.
    /** @type {object[]} the objects that hold the current value */
    #holders = [];
    #onLoss;
    #lossOf;

    /** @param {(loss: string) => void} onLoss */
    constructor(onLoss) {
        this.#onLoss = onLoss;
        this.#lossOf = onLoss === opaqueRefuse ? lossOf : anyLossOf;
    }

    /** Returns what JSON.stringify has to get for a value.
     * @param {any} given @param {string | number} key @returns {unknown} */
    #value(given, key) {
        if (given === null || (typeof given !== 'object' && typeof given !== 'bigint'))
            return this.#scalar(given);
        const v = plain(given, key);
        const object = v ?? given; // an invalid Date has become null
        const loss = typeof object === 'object' ? this.#lossOf(object) : undefined;
        if (loss !== undefined)
            this.#onLoss(loss);
        if (v === null || typeof v !== 'object')
            return this.#scalar(v);
        if (this.#holders.length === JSON_DEPTH_MAX || this.#holders.includes(v))
            throw new JsonError(`is nested deeper than ${JSON_DEPTH_MAX}`);
        // What toJSON has returned may have a toJSON again, which a copy lacks.
        const isCopied = typeof v.toJSON === 'function';
        this.#holders.push(v);
        const checked = Array.isArray(v) ? this.#items(isCopied ? Array.from(v) : v)
            : this.#members(isCopied ? {...v} : v);
        this.#holders.pop();
        return checked;
    }

    /** @param {unknown} v */
    #scalar(v) {
        if (typeof v === 'string') {
            this.#length += v.length;
        } else if (typeof v === 'number') {
            if (!Number.isFinite(v))
                throw new JsonError(`holds ${v}`);
            if (Math.abs(v) > Number.MAX_SAFE_INTEGER || (Math.abs(v) < 1e-4 && v !== 0))
                return this.#prefixed(realWrite(v));
        } else if (typeof v === 'bigint') {
            return this.#prefixed(bigintWrite(v));
        }
        return typeof v === 'function' ? undefined : v;
    }

    /** @param {string} number */
    #prefixed(number) {
        this.#hasPrefixes = true;
        this.#length += number.length;
        return PREFIX + number;
    }

    /** @param {unknown[]} array */
    #items(array) {
        let copy;
        this.#length += array.length;
        for (let i = 0; i < array.length; i++) {
            lengthCheck(this.#length++);
            const given = array[i], v = this.#value(given, i);
            if (v !== given)
                (copy ??= Array.from(array))[i] = v;
        }
        return copy ?? array;
    }

    /** @param {Record<string, unknown>} object */
    #members(object) {
        let copy;
        for (const name in object) { // V8 is quickest with this loop and this test.
            if (!Object.prototype.hasOwnProperty.call(object, name))
                continue;
            lengthCheck(this.#length += name.length + 1);
            const given = object[name], v = this.#value(given, name);
            if (v !== given)
                (copy ??= {...object})[name] = v;
        }
        return copy ?? object;
    }

    /** @param {unknown} v @param {typeof escapeWrite} onEscape @returns {string | undefined} */
    write(v, onEscape) {
        const checked = this.#value(v, '');
        lengthCheck(this.#length);
        let text = JSON.stringify(checked);
        if (this.#hasPrefixes)
            text = text.replace(PREFIXED, '$1');
        lengthCheck(text?.length ?? 0);
        return text?.includes('\\u') ? text.replace(/\\(?:u(....)|.)/g, onEscape) : text;
    }
}

/** The default onLoss. It gets only what lossOf finds.
 * @param {string} loss */
function opaqueRefuse(loss) {
    throw new JsonError(loss);
}

/** An onLoss that refuses every object whose content JSON drops.
 * @param {string} loss */
function lossRefuse(loss) {
    throw new JsonError(`${loss}: convert it first`);
}

/** Returns the JSON of a value, or undefined for what JSON.stringify leaves out.
 * Throws JsonError.
 * @param {unknown} v
 * @param {(loss: string) => void} onLoss is called for each object whose content JSON drops
 * @param {typeof escapeWrite} onEscape */
function jsonWrite(v, onLoss = opaqueRefuse, onEscape = escapeWrite) {
    try {
        return new Walk(onLoss).write(v, onEscape);
    } catch (err) { // in such an object, whatever was met first is not the cause
        throw err instanceof JsonError && !(err instanceof TooLarge) && isCircular(v) ? new JsonError(
            `refers to itself, so it is nested deeper than ${JSON_DEPTH_MAX}`) : err;
    }
}

// Below these characters, the order of UTF-16 is that of UTF-8.
const HIGH = /[\ud800-\uffff]/;

const NOT_LITERAL = /["\\\0-\x1f\ud800-\udfff]/;

/** Writes what jsonRead returned, with the keys of objects in the order of their bytes.
 * @param {any} v
 * @param {{given: string[], keys: string[], fronts: string[]}[]} shapes the last object at each depth
 * @returns {string} */
function jsonSorted(v, shapes = [], depth = 0) {
    if (typeof v === 'string' && !NOT_LITERAL.test(v))
        return `"${v}"`;
    if (v === null || typeof v === 'boolean' ||
        typeof v === 'number' && (v === 0 || Math.abs(v) >= 1e-4 && Math.abs(v) <= Number.MAX_SAFE_INTEGER))
        return String(v);
    if (typeof v !== 'object')
        return String(jsonWrite(v));
    let text = '';
    if (Array.isArray(v)) {
        for (let i = 0; i < v.length; i++)
            text += (i === 0 ? '' : ',') + jsonSorted(v[i], shapes, depth + 1);
        return `[${text}]`;
    }
    const given = Object.keys(v), last = shapes[depth];
    if (last?.given.length !== given.length || given.some((key, i) => key !== last.given[i])) {
        const keys = [...given].sort(
            given.some((key) => HIGH.test(key)) ? (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)) : undefined);
        shapes[depth] = {given, keys, fronts: keys.map((key, i) => `${i === 0 ? '' : ','}${jsonSorted(key)}:`)};
    }
    const {keys, fronts} = shapes[depth];
    for (let i = 0; i < keys.length; i++)
        text += fronts[i] + jsonSorted(v[keys[i]], shapes, depth + 1);
    return `{${text}}`;
}

// ---- Reading ----------------------------------------------------------------

// Both find every integer beyond 2^53, but no fence. The first is quicker, because V8 skips
// ahead only if the digits are written out. The second passes over the digits that begin a text.
const MANY_DIGITS = new RegExp(`${'\\d'.repeat(17)}|9${'\\d'.repeat(15)}`);
const MAY_BE_UNSAFE = /(?:^|[:,[\s-])(?:9\d{15}|\d{17})/;

// Works like JSON.parse, but integers beyond 2^53 become BigInts. It prefixes them
// as strings with a random prefix first.
function jsonRead(text) {
    if (!MANY_DIGITS.test(text) || !MAY_BE_UNSAFE.test(text))
        return JSON.parse(text);
    const prefix = randomUUID();
    const prefixed = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g,
        (token) => /^-?[1-9]\d{15,}$/.test(token) &&
            !Number.isSafeInteger(Number(token)) ? `"${prefix}${token}"` : token);
    return JSON.parse(prefixed, (key, v) =>
        typeof v === 'string' && v.startsWith(prefix)
            ? BigInt(v.slice(prefix.length)) : v);
}

// Replaces what JSON of the worker cannot hold: NUL and halves of surrogate
// pairs.
function textClean(text) {
    return text.replace(HALVES, '\ufffd').replaceAll('\0', '\ufffd');
}

// ---- What JSON drops --------------------------------------------------------
// Knows the objects whose content JSON drops.

const OPAQUE = ['Map', 'Set', 'Promise', 'Generator', 'AsyncGenerator', 'ArrayBuffer'];

/** Returns what JSON loses of the object itself, as a text behind a name, or undefined.
 * @param {any} object @returns {string | undefined} */
function lossOf(object) {
    if (object instanceof Date && Number.isNaN(object.getTime()))
        return 'holds an invalid Date, which JSON turns into null';
    const kind = object[Symbol.toStringTag];
    if (OPAQUE.includes(kind) && typeof object.toJSON !== 'function')
        return `holds ${kind.startsWith('A') ? 'an' : 'a'} ${kind}, which JSON turns into {}`;
    return undefined;
}

/** Like lossOf, but it also knows objects that keep their content out of JSON's sight, such as
 * an Error or the Response of fetch().
 * @param {any} object @returns {string | undefined} */
function anyLossOf(object) {
    const kind = object instanceof Error ? 'Error' : object[Symbol.toStringTag];
    const isHidden = kind !== undefined && typeof object.toJSON !== 'function' &&
        !ArrayBuffer.isView(object) && Object.keys(object).length === 0;
    return lossOf(object) ?? (isHidden ? `holds an object ${kind}, which JSON turns into {}`
                                       : undefined);
}

/** @param {unknown} value */
function isCircular(value) {
    try {
        JSON.stringify(value, (key, one) => typeof one === 'bigint' ? 0 : one);
        return false;
    } catch (err) {
        return /circular/.test(err?.message);
    }
}

/** Returns the JSON that stands for a result which JSON cannot hold.
 * @param {string} loss a text behind "it" */
const lostWrite = (loss) => JSON.stringify({$stint: ['lost', textClean(loss)]});

/** Returns the loss if lostWrite has written this result, and otherwise undefined.
 * @param {any} result @returns {string | undefined} */
const lostRead = (result) => result?.$stint?.[0] === 'lost' ? result.$stint[1] : undefined;

module.exports = {HALVES, JsonError, TooLarge, halfReplace, isCircular, jsonRead, jsonSorted, jsonWrite,
                  lossOf, lossRefuse, lostRead, lostWrite, realWrite, textClean};
