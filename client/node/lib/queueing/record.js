// SPDX-License-Identifier: MIT
// Makes the arguments of the script queue_task out of a task's options, with
// the same bytes as core/task/task.c.
'use strict';
const {createHash} = require('node:crypto');

const {Refused} = require('../base/errors.js');
const {ANNOUNCED, ARGS_BYTES_MAX, CONTEXT_BYTES_MAX, CRONLINE_DEFAULTS, DECLINED, FIELDS,
       STORED} = require('../base/generated.js');
const {customerOf, idJoin, idMake, idMakeFor, limitStored, uniqueShown,
       uniqueStored} = require('../base/ids.js');
const {jsonRead, jsonSorted, jsonWrite, realWrite} = require('../base/json.js');
const {MODULE, UNIQUE_ARGS} = require('../base/option_names.js');
const {cronNextMs, cronParse} = require('./cron.js');
const {keysLoad, seal, sealDigest} = require('./encryption.js');
const {optionsRead, valueRead} = require('./options.js');

const FORMS_KEPT = 256;
const CARRIED = 'stint.trace'; // the key of a task's context with tracestate and baggage
const OWN = ['args', 'vars', 'context']; // they differ from task to task
// A task with only these options is simple: queueing it takes one call, and the
// outcome does not depend on other tasks.
const SIMPLE = new Set([
    'function', 'task_name', 'group_name', 'start_time', 'stop_time', 'timeout', 'repeats',
    'period', 'prevent_drift', 'retry_failed', 'retry_delay', 'retry_backoff',
    'retry_max_delay', 'immediate', 'priority', 'disabled', 'result_ttl', 'discard_results',
    'failed_ttl', 'max_crashes', 'sync_output', 'tags', 'traceparent', 'on_failure']);

/** What follows from the options apart from those of OWN. Tasks share it, so nobody may
 * change it.
 * @typedef {object} Form
 * @property {string[]} names of the options as they were given
 * @property {unknown[]} values as they were given
 * @property {Record<string, any>} f
 * @property {string} rules
 * @property {string} members of the stored JSON
 * @property {{level: number, replicas: number}} durability
 * @property {string | null} customer see customerOf
 * @property {boolean} isSimple */

/** The latest form of each function, so that its options are checked once.
 * @type {Map<string, Form>} */
const forms = new Map();

/** Returns the SHA-1 of a value as canonical JSON; with keys, a digest of that.
 * @param {unknown} value @param {import('./encryption.js').Keys | null} keys */
function valueDigest(value, keys) {
    const sha1 = createHash('sha1').update(jsonSorted(value)).digest('hex');
    return keys ? sealDigest(keys, sha1) : sha1;
}

// The SHA-1 of [function, args, vars] as canonical JSON, or its own key; null: it
// is not unique.
function uniqueKey(f, keys, shortArgs) {
    if (typeof f.unique === 'string')
        return f.unique;
    if (!f.unique && !f.unique_for)
        return null;
    const args = jsonWrite(shortArgs) ?? f.args ?? '[]';
    return valueDigest([f.function, jsonRead(args), jsonRead(f.vars ?? '{}')], keys);
}

/** @param {import('../base/generated.js').Field} field
 * @param {any} value */
function ruleValue({kind, choices}, value) {
    switch (kind) {
    case 'CHOICE':
        return choices.indexOf(value);
    case 'SECONDS':
        return Math.round(value * 1000);
    case 'UNIQUE':
        return uniqueStored(value);
    case 'FLAG':
        return 1;
    default:
        return value;
    }
}

// Writes KEY=VALUE for each rule that is stored.
function rulesWrite(given) {
    const rules = [];
    let f = given;
    if (f.cronline) // the script is told only that there is one
        f = {...CRONLINE_DEFAULTS, ...f, cronline: '1'};
    if (f.immediate) // half a step above its priority
        f = {...f, immediate: false, priority: (f.priority ?? 0) + 0.5};
    for (const name of Object.keys(f)) {
        const field = FIELDS[name];
        if (field?.rule && (f[name] !== field.usual || field.isAsGiven))
            rules.push(`${field.rule}=${ruleValue(field, f[name])}`);
    }
    for (const [name, key] of ANNOUNCED)
        if (f[name] !== undefined)
            rules.push(...(name === 'limits' ? f.limits.map(limitStored)
                : name === 'costs' ? Object.entries(f.costs).map(([one, n]) => `${limitStored(one)}:${n}`)
                : [f[name]])
                .map((value) => `${key}=${value}`));
    for (const [name, key] of DECLINED)
        if (f[name] === false || f[name] === 0 || f[name]?.length === 0)
            rules.push(`${key}=1`);
    return rules.join(' ');
}

/** Joins members of a JSON object. Either text may be empty.
 * @param {string} first @param {string} second */
function joined(first, second) {
    return first === '' || second === '' ? first + second : `${first},${second}`;
}

// Writes members of an object.
function argumentsWrite({args = '[]', vars = '{}', context = '{}'}) {
    return joined(joined(args === '[]' ? '' : `"args":${args}`,
                         vars === '{}' ? '' : `"vars":${vars}`),
                  context === '{}' ? '' : `"context":${context}`);
}

