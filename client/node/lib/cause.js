// SPDX-License-Identifier: MIT
// Stores what a step has thrown as JSON, and builds an error from that. The first run and every
// replay get the built one, so that they cannot differ.
import {cut, isError} from './failure.js';
import {jsonRead, jsonWrite} from './json.js';

const FIELDS_BYTES_MAX = 16384; // together
const TEXT_BYTES_MAX = 4096;
const DEPTH_MAX = 8;
const CLASSES_MAX = 32;
const BUILT_IN = {EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError};

/** @typedef {{classes: string[], name: string, message: string, fields: object} |
 *      {value?: unknown}} Cause */

/** Is it data that JSON keeps as it is? The request within an error of HTTP is not.
 * @param {any} v @param {number} room */
function isPlain(v, room) {
    if (v === null || typeof v !== 'object')
        return !['function', 'symbol', 'undefined'].includes(typeof v);
    // A test runner may have an Object.prototype of its own.
    const base = Object.getPrototypeOf(v);
    return room > 0 && (Array.isArray(v) || base === null || Object.getPrototypeOf(base) === null) &&
        Object.values(v).every((one) => isPlain(one, room - 1));
}

/** Returns those fields that are plain data and find room.
 * @param {Record<string, unknown>} object */
function fieldsOf(object) {
    const fields = [];
    let room = FIELDS_BYTES_MAX;
    for (const name of Object.keys(object)) {
        try {
            const text = isPlain(object[name], DEPTH_MAX) && jsonWrite([name, object[name]]);
            if (text && Buffer.byteLength(text) <= room) {
                room -= Buffer.byteLength(text);
                fields.push(jsonRead(text));
            }
        } catch { // it is no JSON, or its getter has thrown
        }
    }
    return Object.fromEntries(fields);
}

/** @param {any} thrown @returns {Cause} */
export function causeStored(thrown) {
    try {
        if (!isError(thrown))
            return fieldsOf({value: thrown});
        const classes = [];
        for (let at = Object.getPrototypeOf(thrown); Object.getPrototypeOf(at) !== null &&
             classes.length < CLASSES_MAX; at = Object.getPrototypeOf(at))
            classes.push(cut(String(at.constructor?.name), TEXT_BYTES_MAX));
        // A DOMException inherits its code.
        return {classes, name: cut(String(thrown.name), TEXT_BYTES_MAX),
                message: cut(String(thrown.message), TEXT_BYTES_MAX),
                fields: {...fieldsOf({code: thrown.code}), ...fieldsOf(thrown)}};
    } catch { // a getter has thrown
        return {};
    }
}

/** JavaScript cannot find a class by its name, so the error has the nearest built-in class.
 * @param {any} cause a Cause */
export function causeBuilt({classes, name, message, fields, value}) {
    if (classes === undefined)
        return value;
    const err = new (BUILT_IN[classes.find((one) => Object.hasOwn(BUILT_IN, one))] ?? Error)(message);
    const own = (v, enumerable) => ({value: v, enumerable, writable: true, configurable: true});
    Object.defineProperties(err, {name: own(name, false), stack: own(`${name}: ${message}`, false)});
    for (const [key, v] of Object.entries(fields))
        Object.defineProperty(err, key, own(v, true));
    return err;
}
