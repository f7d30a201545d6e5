// SPDX-License-Identifier: MIT
// Joins tasks to their batches, as client/lib/change/batch_join.c does, and refuses cycles.
'use strict';
const {Refused} = require('../base/errors.js');
const {CYCLE_NODES_MAX} = require('../base/generated.js');
const {deliver} = require('./parents.js');

const HOME = 'main'; // the group that keeps all batches

// Returns the tickets that queue_task wants for these tasks of the part `base`.
async function batchesJoin(caller, groups, {base, tasks}) {
    const named = new Set();
    for (const {options} of tasks) {
        if (options.batch)
            named.add(`batch=${options.batch}`);
        if (options.after_batch)
            named.add(`behind=${options.after_batch}`);
    }
    if (named.size === 0)
        return '';
    await groups.register(HOME, 1000); // Redis may have lost writes
    const join = () => caller.call('join_batch', HOME,
        [base, process.env.STINT_WORKER ? '1' : '0', ...named]);
    const [, tickets, ...parts] = await join();
    await groups.register(HOME, 1000); // the call may have waited for Redis
    for (const part of parts)
        await deliver(caller, part);
    return parts.length > 0 ? (await join())[1] : tickets;
}

// ---- Cycles -----------------------------------------------------------------
// Refuses a member that would wait for its own batch, by whatever way, as
// client/lib/queue/queue_cycle.c does. A node is GROUP/ID, or main/@NAME for a batch.

/** @typedef {{id: string, group: string, index: number, depends: string[],
 *     options: Record<string, any>}} Task */

/** @param {string | undefined} name */
const batchNodes = (name) => name ? [`main/@${name}`] : [];

/** The walk meets tasks of the call as such, and all else as PART/ID.
 * @param {Task | string} one */
function nodeOf(one) {
    return typeof one === 'string' ? one.replace(/~\d+\//, '/') : `${one.group}/${one.id}`;
}

/** A cycle without a task of the call is not the call's fault.
 * @param {(Task | string)[]} cycle */
function refuse(cycle) {
    for (let i = cycle.length - 2; i >= 0; i--) {
        const task = cycle[i], batch = nodeOf(cycle[i + 1]).split('@')[1];
        if (typeof task !== 'string' && batch)
            throw new Refused('INVALID', {[task.depends.length ? 'depends_on' : 'after_batch']:
                `a cycle: it would wait for its own batch ${batch}`}, task.index, task.id);
    }
}

/** Goes from each batch to those that wait for it, depth first. The names of
 * parents must be complete. Throws Refused.
 * @param {import('../connection/scripts.js').Caller} caller
 * @param {Task[]} tasks */
async function cycleCheck(caller, tasks) {
    const batches = tasks.filter((task) => task.depends.length || task.options['after_batch'])
        .flatMap((task) => batchNodes(task.options['batch']));
    if (batches.length === 0)
        return;
    const own = new Set(tasks.map(nodeOf)), isOnWay = new Map(), waiters = new Map();
    for (const task of tasks)
        for (const node of [...task.depends, ...batchNodes(task.options['after_batch'])])
            (waiters.get(node) ?? waiters.set(node, []).get(node)).push(task);
    /** @type {(Task | string)[]} */
    const way = [];
    let asked = 0;
    /** Returns null if it does not wait for the last one of the way after all.
     * @param {Task | string} one */
    const waitersOf = async (one) => {
        const near = waiters.get(nodeOf(one)) ?? [], before = way.at(-1);
        if (typeof one !== 'string')
            return [...near, ...batchNodes(one.options['batch'])];
        if (++asked > CYCLE_NODES_MAX)
            return near;
        const [part, id] = one.split('/');
        const [, word, ...refs] =
            await caller.call('waiters', part, [id, typeof before === 'string' ? before : '']);
        return word === 'OK' ? [...near, ...refs] : null;
    };
    /** @param {Task | string} one */
    const visit = async (one) => {
        const node = nodeOf(one);
        if (typeof one === 'string' && own.has(node))
            return; // the call says what that task waits for
        if (isOnWay.get(node))
            refuse([...way.slice(way.map(nodeOf).indexOf(node)), one]);
        const next = isOnWay.has(node) ? null : await waitersOf(one);
        if (next === null)
            return;
        isOnWay.set(node, true);
        way.push(one);
        for (const waiter of next)
            await visit(waiter);
        way.pop();
        isOnWay.set(node, false);
    };
    for (const batch of new Set(batches))
        await visit(batch);
}

module.exports = {HOME, batchesJoin, cycleCheck};
