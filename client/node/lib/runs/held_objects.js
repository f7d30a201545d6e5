// SPDX-License-Identifier: MIT
// Keeps credentials out of steps and results. The object of an SDK holds its client, and a function
// returns it by accident. So in an object that is a field of an instance, a string with the name of a
// credential becomes a mask. Plain data, rows in lists, what toJSON returns and the rows of an ORM are
// what the user has chosen.
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {JSON_DEPTH_MAX} = require('../base/generated.js');
const {lostRead} = require('../base/json.js');
const {errorJson, isCopy, isError, withoutSecrets} = require('../base/stored_error.js');
const {travelled, valueRead, valueWrite} = require('../functions/typed_values.js');
const {markFinal} = require('./outcome.js');

const UNSTORED = '(not stored)';
const CREDENTIALS = new Set(['apiKey', 'authToken', 'password', 'secret', 'secretAccessKey',
                             'privateKey', 'authorization', 'Authorization']);
const MEMBERS_MAX = 32 << 20; // jsonWrite refuses a value with more
/** @type {WeakMap<object, string>} the errors of masks, with a text behind "it" */
const refusals = new WeakMap();
/** @type {WeakSet<Function>} the getters that stand for masks */
const maskGetters = new WeakSet();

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

/** @param {string} key @param {unknown} one */
const isCredential = (key, one) => typeof one === 'string' && CREDENTIALS.has(key);

/** Returns a member. For a credential that is masked already, it returns the mask.
 * @param {any} owner @param {string} key */
const memberOf = (owner, key) => CREDENTIALS.has(key) &&
    maskGetters.has(Object.getOwnPropertyDescriptor(owner, key)?.get) ? UNSTORED : owner[key];

/** Returns the value itself, or a copy in which `replace` has changed what instances hold. A value
 * that has no JSON comes back as it is, and whoever writes it says why.
 * @param {any} whole
 * @param {(one: unknown, path: string[], isHeld: boolean) => unknown} replace gets each member of an
 *     instance, and with `isHeld` each member of an object that an instance holds
 * @param {(error: any) => unknown} [replaceError] */
function withoutHeld(whole, replace, replaceError = (error) => error) {
    /** @type {string[]} */
    const path = [], owners = [];
    let nMembers = 0;
    /** @param {any} given @param {boolean} isHeld @returns {unknown} */
    const walk = (given, isHeld) => {
        if (given === null || typeof given !== 'object' || ArrayBuffer.isView(given))
            return given;
        const hasJson = typeof given.toJSON === 'function';
        if (isInstance(given) && isError(given)) {
            if (!hasJson || isCopy(given))
                return replaceError(given);
            const rest = withoutSecrets(given); // The toJSON of axios has the request's headers.
            if (rest !== given)
                return walk(rest, false);
        }
        const value = hasJson ? given.toJSON(path.at(-1) ?? '') : given;
        if (value === null || typeof value !== 'object')
            return given;
        const keys = Object.keys(value), holds = isHeld || isHolder(value);
        if ((nMembers += keys.length) > MEMBERS_MAX || owners.includes(value) ||
            owners.push(value) > JSON_DEPTH_MAX)
            throw new RangeError('no JSON');
        let copy;
        for (const key of keys) {
            const one = memberOf(value, key);
            path.push(key);
            const kept = walk(holds ? replace(one, path, isHeld) : one, holds && isUndeclared(one));
            path.pop();
            if (!Object.is(kept, one) || (kept === UNSTORED && CREDENTIALS.has(key)))
                (copy ??= copyOf(value))[key] = kept;
        }
        owners.pop();
        return copy ?? given;
    };
    try {
        return walk(whole, false);
    } catch {
        return whole;
    }
}

/** The copy of an instance keeps its class, which a warning names.
 * @param {any} value */
function copyOf(value) {
    if (Array.isArray(value))
        return [...value];
    const copy = Object.fromEntries(Object.keys(value).map((key) => [key, memberOf(value, key)]));
    return isHolder(value) ? Object.setPrototypeOf(copy, Object.getPrototypeOf(value)) : copy;
}

