// SPDX-License-Identifier: MIT
// Reads and writes JSON with the bytes of the C library (tests/vectors):
// compact, reals with as few digits as they need. Integers that a number cannot
// hold are BigInts.
'use strict';
const {randomUUID} = require('node:crypto');

const {JSON_DEPTH_MAX} = require('./generated.js');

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

const TEXT_MAX = 4 << 20;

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

function numberWrite(x) {
    if (!Number.isFinite(x))
        throw new JsonError(`holds ${x}`);
    return Number.isSafeInteger(x) ? String(x) : realWrite(x); // -0: "0"
}

function bigintWrite(n) {
    if (n > INT64_MAX || n < -INT64_MAX - 1n)
        throw new JsonError('holds an integer of more than 64 bits');
    return String(n);
}

function stringWrite(s) {
    lengthCheck(s.length);
    if (!/[^ !#-[\]-~]/.test(s)) // it has only ASCII that needs no escape
        return `"${s}"`;
    const text = JSON.stringify(s);
    if (!text.includes('\\u')) // as it writes halves of pairs, and NUL
        return text;
    if (s.search(HALVES) >= 0)
        throw new JsonError('holds text that is not Unicode');
    if (s.includes('\0'))
        throw new JsonError('holds text with a NUL');
    // The C library writes \u001F with a capital letter.
    return text.replace(/\\(?:u(....)|.)/g, (all, code) =>
        code === undefined ? all : `\\u${code.toUpperCase()}`);
}

// Returns what JSON.stringify would write.
function plain(v, key) {
    if (ArrayBuffer.isView(v)) // toJSON would make an array of all its elements
        lengthCheck(2 * Object(v).length);
    if (v !== null && (typeof v === 'object' || typeof v === 'bigint') &&
        typeof v.toJSON === 'function')
        v = v.toJSON(key);
    return v instanceof Number || v instanceof String || v instanceof Boolean
        ? v.valueOf() : v;
}

// Returns undefined for what JSON.stringify leaves out.
function valueWrite(given, key, depth, onLoss) {
    const v = plain(given, key);
    const object = v ?? given; // an invalid Date has become null
    const find = onLoss === opaqueRefuse ? lossOf : anyLossOf;
    const loss = object !== null && typeof object === 'object' ? find(object) : undefined;
    if (loss !== undefined)
        onLoss(loss);
    switch (typeof v) {
    case 'number': return numberWrite(v);
    case 'bigint': return bigintWrite(v);
    case 'string': return stringWrite(v);
    case 'boolean': return v ? 'true' : 'false';
    case 'object': break;
    default: return undefined;
    }
    if (v === null)
        return 'null';
    if (depth === JSON_DEPTH_MAX)
        throw new JsonError(`is nested deeper than ${JSON_DEPTH_MAX}`);
    if (Array.isArray(v)) {
        let items = '';
        for (let i = 0; i < v.length; i++) {
            lengthCheck(items.length + 2 * (v.length - i));
            items += (i > 0 ? ',' : '') +
                (valueWrite(v[i], String(i), depth + 1, onLoss) ?? 'null');
        }
        return `[${items}]`;
    }
    const members = [];
    let length = 0;
    for (const name of Object.keys(v)) {
        const text = valueWrite(v[name], name, depth + 1, onLoss);
        if (text !== undefined)
            members.push(stringWrite(name) + ':' + text);
        lengthCheck(length += name.length + (text?.length ?? 0));
    }
    return '{' + members.join(',') + '}';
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
 * @param {(loss: string) => void} onLoss is called for each object whose content JSON drops */
function jsonWrite(v, onLoss = opaqueRefuse) {
    try {
        return valueWrite(v, '', 0, onLoss);
    } catch (err) { // in such an object, whatever was met first is not the cause
        throw err instanceof JsonError && !(err instanceof TooLarge) && isCircular(v) ? new JsonError(
            `refers to itself, so it is nested deeper than ${JSON_DEPTH_MAX}`) : err;
    }
}

// Writes what jsonRead returned, with the keys of objects in the order of their bytes.
function jsonSorted(v) {
    if (Array.isArray(v))
        return `[${v.map(jsonSorted).join(',')}]`;
    if (v === null || typeof v !== 'object')
        return jsonWrite(v);
    return `{${Object.keys(v).sort((a, b) =>
        Buffer.compare(Buffer.from(a), Buffer.from(b))).map((key) =>
        `${jsonWrite(key)}:${jsonSorted(v[key])}`).join(',')}}`;
}

// ---- Reading ----------------------------------------------------------------

// Both find every integer beyond 2^53, but no fence. The first is quicker, because V8 skips
// ahead only if the digits are written out. The second passes over the digits that begin a text.
const MANY_DIGITS = new RegExp(`${'\\d'.repeat(17)}|9${'\\d'.repeat(15)}`);
const MAY_BE_UNSAFE = /(?:^|[:,[\s-])(?:9\d{15}|\d{17})/;

// Works like JSON.parse, but integers beyond 2^53 become BigInts. It marks them
// as strings with a random prefix first.
function jsonRead(text) {
    if (!MANY_DIGITS.test(text) || !MAY_BE_UNSAFE.test(text))
        return JSON.parse(text);
    const mark = randomUUID();
    const marked = text.replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g,
        (token) => /^-?[1-9]\d{15,}$/.test(token) &&
            !Number.isSafeInteger(Number(token)) ? `"${mark}${token}"` : token);
    return JSON.parse(marked, (key, v) =>
        typeof v === 'string' && v.startsWith(mark)
            ? BigInt(v.slice(mark.length)) : v);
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

module.exports = {HALVES, JsonError, TooLarge, isCircular, jsonRead, jsonSorted, jsonWrite, lossOf,
                  lossRefuse, lostRead, lostWrite, realWrite, textClean};
