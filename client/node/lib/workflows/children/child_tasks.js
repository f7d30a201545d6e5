// SPDX-License-Identifier: MIT
// Queues the children of a workflow and reads how they have ended, with the ordinary client.
'use strict';
const {Refused, StintError} = require('../../base/errors.js');
const {ERROR_BYTES_MAX} = require('../../base/generated.js');
const {SENT_IDS, groupOf} = require('../../base/option_names.js');
const {cut} = require('../../base/stored_error.js');
const {hasEnded, isThere, objectRead, outcomeRead, reasonOf, stateRead} = require('../../control/status.js');
const {sealReady} = require('../../queueing/encryption.js');
const {deliver, parentPlace} = require('../../queueing/parents.js');
const {markUnrun} = require('../../runs/outcome.js');
const {Trouble} = require('../journal/journal.js');

/** @typedef {import('../../connection/routing.js').Groups} Groups */
/** A child's result in an array, or what failureMake returns.
 * @typedef {any} Outcome */

const TRIES_MAX = 3;

// outcomesRead throws this if somebody has requeued a child just now.
const REOPENED = Symbol('a child has not ended');

/** Returns PART/ID for each GROUP/ID.
 * @param {Groups} groups @param {string[]} refs */
function refsPlaced(groups, refs) {
    return refs.map((ref) => parentPlace(groups, ref));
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

/** Returns the status of each task that is still there, by PART/ID. It is STOPPING while a
 * run is being stopped.
 * @param {Groups} groups @param {string[]} refs @param {number[]} [stops] gets when they have ended
 * @returns {Promise<Map<string, string>>} */
async function statusesRead(groups, refs, stops) {
    const found = new Map();
    for (const [group, ids] of byPlace(refs)) {
        await groups.refresh(group);
        const here = await groups.look(group, ids);
        for (const id of ids.filter((one) => isThere(here.get(one)?.[1] ?? ''))) {
            const {status, rules, stop} = stateRead(here.get(id)[0]);
            stops?.push(stop);
            found.set(`${groups.route(group, id)}/${id}`,
                      status === 'RUNNING' && rules.stopping ? 'STOPPING' : status);
        }
    }
    return found;
}

/** Returns the same for the children of a requeued workflow. First it lets the stops arrive that
 * the workflow has sent to other parts, because later they would fail its step.
 * @param {Groups} groups @param {import('../../worker/run.js').Run} run @param {string[]} refs */
async function statusesAfterStops(groups, run, refs) {
    await groups.refresh(run.groupName);
    const statuses = await statusesRead(groups, refs), part = groups.route(run.groupName, run.id);
    if ([...statuses].every(([ref, status]) => hasEnded(status) || ref.startsWith(`${part}/`)))
        return statuses;
    const {caller} = groups;
    for (let losses; losses !== caller.connection.losses;) { // an interruption cuts it short
        losses = caller.connection.losses;
        await deliver(caller, part, false);
    }
    return statusesRead(groups, refs);
}

/** @param {string} id @param {string} group @param {string} status @param {string} error
 * @param {string | null} errorClass @returns {Outcome} */
function failureMake(id, group, status, error, errorClass = null) {
    return {id, group, status, error: cut(error, ERROR_BYTES_MAX), error_class: errorClass};
}

/** @param {string} ref @param {string[]} reply of task_status about it @returns {Outcome} */
function outcomeOf(ref, [record, task, , payload]) {
    const [group, id] = ref.split('/');
    if (!isThere(task))
        return failureMake(id, group, 'GONE', 'it has been deleted');
    const st = stateRead(record), {result, error, evidence, locked} = outcomeRead(payload);
    if (!hasEnded(st.status))
        throw REOPENED;
    if (locked)
        throw new Trouble(markUnrun(new StintError('NOAUTH', `the outcome of ${id} is ${locked}`)));
    return st.status === 'COMPLETED' ? [result]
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

/** @param {Groups} groups @param {string[]} refs at most CHUNK_TASKS_MAX */
async function outcomesRead(groups, refs) {
    await sealReady();
    const placed = refsPlaced(groups, refs), replies = new Map();
    for (const [part, left] of byPlace(placed))
        while (left.length > 0) {
            const reply = await groups.caller.call('task_status', part, ['outcomes', ...left]);
            // It tells of as many as it has room for.
            left.splice(0, Math.floor((reply.length - 1) / 5)).forEach((id, i) =>
                replies.set(`${part}/${id}`, reply.slice(1 + 5 * i, 5 + 5 * i)));
        }
    return refs.map((ref, i) => outcomeOf(ref, replies.get(placed[i])));
}

module.exports = {REOPENED, causeRead, failureMake, outcomesRead, refsPlaced, statusesAfterStops,
                  statusesRead, tasksFind, tasksQueue};
