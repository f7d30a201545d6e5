// SPDX-License-Identifier: MIT
// Queues the children of a workflow and reads how they have ended, with the ordinary client.
'use strict';
const {Refused, StintError} = require('../../base/errors.js');
const {ERROR_BYTES_MAX} = require('../../base/generated.js');
const {SENT_IDS, groupOf} = require('../../base/option_names.js');
const {cut} = require('../../base/stored_error.js');
const {hasEnded, isThere, objectRead, outcomeRead, reasonOf, stateRead} = require('../../control/status.js');
const {deliver, parentLocate} = require('../../queueing/parents.js');
const {markUnrun} = require('../../runs/outcome.js');
const {Trouble} = require('../journal/journal.js');

/** @typedef {import('../../connection/routing.js').Groups} Groups */
/** A child's result in an array, or what failureMake returns. Until a large result is loaded, it is
 * the child's GROUP/ID.
 * @typedef {any} Outcome */
/** @typedef {Map<string, string[]>} Rows */

const TRIES_MAX = 3;

// outcomesOf throws this if somebody has requeued a child just now.
const REOPENED = Symbol('a child has not ended');

/** Returns PART/ID for each GROUP/ID.
 * @param {Groups} groups @param {string[]} refs */
function refsPlaced(groups, refs) {
    return refs.map((ref) => parentLocate(groups, ref));
}

/** Sorts PLACE/ID by their places.
 * @param {string[]} refs @returns {Map<string, string[]>} the ids of each */
function byPlace(refs) {
    const places = new Map();
    for (const [place, id] of refs.map((ref) => ref.split('/')))
        (places.get(place) ?? places.set(place, []).get(place)).push(id);
    return places;
}

/** Queues those that are not there yet. Returns GROUP/ID of all.
 * @param {import('../../client/client.js').Client} client @param {Groups} groups
 * @param {Record<string, any>[]} tasks of one group @param {boolean} mayExist */
async function tasksQueue(client, groups, tasks, mayExist) {
    const group = groupOf(tasks[0]) ?? 'main';
    for (let tries = 1; ; tries++) {
        const ids = tasks.map(({id}) => id);
        let there = new Map();
        if (mayExist || tries > 1) {
            await groups.refresh(group);
            there = await groups.look(group, ids);
        }
        const missing = tasks.filter(({id}) => !there.has(id));
        try {
            const queued = await client.queueTasks(missing);
            return ids.map((id) => `${group}/${there.has(id) ? id : queued.shift()}`);
        } catch (err) { // a run that has lost the task may still queue
            for (const [i, id] of (err[SENT_IDS] ?? []).entries())
                missing[i].id = id; // It may have moved to the part of its limits.
            if (tries === TRIES_MAX || !(err instanceof Refused) || err.code !== 'EXISTS' ||
                err.errors.id === undefined)
                throw err;
        }
    }
}

/** Returns GROUP/ID of each task, or '' if it is not there.
 * @param {Groups} groups @param {Record<string, any>[]} tasks of one group */
async function tasksFind(groups, tasks) {
    const group = groupOf(tasks[0]) ?? 'main', ids = tasks.map(({id}) => id);
    const there = await groups.look(group, ids);
    return ids.map((id) => there.has(id) ? `${group}/${id}` : '');
}

/** Returns the rows of Groups.look for the tasks that are still there, by GROUP/ID. A task may be
 * missing because its group has other parts.
 * @param {Groups} groups @param {string[]} refs @param {'there' | 'outcomes'} detail
 * @returns {Promise<Rows>} */
async function rowsRead(groups, refs, detail = 'there') {
    const rows = new Map();
    for (const [group, ids] of byPlace(refs)) {
        let here = await groups.look(group, ids, detail);
        const has = (/** @type {string} */ id) => isThere(here.get(id)?.[1] ?? '');
        if (!ids.every(has)) {
            await groups.refresh(group);
            here = await groups.look(group, ids, detail);
        }
        for (const id of ids.filter(has))
            rows.set(`${group}/${id}`, here.get(id));
    }
    return rows;
}

