// SPDX-License-Identifier: MIT
// Requeues parents before their children, as client/lib/change/requeue.c does.
'use strict';
const {StintError} = require('../base/errors.js');
const {groupOfPart} = require('../base/ids.js');
const {deliver, parentPlace} = require('../queueing/parents.js');
const {stateRead} = require('./status.js');

const DEPENDENTS_MAX = 10000;
const FLIGHT = 100; // calls at once

/** Sorts tasks as they were queued: a limit may promise that order.
 * @param {{id: string, st: any}} a
 * @param {{id: string, st: any}} b */
function byQueueing(a, b) {
    const [x, y] = [a.st, b.st].map(({rules, next, fence}) =>
        [rules.begin ?? next, rules.turn ?? 0, Number(fence) || Number.MAX_VALUE]);
    return x[0] - y[0] || x[1] - y[1] || x[2] - y[2] || (a.id < b.id ? -1 : 1);
}

/** Returns PART/ID of a task.
 * @param {{part: string, id: string}} row */
const refOf = ({part, id}) => `${part}/${id}`;

const NO_PARENTS = {parents: [], stop: '0'};

/** Returns PART/ID of the parents of a task, and when the task ended. With that time,
 * requeue_task notices if the id is another task's by then.
 * @returns {Promise<{parents: string[], stop: string, record: string}>} */
async function parentsRead(caller, groups, part, id) {
    const [, record, text] = await caller.call('task_status', part, ['1', id]);
    if (!record.includes(' parents='))
        return {...NO_PARENTS, record};
    const refs = (JSON.parse(text.replace(/^\S+/, '') || '{}').depends_on ?? []).map(
        (name) => name.includes('/') ? name : `${groupOfPart(part)}/${name}`);
    for (const group of new Set(refs.map((ref) => ref.split('/')[0])))
        await groups.refresh(group);
    return {parents: refs.map((ref) => parentPlace(groups, ref)), stop: record.split(' ')[6], record};
}

/** Returns the tasks that failed because of these, in the order in which they were
 * queued. One that keeps no outcome counts if it failed without a run.
 * @param {string[]} refs
 * @returns {Promise<{part: string, id: string, st: any}[]>} */
async function dependentsFind(caller, refs) {
    const found = new Set(refs), given = found.size, rows = [];
    for (const ref of found) {
        const [part, id] = ref.split('/');
        const blame = `{"error":"it depends on ${groupOfPart(part)}/${id},`;
        const children = (await caller.call('family', part, [String(DEPENDENTS_MAX + 1), id]))[4];
        if (Math.max(children.length, found.size - given) > DEPENDENTS_MAX)
            throw new StintError('TOOBIG', `there are over ${DEPENDENTS_MAX} dependents`);
        for (const child of children.filter((one) => !found.has(one))) {
            const [where, name] = child.split('/');
            const [, record, , , outcome] =
                await caller.call('task_status', where, ['outcomes', name]);
            if (record.startsWith('FAILED ') && (record.includes(' discard=')
                ? record.split(' ')[5] === '0' : outcome.startsWith(blame))) {
                found.add(child);
                rows.push({part: where, id: name, st: stateRead(record)});
            }
        }
    }
    return rows.sort(byQueueing);
}

/** Requeues each PART/ID, and returns the refusals. Any failed parent fails a
 * dependent, and the child of a refused task. A task with after_batch is held until
 * all are requeued: they may be of its batch.
 * @param {string[]} refs
 * @param {string[]} args reset and the mark
 * @param {string[]} dependents
 * @param {Set<string>} orphans those that are known to have no parents: they go out
 *     many at once
 * @param {Set<string>} completed a COMPLETED task runs again only if it is among these */
async function requeueAll(caller, groups, refs, args, dependents = [],
    orphans = new Set(), completed = new Set()) {
    const left = new Set([...refs, ...dependents]), strict = new Set(dependents);
    const refusals = new Map(), held = [];
    let nKept = 0;
    // Calls requeue_task with a rule that requeues nothing.
    const ruleSend = async (part, id, rule) => {
        await caller.call('requeue_task', part, [id, ...args, rule]).catch((err) => {
            if (err.code !== 'NOTFOUND')
                throw err;
        });
        await deliver(caller, part);
    };
    const requeue = async (ref) => {
        if (!left.delete(ref))
            return;
        const [part, id] = ref.split('/');
        const {parents, stop} =
            orphans.has(ref) ? NO_PARENTS : await parentsRead(caller, groups, part, id);
        for (const parent of parents)
            await requeue(parent);
        const counts = strict.has(ref) || parents.some((parent) => refusals.has(parent))
            ? 'all hold' : 'requeued hold';
        const rule = `${counts}${completed.has(ref) ? '' : ' +incomplete'} @${stop}`;
        try {
            const reply = await caller.call('requeue_task', part, [id, ...args, rule, ...parents]);
            if (reply[2])
                await deliver(caller, part);
            nKept += reply[3] ? 1 : 0;
            if (reply[2] === 'HELD')
                held.push([part, id]);
        } catch (err) {
            if (!['NOTFOUND', 'STATE', 'EXISTS'].includes(err.code))
                throw err;
            refusals.set(ref, err);
            if (err.code === 'EXISTS') // It may be a member of a batch.
                await ruleSend(part, id, 'requeued refused');
        }
    };
    let flight = [];
    for (const ref of left) {
        if (!orphans.has(ref) || flight.length === FLIGHT) {
            await Promise.all(flight);
            flight = [];
        }
        if (orphans.has(ref))
            flight.push(requeue(ref));
        else
            await requeue(ref);
    }
    await Promise.all(flight);
    for (const [part, id] of held)
        await ruleSend(part, id, 'requeued release');
    if (nKept > 0)
        process.emitWarning(`a failed step is not tried again in ${nKept} of the requeued tasks, ` +
                            'because later steps may have undone the work');
    return [...refusals.values()];
}

module.exports = {byQueueing, dependentsFind, parentsRead, refOf, requeueAll};
