// SPDX-License-Identifier: MIT
// Writes the value of a step as JSON, and reads it back. The first run gets what was read back,
// too, so that it cannot differ from a replay.
'use strict';
const {isProxy} = require('node:util').types;

const {TooLarge, isCircular, jsonWrite, lossOf} = require('../../base/json.js');
const {headersBuilt, headersOf} = require('../../base/stored_error.js');
const {warnOnce} = require('../../base/warn.js');
const {Job} = require('../../client/job.js');
const {isLarge} = require('../../control/large_values.js');
const {filledIn, toStore} = require('../../functions/schema_defaults.js');
const {valueRead} = require('../../functions/typed_values.js');
const {declaredWrite, heldMasked, isInstance, masksGuarded} = require('../../runs/held_objects.js');
const {markFinal, resultText} = require('../../runs/outcome.js');
const {Trouble} = require('../journal/journal.js');
const {warn: warnOfRun, warnOfValue} = require('../warn.js');
const {withErrors, withoutErrors} = require('./returned_errors.js');
const {Defaults} = require('./stored_defaults.js');

/** @typedef {import('../../functions/typed_values.js').Schema} Schema */

/** The members beside a step's result. They tell how to read that, so no data of a user can pass
 * for a tag. `tagged`: it has tags. `lost`: why it does not hold the value. `refused`: nor may a
 * task return it. `defaults`: see schema_defaults.js. `errors`: see returned_errors.js.
 * `unstored`: see held_objects.js. `blob`: the step is a run.blob.
 * @typedef {{blob?: true, tagged?: true, lost?: string, refused?: true, defaults?: unknown, unstored?: true,
 *     errors?: import('./returned_errors.js').Located[]}} Beside */

const TAG = '$stint';
// By its type, how to write and to read what Stint's JSON lacks: NaN, a NUL or half a pair of
// surrogates in a text, and a huge integer.
/** @type {Record<string, [(one: any) => string, (text: string) => unknown]>} */
const SCALARS = {number: [String, Number], string: [JSON.stringify, JSON.parse],
                 bigint: [String, BigInt]};
const CHECKS_AGAIN = 'Each replay checks it again, so a schema must not depend on the time, and a ' +
    'new field needs a default. Change the schema, and requeue';
const HOLLOW = /^(?:null|[[\]{},]+)$/; // JSON without any content
const UNDONE = ['Promise', 'Generator', 'AsyncGenerator']; // work that a step has not finished
const OF_RESPONSE = ['ok', 'status', 'statusCode', 'statusText', 'data', 'body', 'headers'];
const SPARE_BYTES = 1024; // for the tag around those
// A handler that never reads its responses must not fill the room of its steps with their bodies.
const BODIES_BYTES_MAX = 4 << 20;
/** @type {WeakMap<object, number>} what the responses take to which a run has come */
const responseBytes = new WeakMap();
const warnedRuns = new WeakSet(), refusedRuns = new WeakSet();

/** Returns a stand-in for a value that could not be stored. Any use of it throws. But if it has
 * `json`, a task may return it, as it may return the value itself, and may read its fields.
 * @param {import('../../worker/run.js').Run} run @param {string} name @param {string} why
 * @param {object | null} [json] */
function lostValue(run, name, why, json) {
    const refuse = () => {
        if (!refusedRuns.has(run)) // A loop may catch the error, and take it for one of the step.
            warnOfRun(run, `the workflow uses what step ${name} has not stored: its value ${why}.`);
        refusedRuns.add(run);
        throw markFinal(new TypeError(`the value of step ${name} was not stored: it ${why}. Let ` +
            `the step return plain data. A requeue with --from-step ${name} runs it again, and ` +
            'so repeats its effect'));
    };
    /** @type {Record<string | symbol, unknown>} */
    const allowed = {...Array.isArray(json) ? {} : json, then: undefined,
                     [Symbol.toStringTag]: undefined, toJSON: json === undefined ? refuse : () => json};
    if (allowed.headers)
        allowed.headers = headersBuilt(Object(allowed.headers), refuse);
    return new Proxy({}, {
        get: (_, key) => Object.hasOwn(allowed, key) ? allowed[key] : refuse(),
        has: refuse, set: refuse, ownKeys: refuse});
}

