// SPDX-License-Identifier: MIT
// Makes what `stint task-status --json` prints out of the records in Redis
// (docs/keys.md). Redis keeps records short and a script may take 5 ms, so each
// client writes them out: client/lib/look/status.c is the same in C.
'use strict';
const {COUNTS, FIELDS, SHOWN} = require('../base/generated.js');
const {groupOfPart, idTime, limitsShown, uniqueShown} = require('../base/ids.js');
const {jsonRead} = require('../base/json.js');
const {span, timeWrite} = require('../base/time.js');
const {unseal} = require('../queueing/encryption.js');
const {REFERENCE} = require('./large_values.js');
const {kindOf} = require('./queued_kinds.js');

const TEXT_RULES = new Set(['caller', 'callrest', 'limits', 'costs']);
const ENDED = ['COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'];
const STATUSES = ['QUEUED', 'ASSIGNED', 'RUNNING', ...ENDED];
const EVIDENCE = ['error_class', 'exit_status', 'signal', 'max_rss_kb', 'stderr',
                  'worker_end'];
const AWAITS_SIGNAL = 2; // as in lua/features/workflows/steps.lua
const CAST_MAX = 1000; // parts of a broadcast, as in lua/base/bounds.lua

function hasEnded(status) {
    return ENDED.includes(status);
}

// Is there such a task? "-" is an id that is kept after it.
function isThere(text) {
    return text !== '' && text !== '-';
}

// Decodes a state record. A task that nobody has touched has none, but `due`.
function stateRead(text, due = '') {
    const [status, fence, token, worker, next, start, stop, ...rules] =
        (text || `QUEUED 0 - - ${due || 0} 0 0`).replaceAll(' more=', '').split(' ');
    return {status, fence, token, worker, next: Number(next),
            start: Number(start), stop: Number(stop),
            rules: Object.fromEntries(rules.map((rule) => {
                const at = rule.indexOf('='), key = rule.slice(0, at);
                const value = rule.slice(at + 1);
                return [key, key === 'unique' ? uniqueShown(value)
                    : TEXT_RULES.has(key) ? value : Number(value)];
            }))};
}

// Reads and decrypts JSON. The member `locked` says why it could not.
function objectRead(text, context = '') {
    let o;
    try {
        o = text === '' ? {} : Object(jsonRead(text)); // An exception is slow.
    } catch {
        return {};
    }
    if (o.rest !== undefined && String(o.sealed).startsWith(REFERENCE))
        o = Object(o.rest);
    return 'sealed' in o ? {...o, ...unseal(String(o.sealed), context)} : o;
}

function time(ms) {
    return ms ? timeWrite(ms) : null;
}

/** Returns the member that stands for a large result, if there is one.
 * @param {number | undefined} bytes */
const sizeShown = (bytes) => bytes === undefined ? {} : {result_bytes: bytes};

function stringOr(v, other) {
    return typeof v === 'string' ? v : other;
}

// ---- Runs -------------------------------------------------------------------

function outcomeRead(text) {
    const o = objectRead(text);
    const evidence = [...EVIDENCE.filter((key) => o[key] !== undefined).map((key) => [key, o[key]]),
                      ...o.large_result ? [['result_bytes', o.large_result.bytes]] : []];
    return {result: o.result ?? null, output: stringOr(o.output, null),
            error: stringOr(o.error, null), locked: o.locked,
            evidence: evidence.length > 0 ? Object.fromEntries(evidence) : null};
}

// The name of a worker that has a release ends with +RELEASE.
const releaseOf = (worker) => /\+(.+)$/.exec(worker)?.[1] ?? null;

function runMake(id, {fence, status, worker, start}, stop, outcome) {
    return {run_id: `${id}@${fence}`, status,
            worker: worker === '-' ? '' : worker, release: releaseOf(worker),
            start_time: time(start), stop_time: time(stop), ...outcomeRead(outcome)};
}

