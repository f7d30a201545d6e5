// SPDX-License-Identifier: MIT
// Finds what a schema fills in when it reads JSON. A workflow stores that, because each replay
// reads its values by their schemas again, and a default may be an id or the time.
'use strict';
const {isDeepStrictEqual, types} = require('node:util');

const {RESULT_BYTES_MAX} = require('../base/generated.js');
const {jsonWrite} = require('../base/json.js');
const {warnOnce} = require('../base/warn.js');
const {travelled} = require('./typed_values.js');

const DEPTH_MAX = 8; // of a default

/** @param {unknown} v */
const isObject = (v) => v !== null && typeof v === 'object';

/** Tells whether it is no object of a class, such as a row that a transform has loaded. Jest has
 * classes Object of its own, so only the depth of the prototypes tells.
 * @param {any} v @returns {boolean} */
function isData(v, depth = DEPTH_MAX) {
    if (!isObject(v) || types.isDate(v) || types.isUint8Array(v))
        return typeof v !== 'function';
    const kind = Object.getPrototypeOf(v);
    return depth > 0 && (Array.isArray(v) || kind === null || Object.getPrototypeOf(kind) === null) &&
        Object.values(v).every((one) => isData(one, depth - 1));
}

/** Returns a tree with the JSON of those members of a value that its own JSON lacks, or undefined.
 * @param {any} json @param {any} value that a schema has read from it @returns {any} */
function filledIn(json, value) {
    if (json === undefined || json === null)
        return isData(value) ? travelled(value) ?? undefined : undefined;
    if (!isObject(json) || !isObject(value))
        return undefined;
    let found;
    for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
        const one = filledIn(json[key], value[key]);
        if (one !== undefined && key !== '__proto__')
            (found ??= {})[key] = one;
    }
    return found;
}

/** Returns a copy of the JSON that has the defaults. What the JSON has itself stays.
 * @param {any} json @param {any} defaults what filledIn has returned @returns {any} */
function withDefaults(json, defaults) {
    if (!isObject(json) || !isObject(defaults))
        return json ?? defaults ?? json;
    const filled = (key) => withDefaults(json[key], defaults[key]);
    return Array.isArray(json) ? json.map((_, i) => filled(i))
        : {...json, ...Object.fromEntries(Object.keys(defaults).map((key) => [key, filled(key)]))};
}

/** Tells whether an object within the value has got a default, and lacks a member of its JSON.
 * @param {any} json @param {any} value @param {any} defaults @returns {boolean} */
function isRenamed(json, value, defaults) {
    return isObject(json) && Object.keys(defaults).some((key) => json[key] === undefined
        ? Object.keys(json).some((stored) => !(stored in value))
        : isRenamed(json[key], value[key], defaults[key]));
}

/** @param {unknown} value */
function hasRoom(value) {
    try {
        return Buffer.byteLength(jsonWrite(value)) <= RESULT_BYTES_MAX;
    } catch { // It is no JSON.
        return false;
    }
}

/** Tells whether a reading of `given` has these members where the JSON has none.
 * @param {(json: any) => Promise<unknown>} read @param {unknown} given @param {unknown} json
 * @param {unknown} defaults */
function isReadAgain(read, given, json, defaults) {
    return read(given).then((value) => isDeepStrictEqual(filledIn(json, value), defaults), () => false);
}

/** Returns the defaults if they find room, and if the schema reads them as the same again.
 * @param {(json: any) => Promise<unknown>} read @param {unknown} json @param {unknown} defaults
 * @param {unknown} [stored] what has to find room */
async function storable(read, json, defaults, stored = defaults) {
    const isSame = (given) => isReadAgain(read, given, json, defaults);
    if (defaults === undefined || (hasRoom(stored) && await isSame(withDefaults(json, defaults))))
        return defaults;
    if (!await isSame(json))
        warnOnce('a schema of a workflow gives another value each time, which cannot be stored, ' +
                 'so each replay gets its own. Make that value within a step');
    return undefined;
}

module.exports = {filledIn, isData, isReadAgain, isRenamed, storable, withDefaults};
