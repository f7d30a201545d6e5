// SPDX-License-Identifier: MIT
// Declared tasks: queue_task with the rule `declare` creates the task of an id,
// or changes it if it differs.
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {Refused} = require('./errors.js');
const {keysLoad, sealReady} = require('./seal.js');
const {hasEnded, isThere, objectRead, stateRead} = require('./status.js');
const {taskMake, valueDigest} = require('./task.js');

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
 * @param {import('./caller.js').Caller} caller
 * @param {import('./groups.js').Groups} groups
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
 * @param {import('./groups.js').Groups} groups @param {{id: string, group: string}[]} tasks */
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

module.exports = {declaration, declared, meaningCompare, meaningDigest, namesakesWarn};
