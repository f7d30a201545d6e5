/* SPDX-License-Identifier: MIT */
/* Counts of tasks. A number is a link only if the list behind it holds what it
 * counts. Totals include tasks that are gone, so they are no links. */
import {h} from '../base/dom.js';
import {ageNote, ages, get, madeAt} from '../base/api.js';
import {address} from './filter.js';
import {count, duration, tasks} from '../base/format.js';
import {tile} from './parts.js';
import {restUntil} from './scan.js';

const ARCHIVE_LAG_S = 60; /* as for the problem archive_behind */
const counted = new WeakMap(); /* a page's signal → group's name → its last count */

const sum = (g, ...names) => names.reduce((n, name) => n + (g[name] ?? 0), 0);
export const failedTotal = (g) => sum(g, 'failed', 'timeout');
export const queuedTotal = (g) => sum(g, 'queued', 'unknown', 'waiting', 'disabled');
/* Also those that a limit or a breaker holds, or that no worker can run. */
export const dueTotal = (g) => sum(g, 'due', 'due_held', 'unknown');

/* g: a group, or the totals of all. */
export const listLink = (g, status, label, props) =>
    h('a', {href: address({group_name: g.group_name, status}), ...props}, label);

const UNSUCCESSFUL = ['failed', 'timeout', 'stopped', 'expired'];

/* Returns the last count of a group's ended tasks. Counting reads them, so it is repeated only
 * if one more has ended without completing, or an ended one has left. */
async function countEnded(g, known, signal) {
    const sums = `${sum(g, ...UNSUCCESSFUL)} ${sum(g, 'completed') - g.retained}`;
    let last = known.get(g.group_name) ?? {sums, complete: true, rest: 0};
    if (sum(g, ...UNSUCCESSFUL) > 0 && (!last.at || last.sums !== sums) && Date.now() >= last.rest) {
        const told = await get('/counts', {group_name: g.group_name}, signal);
        last = {...told.counts[0], sums: ages.has(told) ? null : sums, at: madeAt(told),
            rest: restUntil(told.scanned)};
        known.set(g.group_name, last);
    }
    return last.sums === sums ? {...last, at: Infinity} : last;
}

/* Sets `kept` of each group, and of `totals`: the tasks that are there now, by status. */
export async function countKept(groups, signal, totals = {}) {
    if (!counted.has(signal)) counted.set(signal, new Map());
    const all = {complete: true, at: Infinity};
    for (const g of groups) {
        const ended = await countEnded(g, counted.get(signal), signal);
        const kept = {queued: queuedTotal(g) + g.broadcasts, assigned: g.assigned, running: g.running,
            completed: Math.max(g.retained - sum(ended, ...UNSUCCESSFUL), 0),
            ...Object.fromEntries(UNSUCCESSFUL.map((name) => [name, ended[name] ?? 0]))};
        for (const [name, n] of Object.entries(kept)) all[name] = (all[name] ?? 0) + n;
        g.kept = {...kept, complete: ended.complete, at: ended.at ?? Infinity};
        all.at = Math.min(all.at, g.kept.at);
        all.complete &&= ended.complete;
    }
    totals.kept = all;
}

/* Lets the next countKept() count at once, because the reader has changed tasks. */
export const forgetCounts = (signal) => counted.delete(signal);

/* Says how old the count is, if it may have changed since. */
export const failedAge = (g) => ageNote(g.kept?.at);

export function failedLink(g) {
    const n = failedTotal(g.kept);
    return listLink(g, 'FAILED,TIMEOUT', `${g.kept.complete ? '' : '≈'}${count(n)}`,
        {class: n ? 'bad-text' : ''});
}

/* Returns how many of the dead workers in an answer of /overview are still a problem. */
export async function missedWorkers(told, signal) {
    if (!told.workers.dead) return 0;
    const {troubles} = await get('/troubles', null, signal);
    return troubles.filter((t) => t.code === 'worker_dead').length;
}

/* A list by time also holds disabled tasks and those that wait for others. */
const dueAddress = (g) => sum(g, 'waiting', 'disabled') === 0
    && address({group_name: g.group_name, status: 'QUEUED', until: 'now'});

export const dueLink = (g) =>
    (dueAddress(g) ? h('a', {href: dueAddress(g)}, count(dueTotal(g))) : count(dueTotal(g)));

/* Shows nothing if none of the groups has an archive. */
export function archiveTile(groups) {
    const some = groups.filter((g) => g.unarchived !== undefined);
    const lag = Math.max(0, ...some.map((g) => g.archive_lag_s));
    return some.length > 0 && tile('Archive lag', duration(lag),
        `${tasks(some.reduce((n, g) => n + g.unarchived, 0))} not archived`, {bad: lag > ARCHIVE_LAG_S});
}

export function dueTile(g) {
    const held = dueTotal(g) - g.due;
    return tile('Due', count(dueTotal(g)),
        [held > 0 && `${count(held)} held back, `,
            listLink(g, 'QUEUED', `${count(queuedTotal(g))} queued in total`)],
        {href: dueAddress(g)});
}
