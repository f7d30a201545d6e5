// SPDX-License-Identifier: MIT
// Keeps the errors within the value of a step, as in {data, error} or from Promise.allSettled. The
// step's result has what JSON makes of each. Their copies are stored beside it, by their paths.
'use strict';
const {causeBuilt, causeStored, isError, withoutSecrets} = require('../../base/stored_error.js');
const {isHolder} = require('../../runs/held_objects.js');

/** @typedef {[string[], object]} Located the keys that lead to an error, and its stored copy */

/** Tells whether a field of an error is another instance, or has credentials.
 * @param {string} key @param {unknown} one */
function isOnlyInCopy(key, one) {
    const field = {[key]: one};
    return (isHolder(one) && !isError(one)) || withoutSecrets(field) !== field;
}

/** Returns the value with plain objects in the place of its errors, and adds these to `found`.
 * Of another instance within an error, or of a field with credentials, only the error's copy has anything.
 * @param {any} value that has JSON @param {Located[]} found @param {string[]} path
 * @returns {unknown} */
function withoutErrors(value, found, path = []) {
    if (value === null || typeof value !== 'object' || typeof value.toJSON === 'function')
        return value;
    const nBefore = found.length;
    if (isError(value))
        found.push([path, causeStored(value)]);
    const members = Object.entries(value).filter(([key, one]) => !(isError(value) && isOnlyInCopy(key, one)))
        .map(([key, one]) => [key, withoutErrors(one, found, [...path, key])]);
    return found.length === nBefore ? value
        : Array.isArray(value) ? members.map(([, one]) => one) : Object.fromEntries(members);
}

/** Returns the value with the copies of its errors. Each has the JSON that it replaces, so a
 * handler can pass it on.
 * @param {unknown} value @param {Located[]} errors @param {(field: string) => void} onMiss */
function withErrors(value, errors, onMiss) {
    const box = {value};
    for (const [path, stored] of errors) {
        const keys = ['value', ...path], last = keys.pop();
        const holder = keys.reduce((one, key) => one[key], box), json = holder[last];
        holder[last] = Object.defineProperties(Object(causeBuilt(stored, onMiss)), {
            ...Object.getOwnPropertyDescriptors(json),
            toJSON: {value: () => json, configurable: true, writable: true}});
    }
    return box.value;
}

module.exports = {withErrors, withoutErrors};