/** Returns a value as JSON has it, but with a tag for each scalar that JSON lacks. What is
 * wrong with an object, such as a Map, stays wrong.
 * @param {any} given that does not refer to itself @returns {unknown} */
function withTags(given) {
    const one = typeof given?.toJSON === 'function' ? given.toJSON() : given;
    if (typeof one in SCALARS && refusalOf(one) !== undefined)
        return {[TAG]: [typeof one, SCALARS[typeof one][0](one)]};
    if (one === null || typeof one !== 'object' || lossOf(one) !== undefined)
        return one;
    if (!Object.hasOwn(one, TAG))
        return eachMember(one, withTags);
    // JSON leaves such a field out of an object, but would write null into a pair.
    const pairs = Object.entries(one).filter(([, member]) => !['undefined', 'function', 'symbol'].includes(typeof member));
    return {[TAG]: ['pairs', withTags(pairs)]};
}

/** @param {any} json @returns {unknown} */
function withoutTags(json) {
    if (json === null || typeof json !== 'object')
        return json;
    if (!Object.hasOwn(json, TAG))
        return eachMember(json, withoutTags);
    const [tag, data] = json[TAG];
    return tag === 'pairs' ? Object.fromEntries(data.map(withoutTags)) : SCALARS[tag][1](data);
}

/** @param {object} whole @param {(member: unknown) => unknown} change */
function eachMember(whole, change) {
    return Array.isArray(whole) ? whole.map(change)
        : Object.fromEntries(Object.entries(whole).map(([key, one]) => [key, change(one)]));
}

/** @param {string} name @param {unknown} json @param {Beside} beside */
function plainRead(name, json, {tagged, unstored, errors}) {
    const whole = tagged ? withoutTags(json) : json;
    const value = unstored ? masksGuarded(whole, `the value of step ${name}`, true) : whole;
    return errors === undefined ? value : withErrors(
        value, errors, (field) => warnOnce(`an error that a step returns lacks the field ${field}`));
}

/** Returns a stored value as the handler gets it.
 * @param {import('../workflow.js').Workflow} flow @param {Schema | undefined} schema
 * @param {string} name @param {any} json @param {Beside} [beside]
 * @param {string} [owner] tells the children of a step apart */
function decoded(flow, schema, name, json, beside, owner = name) {
    if (beside?.lost !== undefined)
        return lostValue(flow.run, name, beside.lost, beside.refused ? undefined : json);
    if (beside?.errors !== undefined || beside?.tagged || beside?.unstored)
        return plainRead(name, json, beside);
    if (schema === undefined)
        return json;
    const read = (one) => valueRead(schema, `the stored value of step ${name}`, one);
    flow.defaults ??= new Defaults(flow.run);
    return flow.defaults.read(flow.journal, owner, read, json, beside?.defaults).catch((err) => {
        throw new Trouble(markFinal(new TypeError(`${err.message}. ${CHECKS_AGAIN}`)));
    });
}

/** Returns a value as it is to be stored.
 * @param {Schema | undefined} schema @param {unknown} value */
function encoded(schema, value) {
    return schema === undefined ? value : declaredWrite(schema, 'it', value).catch((err) => {
        throw markFinal(new TypeError(`the result ${
            err.name === 'Mismatch' ? 'does not fit its schema: ' : ''}${err.message}`));
    });
}

/** Tells whether a step has room for `more` beside its result. A result in pieces takes none.
 * @param {string} text of the result @param {unknown} more */
const hasRoomBeside = (text, more) => !isLarge((isLarge(text) ? '' : text) + jsonWrite(more));

/** Returns the JSON that is stored for a step with a schema, and the members beside it.
 * @param {import('../../worker/run.js').Run} run @param {Schema} schema @param {string} name
 * @param {unknown} value @returns {Promise<[string, Beside?]>} */