/** Returns the status of each of these tasks, by PART/ID. It is STOPPING while the task is being
 * stopped, or undoes its work.
 * @param {Groups} groups @param {Rows} rows @param {number[]} [stops] gets when they have ended
 * @returns {Map<string, string>} */
function statusesOf(groups, rows, stops) {
    return new Map([...rows].map(([ref, [record]]) => {
        const {status, rules, stop} = stateRead(record);
        stops?.push(stop);
        return [parentLocate(groups, ref),
                !hasEnded(status) && (rules.stopping || 'ending' in rules) ? 'STOPPING' : status];
    }));
}

/** Returns GROUP/ID of those tasks that have not ended, and that no workflow stops.
 * @param {Rows} rows */
function detachedOf(rows) {
    return new Set([...rows].flatMap(([ref, [record]]) => {
        const {status, rules} = stateRead(record);
        return rules.detached && !hasEnded(status) ? [ref] : [];
    }));
}

/** Returns the statuses of the children of a requeued workflow. First it lets the stops arrive that
 * the workflow has sent to other parts, because later they would fail its step.
 * @param {Groups} groups @param {import('../../worker/run.js').Run} run @param {string[]} refs */
async function statusesAfterStops(groups, run, refs) {
    await groups.refresh(run.groupName);
    const statuses = statusesOf(groups, await rowsRead(groups, refs)), part = groups.route(run.groupName, run.id);
    if ([...statuses].every(([ref, status]) => hasEnded(status) || ref.startsWith(`${part}/`)))
        return statuses;
    const {caller} = groups;
    for (let losses; losses !== caller.connection.losses;) { // an interruption cuts it short
        losses = caller.connection.losses;
        await deliver(caller, part, false);
    }
    return statusesOf(groups, await rowsRead(groups, refs));
}

/** @param {string} id @param {string} group @param {string} status @param {string} error
 * @param {string | null} errorClass @returns {Outcome} */
function failureMake(id, group, status, error, errorClass = null) {
    return {id, group, status, error: cut(error, ERROR_BYTES_MAX), error_class: errorClass};
}

/** @param {string} ref @param {string[]} reply of task_status about it
 * @param {boolean} isLeft the map has ended without it @returns {Outcome} */
function outcomeOf(ref, [record, task, , payload], isLeft) {
    const [group, id] = ref.split('/');
    if (!isThere(task))
        return failureMake(id, group, 'GONE', 'it has been deleted');
    const st = stateRead(record), {result, error, evidence, locked} = outcomeRead(payload);
    if (!hasEnded(st.status) && isLeft)
        return failureMake(id, group, 'UNFINISHED', 'it is detached or shared, and goes on');
    if (!hasEnded(st.status))
        throw REOPENED;
    if (locked)
        throw new Trouble(markUnrun(new StintError('NOAUTH', `the outcome of ${id} is ${locked}`)));
    return st.status === 'COMPLETED' ? evidence?.result_bytes ? ref : [result]
        : {...failureMake(id, group, st.status, error || reasonOf(st, '', null, 0),
                          evidence?.error_class), payload};
}

/** Returns the copy of its error that a child in Node.js has left, or undefined.
 * @param {string} payload of the child's outcome */
function causeRead(payload = '') {
    try {
        return JSON.parse(objectRead(payload).cause).node;
    } catch { // It has left none, or a text of its own.
        return undefined;
    }
}

/** @param {string[]} refs @param {Rows} rows with their outcomes @param {Set<string>} left */
function outcomesOf(refs, rows, left) {
    return refs.map((ref) => outcomeOf(ref, rows.get(ref) ?? ['', ''], left.has(ref)));
}

module.exports = {REOPENED, causeRead, detachedOf, failureMake, outcomesOf, refsPlaced, rowsRead,
                  statusesAfterStops, statusesOf, tasksFind, tasksQueue};
