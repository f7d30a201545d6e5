// SPDX-License-Identifier: MIT
// Finds what a schema fills in when it reads JSON, and puts that into a later reading. A workflow
// stores it, because each replay reads its values by their schemas again, and a default may be an
// id or the time. Defaults are a tree whose keys are those of the schema's output.
'use strict';
const {isDeepStrictEqual, types} = require('node:util');

const {RESULT_BYTES_MAX} = require('../base/generated.js');
const {jsonWrite} = require('../base/json.js');
const {revived, travelled} = require('./typed_values.js');

const DEPTH_MAX = 8; // of a default

/** @param {unknown} v */
const isObject = (v) => v !== null && typeof v === 'object';

/** Jest has classes Object of its own, so only the depth of the prototypes tells.
 * @param {object} v */
const isPlain = (v) => Object.getPrototypeOf(Object.getPrototypeOf(v) ?? Object.prototype) === null;

/** Tells whether it has no members of its own in JSON.
 * @param {unknown} v */
const isScalar = (v) => !isObject(v) || types.isDate(v) || types.isUint8Array(v);

/** Tells whether it holds no function, and does not refer to itself, as a connection does.
 * @param {any} v @returns {boolean} */
function isData(v, depth = DEPTH_MAX) {
    return isScalar(v) ? typeof v !== 'function'
        : depth > 0 && Object.values(v).every((one) => isData(one, depth - 1));
}

/** Returns the data with the fields of each instance, which its toJSON may hide.
 * @param {any} data @returns {unknown} */
function fieldsOf(data) {
    return isScalar(data) ? data : Array.isArray(data) ? data.map(fieldsOf)
        : Object.fromEntries(Object.entries(data).map(([key, one]) => [key, fieldsOf(one)]));
}

/** @param {unknown} value @returns {unknown} undefined if it is null, or has no JSON */
function jsonOf(value) {
    const json = isData(value) ? travelled(fieldsOf(value)) ?? undefined : undefined;
    try {
        return json !== undefined && jsonWrite(json) ? json : undefined;
    } catch { // such as NaN
        return undefined;
    }
}

/** Returns a tree with the JSON of those members of a value that its own JSON lacks, or has in
 * another form. It leaves out the stored ones, and is undefined without any.
 * @param {any} json @param {any} value that a schema has read from it @param {any} [stored]
 * @returns {any} */
function filledIn(json, value, stored) {
    const known = json ?? stored;
    if (!isObject(known) || isScalar(value)) {
        const own = value === json || (stored ?? null) !== null ? undefined : jsonOf(value);
        return own === json ? undefined : own;
    }
    let found;
    for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
        const one = filledIn(json?.[key], value[key], stored?.[key]);
        if (one !== undefined && key !== '__proto__')
            (found ??= {})[key] = one;
    }
    return found;
}

/** Tells whether such a tree has a member that the JSON has, too.
 * @param {any} json @param {any} found @returns {boolean} */
function hasChange(json, found) {
    return isObject(json) && isObject(found)
        ? Object.keys(found).some((key) => hasChange(json[key], found[key]))
        : json !== undefined && json !== null;
}

/** Tells whether the JSON holds what may be a time.
 * @param {any} json @returns {boolean} */
function mayHaveTime(json) {
    return isObject(json) ? Object.values(json).some(mayHaveTime)
        : typeof json === 'number' || types.isDate(revived(json));
}

/** Returns such a tree without the members that a second reading has changed alike, as `trim`
 * does. Times stay, because two readings may see the same clock.
 * @param {any} json @param {any} found @param {any} second @returns {any} */
function withoutSteady(json, found, second) {
    if (!isObject(json) || !isObject(found))
        return hasChange(json, found) && !mayHaveTime(found) &&
            isDeepStrictEqual(jsonOf(second), found) ? undefined : found;
    const members = Object.keys(found)
        .map((key) => [key, withoutSteady(json[key], found[key], second?.[key])])
        .filter(([, one]) => one !== undefined);
    return members.length > 0 ? Object.fromEntries(members) : undefined;
}

/** Returns what has to be stored of such a tree, or undefined.
 * @param {(json: any) => Promise<unknown>} read @param {unknown} json @param {unknown} found */
async function toStore(read, json, found) {
    return found === undefined || !hasChange(json, found) ? found
        : withoutSteady(json, found, await read(json).catch(() => undefined));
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
    return isObject(json) && isObject(defaults) && Object.keys(defaults).some((key) => json[key] === undefined
        ? Object.keys(json).some((stored) => !(stored in value))
        : isRenamed(json[key], value[key], defaults[key]));
}

/** Returns a value with the stored defaults in place of those that its schema has made now. One
 * that a deployment has removed, or has given another type, does not come back.
 * @param {any} value @param {any} defaults @returns {any} */
function withStored(value, defaults) {
    if (!isObject(value) || !isObject(defaults)) {
        const own = travelled(value);
        return own === defaults || own === null || typeof own !== typeof defaults ? value
            : typeof value === typeof own ? defaults : revived(defaults);
    }
    if (Array.isArray(value) && Array.isArray(defaults) && value.length !== defaults.length)
        return travelled(defaults);
    const changes = Object.keys(defaults).filter((key) => key in value)
        .map((key) => [key, withStored(value[key], defaults[key])])
        .filter(([key, one]) => !Object.is(one, value[key]));
    if (changes.length === 0)
        return value;
    // Plain data may be frozen, or a constant of the program.
    const changed = Array.isArray(value) ? [...value] : isPlain(value) ? {...value} : value;
    changes.forEach(([key, one]) => Reflect.set(changed, key, one));
    return changed;
}

/** Returns the JSON of the defaults, in pieces that have the size of a result unless a single
 * default is larger. withDefaults joins them.
 * @param {any} defaults @returns {string[]} */
function piecesOf(defaults) {
    const text = jsonWrite(defaults);
    if (Buffer.byteLength(text) <= RESULT_BYTES_MAX || !isObject(defaults) || Array.isArray(defaults))
        return [text];
    const members = Object.entries(defaults), half = members.length >> 1;
    return half === 0 ? piecesOf(members[0][1]).map((one) => `{${jsonWrite(members[0][0])}:${one}}`)
        : [members.slice(0, half), members.slice(half)].flatMap((some) => piecesOf(Object.fromEntries(some)));
}

module.exports = {filledIn, isData, isRenamed, isScalar, piecesOf, toStore, withDefaults,
                  withStored};
