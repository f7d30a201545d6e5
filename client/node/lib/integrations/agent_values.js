// SPDX-License-Identifier: MIT
// Turns the values of the AI SDK's models and tools into plain data for a step, and back.
//
// Workflows under way have values in this form, so it may not change. A tag is [reader, data], and may go
// on with [kind, more]. Release 0.5.0 reads only the first two, which give it the value's JSON or its bytes.
'use strict';
const {types} = require('node:util');

const {textClean} = require('../base/json.js');
const {isError} = require('../base/stored_error.js');
const {heldMasked, isInstance, masksGuarded} = require('../runs/held_objects.js');
const {markFinal} = require('../runs/outcome.js');

const TAG = '$ai'; // the only key of an object that stands for another type
const ARRAYS = {BigInt64Array, BigUint64Array, Float16Array, Float32Array, Float64Array, Int8Array, Int16Array,
                Int32Array, Uint8ClampedArray, Uint16Array, Uint32Array};
const bytesRead = (/** @type {string} */ text) => new Uint8Array(Buffer.from(text, 'base64'));
/** @type {Record<string, (data: any) => unknown>} */
const READERS = {date: (ms) => new Date(ms ?? NaN), url: (href) => new URL(href), bytes: bytesRead,
                 pairs: (pairs) => Object.fromEntries(unpacked(pairs))};
/** @type {Record<string, (more: any, data: any) => unknown>} */
const KINDS = {
    Buffer: (_, text) => Buffer.from(text, 'base64'),
    ArrayBuffer: (text) => bytesRead(text).buffer,
    array: ([name], text) => new ARRAYS[name](bytesRead(text).buffer),
    Set: (items) => new Set(unpacked(items)),
    Map: (pairs) => new Map(unpacked(pairs)),
    // JSON leaves these fields out, and reading one throws.
    masked: (masks, pairs) => Object.defineProperties(READERS.pairs(pairs), Object.fromEntries(
        masks.map(([key, mask]) => [key, {get: maskGetter(key, mask)}])))};

/** Returns a getter that throws, if the field is a mask.
 * @param {string} key @param {unknown} one */
const maskGetter = (key, one) => typeof one !== 'string' ? undefined
    : Object.getOwnPropertyDescriptor(masksGuarded({[key]: one}, "a tool's value"), key).get;

/** @param {unknown[]} members */
const tagged = (...members) => ({[TAG]: members});

/** @param {ArrayBufferView} view */
const base64Of = (view) => Buffer.from(view.buffer, view.byteOffset, view.byteLength).toString('base64');

/** Returns the tag of a value that has no members, or undefined.
 * @param {any} value */
function leafTag(value) {
    if (types.isDate(value))
        return tagged('date', Number.isNaN(+value) ? null : +value);
    if (value instanceof URL)
        return tagged('url', value.href);
    if (types.isUint8Array(value))
        return tagged('bytes', base64Of(value), ...Buffer.isBuffer(value) ? ['Buffer'] : []);
    if (types.isTypedArray(value))
        return tagged('bytes', base64Of(value), 'array', [value[Symbol.toStringTag]]);
    return types.isArrayBuffer(value) ? tagged('pairs', [], 'ArrayBuffer', base64Of(new Uint8Array(value))) : undefined;
}

/** Returns a value as a step stores it. An instance of another class becomes its JSON.
 * @param {unknown} whole
 * @param {(instance: object) => void} [onInstance] Pass it if the model does not get the whole value.
 *     The credentials within instances are then not stored. */
function packed(whole, onInstance) {
    const owners = new Set(), masked = (value) => onInstance ? heldMasked(value) : value;
    /** @param {any} value @param {string} key @returns {unknown} */
    const pack = (value, key) => {
        if (value === null || typeof value !== 'object' || isError(value)) // A step keeps errors itself.
            return value;
        if (owners.has(value))
            throw markFinal(new TypeError('the result refers to itself, and cannot be stored. Return plain data'));
        owners.add(value);
        const result = leafTag(value) ?? membersPack(value, key);
        owners.delete(value);
        return result;
    };
    /** @param {any} value @param {string} key */
    const membersPack = (value, key) => {
        const hasJson = typeof value.toJSON === 'function';
        if (!hasJson && (types.isSet(value) || types.isMap(value)))
            return tagged('pairs', [], types.isSet(value) ? 'Set' : 'Map', pack(masked([...value]), key));
        if (hasJson || isInstance(value))
            onInstance?.(value);
        const json = hasJson ? value.toJSON(key) : value;
        if (json !== value)
            return pack(json, key);
        if (Array.isArray(value))
            return value.map((one, i) => pack(one, String(i)));
        const all = Object.entries(value).filter(([, one]) => typeof one !== 'function');
        const {masks, pairs = []} = Object.groupBy(all.map(([name, one]) => [name, pack(one, name)]),
            ([name, one]) => onInstance && maskGetter(String(name), one) ? 'masks' : 'pairs');
        if (masks === undefined && pairs.every(([name]) => name !== TAG && name === textClean(name)))
            return Object.fromEntries(pairs);
        return tagged('pairs', pairs.filter(([, one]) => one !== undefined),
                      ...masks ? ['masked', masks] : []);
    };
    return pack(masked(whole), '');
}

/** @param {any} value @returns {any} */
function unpacked(value) {
    if (Array.isArray(value))
        return value.map(unpacked);
    if (value === null || typeof value !== 'object' || isInstance(value))
        return value;
    if (value[TAG] === undefined)
        return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, unpacked(one)]));
    const [reader, data, kind, more] = value[TAG];
    return kind === undefined ? READERS[reader](data) : KINDS[kind](more, data);
}

module.exports = {packed, unpacked};
