/* SPDX-License-Identifier: MIT */
/* Counts of tasks. A number is a link only if the list behind it holds what it
 * counts. Totals include tasks that are gone, so they are no links. */
import {h} from './dom.js';
import {ageNote, ages, get, madeAt, seg} from './api.js';
import {address} from './filter.js';
import {count} from './format.js';
import {tile} from './parts.js';
import {restUntil} from './scan.js';

const counted = new WeakMap(); /* a page's signal → group's name → its last count */

const sum = (g, ...names) => names.reduce((n, name) => n + (g[name] ?? 0), 0);
export const failedTotal = (g) => sum(g, 'failed', 'timeout');
export const queuedTotal = (g) => sum(g, 'queued', 'unknown', 'waiting', 'disabled');
/* Also those that a limit or a breaker holds, or that no worker can run. */
const dueTotal = (g) => sum(g, 'due', 'due_held', 'unknown');

/* g: a group, or the totals of all. */
export const listLink = (g, status, label, props) =>
    h('a', {href: address({group_name: g.group_name, status}), ...props}, label);

/* Sets failed_now of each group, and of `totals`. Counting reads the ended tasks,
 * so a group is counted again only if a task has failed or an ended one has left. */
export async function countFailed(groups, signal, totals = {}) {
    if (!counted.has(signal)) counted.set(signal, new Map());
    const known = counted.get(signal);
    totals.failed_now = {count: 0, more: false, at: Infinity};
    for (const g of groups) {
        const mark = `${failedTotal(g)} ${sum(g, 'completed', 'stopped', 'expired') - g.retained}`;
        let last = known.get(g.group_name) ?? {count: 0, more: false, rest: 0};
        if (failedTotal(g) > 0 && last.mark !== mark && Date.now() >= last.rest) {
            const told = await get(`/groups/${seg(g.group_name)}/failed`, null, signal);
            last = {...told, mark: ages.has(told) ? null : mark, at: madeAt(told),
                rest: restUntil(told.scanned)};
            known.set(g.group_name, last);
        }
        const at = last.mark === mark ? Infinity : last.at ?? Infinity;
        g.failed_now = {count: last.count, more: last.more, at};
        totals.failed_now.at = Math.min(totals.failed_now.at, at);
        totals.failed_now.count += last.count;
        totals.failed_now.more ||= last.more;
    }
}

/* Says how old the count is, if it may have changed since. */
export const failedAge = (g) => ageNote(g.failed_now?.at);

export function failedLink(g) {
    const {count: n, more} = g.failed_now ?? {};
    return listLink(g, 'FAILED,TIMEOUT', `${count(n)}${more ? '+' : ''}`,
        {class: n ? 'bad-text' : ''});
}

/* A list by time also holds disabled tasks and those that wait for others. */
const dueAddress = (g) => sum(g, 'waiting', 'disabled') === 0
    && address({group_name: g.group_name, status: 'QUEUED', until: 'now'});

export const dueLink = (g) =>
    (dueAddress(g) ? h('a', {href: dueAddress(g)}, count(dueTotal(g))) : count(dueTotal(g)));

export function dueTile(g) {
    const held = dueTotal(g) - g.due;
    return tile('Due', count(dueTotal(g)),
        [held > 0 && `${count(held)} held back, `,
            listLink(g, 'QUEUED', `${count(queuedTotal(g))} queued in all`)],
        {href: dueAddress(g)});
}
