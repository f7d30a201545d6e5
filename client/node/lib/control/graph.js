// SPDX-License-Identifier: MIT
// Finds all tasks that one is connected with, as client/lib/look/graph.c does.
'use strict';
const {StintError} = require('../base/errors.js');
const {groupOfPart} = require('../base/ids.js');
const {isThere, stateRead} = require('./status.js');
const {inquire} = require('./why.js');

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
    const [cause] = root.status === 'QUEUED' ? await inquire(caller, first.split('/')[0], root.id, 'first') : [];
    for (const [ref, node] of nodes) {
        node.parents = [...new Set(node.parents)]; // both ends may have named an edge
        node.first_cause = ref === cause;
    }
    return {tasks: parentsFirst(nodes)};
}

module.exports = {graphRead};