async function typedText(run, schema, name, value) {
    const json = await encoded(schema, value), text = storedText(json, lossWarner(run, name));
    const read = (one) => valueRead(schema, 'it', one);
    const defaults = await toStore(read, json, filledIn(json, await read(json)));
    return [text, defaults !== undefined && // Otherwise they get parts of their own.
        hasRoomBeside(text, defaults) ? {defaults} : undefined];
}

/** Returns why JSON cannot hold a value, as a text behind "it", or undefined. An object that
 * refers to itself is returned by accident, and is not refused.
 * @param {unknown} value @returns {string | undefined} */
function refusalOf(value) {
    try {
        jsonWrite(value);
    } catch (err) {
        return err instanceof TooLarge || isCircular(value) ? undefined : err.message;
    }
    return undefined;
}

/** Returns the JSON of a value, by the rules for the result of a task. But the workflow would go
 * on without the content of a Map or a Set, so these are refused.
 * @param {unknown} json @param {(loss: string) => void} warn */
function storedText(json, warn) {
    return resultText(json, (loss) => {
        const why = refusalOf(json);
        if (why !== undefined)
            throw markFinal(new TypeError(`the result ${why}`));
        warn(loss);
    }) ?? 'null';
}

/** Returns the first part of a value that comes back from JSON as something else, such as a Date
 * or an instance of a class.
 * @param {any} value that has JSON @returns {object | undefined} */
function changedIn(value) {
    if (typeof value === 'bigint' && Number.isSafeInteger(Number(value)))
        return Object(value);
    if (value === null || typeof value !== 'object' || value instanceof Job)
        return undefined;
    if (typeof value.toJSON === 'function' || isInstance(value))
        return value;
    let found;
    Object.values(value).some((one) => (found = changedIn(one)));
    return found;
}

/** @param {import('../../worker/run.js').Run} run @param {string} name of the step
 * @returns {(loss: string) => void} */
function lossWarner(run, name) {
    return (loss) => warnOfValue(run, `the value of step ${name} could not be kept: it ${loss}`);
}

/** Warns of a value that JSON changes, once in the output of each run, and once in the log of the
 * process.
 * @param {import('../../worker/run.js').Run} run @param {unknown} value that has JSON
 * @param {string} words say who has done what with the value
 * @param {'result' | 'schema'} option that keeps its type @param {string} [step] */
function changeWarn(run, value, words, option, step) {
    const changed = !warnedRuns.has(run) && changedIn(value);
    if (!changed)
        return;
    warnedRuns.add(run);
    const isStandIn = isProxy(changed) && Object.getPrototypeOf(changed) === Object.prototype; // It throws if asked.
    const kind = isStandIn ? 'stand-in' : changed.constructor?.name;
    const text = !isStandIn && typeof changed.subscribe === 'function' && typeof changed.pipe === 'function'
        ? `${words} an Observable, whose code may run only when somebody subscribes. Await it, ` +
          'as with firstValueFrom'
        : `${words} a ${kind}, and the workflow gets only its JSON, as a ` +
          `replay does. ${changed instanceof Date ? 'Convert it back with new Date(text)'
              : 'Return plain data'}, or pass a schema as its option ${option}`;
    run.log(`stint: ${text}${step ? ` (step ${step})` : ''}.\n`);
    warnOnce(text);
}

/** Returns the JSON of a value, with tags if it needs them.
 * @param {unknown} value @param {(loss: string) => void} warn @returns {[string, Beside?]} */
function taggedText(value, warn) {
    try {
        return [storedText(value, warn)];
    } catch (err) {
        if (refusalOf(value) === undefined) // It is too large.
            throw err;
        return [storedText(withTags(value), warn), {tagged: true}];
    }
}

/** Returns the plain fields that a response of fetch, axios or got has, and that have room.
 * @param {any} value @param {boolean} hasRoom for more than the status @returns {Record<string, unknown>} */
