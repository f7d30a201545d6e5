// SPDX-License-Identifier: MIT
// Changes all tasks that a search finds, as client/lib/change_matching.c does.
// Stopping or deleting a task may release others that are to go, too. So these
// changes first postpone the tasks that wait, then change them, then the rest.
import {randomBytes} from 'node:crypto';

import {StintError} from './errors.js';
import {namesCheck} from './names.cjs';
import {valuesRead} from './options.js';
import {dependentsFind, requeueAll} from './requeue.js';
import {filterRead, searchPages} from './search.js';
import {ENDED} from './status.js';

const POSTPONE_MS = 600000;
const LIVE = ['QUEUED', 'ASSIGNED', 'RUNNING'];
const REFUSALS = ['NOTFOUND', 'STATE', 'EXISTS'];

// As core/task/changes.c. done: the states in which a repeated call finds its task.
/** @type {Record<string, {verb: string, states: string[], done?: string[],
 *     frees?: boolean, isDue?: (task: any, options: any) => boolean}>} */
export const CHANGES = {
    'stop': {verb: 'stop_task', states: LIVE, done: ['STOPPED'], frees: true},
    'requeue': {verb: 'requeue_task', states: ENDED, done: LIVE},
    'delete': {verb: 'delete_task', states: ['QUEUED', ...ENDED], done: ['GONE'],
               frees: true},
    'enable': {verb: 'enable_task', states: LIVE, isDue: (t) => t.disabled},
    'disable': {verb: 'disable_task', states: LIVE, isDue: (t) => !t.disabled},
    'priority': {verb: 'set_priority', states: LIVE,
                 isDue: (t, options) => t.priority !== options.priority},
    'run-now': {verb: 'run_now', states: ['QUEUED'], isDue: (t) => !t.disabled,
                done: ['ASSIGNED', 'RUNNING', 'COMPLETED', 'FAILED', 'TIMEOUT']}};

/** @param {number} priority */
export function priorityWord(priority) {
    const {errors} = valuesRead({priority: priority ?? null});
    if (errors['priority'])
        throw new StintError('INVALID', `priority: ${errors['priority']}`);
    return String(priority);
}

/** Was a repeated call refused only because its first attempt had succeeded?
 * @param {string[]} done */
export function changeIsDone(err, done = []) {
    return err.code === 'NOTFOUND' ? done.includes('GONE')
        : err.code === 'STATE' && done.includes(err.message.split(' ').at(-1));
}

// Returns false if the script refuses.
async function attempt(caller, {part, task}, verb, args, done) {
    const seen = {};
    try {
        await caller.call(verb, part, [task.id, ...args], seen);
        return true;
    } catch (err) {
        if (!REFUSALS.includes(err.code))
            throw err;
        return seen.isRepeated && changeIsDone(err, done);
    }
}

/** @param {import('./caller.js').Caller} caller
 * @param {import('./groups.js').Groups} groups
 * @param {string} action */
export async function act(caller, groups, action, given, options) {
    namesCheck(options, ['priority', 'reset', 'dependents', 'dry_run']);
    if (!Object.hasOwn(CHANGES, action))
        throw new StintError('INVALID',
                             `action: must be ${Object.keys(CHANGES).join(', ')}`);
    if (options.dependents && action !== 'requeue')
        throw new StintError('INVALID', 'dependents: is for the action requeue');
    const {verb, states, done, frees, isDue} = CHANGES[action];
    const args = action === 'priority' ? [priorityWord(options.priority)]
        : action === 'requeue'
            ? [options.reset ? '1' : '0', String(randomBytes(6).readUIntBE(0, 6))] : [];
    const f = await filterRead(caller, given);
    for (const [name, value] of Object.entries(given))
        if ((value ?? '') === '' || value === false) // it would match every task
            throw new StintError('INVALID', `${name}: has no value`);
    const wanted = f.states.filter((state) => states.includes(state));
    if (wanted.length === 0)
        throw new StintError('INVALID',
                             `status: ${action} is for tasks that are ${states.join(' ')}`);
    const sum = {matched: 0, done: 0, failed: 0, scanned: 0};
    const each = async (isWaiting, fn) => {
        f.states = isWaiting ? ['QUEUED', 'WAITING'] : wanted;
        for await (const {rows, scanned} of searchPages(caller, groups, f)) {
            sum.scanned += scanned;
            const some = rows.filter(({task, st}) => !task.id.includes('@') &&
                (!isWaiting || st.rules.wait > 0 || 'limits' in st.rules) &&
                (isDue?.(task, options) ?? true));
            await Promise.all(some.map(fn));
        }
    };
    const ordered = []; // are requeued last, parents first
    const change = async (row) => {
        const ref = `${row.part}/${row.task.id}`, {parents, kids} = row.st.rules;
        sum.matched++;
        if (action === 'requeue' && (parents || kids))
            ordered.push(ref);
        else if (!options.dry_run)
            sum[await attempt(caller, row, verb, args, done) ? 'done' : 'failed']++;
    };
    if (frees && !options.dry_run && wanted.includes('QUEUED')) {
        const postponed = await caller.nowMs() + POSTPONE_MS;
        await each(true, (row) => row.st.next < postponed &&
                   attempt(caller, row, 'postpone_task', [String(postponed)]));
        Object.assign(f, {postponed});
        const waiting = [];
        await each(true, ({part, task: {id}, st}) => waiting.push({part, task: {id}, st}));
        // Children first: a stopped parent would fail them.
        for (const row of waiting.sort((a, b) => (b.st.rules.born ?? 0) - (a.st.rules.born ?? 0)))
            await change(row);
    }
    await each(false, change);
    const more = options.dependents ? await dependentsFind(caller, ordered) : [];
    sum.matched += more.length;
    if (options.dry_run)
        return sum;
    const refusals = await requeueAll(caller, groups, ordered, args, more);
    sum.done += ordered.length + more.length - refusals.length;
    sum.failed += refusals.length;
    return sum;
}