// Reads "STATUS fence worker start stop payload".
function runsFromLine(id, line) {
    const m = /^(\S+) (\S+) (\S+) (\d+) (\d+) ?(.*)$/s.exec(line);
    return m === null ? [] : [runMake(id, {
        status: m[1], fence: m[2], worker: m[3], start: Number(m[4])},
        Number(m[5]), m[6])];
}

// Does the record describe a run? Runs of a broadcast have records of their
// own.
function isRun(st) {
    return !st.rules.cast && (st.status === 'RUNNING' ||
        (hasEnded(st.status) && st.status !== 'EXPIRED' && st.start !== 0 &&
         st.token !== '-'));
}

// All runs, newest first. parts: those of a running broadcast.
function runsRead(id, st, parts, lines) {
    const old = lines.flatMap((line) => runsFromLine(id, line));
    // The line of a run knows better how it ended.
    if (!isRun(st) || old[0]?.run_id === `${id}@${st.fence}`)
        return [...parts, ...old];
    const stop = st.status === 'RUNNING' ? 0 : st.stop;
    return [...parts, runMake(id, st, stop, ''), ...old];
}

// The tasks of a running broadcast, one a worker.
function partIds(id, st) {
    const n = st.rules.cast && st.status === 'RUNNING' ? st.rules.parts ?? 0
                                                       : 0;
    return n > CAST_MAX ? []
        : Array.from({length: n}, (_, i) => `${id}@${i + 1}`);
}

// The run of such a task, or null if it has ended.
function partRun(id, record, payload) {
    const st = stateRead(record);
    return record === '' ? null
        : runMake(id, st, 0, st.rules.live ? payload : '');
}

// ---- One task ---------------------------------------------------------------

function queuedReason({rules, next}, fn, nowMs) {
    if (rules.disabled)
        return 'disabled';
    if (rules.wait > 0)
        return `waits for ${rules.wait} task${rules.wait === 1 ? '' : 's'}`;
    if (rules.parked === 2)
        return `held by the breaker of ${fn}`;
    if (rules.parked && rules.zoned)
        return 'no worker here has its time zone';
    if (rules.parked)
        return `no worker here knows ${fn}${
            rules.seal ? ` and has key ${rules.seal}` : ''}`;
    if (rules.awaits === AWAITS_SIGNAL && next > nowMs)
        return 'waits for a signal';
    if (next > nowMs)
        return `due in ${span(next - nowMs + 50)}`;
    return 'limits' in rules && !rules.slot ? 'waiting for its limits'
                                            : 'waiting for a worker';
}

function reasonOf(st, fn, error, nowMs) {
    const {stopping, cast, parts, open, late, latestop, expire, lost, away, released} = st.rules;
    if ('ending' in st.rules && st.rules.undos && !hasEnded(st.status))
        return 'undoing';
    if (['QUEUED', 'ASSIGNED'].includes(st.status) && (late ? latestop : expire) < nowMs)
        return 'its stop_time has passed, so it will not run; it becomes EXPIRED when a ' +
               'worker or broker starts';
    switch (st.status) {
    case 'QUEUED':
        return queuedReason(st, fn, nowMs);
    case 'RUNNING':
        return stopping ? 'being stopped' : cast
            ? `broadcast: ${parts - open} of ${parts} workers have ended` : '';
    case 'EXPIRED':
        if (lost || away || released)
            return `a run was ${lost || away ? 'lost with its worker' : 'cut off'}, and ` +
                   'stop_time passed before it could run again';
        return st.start !== 0 ? 'its next run would be after stop_time'
                              : 'stop_time passed before it could start';
    case 'STOPPED':
        return 'stopped by a client';
    case 'FAILED': case 'TIMEOUT':
        return error ?? '';
    default:
        return '';
    }
}

