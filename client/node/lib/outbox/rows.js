// SPDX-License-Identifier: MIT
// Writes a task as a row of the outbox, and reads it back. The column `task` has the JSON of
// `stint queue-task --file`, and `token` tells the row from all others. _outbox/rows.py does the
// same in Python.
'use strict';
const {Refused} = require('../base/errors.js');
const {customerOf, idJoin, idMake, idMakeFor} = require('../base/ids.js');
const {jsonRead, jsonWrite} = require('../base/json.js');
const {UNIQUE_ARGS} = require('../base/option_names.js');
const {timeWrite} = require('../base/time.js');
const {OF_THE_SCHEDULE, notOfOneRun} = require('../client/declared_schedules.js');
const {registry} = require('../functions/registry.js');
const {keysLoad, seal, unseal} = require('../queueing/encryption.js');
const {over} = require('../queueing/inheritance.js');
const {taskMake} = require('../queueing/record.js');
const {hooksQueue} = require('../runs/hooks.js');

const TIMES = ['start_time', 'stop_time'];
const TREES = ['args', 'vars', 'context']; // A checked task has them as JSON.

// The row is encrypted with a key that this process lacks.
class KeyMissing extends Error {}

/** @param {Record<string, any>} options */
function withGroupName({group, ...others}) {
    return group === undefined ? others : {group_name: group, ...others};
}

/** @param {Record<string, any>} options */
function withoutNulls(options) {
    return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== null));
}

/** Adds the options of the function. If these declare a schedule, the task is one run of it.
 * @param {import('../tasks/settings.js').Definition} definition
 * @param {Record<string, any>} own @returns {Record<string, any>} */
function withDefaults(definition, own) {
    const defaults = withGroupName(definition.defaults);
    for (const name of notOfOneRun(definition, own))
        if (name in defaults)
            defaults[name] = null;
    return {...defaults, ...withGroupName(own)};
}

/** Returns a task whose id is made of the token, unless it has its own. Throws Refused.
 * @param {Record<string | symbol, any>} options @param {string} token */
function taskOf(options, token, keys, callHooks = null) {
    const task = taskMake({...withoutNulls(options), [UNIQUE_ARGS]: options[UNIQUE_ARGS]}, 0, keys, callHooks);
    const {id, unique} = task.options;
    task.id = id ?? (typeof unique === 'string' ? idJoin(token, unique) : token);
    return task;
}

/** Checks a task, and calls the hooks. Returns the task and its token.
 * @param {Record<string | symbol, any>} options */
function rowMake(options) {
    const token = idMake(), task = taskOf(options, token, keysLoad(), hooksQueue);
    const customer = customerOf(task.options.limits?.[0]);
    if (customer !== null && task.options.id === undefined)
        task.options.id = task.id = idMakeFor(customer);
    return {task, token};
}

/** Returns the JSON of a task. An option that the task has dropped is null, so that a relay of
 * 0.3.0 adds no default.
 * @param {any} task @param {Record<string, any>} options @param {string} token */
function rowWrite(task, options, token) {
    const f = {...task.options, vars: task.options.vars ?? '{}'};
    const json = (/** @type {string} */ name, value = f[name] ?? null) =>
        value !== null && TREES.includes(name) ? value : jsonWrite(
            value === null || !TIMES.includes(name) ? value
                : /^[+-]/.test(value) ? `${value}ms` : timeWrite(Number(value)));
    const names = Object.keys({...options, ...f})
        .filter((name) => name in options || f[name] !== undefined);
    const text = `{${names.map((name) => `"${name}":${json(name)}`).join(',')}}`, keys = keysLoad();
    // The statements of schema/outbox.toml rely on this order.
    return keys ? jsonWrite({sealed: seal(keys, f.function, token, text), function: f.function}) : text;
}

/** @param {Record<string, any>} row */
function unsealed(row, keys) {
    const own = unseal(String(row.sealed), String(row.function));
    if (own.locked === undefined)
        return own;
    const id = /^([1-9]\d{0,8})\./.exec(row.sealed)?.[1];
    throw id && !keys?.secrets.has(id) ? new KeyMissing(`a row is ${own.locked}`)
                                       : new Refused('INVALID', {task: own.locked});
}

/** @param {string} time @param {number} ageMs */
function fromInsert(time, ageMs) {
    const ms = Number(time) - ageMs;
    return /^[+-]/.test(time) ? `${ms < 0 ? '' : '+'}${ms}` : time;
}

/** @param {string} text */
function objectRead(text) {
    try {
        const value = jsonRead(text);
        return typeof value === 'object' && !Array.isArray(value) ? value : null;
    } catch {
        return null;
    }
}

/** Returns the task of a row, with its receipt. Throws Refused and KeyMissing.
 * @param {string} token @param {string} text @param {number} ageMs */
function taskRead(token, text, ageMs, keys) {
    if (!/^[A-Za-z0-9-]{8,64}$/.test(token))
        throw new Refused('INVALID', {token: 'must be 8 to 64 of A-Za-z0-9-'});
    const row = objectRead(text);
    if (row === null)
        throw new Refused('INVALID', {task: 'must be a JSON object'});
    const own = withoutNulls('sealed' in row ? unsealed(row, keys) : row);
    const defaults = withGroupName(registry.tasks.get(own.function)?.defaults ?? {});
    for (const name of OF_THE_SCHEDULE)
        delete defaults[name];
    const task = taskOf({...defaults, ...over(defaults, withGroupName(own))}, token, keys);
    if (task.options.start_time !== undefined)
        task.start = fromInsert(task.start, ageMs);
    task.stop = fromInsert(task.stop, ageMs);
    task.rules = `receipt=${token} ${task.rules}`.trimEnd();
    task.isSimple = false;
    return task;
}

module.exports = {KeyMissing, rowMake, rowWrite, taskRead, withDefaults};