/** Returns the value itself, or a copy with a mask for each credential.
 * @param {unknown} value @param {(error: any) => unknown} [replaceError] */
const heldMasked = (value, replaceError) => withoutHeld(value, (one, path, isHeld) =>
    isHeld && isCredential(path.at(-1), one) ? UNSTORED : one, replaceError);

/** Returns what a task stores of its result: it has masks, and the JSON of its errors' copies.
 * @param {unknown} value */
const resultStored = (value) => heldMasked(value, errorJson);

/** Returns JSON itself, or a copy in which each mask throws when it is read, as any copy of its
 * object does.
 * @param {any} json @param {string} whose such as "the value of step pay"
 * @param {boolean} [isAnywhere] The steps of 0.4.0 have masks under any name. */
function masksGuarded(json, whose, isAnywhere = false) {
    return mayHaveMask(json) ? guarded(json, whose, isAnywhere) : json;
}

/** It allocates nothing, and so is much quicker than `guarded`.
 * @param {any} json @returns {boolean} */
function mayHaveMask(json) {
    if (json === null || typeof json !== 'object')
        return json === UNSTORED;
    if (Array.isArray(json))
        return json.some(mayHaveMask);
    for (const key in json)
        if (mayHaveMask(json[key]))
            return true;
    return false;
}

/** @param {any} json @param {string} whose @param {boolean} isAnywhere */
function guarded(json, whose, isAnywhere) {
    if (json === null || typeof json !== 'object')
        return json;
    let copy;
    for (const key of Object.keys(json)) {
        const one = json[key], isMask = one === UNSTORED && (isAnywhere || CREDENTIALS.has(key));
        const value = guarded(one, whose, isAnywhere);
        if (isMask || value !== one)
            Object.defineProperty(copy ??= copyOf(json), key, isMask ? {get: maskGetter(key, whose)} : {value});
    }
    return copy ?? json;
}

/** @param {string} key @param {string} whose */
function maskGetter(key, whose) {
    const get = () => {
        const err = new TypeError(`${key} of ${whose} was not stored, because an object within an ` +
            'instance of a class may be a client with credentials. Return plain data, or give the ' +
            'class a toJSON');
        refusals.set(err, `lacks ${key} of ${whose}, which was not stored`);
        throw markFinal(err);
    };
    maskGetters.add(get);
    return get;
}

/** Returns the parents of a run. Reading a result that is lost throws, as reading a mask does.
 * @param {Record<string, any>} parents */
function parentsGuarded(parents) {
    return Object.fromEntries(Object.entries(parents).map(([id, parent]) => {
        const loss = lostRead(parent?.result);
        return [id, loss === undefined ? masksGuarded(parent, `the result of task ${id}`) : {
            ...parent, get result() {
                throw markFinal(new TypeError(`the result of task ${id} could not be kept: it ${loss}`));
            }}];
    }));
}

/** Returns a text behind "it" if reading a mask has caused the error, and otherwise undefined.
 * @param {any} err */
const refusedLoss = (err) => refusals.get(err);

/** Does what valueWrite does, but leaves out the objects and credentials within instances that the
 * schema does not use.
 * @param {import('../functions/typed_values.js').Schema} schema @param {string} what
 * @param {unknown} value */
async function declaredWrite(schema, what, value) {
    const json = await valueWrite(schema, what, value);
    /** @param {unknown} output */
    const usedBy = (output) => withoutHeld(value, (one, path, isHeld) =>
        (typeof one === 'object' || (isHeld && isCredential(path.at(-1), one))) &&
        path.reduce((owner, key) => owner?.[key], output) === undefined ? undefined : one);
    if (Object.is(usedBy(undefined), value))
        return json;
    const output = await valueRead(schema, what, json), rest = travelled(usedBy(output));
    // A transform may use a field under another name.
    const isSame = await valueRead(schema, what, rest)
        .then((read) => isDeepStrictEqual(read, output), () => false);
    return isSame ? rest : json;
}

module.exports = {declaredWrite, heldMasked, isHolder, isInstance, masksGuarded, parentsGuarded,
                  refusedLoss, resultStored};
