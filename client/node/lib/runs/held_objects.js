// SPDX-License-Identifier: MIT
// Keeps the objects that an instance of a class holds out of steps and results. The object of an SDK
// holds its client, and with it the credentials, and a function returns it by accident. Plain data,
// what toJSON returns and the rows of an ORM are what the user has chosen.
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {JSON_DEPTH_MAX} = require('../base/generated.js');
const {travelled, valueRead, valueWrite} = require('../functions/typed_values.js');
const {markFinal} = require('./outcome.js');

const UNSTORED = '(not stored)';
/** @type {WeakMap<object, string>} the errors of heldRefuse, with a text behind "it" */
const refusals = new WeakMap();

/** Jest has classes Object of its own, so only the depth of the prototypes tells.
 * @param {object} value */
function isInstance(value) {
    const kind = Object.getPrototypeOf(value);
    return !Array.isArray(value) && kind !== null && Object.getPrototypeOf(kind) !== null;
}

/** The rows of other ORMs are plain, or have toJSON.
 * @param {object} value */
function isEntity(value) {
    const tables = Object(globalThis).typeormMetadataArgsStorage?.tables;
    return tables?.some(({target}) => target === value.constructor) ?? false;
}

/** Tells whether it is an object that has fields, and does not say that these are data.
 * @param {any} value */
function isUndeclared(value) {
    return value !== null && typeof value === 'object' && typeof value.toJSON !== 'function' &&
        !Array.isArray(value) && !ArrayBuffer.isView(value) && !(isInstance(value) && isEntity(value));
}

/** @param {any} value */
const isHolder = (value) => isUndeclared(value) && isInstance(value);

/** Returns the value itself, or a copy in which each held object is replaced: an object that is a
 * field of an instance, or an instance within a list of one.
 * @param {any} whole @param {(held: object, place: string[]) => unknown} replace */
function withoutHeld(whole, replace) {
    /** @type {string[]} */
    const place = [];
    /** @param {any} given @param {boolean} isWithin an instance @returns {unknown} */
    const walk = (given, isWithin) => {
        if (given === null || typeof given !== 'object' || ArrayBuffer.isView(given) ||
            place.length === JSON_DEPTH_MAX)
            return given;
        const value = typeof given.toJSON === 'function' ? given.toJSON(place.at(-1) ?? '') : given;
        if (value === null || typeof value !== 'object')
            return given;
        const holds = isHolder(value), within = holds || (isWithin && value === given && !isInstance(value));
        let copy;
        for (const key of Object.keys(value)) {
            const one = value[key];
            place.push(key);
            const kept = (holds ? isUndeclared(one) : within && isHolder(one))
                ? replace(one, place) : walk(one, within);
            place.pop();
            if (!Object.is(kept, one))
                (copy ??= Array.isArray(value) ? [...value] : {...value})[key] = kept;
        }
        return copy ?? given;
    };
    return walk(whole, false);
}

/** Returns where a value has its first held object, as a text behind "it", or undefined.
 * @param {unknown} value @returns {string | undefined} */
function heldLoss(value) {
    let loss;
    withoutHeld(value, (held, place) => {
        loss ??= `has an object within an instance of a class, at ${place.join('.').slice(0, 200)
        }, which may be a client with credentials. Return plain data, or give the class a toJSON`;
        return held;
    });
    return loss;
}

/** Returns the value itself, or a copy with a mark for each held object.
 * @param {unknown} value */
const heldMarked = (value) => withoutHeld(value, () => UNSTORED);

/** Makes each member with a mark throw when it is read, as any copy of its object does.
 * @param {any} json @param {string} step */
function heldRefuse(json, step) {
    for (const [key, one] of json !== null && typeof json === 'object' ? Object.entries(json) : []) {
        if (one !== UNSTORED) {
            heldRefuse(one, step);
            continue;
        }
        Object.defineProperty(json, key, {enumerable: true, get() {
            const err = new TypeError(`${key} of the value of step ${step} was not stored, because ` +
                'an object within an instance of a class may be a client with credentials. Let the ' +
                'step return plain data, or give the class a toJSON');
            refusals.set(err, `lacks ${key}, which step ${step} has not stored`);
            throw markFinal(err);
        }});
    }
}

/** Returns a text behind "it" if heldRefuse has caused the error, and otherwise undefined.
 * @param {any} err */
const refusedLoss = (err) => refusals.get(err);

/** Does what valueWrite does, but leaves out the held objects that the schema does not use.
 * @param {import('../functions/typed_values.js').Schema} schema @param {string} what
 * @param {unknown} value */
async function declaredWrite(schema, what, value) {
    const json = await valueWrite(schema, what, value);
    if (heldLoss(value) === undefined)
        return json;
    const output = await valueRead(schema, what, json);
    const rest = travelled(withoutHeld(value, (held, place) =>
        place.reduce((one, key) => one?.[key], output) === undefined ? undefined : held));
    // A transform may use a field under another name.
    const isSame = await valueRead(schema, what, rest)
        .then((read) => isDeepStrictEqual(read, output), () => false);
    return isSame ? rest : json;
}

module.exports = {declaredWrite, heldLoss, heldMarked, heldRefuse, isHolder, isInstance, refusedLoss};
