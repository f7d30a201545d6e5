// SPDX-License-Identifier: MIT
// Makes the arguments of the script queue_task out of a task's options, with
// the same bytes as core/task/task.c.
import {createHash, randomBytes} from 'node:crypto';

import {cronNextMs, cronParse} from './cron.js';
import {Refused} from './errors.js';
import {ANNOUNCED, ARGS_BYTES_MAX, CONTEXT_BYTES_MAX, CRONLINE_DEFAULTS, FIELDS,
        STORED} from './generated.js';
import {jsonRead, jsonSorted, jsonWrite, realWrite} from './json.js';
import {UNIQUE_ARGS} from './names.cjs';
import {optionsRead, valuesRead} from './options.js';
import {idJoin} from './parts.js';
import {seal, sealDigest} from './seal.js';

// Makes a UUIDv7, which sorts by time to the microsecond, in base 32.
export function idMake() {
    const part = (performance.timeOrigin + performance.now()) % 1; // of the ms
    let n = BigInt(Date.now()) << 80n |
        0x7n << 76n |
        BigInt(Math.floor(part * 4096)) << 64n |
        2n << 62n |
        randomBytes(8).readBigUInt64BE() >> 2n;
    let id = '';
    for (let i = 0; i < 26; i++, n >>= 5n)
        id = '0123456789abcdefghjkmnpqrstvwxyz'[Number(n & 31n)] + id;
    return id;
}

/** Returns the SHA-1 of a value as canonical JSON; with keys, a digest of that.
 * @param {unknown} value @param {import('./seal.js').Keys | null} keys */
export function valueDigest(value, keys) {
    const sha1 = createHash('sha1').update(jsonSorted(value)).digest('hex');
    return keys ? sealDigest(keys, sha1) : sha1;
}

// The SHA-1 of [function, args, vars] as canonical JSON, or its own key; null: it
// is not unique.
function uniqueKey(f, keys, args = f.args ?? '[]') {
    if (typeof f.unique === 'string')
        return f.unique;
    if (!f.unique && !f.unique_for)
        return null;
    return valueDigest([f.function, jsonRead(args), jsonRead(f.vars ?? '{}')], keys);
}

/** @param {import('./generated.js').Field} field
 * @param {any} value */
function ruleValue({kind, choices}, value) {
    switch (kind) {
    case 'CHOICE':
        return choices.indexOf(value);
    case 'SECONDS':
        return Math.round(value * 1000);
    case 'FLAG':
        return 1;
    default:
        return value;
    }
}

// Writes KEY=VALUE for each rule that differs from its default.
function rulesWrite(given) {
    const rules = [];
    let f = given;
    if (f.cronline) // the script is told only that there is one
        f = {...CRONLINE_DEFAULTS, ...f, cronline: '1'};
    if (f.immediate) // half a step above its priority
        f = {...f, immediate: false, priority: (f.priority ?? 0) + 0.5};
    for (const name of Object.keys(f)) {
        const field = FIELDS[name]; // `context` is no option
        if (field?.rule && f[name] !== field.usual)
            rules.push(`${field.rule}=${ruleValue(field, f[name])}`);
    }
    for (const [name, key] of ANNOUNCED)
        if (f[name] !== undefined)
            rules.push(...[f[name]].flat().map((value) => `${key}=${value}`));
    return rules.join(' ');
}

function argumentsWrite(f) {
    return ['args', 'vars', 'context'].filter((name) =>
        !['[]', '{}', undefined].includes(f[name])).map((name) =>
        `"${name}":${f[name]}`);
}

// Writes what Redis keeps: the function, and the rest as JSON.
function textWrite(f) {
    const members = f.sealed ? [`"sealed":"${f.sealed}"`] : argumentsWrite(f);
    for (const name of STORED.filter((one) => f[one] != null)) {
        const value = f[name], {kind, usual} = FIELDS[name];
        const isUsual = value === usual ||
            value.length === 0 || (name === 'task_name' && value === f.function);
        if (!isUsual)
            members.push(`"${name}":${kind === 'SECONDS'
                ? realWrite(value) : jsonWrite(value)}`);
    }
    return `${f.function} {${members.join(',')}}`;
}