// The option as it was given, or its default.
function optionOf(name, rules, task) {
    const {kind, usual, choices, rule} = FIELDS[name];
    if (!rule)
        return task[name] ?? (Array.isArray(usual) ? [] : usual);
    const value = rules[rule];
    if (value === undefined)
        return usual;
    if (rule === 'level') // the priority, and .5 for immediate
        return name === 'priority' ? Math.floor(value)
                                   : !Number.isInteger(value);
    if (kind === 'CHOICE') // a number that no word has stands for the last word
        return choices[value] ?? choices.at(-1);
    if (kind === 'FLAG')
        return value !== 0;
    return kind === 'SECONDS' ? value / 1000 : value;
}

/** Adds the limits and costs that a task has from its function. Only its record has them.
 * @param {Record<string, any>} status @param {Record<string, any>} rules */
function inheritedAdd(status, rules) {
    const names = limitsShown(rules.limits), own = status.limits ?? [], costs = rules.costs?.split(',') ?? [];
    status.limits = [...names.filter((name) => !own.includes(name)), ...own];
    for (const [i, name] of names.entries())
        if ((costs[i] ?? '1') !== '1' && !Object.hasOwn(status.costs ?? {}, name.split('/', 1)[0]))
            status.costs = {...status.costs, [name]: Number(costs[i])};
}

// What a list shows of a task. part: the group or a part of it; text: what was
// queued.
function statusMake(id, part, st, text, error, nowMs) {
    const blank = text.indexOf(' ');
    const fn = text.slice(0, Math.max(blank, 0));
    const task = blank > 0 ? objectRead(text.slice(blank + 1), fn) : {};
    const next = !hasEnded(st.status) || st.rules.begin ? st.next
        : st.start && st.start + 60000;
    const begin = st.rules.begin || st.next;
    /** @type {Record<string, any>} */
    const status = {
        id, function: fn, task_name: stringOr(task.task_name, fn),
        group_name: groupOfPart(part), status: st.status,
        kind: st.status === 'QUEUED' ? kindOf(st, nowMs) : null,
        args: task.args ?? [], vars: task.vars ?? {}, context: task.context ?? {},
        queued_time: time(st.rules.queued || Math.min(idTime(id) || begin, begin)),
        start_time: time(begin),
        stop_time: time(st.rules.expire), next_run_time: time(next),
        last_run_time: time(st.start),
        ...Object.fromEntries(COUNTS.map(([name, key]) => [name, st.rules[key] ?? 0])),
        worker: st.worker === '-' ? '' : st.worker,
        reason: reasonOf(st, fn, error, nowMs)};
    if (task.locked)
        Object.assign(status, {args: null, vars: null, context: null, locked: task.locked});
    for (const name of SHOWN)
        status[name] = optionOf(name, st.rules, task);
    if (fn && st.rules.limits)
        inheritedAdd(status, st.rules);
    return status;
}

/** Returns the status and the result of a task, out of a wake-up. Returns undefined unless
 * it is COMPLETED with a small result that is not encrypted.
 * @param {string} record @param {string} payload */
function completedRead(record, payload) {
    return record.startsWith('COMPLETED ') && !payload.includes('"sealed"')
        ? {status: 'COMPLETED', result: objectRead(payload).result ?? null} : undefined;
}