function responseFields(value, hasRoom) {
    /** @type {Record<string, unknown>} */
    const fields = {};
    for (const key of typeof (value?.status ?? value?.statusCode) === 'number' ? OF_RESPONSE : []) {
        try {
            const field = key === 'headers' ? headersOf(value) : value[key];
            let isWhole = field !== undefined && (hasRoom || typeof field === 'number' || key === 'ok');
            const text = resultText([fields, field, ' '.repeat(SPARE_BYTES)], () => { isWhole = false; });
            if (isWhole && !isLarge(text) && !changedIn(field))
                fields[key] = field;
        } catch { // It is no JSON, or too large.
            continue;
        }
    }
    return fields;
}

/** Counts the result of a step whose value was lost, as that of a response is.
 * @param {object} run @param {unknown} json */
function responseNote(run, json) {
    responseBytes.set(run, (responseBytes.get(run) ?? 0) + Buffer.byteLength(jsonWrite(json)));
}

/** Does what plainText does, if the value holds errors and their copies have room.
 * @param {import('../../worker/run.js').Run} run @param {string} name @param {unknown} value
 * @param {string} text its JSON @returns {[string, Beside] | undefined} */
function errorsText(run, name, value, text) {
    const errors = [], rest = withoutErrors(value, errors);
    if (errors.length === 0 || !hasRoomBeside(text, errors))
        return undefined;
    const [own, beside] = maskedText(run, name, rest);
    return [own, beside?.lost === undefined ? {...beside, errors} : beside];
}

/** Returns the JSON that is stored for a step without a schema, and the members beside it.
 * @param {import('../../worker/run.js').Run} run @param {string} name @param {unknown} value
 * @returns {[string, Beside?]} */
function plainText(run, name, value) {
    const masked = heldMasked(value), [text, beside] = maskedText(run, name, masked);
    return [text, Object.is(masked, value) ? beside : {...beside, unstored: true}];
}

/** Does what plainText does, for a value that has its masks.
 * @param {import('../../worker/run.js').Run} run @param {string} name @param {unknown} value
 * @returns {[string, Beside?]} */
function maskedText(run, name, value) {
    if (value === undefined)
        return ['null'];
    const warn = lossWarner(run, name);
    try {
        let loss;
        const [text, beside] = taggedText(value, (found) => { loss = found; });
        const withCopies = text !== 'null' && changedIn(value) && errorsText(run, name, value, text);
        if (withCopies)
            return withCopies;
        const isLost = loss !== undefined && HOLLOW.test(text);
        const isFull = isLost && responseBytes.get(run) > BODIES_BYTES_MAX;
        const fields = isLost && responseFields(value, !isFull);
        const kept = fields && Object.keys(fields).join(', ');
        if (kept) {
            responseNote(run, fields);
            return [jsonWrite(fields), {lost: `is a response, of which the workflow gets only ${kept}${
                isFull ? `, because it keeps ${BODIES_BYTES_MAX >> 20} MiB of bodies until it starts over` : ''}`}];
        }
        if (loss !== undefined)
            warn(loss);
        if (isLost)
            return [text, {lost: loss}];
        if (text !== 'null' && loss === undefined)
            changeWarn(run, value, `a step of ${run.function} has returned`, 'result', name);
        return [text, beside];
    } catch (err) {
        const parts = !isProxy(value) && value?.constructor?.name === 'Object' ? Object.values(value) : [value];
        if (parts.flat(2).some((one) => UNDONE.includes(one?.[Symbol.toStringTag])))
            throw markFinal(new TypeError(`${err.message}. Await or read it within the step`));
        const why = refusalOf(value);
        warn(why ?? err.message.replace(/^the result /, ''));
        if (why === undefined) // It is too large.
            throw err;
        return ['null', {lost: why, refused: true}];
    }
}

module.exports = {CHECKS_AGAIN, changeWarn, decoded, encoded, plainRead, plainText, responseNote, storedText,
                  typedText};
