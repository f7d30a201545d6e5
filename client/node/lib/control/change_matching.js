// SPDX-License-Identifier: MIT
// Carries the procedure of an action on many tasks: see lua/acting/action.lua.
'use strict';
const {randomBytes} = require('node:crypto');

const {StintError} = require('../base/errors.js');
const {procedureRun} = require('../connection/procedure.js');
const {deliver} = require('../queueing/parents.js');
const {who} = require('./audit.js');
const {requestOf, taskIfFits} = require('./search.js');

/** Adds an entry to the audit log. It throws nothing: the change is done, and not every user of Redis
 * may write the log.
 * @param {import('../connection/scripts.js').Caller} caller @param {string} action @param {number} tasks
 * @param {Record<string, any>} filter @param {string} [ref] PART/ID of the only task */
async function actionRecord(caller, action, tasks, filter, ref = 'main') {
    const [method, user, address] = who(), group = ref.split(/[~/]/)[0];
    const details = {action, group_name: group === 'main' ? undefined : group,
                     filter: Object.keys(filter).length > 0 ? filter : undefined};
    const entry = {id: randomBytes(8).toString('hex'), user, address, method,
                   path: ref.replace(/^[^/]*/, '/tasks'), details, status: 200, tasks, continues: false};
    // These two filters may hold what is encrypted in the tasks.
    const text = JSON.stringify(entry, (name, v) => name === 'text' || name === 'error' ? '(hidden)' : v);
    await caller.call('fleet_add_audit', null, [text]).catch(() => {});
}

/** @typedef {object} How
 * @property {string[]} [refs] PART/ID of the tasks to change, instead of a filter
 * @property {string[]} [names] the groups in which the filter applies
 * @property {(role: string, refusal: StintError | undefined, word: string) => void} [onTask] */

/** Changes the tasks, and returns the counts. `options` are those of the verb change_tasks.
 * @param {import('../connection/routing.js').Groups} groups @param {string} action
 * @param {Record<string, any>} filter @param {Record<string, any>} options @param {How} how */
async function act(groups, action, filter, options, {refs, names, onTask} = {}) {
    const {part, words} = await requestOf(groups, filter, refs ? [] : names);
    const token = randomBytes(6).readUIntBE(0, 6);
    for (const [name, value] of Object.entries({...options, action, token, ids: Boolean(refs)}))
        if (value !== undefined && value !== false)
            words.push(name, value === true ? '1' : String(value));
    const frees = options['dry_run'] || !['requeue', 'resume'].includes(action);
    /** @param {any[]} ask */
    const answer = ([question, a, b]) => question === 'test' ? [taskIfFits(filter, a) ? '1' : '0']
        : question === 'ids' ? refs?.slice(Number(a), Number(a) + Number(b)) ?? []
            : deliver(groups.caller, a).then(() => [], () => []); // Otherwise the reaper delivers.
    const counts = {matched: 0, done: 0, failed: 0, scanned: 0};
    try {
        for await (const told of procedureRun(groups.caller, frees ? 'change_tasks' : 'requeue_tasks',
                                              refs?.[0]?.split('/')[0] ?? part, words, answer))
            for (const [kind, ...row] of told)
                if (kind === 'count')
                    Reflect.set(counts, row[0], (Reflect.get(counts, row[0]) ?? 0) + Number(row[1]));
                else if (kind === 'warning')
                    process.emitWarning(row[0]);
                else if (kind === 'task')
                    onTask?.(row[3], row[4] ? new StintError(row[4], row[5]) : undefined, row[5]);
    } finally {
        if (counts.done > 0 && !options['children'])
            await actionRecord(groups.caller, action, counts.done, filter,
                               refs?.length === 1 ? refs[0] : undefined);
    }
    return counts;
}

module.exports = {act, actionRecord};
