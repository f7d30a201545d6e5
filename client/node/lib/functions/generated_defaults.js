// SPDX-License-Identifier: MIT
// Finds the defaults that a schema makes anew each time, such as an id or the time. A workflow
// stores these, because each replay reads its values by their schemas again.
'use strict';
const {inspect, isDeepStrictEqual} = require('node:util');

const {setTimeout} = require('../base/real_timers.js');
const {travelled} = require('./typed_values.js');

const TIME = /\d{13}|\d:\d\d\.\d/; // in ms since the epoch, or as a text

/** @param {unknown} v */
const isObject = (v) => v !== null && typeof v === 'object';

/** Returns a tree with the members of `own` that the JSON lacks, and in which two readings differ.
 * @param {any} json @param {any} first @param {any} second @param {any} own @returns {any} */
function differences(json, first, second, own) {
    if (json === undefined || json === null)
        return isDeepStrictEqual(first ?? null, second ?? null) ? undefined : own;
    const found = (isObject(json) && isObject(first) ? Object.keys(first) : [])
        .map((key) => [key, differences(json[key], first[key], second?.[key], own?.[key])])
        .filter(([, one]) => one !== undefined);
    return found.length > 0 ? Object.fromEntries(found) : undefined;
}

/** Returns a copy of the JSON that has the defaults. What the JSON has itself stays.
 * @param {any} json @param {any} defaults what generatedOf has returned @returns {any} */
function withGenerated(json, defaults) {
    if (!isObject(json) || !isObject(defaults))
        return json ?? defaults ?? json;
    const filled = (key) => withGenerated(json[key], defaults[key]);
    return Array.isArray(json) ? json.map((_, i) => filled(i))
        : {...json, ...Object.fromEntries(Object.keys(defaults).map((key) => [key, filled(key)]))};
}

/** Returns the generated defaults of a value, or undefined. It leaves out those that the schema
 * would not take back.
 * @param {(json: any) => Promise<unknown>} read @param {unknown} json
 * @param {unknown} [value] that was read from it, if somebody has got one already */
async function generatedOf(read, json, value) {
    const again = (given) => read(given).then(travelled, () => undefined);
    const first = await again(json), defaults = differences(json, first, undefined, first);
    if (defaults === undefined)
        return undefined;
    if (TIME.test(inspect(defaults, {depth: null}))) // The clock has to move on.
        await new Promise((resolve) => setTimeout(resolve, 2));
    const second = await again(json);
    const found = differences(json, first, second, value === undefined ? first : travelled(value));
    return found && isDeepStrictEqual(
        found, differences(json, first, second, await again(withGenerated(json, found))))
        ? found : undefined;
}

module.exports = {generatedOf, withGenerated};
