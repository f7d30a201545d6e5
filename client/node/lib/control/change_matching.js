// SPDX-License-Identifier: MIT
// Carries the procedure of an action on many tasks: see lua/acting/action.lua.
'use strict';
const {randomBytes} = require('node:crypto');

const {StintError} = require('../base/errors.js');
const {procedureRun} = require('../connection/procedure.js');
const {deliver} = require('../queueing/parents.js');
const {record} = require('./audit.js');
const {requestOf, taskIfFits} = require('./search.js');

const IDS_RECORDED = 6; // An entry of the audit log has room for so many.

/** @param {Record<string, any>} filter @param {string[]} row */
function verdictOn(filter, row) {
    try {
        return taskIfFits(filter, row) ? '1' : '0';
    } catch (err) {
        if (err instanceof StintError && err.code === 'STATE')
            return 'locked';
        throw err;
    }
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
    const answer = ([question, a, b]) => question === 'test' ? [verdictOn(filter, a)]
        : question === 'ids' ? refs?.slice(Number(a), Number(a) + Number(b)) ?? []
            : deliver(groups.caller, a).then(() => [], () => []); // Otherwise the reaper delivers.
    const counts = {matched: 0, done: 0, failed: 0, scanned: 0};
    const only = refs?.length === 1 ? refs[0] : 'main';
    let nRecorded = 0;
    const recordRest = async () => {
        const before = nRecorded;
        nRecorded = counts.done;
        // A batch, which passes `names`, has an entry of its own.
        if (nRecorded > before && !options['children'] && !names)
            await record(groups.caller, action, only.replace(/^[^/]*/, '/tasks'), {
                part: only.split('/')[0], tasks: nRecorded - before, continues: before > 0,
                ids: refs?.length === 1 ? undefined : refs?.slice(0, IDS_RECORDED),
                filter: Object.keys(filter).length > 0 ? filter : undefined});
    };
    try {
        for await (const told of procedureRun(groups.caller, frees ? 'change_tasks' : 'requeue_tasks',
                                              refs?.[0]?.split('/')[0] ?? part, words, answer)) {
            for (const [kind, ...row] of told)
                if (kind === 'count')
                    Reflect.set(counts, row[0], (Reflect.get(counts, row[0]) ?? 0) + Number(row[1]));
                else if (kind === 'warning')
                    process.emitWarning(row[0]);
                else if (kind === 'task')
                    onTask?.(row[3], row[4] ? new StintError(row[4], row[5]) : undefined, row[5]);
            if (nRecorded === 0 && !refs)
                await recordRest(); // The process may be killed before the end.
        }
    } finally {
        await recordRest();
    }
    return counts;
}

module.exports = {act};