// All of it, out of the elements of task_status's reply.
function statusFull(id, part, st, reply, parts, options, nowMs) {
    const [, text, , payload, lines, state, unread] = reply;
    const runs = runsRead(id, st, parts, lines);
    const isCast = st.status === 'RUNNING' && Boolean(st.rules.cast);
    let last = isCast ? outcomeRead('') : runs[0] ?? outcomeRead('');
    if (payload !== '' && (hasEnded(st.status) || st.rules.live)) {
        last = outcomeRead(payload);
        if (isRun(st) && [runs[0].result, runs[0].output,
                          runs[0].error].every((v) => v === null))
            runs[0] = {...runs[0], ...last};
    }
    const status = statusMake(id, part, st, text, last.error, nowMs);
    for (const run of [...runs, last]) { // the task says it for all
        if (run.locked)
            status.locked ??= run.locked;
        delete run.locked;
    }
    const {progress} = objectRead(st.status === 'RUNNING' && st.rules.live && !isCast || st.rules.shown ? payload : '');
    if (progress)
        status.progress = progress;
    if (options.output)
        Object.assign(status, {result: last.result, ...sizeShown(last.evidence?.result_bytes),
                               output: last.output,
                               error_class: last.evidence?.error_class ?? null,
                               error: last.error});
    if (options.output && state !== undefined)
        for (const [key, value] of Object.entries(objectRead(state)))
            if (key === 'state' || key === 'locked')
                status[key] = value;
    if (options.output && unread !== undefined) {
        status.unread_signals = unread;
        if (hasEnded(st.status))
            status.output = `${(status.output ?? '').replace(/[^\n]$/, '$&\n')}stint: warning: ` +
                'the task has ended, and has not read all its signals. See unread_signals.\n';
    }
    if (options.runs)
        status.runs = runs;
    return status;
}

// ---- Steps ------------------------------------------------------------------
// Reads the steps of a workflow, as `stint task-status --json` prints them.

/** Reads the three texts that the reply of a verb has for a step.
 * @param {string[]} texts */
function stepRead([head, text, children]) {
    const [index, kind, status, attempts, start, stop, until, ...name] = head.split(' ');
    const {signal, ...value} = objectRead(text);
    return {...signal !== undefined && {result: signal}, ...value, name: name.join(' '), kind,
            status, attempts: Number(attempts), start: Number(start), stop: Number(stop),
            until: Number(until), children: children ? children.split(' ') : [],
            index: Number(index)};
}

/** Leaves only the class of each stand-in that Python has put into a tagged value. It may be that of a
 * client, with its credentials.
 * @param {any} data @returns {unknown} */
function withoutFields(data) {
    if (data === null || typeof data !== 'object')
        return data;
    if (data.$stint?.[0] === 'fields')
        return {$stint: data.$stint.slice(0, 2)};
    return Array.isArray(data) ? data.map(withoutFields)
        : Object.fromEntries(Object.entries(data).map(([key, one]) => [key, withoutFields(one)]));
}

/** @param {Record<string, any>} step */
function stepShown({name, kind, status, attempts, start, stop, until, result, tagged, error = null,
                    error_class: errorClass = null, locked = null, large_result: large}) {
    const time = (ms) => ms ? timeWrite(ms) : null, isCompleted = status === 'COMPLETED';
    return {name, kind, status, attempts, start_time: time(start), stop_time: time(stop),
            duration: start && stop ? (stop - start) / 1000 : null, until: time(until),
            timed_out: kind === 'signal' && isCompleted && result === undefined && !locked,
            result: isCompleted ? (tagged ? withoutFields(result) : result) ?? null : null,
            ...sizeShown(large?.bytes), error, error_class: errorClass, locked, children: []};
}

/** The children of each part go to the step that it belongs to.
 * @param {import('../connection/scripts.js').Caller} caller @param {string} part @param {string} id */
async function stepsRead(caller, part, id) {
    const steps = new Map();
    for (let from = '0'; from;) {
        const reply = await caller.call('load_steps', part, [id, '-', from]);
        from = reply[2];
        for (let i = 3; i + 2 < reply.length; i += 3) {
            const step = stepRead(reply.slice(i, i + 3));
            if (step.kind === 'part')
                steps.get(step.name.replace(/#[^#]*$/, ''))?.children.push(...step.children);
            else
                steps.set(step.name, stepShown(step));
        }
    }
    return [...steps.values()];
}

module.exports = {ENDED, STATUSES, completedRead, hasEnded, isThere, objectRead, outcomeRead,
                  partIds, partRun, reasonOf, releaseOf, stateRead, statusFull, statusMake,
                  stepRead, stepsRead};