// Writes the options that the stored JSON has.
function membersWrite(f) {
    let members = '';
    for (const name of STORED) {
        // A batch has to stay the last member: see batch_of in lua/base/payloads.lua.
        if (name === 'batch' && f.module !== undefined)
            members = joined(members, `"module":"${f.module}"`);
        if (f[name] == null)
            continue;
        const value = f[name], {kind, usual} = FIELDS[name];
        const isUsual = value === usual ||
            value.length === 0 || (kind === 'COSTS' && Object.keys(value).length === 0) ||
            (name === 'task_name' && value === f.function);
        if (!isUsual)
            members = joined(
                members, `"${name}":${kind === 'SECONDS' ? realWrite(value) : jsonWrite(value)}`);
    }
    return members;
}

// Writes what Redis keeps: the function, and the rest as JSON.
function textWrite(f, members = membersWrite(f)) {
    const first = f.sealed ? `"sealed":"${f.sealed}"` : argumentsWrite(f);
    return `${f.function} {${joined(first, members)}}`;
}

/** @param {Record<string | symbol, any>} options @param {Record<string, any>} read
 * @returns {Form} */
function formMake(options, read) {
    // With all members, so that the copies have one shape.
    const f = {args: undefined, vars: undefined, context: undefined, module: options[MODULE]};
    let isSimple = true;
    for (const name of Object.keys(read))
        if (!OWN.includes(name)) {
            f[name] = read[name];
            isSimple &&= SIMPLE.has(name);
        }
    const level = f.durability ?? 1;
    const names = Object.keys(options);
    const copy = (value) => Array.isArray(value) ? [...value] : value;
    return {
        names, values: names.map((name) => OWN.includes(name) ? undefined : copy(options[name])),
        f, rules: rulesWrite(f), members: membersWrite(f), isSimple,
        customer: customerOf(f.limits?.[0]),
        durability: typeof level === 'number' ? {level, replicas: Number(level === 3)}
            : {level: 1, replicas: Number(level.slice('replicas='.length))}};
}

// An object such as a Date may have changed, so it is never the same.
function isSame(kept, value) {
    return typeof value !== 'object' ? kept === value
        : Array.isArray(kept) && Array.isArray(value) && kept.length === value.length &&
            kept.every((one, i) => one === value[i]);
}

/** @param {Form} form @param {Record<string, any>} options */
function formFits({names, values}, options) {
    const given = Object.keys(options);
    return given.length === names.length && given.every((name, i) =>
        name === names[i] && (OWN.includes(name) || isSame(values[i], options[name])));
}

// Returns what optionsRead returns, and the form if there are no errors.
function formRead(options) {
    const kept = forms.get(options?.function);
    if (kept !== undefined && kept.f.module === options[MODULE] && formFits(kept, options)) {
        const f = {...kept.f}, errors = {};
        for (const name of kept.names)
            if (OWN.includes(name))
                valueRead(name, options[name], f, errors);
        return {f, errors, form: kept};
    }
    const {f, errors} = optionsRead(options);
    if (Object.keys(errors).length > 0)
        return {f, errors, form: undefined};
    const form = formMake(options, f);
    if (forms.size === FORMS_KEPT && kept === undefined)
        forms.clear();
    if (f.depends_on === undefined) // parents are many, and seldom the same
        forms.set(f.function, form);
    return {f, errors, form};
}

/** Adds the values of the queueing hooks to f.context, or what is wrong with it to errors.
 * @param {object | undefined} ofHooks @param {object | undefined} given the option */
function contextAdd(ofHooks, given, f, errors) {
    if (ofHooks !== undefined)
        valueRead('context', {...ofHooks, ...given}, f, errors);
    if (f.context !== undefined && Buffer.byteLength(f.context) > CONTEXT_BYTES_MAX)
        errors.context = `too big: more than ${CONTEXT_BYTES_MAX} bytes`;
}

/** @param {{caller?: string}} options of a task whose arguments are too big */
const sizeAdvice = ({caller}) => caller ? '. Store it with run.blob, and pass the child its handle' : '';

