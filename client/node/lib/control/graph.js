// SPDX-License-Identifier: MIT
// Finds all tasks that one is connected with, as client/lib/look/graph.c does.
'use strict';
const {StintError} = require('../base/errors.js');
const {groupOfPart} = require('../base/ids.js');
const {isThere, stateRead} = require('./status.js');

// Returns the nodes with parents first. An id that was used again may close a ring.
function parentsFirst(nodes) {
    const seen = new Set(), done = new Set(), stack = [...nodes.keys()].reverse();
    while (stack.length > 0) {
        const ref = stack.pop(), node = nodes.get(ref);
        if (seen.has(ref))
            done.add(node);
        else
            stack.push(ref, ...node.parents.filter((one) => !seen.has(one)).reverse());
        seen.add(ref);
    }
    return [...done];
}

/** @param {import('../connection/scripts.js').Caller} caller
 * @param {import('../connection/routing.js').Groups} groups
 * @param {string} first PART/ID
 * @param {number} limit */
async function graphRead(caller, groups, first, limit) {
    const nodes = new Map(); // by GROUP/ID
    const meet = (named) => {
        const [part, id] = named.split('/'), ref = `${groupOfPart(part)}/${id}`;
        if (!nodes.has(ref))
            nodes.set(ref, {id, group_name: groupOfPart(part), function: '',
                            task_name: '', status: 'GONE', parents: []});
        if (nodes.size > limit)
            throw new StintError('TOOBIG', `the graph has over ${limit} tasks`);
        return ref;
    };
    const root = nodes.get(meet(first));
    await groups.all(); // learns their parts
    for (const [ref, node] of nodes) { // also those that it meets on the way
        const [, record, text, , children] = await caller.call('family',
            groups.route(node.group_name, node.id), [String(limit + 1), node.id]);
        if (isThere(text)) {
            const [fn] = text.split(' ', 1), task = JSON.parse(text.slice(fn.length));
            Object.assign(node, {function: fn, task_name: task.task_name ?? fn,
                                 status: stateRead(record).status});
            node.parents.push(...(task.depends_on ?? []).map((name) =>
                meet(name.includes('/') ? name : `${node.group_name}/${name}`)));
        }
        for (const child of children.filter((name) => !name.includes('@')))
            nodes.get(meet(child)).parents.push(ref);
    }
    if (root.status === 'GONE')
        throw new StintError('NOTFOUND', `there is no task ${root.id}`);
    const cause = root.status === 'QUEUED' && (await firstCause(caller, first)).path.at(-1);
    for (const [ref, node] of nodes) {
        node.parents = [...new Set(node.parents)]; // both ends may have named an edge
        node.first_cause = ref === cause;
    }
    return {tasks: parentsFirst(nodes)};
}

// ---- The first cause --------------------------------------------------------
// Follows the parents of a task, or the children of a workflow, to the first cause of its
// wait, as client/lib/look/first_cause.c does.

const LOOKS_MAX = 100;

/** @param {string} ref PART/ID */
const shown = (ref) => ref.replace(/^[^/]*/, groupOfPart);

/** Returns as `path` GROUP/ID of the tasks from a parent to the first cause, and the name of
 * the cause's phrase. The path is empty if there is no cause. If its last task closes a circle,
 * `awaited` is the task or batch for which it waits, and `phrase` names a whole sentence.
 * @param {import('../connection/scripts.js').Caller} caller
 * @param {string} first PART/ID of the task
 * @returns {Promise<{path: string[], phrase: string, awaited?: string, fn?: string,
 *                    detail?: string}>} `fn` and `detail` are the values of the phrase */
async function firstCause(caller, first) {
    let found = {path: [], phrase: '', fn: '', detail: '', weight: 0};
    const seen = new Set(), stack = [{ref: first, before: []}];
    while (stack.length > 0 && seen.size <= LOOKS_MAX) {
        const {ref, before} = stack.pop(), [part, id] = ref.split('/');
        if (seen.has(ref))
            continue;
        seen.add(ref);
        const reply = await caller.call('why', part, [id, 'cause']).catch(() => []);
        const [, phrase, weight, parents, awaited, batch, fn, detail] = reply;
        if (!Array.isArray(parents))
            break; // each further call might wait as long
        const way = [...before, {ref, batch}], path = way.slice(1).map((one) => shown(one.ref));
        for (const earlier of [...before].reverse()) {
            if (parents.includes(earlier.ref))
                return {path, phrase: 'caused_by_circle', awaited: shown(earlier.ref)};
            if (awaited && awaited === earlier.batch)
                return {path, phrase: 'caused_by_batch_circle', awaited};
        }
        if (path.length > 0 && (found.weight === 0 || Number(weight) > found.weight))
            found = {path, phrase, fn, detail, weight: Number(weight)};
        for (const parent of parents.reverse())
            stack.push({ref: parent, before: way});
    }
    return found;
}

module.exports = {firstCause, graphRead};
