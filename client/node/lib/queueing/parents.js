// SPDX-License-Identifier: MIT
// Puts tasks behind their parents, as client/lib/queue/queue_order.c does.
//
// The script queue_task finds parents in its own call and part of the group.
// The client does the rest: a list may need many calls, and no script sees the
// keys of another group.
'use strict';
const {Refused} = require('../base/errors.js');
const {CHUNK_TASKS_MAX} = require('../base/generated.js');
const {dependOn} = require('./record.js');

const DELIVER_MAX = 1000; // rounds; the reaper does the rest

function refuse(task, text, code = 'INVALID') {
    return new Refused(code, {depends_on: text}, task.index, task.id);
}

// Calls a function once for the same arguments.
function cached(fn) {
    const known = new Map();
    return (...args) => {
        const key = args.join('/');
        if (!known.has(key))
            known.set(key, fn(...args));
        return known.get(key);
    };
}

// The group of a parent that is in Redis and named by its id.
async function groupFind(task, id, hasId, groupNames) {
    if (await hasId(task.group, id))
        return task.group;
    const names = await groupNames();
    const are = await Promise.all(names.map((name) => hasId(name, id)));
    const found = names.filter((_, i) => are[i]);
    if (found.length === 0)
        throw refuse(task, `there is no task ${id}`, 'NOTFOUND');
    if (found.length > 1)
        throw refuse(task, `groups ${found[0]} and ${found[1]
            } have a task ${id}: say GROUP/ID`);
    return found[0];
}

function refSplit(ref) {
    const slash = ref.indexOf('/');
    return [ref.slice(0, Math.max(slash, 0)), ref.slice(slash + 1)];
}

// Makes all names of parents GROUP/ID. Returns those that are queued with their
// children: task -> parents.
async function parentsFind(groups, tasks) {
    const known = new Map(); // by ID and GROUP/ID, the first of equal ones
    for (const task of [...tasks].reverse())
        known.set(task.id, task).set(`${task.group}/${task.id}`, task);
    const parents = new Map();
    const hasId = cached((group, id) => groups.hasId(group, id));
    const groupNames = cached(() => groups.all());
    for (const task of tasks) {
        const refs = [], own = [];
        for (const ref of task.depends) {
            let [group, id] = refSplit(ref);
            const parent = known.get(`${group || task.group}/${id}`) ??
                known.get(ref);
            if (parent !== undefined) {
                group = parent.group;
                own.push(parent);
            } else if (group === '') {
                group = await groupFind(task, id, hasId, groupNames);
            } else if (groups.route(group, id) !==
                groups.route(task.group, task.id) &&
                !await hasId(group, id)) {
                throw refuse(task, `there is no task ${ref}`, 'NOTFOUND');
            }
            refs.push(`${group}/${id}`);
        }
        parents.set(task, own);
        if (refs.length > 0)
            dependOn(task, refs);
    }
    return parents;
}

// Sets the generation of each task above those of its parents.
function generationsSet(tasks, parents) {
    const children = new Map(tasks.map((task) => [task, []]));
    const waits = new Map(tasks.map((task) => [task, parents.get(task).length]));
    for (const task of tasks)
        parents.get(task).forEach((one) => children.get(one).push(task));
    const ready = tasks.filter((task) => waits.get(task) === 0);
    for (const task of ready) // it grows
        for (const child of children.get(task)) {
            child.generation = Math.max(child.generation, task.generation + 1);
            waits.set(child, waits.get(child) - 1);
            if (waits.get(child) === 0)
                ready.push(child);
        }
    if (ready.length === tasks.length)
        return;
    const isOpen = (task) => waits.get(task) > 0;
    const way = new Set(); // from child to parent
    let task = tasks.find(isOpen);
    for (; !way.has(task); task = parents.get(task).find(isOpen))
        way.add(task);
    const all = [...way], cycle = all.slice(all.indexOf(task));
    throw refuse(cycle.at(-1), `a cycle: ${
        [...cycle, task].map((one) => one.id).join(' -> ')}`);
}

// Returns parents before children, otherwise as given. Throws Refused.
async function parentsOrder(groups, tasks) {
    const children = tasks.filter((task) => task.depends.length > 0);
    if (children.length === 0)
        return tasks;
    for (const group of new Set(children.map((task) => task.group)))
        await groups.refresh(group); // its parts may have changed
    generationsSet(tasks, await parentsFind(groups, tasks));
    return [...tasks].sort((a, b) => a.generation - b.generation);
}

// PART/ID of a parent named GROUP/ID.
function parentLocate(groups, ref) {
    const [group, id] = refSplit(ref);
    return `${groups.route(group, id)}/${id}`;
}

// Has it parents in another part or group?
function parentsAreFar(groups, task) {
    const own = `${groups.route(task.group, task.id)}/`;
    return task.depends.length > CHUNK_TASKS_MAX || task.depends.some((ref) =>
        !parentLocate(groups, ref).startsWith(own));
}

// Carries the messages of a part to other parts, and if `isBoth` their answers.
// Stops at an interruption: Redis may be back with older data, and must get no
// receipt for a message that it has forgotten.
async function deliver(caller, part, isBoth = true) {
    const losses = caller.connection.losses;
    let told = [];
    for (let round = 0; round < DELIVER_MAX; round++) {
        if (caller.connection.losses !== losses)
            return;
        const [, ...messages] = await caller.once('messages', part,
                                                  ['100', ...told]);
        if (messages.length === 0)
            return;
        for (const message of messages) {
            const [kind, to, ...rest] = message.split(' ');
            await caller.once('deliver', to, [kind, ...rest]);
            if (isBoth && ['link', 'needed', 'wanted'].includes(kind)) // These are questions.
                await deliver(caller, to, false);
        }
        told = messages;
    }
}

module.exports = {deliver, parentLocate, parentsAreFar, parentsOrder};
