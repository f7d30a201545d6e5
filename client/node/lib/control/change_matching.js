// SPDX-License-Identifier: MIT
// Changes all tasks that a search finds, as client/lib/change/change_matching.c does.
// Stopping, deleting or disabling a task may release or fail others that are to go,
// too. So these changes first doom the tasks that wait: see postpone_task.lua.
'use strict';
const {randomBytes} = require('node:crypto');

const {StintError} = require('../base/errors.js');
const {namesCheck} = require('../base/option_names.js');
const {warnOnce} = require('../base/warn.js');
const {valuesRead} = require('../queueing/options.js');
const {deliver} = require('../queueing/parents.js');
const {ACTIONS} = require('./actions.js');
const {byQueueing, dependentsFind, refOf, requeueAll} = require('./requeue.js');
const {childrenLeaveOut} = require('./requeue_children.js');
const {filterRead, searchPages} = require('./search.js');

const POSTPONE_MS = 600000;
const FLIGHT = 100; // calls at once
const ASKS_MAX = 3; // questions whether another part needs a task
const LIVING = ['QUEUED', 'ASSIGNED', 'RUNNING'];
const REFUSALS = ['NOTFOUND', 'STATE', 'EXISTS'];
// They destroy nothing, as change_destroys in core/task/changes.h says.
const HARMLESS = ['requeue', 'resume', 'enable', 'disable', 'priority', 'run-now'];

/** @param {number} priority */
function priorityWord(priority) {
    const {errors} = valuesRead({priority: priority ?? null});
    if (errors['priority'])
        throw new StintError('INVALID', `priority: ${errors['priority']}`);
    return String(priority);
}

/** Was a repeated call refused only because its first attempt had succeeded?
 * @param {string[]} done */
function changeIsDone(err, done = []) {
    return err.code === 'NOTFOUND' ? done.includes('GONE')
        : err.code === 'STATE' && done.includes(err.message.split(' ').at(-1));
}

// Returns false if the script refuses.
async function attempt(caller, {part, id}, verb, args, done) {
    const seen = {};
    try {
        await caller.call(verb, part, [id, ...args], seen);
        return true;
    } catch (err) {
        if (!REFUSALS.includes(err.code))
            throw err;
        return seen.isRepeated && changeIsDone(err, done);
    }
}

// Returns how many the script refuses.
async function attemptAll(caller, rows, verb, args, done) {
    let failed = 0;
    for (let i = 0; i < rows.length; i += FLIGHT) {
        const are = await Promise.all(rows.slice(i, i + FLIGHT).map(
            (row) => attempt(caller, row, verb, args, done)));
        failed += are.filter((isDone) => !isDone).length;
    }
    return failed;
}

// Returns the verdict of delete_task, or FAILED if another client was quicker.
async function deleteUnneeded(caller, {part, id}, how) {
    try {
        let verdict;
        do
            [, verdict] = await caller.call('delete_task', part, [id, ...how]);
        while (verdict === 'MORE');
        return verdict;
    } catch (err) {
        if (!REFUSALS.includes(err.code))
            throw err;
        return err.code === 'NOTFOUND' ? 'OK' : 'FAILED';
    }
}

// Deletes the tasks that nothing needs, and adds them to `sum`. The others get further
// tries, as what needed them may have gone meanwhile, and other parts may have answered.
async function deleteSpared(caller, spared, isDry, sum, only = []) {
    let rows = spared;
    for (let round = 0; round <= (isDry ? 0 : ASKS_MAX); round++) {
        const verdicts = [];
        for (let i = 0; i < rows.length; i += FLIGHT)
            verdicts.push(...await Promise.all(rows.slice(i, i + FLIGHT).map(
                (row) => deleteUnneeded(caller, row, [isDry ? 'dry' : 'unneeded', ...only]))));
        const [done, failed] = ['OK', 'FAILED'].map(
            (word) => verdicts.filter((verdict) => verdict === word).length);
        sum.matched += done + failed;
        sum.done += isDry ? 0 : done;
        sum.failed += isDry ? 0 : failed;
        const asked = new Set(rows.filter((_, i) => verdicts[i] === 'ASKED').map((row) => row.part));
        rows = rows.filter((_, i) => !['OK', 'FAILED', 'LEFT'].includes(verdicts[i]));
        for (const part of asked)
            await deliver(caller, part);
        if (asked.size === 0 && done === 0)
            break;
    }
    return rows.length > 0 ? {...sum, needed: rows.length} : sum;
}

