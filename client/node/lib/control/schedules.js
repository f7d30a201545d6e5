// SPDX-License-Identifier: MIT
// Declares and lists schedules.
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {Refused} = require('../base/errors.js');
const {keysLoad, sealReady} = require('../queueing/encryption.js');
const {taskMake, valueDigest} = require('../queueing/record.js');
const {hasEnded, isThere, objectRead, outcomeRead, stateRead, statusMake} = require('./status.js');

// ---- Declaring --------------------------------------------------------------
// Declared tasks: queue_task with the rule `declare` creates the task of an id,
// or changes it if it differs.

const TIES = ['depends_on', 'batch', 'after_batch', 'unique', 'unique_for'];
const MEANING_DIGITS = 20;

// Throws Refused.
function declaration(id, fn, options, keys) {
    if (Array.isArray(options))
        throw new TypeError('pass the arguments of a schedule as {args: […]}');
    const task = taskMake({...options, function: fn, id: id ?? ''}, 0, keys);
    const tie = TIES.find((name) =>
        task.options[name] && task.options[name].length !== 0);
    if (tie)
        throw new Refused('INVALID',
                          {[tie]: 'has no meaning for a declared task'}, 0, id);
    task.rules = `declare=${task.start} ${task.rules}`.trimEnd();
    return task;
}

/** Returns a value that is equal for equal tasks.
 * @param {string} text */
function meaningOf(text) {
    const fn = text.split(' ', 1)[0], o = {...objectRead(text.slice(fn.length + 1), fn)};
    for (const name of ['sealed', 'traceparent', 'limits']) // the rules compare the limits
        delete o[name];
    return {fn, options: o};
}

/** Returns a digest of a task's JSON that no encryption key changes.
 * @param {string} text */
function meaningDigest(text) {
    const {fn, options} = meaningOf(text);
    return valueDigest([fn, [options], {}], keysLoad()).slice(0, MEANING_DIGITS);
}

/** @param {ReturnType<typeof meaningOf>} meaning */
function workOf({fn, options}) {
    return [fn, options.args, options.vars, options.locked];
}

/** Tells Redis what the task means, and how it compares with the stored one, as
 * queue_declared.c of the C library does.
 * @param {import('../connection/scripts.js').Caller} caller
 * @param {import('../connection/routing.js').Groups} groups
 * @param {{id: string, group: string, text: string, rules: string}} task */
async function meaningCompare(caller, groups, task) {
    await Promise.all([groups.refresh(task.group), sealReady()]);
    const [, record, text] = await caller.call(
        'task_status', groups.route(task.group, task.id), ['1', task.id]);
    const own = meaningOf(task.text), stored = isThere(text) && meaningOf(text);
    if (own.options.locked) // its key has gone since: Redis compares the bytes
        return;
    task.rules += ` meaning=${meaningDigest(task.text)}`;
    if (isDeepStrictEqual(stored, own))
        task.rules += ` same=${stateRead(record).rules['edited'] ?? 0}`;
    else if (!stored || !isDeepStrictEqual(workOf(stored), workOf(own)))
        task.rules += ' anew=1';
}

// Returns what became of a declaration that is queued. Warns if the schedule stays stopped.
function declared(task) {
    if (task.duplicate === null)
        return 'created';
    if (task.duplicate.note === 'restarted')
        return 'restarted';
    if (task.duplicate.note === 'stopped')
        process.emitWarning(`the schedule ${task.id} is stopped, and stays so; to let it go on: ` +
            `stint resume-task ${task.id} --group ${task.group}`, 'StintWarning');
    return task.duplicate.word === 'KEPT' ? 'unchanged' : 'changed';
}

/** Warns of each task of another group that has the id of one of these and will run. Two
 * owners may use one id on purpose.
 * @param {import('../connection/routing.js').Groups} groups @param {{id: string, group: string}[]} tasks */
async function namesakesWarn(groups, tasks, areOwned = false) {
    try {
        for (const group of tasks.length > 0 ? await groups.all() : []) {
            const ids = tasks.filter((task) => task.group !== group).map((task) => task.id);
            for (const [id, [record, mark]] of await groups.look(group, ids))
                if (mark === '+' && !hasEnded(stateRead(record).status) &&
                    !record.includes(areOwned ? ' owner=' : ' leaves='))
                    process.emitWarning(`${id} is also a task of the group ${group}, and both ` +
                        `will run; to remove that one: stint delete-task ${id} --group ${group}`,
                    'StintWarning');
        }
    } catch {
        // The declarations are done, and this is only a warning.
    }
}

// ---- Listing ----------------------------------------------------------------
// Lists schedules. Redis decides which of them are in trouble.

const TROUBLES = ['failing', 'late', 'overdue', null];
const ROW_LEN = 9;

/** @param {string} part @param {number} nowMs @param {string[]} row
 * @returns {Record<string, any>} */
function scheduleOf(part, nowMs, row) {
    const [id, record, text, usual, outcome, trouble, runs, owner, move] = row;
    const st = stateRead(record);
    const recent = runs.split(' ').filter(Boolean).map((run) => {
        const [status, ms, retried] = run.split(':');
        return {status, duration: Number(ms) / 1000, retried: retried === '1'};
    });
    return {
        ...statusMake(id, part, st, text, null, nowMs), error: outcomeRead(outcome).error,
        trouble: trouble || null, last_status: recent[0]?.status ?? null,
        last_success_time: st.rules.good ? new Date(st.rules.good).toISOString() : null,
        usual_duration: usual === '' ? null : Number(usual) / 1000,
        recent_runs: recent, owner: owner || null, move: move || null};
}

/** @param {Record<string, any>} one */
function rankOf(one) {
    return TROUBLES.indexOf(one.trouble) + Number(!one.trouble && hasEnded(one.status));
}

/** See Client.schedules in index.d.cts.
 * @param {import('../connection/routing.js').Groups} groups @param {Record<string, any>} options */
async function schedulesRead(groups, options) {
    const found = new Map(); // a schedule that runs between two pages comes twice
    for (const group of await groups.wanted(options.group))
        for (const part of groups.partsNamed(group)) {
            let cursor = '';
            do {
                const [nowUs, next, ...rows] = await groups.caller.call(
                    'schedules', part, [cursor, options.trouble ? '1' : '0']);
                for (let i = 0; i < rows.length; i += ROW_LEN)
                    found.set(`${group} ${rows[i]}`, scheduleOf(
                        part, Math.floor(Number(nowUs) / 1000), rows.slice(i, i + ROW_LEN)));
                cursor = next;
            } while (cursor !== '');
        }
    return [...found.keys()].sort().map((key) => found.get(key))
        .sort((a, b) => rankOf(a) - rankOf(b));
}

module.exports = {declaration, declared, meaningCompare, meaningDigest, namesakesWarn,
                  schedulesRead};