/** Adds the values of the queueing hooks to f, or what is wrong with them to errors.
 * @param {object | undefined} context */
function contextAdd(context, f, errors) {
    const read = valuesRead({vars: context});
    f.context = read.f.vars;
    if (read.errors.vars !== undefined)
        errors.context = read.errors.vars;
    else if (Buffer.byteLength(f.context ?? '') > CONTEXT_BYTES_MAX)
        errors.context = `too big: more than ${CONTEXT_BYTES_MAX} bytes`;
}

// Makes a task as the script takes it out of its options. Throws Refused.
// With keys, taskSeal must follow. contextOf(options) returns its context.
export function taskMake(options, index = 0, keys = null, contextOf = null) {
    const {f, errors} = optionsRead(options);
    if (contextOf !== null && Object.keys(errors).length === 0)
        contextAdd(contextOf(options), f, errors);
    const id = typeof options?.id === 'string' ? options.id : null;
    if (Object.keys(errors).length > 0)
        throw new Refused('INVALID', errors, index, id);
    const key = uniqueKey(f, keys, jsonWrite(options[UNIQUE_ARGS]));
    if (key !== null)
        f.unique = key;
    const text = textWrite(f), bytes = Buffer.byteLength(text);
    if (bytes - f.function.length - 1 > ARGS_BYTES_MAX)
        throw new Refused('INVALID', {args: `too big: with vars more than ${
            ARGS_BYTES_MAX} bytes`}, index, id);
    const [level, replicas] = String(f.durability ?? 1).split('replicas=');
    return {
        id: f.id ?? (key === null ? idMake() : idJoin(idMake(), key)),
        duplicate: null, // {word: KEPT or REPLACED, id}: who has its unique key
        group: f.group_name ?? 'main',
        function: f.function, start: f.start_time ?? '+0',
        stop: f.stop_time ?? '', rules: rulesWrite(f), text, bytes,
        options: f, depends: f.depends_on ?? [],
        cronline: f.cronline ?? null, timezone: f.timezone ?? 'UTC',
        isBroadcast: f.broadcast ?? false,
        durability: {level: Number(level || 1),
                     replicas: Number(replicas ?? level === '3')},
        generation: 0, // above its parents' that are queued with it
        index, // in the list as it was given
    };
}

// Gives the task a traceparent, unless it has one or no room.
export function taskTrace(task, traceparent) {
    const f = task.options;
    if (f.traceparent || task.bytes + 2 * traceparent.length > ARGS_BYTES_MAX)
        return;
    f.traceparent = traceparent;
    task.text = textWrite(f);
    task.bytes = Buffer.byteLength(task.text);
}

// Encrypts args, vars and context, and returns the task. Throws Refused.
export function taskSeal(task, keys) {
    const f = task.options;
    f.sealed = seal(keys, f.function, task.id, `{${argumentsWrite(f).join(',')}}`);
    task.rules = `${task.rules} seal=${keys.id}`.trimStart();
    task.text = textWrite(f);
    task.bytes = Buffer.byteLength(task.text);
    if (task.bytes - f.function.length - 1 > ARGS_BYTES_MAX)
        throw new Refused('INVALID', {args: `too big: with vars more than ${
            ARGS_BYTES_MAX} bytes, plain or encrypted`}, task.index, f.id);
    return task;
}

// Takes the parents as GROUP/ID, in their order. A worker looks for an id alone
// in the task's own group, so the text keeps the other groups.
export function dependOn(task, refs) {
    const named = task.depends.map((name, i) =>
        name.includes('/') || refs[i].startsWith(`${task.group}/`) ? name
            : refs[i]);
    task.text = textWrite({...task.options, depends_on: named});
    task.bytes = Buffer.byteLength(task.text);
    task.depends = refs;
}

// Sets start to the cronline's first match at or after start_time, which stays
// as the rule `begin`.
export function cronStart(task, nowMs) {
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