// Does nothing if `how` is undefined.
async function postponeAll(caller, rows, how, only = []) {
    if (!how)
        return;
    const until = String(await caller.nowMs() + POSTPONE_MS);
    await attemptAll(caller, rows, 'postpone_task', [until, how, ...only]);
}

// Returns how many different ids there are, and the part and id of each task that may exist.
async function namedFind(groups, {ids, group}, partOf) {
    if (!Array.isArray(ids))
        throw new StintError('INVALID', 'ids: must be an array of ids');
    const unique = new Set(ids), rows = [];
    if (group !== undefined)
        await groups.refresh(group);
    for (const ref of unique) {
        const [, named = group, id = ref] = /^(.+)\/(.*)$/.exec(ref) ?? []; // GROUP/ID, or ID
        try {
            rows.push({part: await partOf(named, id), id});
        } catch (err) {
            if (err.code !== 'NOTFOUND')
                throw err;
        }
    }
    return {n: unique.size, rows};
}

// For its parents, or for the slots of its limits.
function mayWait({st}) {
    return st.status === 'QUEUED' && ('wait' in st.rules || 'limits' in st.rules);
}

// Has a bulk change, which may have died, postponed it at a limit?
function isDoomed(st) {
    return st.status === 'QUEUED' && 'doomed' in st.rules && 'limits' in st.rules &&
        !('wait' in st.rules);
}

/** Does the filter's id end within a number, as order-1 in order-10?
 * @param {string} beginning @param {string} id */
function cutsNumber(beginning, id) {
    return beginning !== '' && /^\d\d/.test(id.slice(beginning.length - 1));
}

// The search finds disabled tasks in their order, except those that keep their place.
// Doomed tasks come last, because disabled ones may be ahead of them.
function keepersFirst(a, b) {
    return Number(isDoomed(a.st)) - Number(isDoomed(b.st)) ||
        Number('keeps' in b.st.rules) - Number('keeps' in a.st.rules);
}

/** @param {import('../connection/scripts.js').Caller} caller
 * @param {import('../connection/routing.js').Groups} groups
 * @param {string} action
 * @param {(group: string | undefined, id: string) => Promise<string>} partOf */
