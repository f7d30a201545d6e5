// SPDX-License-Identifier: MIT
// Declares a task, or synchronizes the schedules of an owner. The procedures `declare` and
// `sync_schedules` decide all steps. This module encodes the tasks, and answers what only a client knows.
'use strict';
const {checkMode} = require('../base/check_mode.js');
const {Refused} = require('../base/errors.js');
const {procedureRun} = require('../connection/procedure.js');
const {memory} = require('../connection/testing_switch.js');
const {durabilityCheck, durabilityMost, durabilityWait} = require('../queueing/durability.js');
const {keysLoad} = require('../queueing/encryption.js');
const {deliver} = require('../queueing/parents.js');
const {cronStart, taskMake, taskSeal, valueDigest} = require('../queueing/record.js');
const {who} = require('./audit.js');
const {isThere, objectRead} = require('./status.js');

/** @typedef {import('../connection/routing.js').Groups} Groups */
/** @typedef {ReturnType<typeof taskMake>} Task */

const TIES = ['depends_on', 'batch', 'after_batch', 'unique', 'unique_for'];
const DIGITS = 20;

// The worker inside this process, while there is one.
const ownWorker = {name: ''};
// The programs that a task starts inherit STINT_WORKER, but not STINT_CHILD_FD.
const isChild = process.env.STINT_CHILD_FD !== undefined;

/** Throws Refused.
 * @param {Record<string, any>} options */
function declaration(options, index = 0) {
    if ((options.id ?? null) === null)
        throw new Refused('INVALID', {id: 'a schedule needs one'}, index);
    const task = taskMake(options, index, keysLoad());
    const tie = TIES.find((name) => task.options[name] && task.options[name].length !== 0);
    if (tie)
        throw new Refused('INVALID', {[tie]: 'has no meaning for a declared task'}, index, task.id);
    task.rules = `declare=${task.start} ${task.rules}`.trimEnd();
    return task;
}

/** Returns the digests of what a payload means, and of its function and arguments. No encryption key
 * changes them. Both are empty if the payload cannot be read.
 * @param {string} payload */
function digests(payload) {
    const fn = payload.split(' ', 1)[0], o = {...objectRead(payload.slice(fn.length + 1), fn)};
    for (const name of ['sealed', 'traceparent', 'limits']) // the rules compare the limits
        delete o[name];
    return [[o], [o.args ?? null, o.vars ?? null]].map((one) =>
        o.locked || !isThere(payload) ? '' : valueDigest([fn, one, {}], keysLoad()).slice(0, DIGITS));
}

/** @param {Task} task */
function wordsOf({id, function: fn, start, stop, rules, text, options}) {
    const named = Object.keys(options).filter((name) => options[name] !== undefined);
    return [id, fn, start, stop, rules, text, named.join(','), ...digests(text)];
}

/** @param {Task} task */
function headOf(task) {
    const [id, , , stop, rules, , named, meaning] = wordsOf(task);
    return [id, task.group, task.bytes, named, meaning, stop, rules].join(' ');
}

/** Returns the rows that the procedure tells, and emits their warnings.
 * @param {Groups} groups @param {'declare' | 'sync_schedules'} verb @param {string} part
 * @param {Task[]} tasks @param {() => string[]} request is called when the tasks are encrypted */
async function run({caller}, verb, part, tasks, request) {
    /** @param {string[]} ask @param {number} nowUs */
    async function answer([question, word, end], nowUs) {
        if (question === 'digests')
            return digests(word);
        if (question === 'heads')
            return tasks.slice(Number(word), Number(end)).map(headOf);
        if (question === 'deliver') // If that fails, the reaper does it.
            return deliver(caller.timed(), word).then(() => [], () => []);
        const task = tasks[Number(word)];
        if (question === 'timed' && task.cronline !== null && !task.rules.includes(' begin='))
            cronStart(task, Math.floor(nowUs / 1000));
        return wordsOf(task);
    }
    const keys = keysLoad(), durability = durabilityMost(tasks), rows = [];
    for (const task of keys === null ? [] : tasks)
        taskSeal(task, keys);
    await durabilityCheck(caller, durability);
    for await (const told of procedureRun(caller, verb, part, [...who(), ...request()], answer))
        for (const row of told) {
            if (row[6])
                process.emitWarning(row[6], 'StintWarning');
            rows.push(row);
        }
    await durabilityWait(caller, durability, tasks[0]?.group);
    await memory.active?.queued();
    return rows;
}

/** Returns what has become of the declaration. Throws Refused.
 * @param {Groups} groups @param {Task} task */
async function declare(groups, task) {
    const [[, , , , , error, , declared, code]] = await run(
        groups, 'declare', groups.route(task.group, task.id), [task], () => [task.group, ...wordsOf(task)]);
    const [, field, why] = /^(\w+): (.*)/s.exec(error) ?? [];
    if (error)
        throw new Refused(code, {[field]: why}, 0, task.id);
    return declared;
}

/** See Client.syncSchedules in index.d.cts.
 * @param {Groups} groups @param {string} owner
 * @param {Iterable<Record<string, any>>} schedules @param {Record<string, any>} options
 * @param {string} [kind] of a process that lists its functions: see
 * lua/features/schedules/sources.lua */
async function synchronize(groups, owner, schedules, options, kind) {
    if (typeof owner !== 'string')
        throw new TypeError('syncSchedules: the name of an owner is wanted');
    const {release = process.env.STINT_RELEASE ?? '', rollback, allow_empty: empty, dry_run: dry} = options;
    const tasks = Array.from(schedules, (one, i) => declaration(one, i)).sort((a, b) => a.id < b.id ? -1 : 1);
    if (checkMode.isOn) {
        if (!dry)
            checkMode.schedules[owner] = tasks.map(({id, group, function: fn, text}) =>
                ({args: [], ...objectRead(text.slice(fn.length + 1), fn), id, group_name: group, function: fn}));
        return {superseded: false, changes: []};
    }
    const flags = [rollback && 'rollback', empty && 'empty', dry && 'dry', kind && `from=${kind}`]
        .filter(Boolean).join(' ');
    const worker = ownWorker.name || (isChild && process.env.STINT_WORKER) || '';
    const rows = await run(groups, 'sync_schedules', '', tasks,
                           () => [owner, release, flags, worker, `${tasks.length}`]);
    return {superseded: rows.some((row) => row[2] === 'superseded'),
            changes: rows.filter(([id]) => id).map(([id, group, change, from, afterRun, error]) => ({
                id, group_name: group, change, from_group: from || null, after_run: Boolean(afterRun),
                error: error || null}))};
}

module.exports = {declaration, declare, ownWorker, synchronize};