// Makes a task as the script takes it out of its options. Throws Refused.
// With keys, taskSeal must follow. callHooks is hooksQueue of runs/hooks.js.
function taskMake(options, index = 0, keys = null, callHooks = null) {
    let {f, errors, form} = formRead(options);
    if (Object.keys(errors).length === 0) {
        const hooked = callHooks?.(options);
        if (hooked !== undefined && hooked.options !== options)
            ({f, errors, form} = formRead(hooked.options));
        contextAdd(hooked?.context, options.context, f, errors);
    }
    const id = typeof options?.id === 'string' ? options.id : null;
    if (Object.keys(errors).length > 0)
        throw new Refused('INVALID', errors, index, id);
    const key = uniqueKey(f, keys, options[UNIQUE_ARGS]);
    const isKeyMade = key !== null && key !== f.unique;
    if (isKeyMade)
        f.unique = key;
    const text = textWrite(f, form.members), bytes = Buffer.byteLength(text);
    if (bytes - f.function.length - 1 > ARGS_BYTES_MAX)
        throw new Refused('INVALID', {args: `too big: with vars more than ${
            ARGS_BYTES_MAX} bytes${sizeAdvice(options)}`}, index, id);
    return {
        id: f.id ?? (form.customer !== null ? idMakeFor(form.customer)
            : key === null ? idMake() : idJoin(idMake(), key)),
        duplicate: null, // {word: KEPT or REPLACED, id}: who has its unique key
        group: f.group_name ?? 'main',
        function: f.function, start: f.start_time ?? '+0',
        stop: f.stop_time ?? '', rules: isKeyMade ? rulesWrite(f) : form.rules, text, bytes,
        options: f, depends: f.depends_on ?? [],
        cronline: f.cronline ?? null, timezone: f.timezone ?? 'UTC',
        isBroadcast: f.broadcast ?? false,
        durability: form.durability, isSimple: form.isSimple,
        watch: '', // who waits for it, if the Gatherer can tell Redis
        mayExist: false, // it has been sent, perhaps with success
        generation: 0, // above its parents' that are queued with it
        index, // in the list as it was given
    };
}

/** Makes the task unique, as its function demands.
 * @param {any} task @param {string} rules what Redis has answered with UNIQUE
 * @param {number} parts how many its group has */
function taskInheritUnique(task, rules, parts) {
    const [, named, rest] = /^unique=(\S*)(.*)$/.exec(rules) ?? [];
    const key = named || uniqueKey({...task.options, unique: true}, keysLoad());
    task.rules = `${task.rules.replace(/^watch=\d+$/, '')} unique=${key}${rest}`.trimStart();
    if (task.options.id === undefined && parts > 1 && !task.options.limits?.length)
        task.id = idJoin(task.id, uniqueShown(key));
}

/** Takes the id that Redis has named with ELSEWHERE. Returns false if the task's id is the user's
 * own, and not one that Stint has made.
 * @param {any} task @param {string} id */
function taskMove(task, id) {
    if (task.options.id !== undefined && task.options.caller === undefined)
        return false;
    task.id = id;
    return true;
}

/** Gives the task the headers of a trace, as far as it has room. All but the traceparent go into its
 * context, which is encrypted. A task with its own traceparent is in another trace.
 * @param {any} task @param {Record<string, string | undefined>} headers */
function taskTrace(task, {traceparent, tracestate, baggage}) {
    const f = task.options;
    const carried = JSON.stringify({baggage, tracestate: f.traceparent ? undefined : tracestate});
    if (carried !== '{}' && task.bytes <= ARGS_BYTES_MAX * 2 / 3) { // Encryption adds a third.
        const context = jsonWrite({...jsonRead(f.context ?? '{}'), [CARRIED]: JSON.parse(carried)});
        if (Buffer.byteLength(context) <= CONTEXT_BYTES_MAX)
            f.context = context;
    }
    if (traceparent !== undefined && task.bytes + 2 * traceparent.length <= ARGS_BYTES_MAX)
        f.traceparent ||= traceparent;
    task.text = textWrite(f);
    task.bytes = Buffer.byteLength(task.text);
}

// Encrypts args, vars and context, and returns the task. Throws Refused.
function taskSeal(task, keys) {
    const f = task.options;
    f.sealed = seal(keys, f.function, task.id, `{${argumentsWrite(f)}}`);
    task.rules = `${task.rules} seal=${keys.id}`.trimStart();
    task.text = textWrite(f);
    task.bytes = Buffer.byteLength(task.text);
    if (task.bytes - f.function.length - 1 > ARGS_BYTES_MAX)
        throw new Refused('INVALID', {args: `too big: with vars more than ${
            ARGS_BYTES_MAX} bytes, plain or encrypted${sizeAdvice(task.options)}`}, task.index, f.id);
    return task;
}

// Takes the parents as GROUP/ID, in their order. A worker looks for an id alone
// in the task's own group, so the text keeps the other groups.
function dependOn(task, refs) {
    const named = task.options.depends_on.map((name, i) =>
        name.includes('/') || refs[i].startsWith(`${task.group}/`) ? name
            : refs[i]);
    task.text = textWrite({...task.options, depends_on: named});
    task.bytes = Buffer.byteLength(task.text);
    task.depends = refs;
}

// Sets start to the cronline's first match at or after start_time, which stays
// as the rule `begin`.
function cronStart(task, nowMs) {
    const start = Number(task.start) + (/^[+-]/.test(task.start) ? nowMs : 0);
    const first = cronNextMs(cronParse(task.cronline), task.timezone, start - 1);
    if (first === null)
        throw new Refused('INVALID', {cronline: 'it never matches'},
                          task.index, task.id);
    task.rules += ` begin=${start}`;
    if (task.rules.startsWith('declare='))
        task.rules += ` match=${cronNextMs(cronParse(task.cronline), task.timezone,
                                           nowMs - 1) ?? first}`;
    task.start = String(first);
}

module.exports = {CARRIED, cronStart, dependOn, rulesWrite, taskInheritUnique, taskMake,
                  taskMove, taskSeal, taskTrace, valueDigest};