async function act(caller, groups, action, given, options, partOf) {
    if (!Object.hasOwn(ACTIONS, action))
        throw new StintError('INVALID',
                             `action: must be ${Object.keys(ACTIONS).join(', ')}`);
    for (const name of ['dependents', 'skip_lone_children'])
        if (options[name] && action !== 'requeue')
            throw new StintError('INVALID', `${name}: applies only to the action requeue`);
    const {verb, states, doneIn, postpones, busy = []} = ACTIONS[action];
    const skips = Object.entries(
        action === 'priority' ? {priority: options.priority} : ACTIONS[action].skips);
    // By the mark, Redis knows a call that is repeated after the next run of the task.
    const mark = String(randomBytes(6).readUIntBE(0, 6));
    const args = action === 'priority' ? [priorityWord(options.priority)]
        : action === 'requeue' ? [options.reset ? '1' : '0', mark]
            : ['run-now', 'stop-run'].includes(action) ? [mark] : [];
    if (given?.ids !== undefined) {
        namesCheck(given, ['ids', 'group']);
        if (options.dry_run || action === 'requeue')
            throw new StintError('INVALID', 'ids: go neither with dry_run nor with the ' +
                                            'action requeue');
        const named = await namedFind(groups, given, partOf);
        await postponeAll(caller, named.rows, postpones);
        const done = named.rows.length -
            await attemptAll(caller, named.rows, verb, args, doneIn);
        return {matched: named.n, done, failed: named.n - done, scanned: named.n};
    }
    if (given === undefined)
        throw new StintError('INVALID', 'filter: is required');
    const names = Object.keys(given);
    const empty = names.filter((name) => (given[name] ?? '') === '' || given[name] === false);
    if (names.length === 0 && !HARMLESS.includes(action))
        warnOnce(`the filter is empty, so ${action} applies to every task`);
    if (empty.length > 0 && (!HARMLESS.includes(action) || empty.length === names.length))
        throw new StintError('INVALID', `${empty[0]}: has no value, and would match every task`);
    const kept = {...given};
    for (const name of empty) {
        warnOnce(`the filter ${name} has no value, so it matches every task`);
        delete kept[name];
    }
    const f = await filterRead(caller, kept);
    const wanted = f.states.filter((state) => states.includes(state));
    if (wanted.length === 0)
        throw new StintError('INVALID',
                             `status: ${action} is for tasks that are ${states.join(' ')}`);
    if (!options.dry_run) // Redis refuses these tasks, so they count as failed.
        wanted.push(...f.states.filter((state) => busy.includes(state)));
    const sum = {matched: 0, done: 0, failed: 0, scanned: 0}, found = new Map();
    Object.assign(f, {states: wanted, sweeps: true});
    for await (const {rows, scanned} of searchPages(caller, groups, f)) {
        sum.scanned += scanned;
        for (const {part, task, st} of rows)
            if (!task.id.includes('@') &&
                (skips.every(([key, value]) => task[key] !== value) ||
                 (action === 'enable' && isDoomed(st))))
                found.set(`${part}/${task.id}`, {part, id: task.id, st});
    }
    const left = [...found].filter(([, {id}]) => cutsNumber(String(kept.id ?? ''), id));
    for (const [ref] of left)
        found.delete(ref);
    if (left.length > 0) {
        Object.assign(sum, {left_by_number: left.length});
        warnOnce('the filter id ends within a number of some ids, as order-1 does in order-10, ' +
                 'so these tasks are left out');
    }
    const nLone = action === 'requeue' && await childrenLeaveOut(caller, found, options);
    if (nLone)
        Object.assign(sum, {lone_children: nLone});
    if (action === 'delete' && kept.kind !== undefined) {
        const queued = [...found.values()].sort(byQueueing);
        if (!options.dry_run)
            await postponeAll(caller, queued.filter(mayWait), postpones, ['unneeded']);
        return deleteSpared(caller, queued, options.dry_run, sum, ['queued']);
    }
    const isSpared = ({st}) =>
        action === 'delete' && kept.status !== undefined && !LIVING.includes(st.status);
    const ended = [...found.values()].filter(isSpared);
    const rows = [...found.values()].filter((row) => !isSpared(row))
        .sort(action === 'enable' ? keepersFirst : byQueueing);
    const refs = rows.map(refOf);
    const more = options.dependents
        ? await dependentsFind(caller, refs.filter((_, i) => rows[i].st.rules.kids)) : [];
    const dependents = more.filter((row) => !found.has(refOf(row)));
    sum.matched = rows.length + dependents.length;
    if (options.dry_run)
        return deleteSpared(caller, ended, true, sum);
    await postponeAll(caller, rows.filter(mayWait), postpones);
    sum.failed = action === 'requeue'
        ? (await requeueAll(caller, groups, [...rows, ...dependents].sort(byQueueing).map(refOf),
            args, dependents.map(refOf),
            new Set(refs.filter((_, i) => !rows[i].st.rules.parents)),
            new Set(refs.filter((_, i) => rows[i].st.status === 'COMPLETED')))).length
        : await attemptAll(caller, rows, verb, args, doneIn);
    sum.done = sum.matched - sum.failed;
    return deleteSpared(caller, ended, false, sum);
}

module.exports = {act, changeIsDone, priorityWord};
