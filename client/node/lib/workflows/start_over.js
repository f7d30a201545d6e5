// SPDX-License-Identifier: MIT
// Writes the arguments with which a workflow starts over.
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');
const {inspect, isDeepStrictEqual} = require('node:util');

const {ARGS_BYTES_MAX} = require('../base/generated.js');
const {jsonWrite} = require('../base/json.js');
const {registry} = require('../functions/registry.js');
const {isData, isScalar} = require('../functions/schema_defaults.js');
const {argsRead, argsTrim, argsWrite, lostAt, travelled} = require('../functions/typed_values.js');
const {changeWarn} = require('./values/step_values.js');
const {warn} = require('./warn.js');

/** The task that a run calls as a plain function. Its arguments are not those of the run.
 * @type {AsyncLocalStorage<{run: unknown, name: string}>} */
const plainCall = new AsyncLocalStorage();

const CHECKS_MAX = 20; // changed members that the schemas do not give back as they are

/** @param {any} value @param {string[]} keys */
const memberAt = (value, keys) => keys.reduce((one, key) => one?.[key], value);

/** @param {string[]} keys */
const pathOf = (keys) => [Number(keys[0]) + 1, ...keys.slice(1)].join('.');

/** @param {unknown} v */
const isRecord = (v) => !isScalar(v) && !Array.isArray(v);

/** Tells whether `got` has all that `given` has. It may have defaults too.
 * @param {any} got @param {any} given @returns {boolean} */
function hasAll(got, given) {
    if (isScalar(given) || isScalar(got))
        return given === undefined || isDeepStrictEqual(given, got ?? null);
    return (!Array.isArray(given) || given.length === got.length) &&
        Object.keys(given).every((key) => hasAll(got[key], given[key]));
}

/** Tells whether a reading equals the one before it, except where the one after it differs from
 * that, too. There the schema generates a value, such as an id or the time.
 * @param {any} before @param {any} one @param {any} after @returns {boolean} */
function isAlike(before, one, after) {
    if (isDeepStrictEqual(before, one) || isDeepStrictEqual(before, after))
        return isDeepStrictEqual(before, one);
    return [before, one, after].some(isScalar) ? one !== undefined
        : Object.keys({...before, ...one}).every((key) => isAlike(before[key], one[key], after[key]));
}

/** Returns the JSON of a value that the handler has made from `was`, which the schema has read from
 * `json`. What it has not changed stays as `json` has it. `changed` gets the keys of the rest.
 * @param {any} given @param {any} was @param {any} json @param {string[]} keys
 * @param {string[][]} changed @returns {unknown} */
function merged(given, was, json, keys, changed) {
    if (isDeepStrictEqual(given, was))
        return json;
    if (![given, was, json].every(isRecord) || Object.keys(given).length === 0) {
        changed.push(keys);
        return travelled(given);
    }
    return Object.fromEntries(Object.keys({...was, ...given}).map((key) =>
        [key, merged(given[key], was[key], json[key], [...keys, key], changed)]));
}

/** Returns new JSON with those members of the old that the handler has not got in `was`. The schema
 * may rename them, or a rollback may have taken them out of it. A changed object within an argument
 * may be meant as another one, so `onDoubt` is told of it.
 * @param {any} json @param {any} was @param {any} old @param {() => void} onDoubt
 * @returns {unknown} */
function withUnseen(json, was, old, onDoubt, isWithin = false) {
    if (json !== old && [json, was, old].every(Array.isArray))
        return itemsWithUnseen(json, was, old, onDoubt);
    if (json === old || ![json, was, old].every(isRecord))
        return json;
    const unseen = Object.entries(old).filter(([key]) => !(key in was));
    if (isWithin && unseen.length > 0 && isData(was) && !isDeepStrictEqual(json, travelled(was)))
        onDoubt();
    return Object.fromEntries([...unseen, ...Object.keys(json).map(
        (key) => [key, withUnseen(json[key], was[key], old[key], onDoubt, true)])]);
}

/** Does the same for a list. Its items may have moved, so it knows only those that are unchanged.
 * @param {unknown[]} json @param {unknown[]} was @param {unknown[]} old @param {() => void} onDoubt */
function itemsWithUnseen(json, was, old, onDoubt) {
    const keyOf = (item) => inspect(item, {depth: null, maxArrayLength: null, maxStringLength: null,
                                           sorted: true});
    /** @type {Map<string, unknown[]>} the old items, by what the handler has seen of them */
    const known = new Map();
    let nFuller = 0;
    for (let i = was.length - 1; i >= 0; i--) {
        const seen = isData(was[i]) ? travelled(was[i]) : undefined;
        const full = withUnseen(seen, was[i], old[i], onDoubt), key = keyOf(seen);
        nFuller += Number(!isDeepStrictEqual(full, seen));
        if (!known.has(key))
            known.set(key, []);
        if (hasAll(full, old[i])) // Otherwise the schema has changed or moved it.
            known.get(key).push(full);
    }
    return nFuller === 0 ? json : json.map((item) => known.get(keyOf(item))?.pop() ?? (onDoubt(), item));
}

/** Throws unless the schemas read a changed member in a way that another round can repeat, as they
 * do when they trim a text. The readings have this order so that the clock cannot pass for that.
 * @param {(json: unknown[]) => Promise<any>} read @param {unknown[]} json
 * @param {string[]} keys */
