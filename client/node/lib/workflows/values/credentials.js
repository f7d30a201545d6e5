// SPDX-License-Identifier: MIT
// Keeps credentials out of the value of a step. The object of an SDK often holds its client, and a
// step returns it by accident. Plain data is what the user has chosen, and stays whole.
'use strict';
const {lossOf} = require('../../base/json.js');
const {SECRET_HEADER} = require('../../base/stored_error.js');

// As in stand_ins.py of Python.
const SECRET = /(password|secret|api[-_]?key|credentials?|auth|authorization|dsn|cookies?)$/i;
const UNSTORED = '(not stored)';

/** Jest has classes Object of its own, so only the depth of the prototypes tells.
 * @param {object} value */
function isInstance(value) {
    const kind = Object.getPrototypeOf(value);
    return !Array.isArray(value) && kind !== null && Object.getPrototypeOf(kind) !== null;
}

/** Returns the value itself, or a copy with UNSTORED for each credential within an instance of a class.
 * @param {any} given that has JSON @param {string} name of the member that it is
 * @param {boolean} isWithin an instance @returns {unknown} */
function withoutCredentials(given, name = '', isWithin = false) {
    const value = typeof given?.toJSON === 'function' ? given.toJSON(name) : given;
    if (value === null || typeof value !== 'object' || ArrayBuffer.isView(value) ||
        lossOf(value) !== undefined)
        return given;
    const within = isWithin || isInstance(value), areHeaders = /headers$/i.test(name);
    let isChanged = false;
    const members = Object.entries(value).map(([key, one]) => {
        const isSecret = within && Boolean(one) && one !== true &&
            (SECRET.test(key) || (areHeaders && SECRET_HEADER.test(key.toLowerCase())));
        const kept = isSecret ? UNSTORED : withoutCredentials(one, key, within);
        isChanged ||= !Object.is(kept, one);
        return [key, kept];
    });
    return isChanged ? Object.assign(Array.isArray(value) ? Array(value.length) : {},
                                     Object.fromEntries(members)) : given;
}

/** Makes each member that was not stored call `refuse` when it is read. It is left out of copies.
 * @param {any} json @param {(member: string) => never} refuse */
function credentialsRefuse(json, refuse) {
    for (const [key, one] of json !== null && typeof json === 'object' ? Object.entries(json) : []) {
        if (one === UNSTORED)
            Object.defineProperty(json, key, {enumerable: false, get: () => refuse(key)});
        else
            credentialsRefuse(one, refuse);
    }
    return json;
}

module.exports = {credentialsRefuse, isInstance, withoutCredentials};