async function memberCheck(read, json, keys) {
    const readWith = async (member) => {
        const copy = travelled(json);
        memberAt(copy, keys.slice(0, -1))[keys.at(-1)] = member;
        const all = await read(travelled(copy));
        return all && [travelled(memberAt(all, keys))];
    };
    const once = await readWith(memberAt(json, keys)), without = await readWith(undefined);
    const twice = await readWith(once?.[0]);
    const path = pathOf(keys);
    if (isDeepStrictEqual(once, without))
        throw new TypeError(`startOver: the schema ignores argument ${path}, so the next round ` +
                            'would not get it. Let the schema take it under that name');
    if (twice !== undefined && !isDeepStrictEqual(once, twice))
        throw new TypeError('startOver: the schema would transform the arguments again in each ' +
                            `round, at argument ${path}. Move its transform into the handler`);
}

/** Returns the JSON of the arguments. They may be what the schemas have made, or what they take.
 * @param {import('../functions/typed_values.js').Schema[]} schemas @param {any[]} args
 * @param {unknown[]} queued the JSON of this round's arguments
 * @param {() => void} onDoubt see withUnseen */
async function checkedArgs(schemas, args, queued, onDoubt) {
    const read = (json) => argsRead(schemas, json).catch(() => undefined);
    const plain = travelled(args), got = await read(plain), was = await read(queued);
    const completed = (all) =>
        travelled(argsTrim(all.map((one, i) => withUnseen(one, was?.[i], queued[i], onDoubt))));
    if (got && hasAll(got.slice(0, args.length), args)) {
        const full = completed(plain);
        return isAlike(got, await read(full), await read(plain)) ? full : plain;
    }
    // A schema that refuses its own output has been given its input.
    if (got && isData(got) && !await read(travelled(got)))
        return argsWrite(schemas, args).catch(refuse);
    const changed = [];
    const seen = args.map((one, i) => merged(one, was?.[i], queued[i], [`${i}`], changed));
    const json = completed(seen), next = await argsRead(schemas, json).catch(refuse);
    const bare = await read(travelled(argsTrim(seen)));
    // What the handler has taken out may come back from a member that it has not seen.
    const isBack = (keys) => (memberAt(next, keys) ?? null) !== null &&
        isDeepStrictEqual(memberAt(next, keys), memberAt(was, keys)) &&
        !isDeepStrictEqual(memberAt(next, keys), memberAt(bare, keys));
    const isOther = (keys) => (memberAt(args, keys) ?? null) === null ? isBack(keys)
        : !hasAll(memberAt(next, keys), memberAt(args, keys));
    const others = changed.filter(isOther);
    if (others.length > CHECKS_MAX)
        throw new TypeError(`startOver: the schema alters more than ${CHECKS_MAX} of the changed ` +
            `members, such as argument ${pathOf(others[0])}. Move its transform into the handler`);
    for (const keys of others) {
        await memberCheck(read, json, keys);
        const given = memberAt(args, keys), arrives = memberAt(next, keys);
        if (lostAt(given, given, arrives) !== undefined && hasAll(arrives, travelled(given)))
            refuse(new Error(`argument ${pathOf(keys)} would arrive as its JSON`));
    }
    return json;
}

/** @param {Error} err @returns {never} */
function refuse(err) {
    throw new TypeError(`startOver: ${err.message}. Pass what the schema takes, as to delay()`);
}

/** @param {unknown} argument @param {number} i */
function argumentWrite(argument, i) {
    try {
        return jsonWrite([[argument]]).slice(2, -2); // as deep as in the payload
    } catch (err) {
        err.message = `startOver: argument ${i + 1} ${err.message}`;
        throw err;
    }
}

/** Returns the frame with which a run starts over. Its named arguments stay.
 * @param {import('../worker/run.js').Run} run @param {unknown[]} given */
async function startOverFrame(run, given) {
    if (run.scheduledTime !== null)
        throw new Error('startOver: a schedule cannot start over. Let it call this function as a child, ' +
                        'with run.call');
    const {schemas} = registry.tasks.get(run.function) ?? {};
    const args = argsTrim(given);
    if (given.length < run.task.args?.length)
        warn(run, `startOver leaves out argument ${given.length + 1}, which goes back to its ` +
            'default. Pass the value that it is to have.');
    let hasDoubt = false;
    const json = schemas ? await checkedArgs(schemas, args, run.task.args ?? [], () => { hasDoubt = true; })
        : args;
    const text = `{"args":[${json.map(argumentWrite).join()}],"vars":${jsonWrite(run.task.vars ?? {})}}`;
    if (hasDoubt)
        warn(run, 'startOver: the function has changed data with members that the schema does ' +
            'not know, as after a rollback. A changed object keeps them, and a changed item of a ' +
            'list loses them.');
    if (Buffer.byteLength(text) > ARGS_BYTES_MAX)
        throw new RangeError(`startOver: the arguments are too big for a task: ${
            Buffer.byteLength(text)} bytes, more than ${ARGS_BYTES_MAX}`);
    if (!schemas)
        changeWarn(run, args, `${run.function} has started over with`, 'schema');
    return `{"type":"again","workflow":true,"start_over":${text}}`;
}

module.exports = {plainCall, startOverFrame};
