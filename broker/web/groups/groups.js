/* SPDX-License-Identifier: MIT */
/* The groups, and what stops and starts them. */
import {h, toast} from '../base/dom.js';
import {get, post, seg} from '../base/api.js';
import {count, duration} from '../base/format.js';
import {countKept, dueLink, failedAge, failedLink, failedTotal, listLink, queuedTotal}
    from '../widgets/counts.js';
import {Table} from '../widgets/table.js';
import {badge, button, groupLink} from '../widgets/parts.js';

const number = (label, name, cls = 'num') => ({label, class: cls,
    cell: (g) => count(g[name])});

/* Pause keeps its place, and Resume appears beside it. So no second press undoes the first,
 * or a colleague's. */
export function pauseButtons({group_name: name, paused}, done, props) {
    const one = (label, told) => button([label, h('span', {class: 'unseen'}, ` ${name}`)],
        'admin', async () => {
            await post(`/groups/${seg(name)}/${label.toLowerCase()}`);
            toast(told);
            await done?.();
        }, props);
    return h('div', {class: 'row leftwards'},
        one('Pause', 'Nothing new of it is handed out until it is resumed.'),
        paused && one('Resume', 'Its tasks are handed out again.'));
}

/* `brief`: without what changes it. */
export function groupsTable(caption, brief, done) {
    const columns = [
        {label: 'Group', head: true, cell: (g) => [groupLink(g.group_name), ' ',
            g.paused && badge('paused'), g.breakers_open > 0
                && h('span', {class: 'badge FAILED'}, 'breaker open')]},
        {label: 'Due', class: 'num', cell: dueLink},
        {label: 'Queued', class: 'num opt',
            cell: (g) => listLink(g, 'QUEUED', count(queuedTotal(g)))},
        number('Wait for others', 'waiting', 'num opt'),
        {label: 'Running', class: 'num', cell: (g) => listLink(g, 'RUNNING', count(g.running))},
        number('Completed', 'completed', 'num opt'),
        {label: 'Failed now', class: 'num', cell: (g) => [failedLink(g),
            h('span', {class: 'sub'}, `${count(failedTotal(g))} in total`)]},
        number('Workers', 'workers', 'num opt'),
        {label: 'Longest wait', class: 'num opt', cell: (g) => duration(g.oldest_due_s)},
        {label: 'Clears in', class: 'num opt', cell: (g) => (g.due > 0
            ? duration(g.time_to_clear_s) : '–')},
    ];
    if (!brief) {
        columns.push({label: 'Events', class: 'opt', cell: (g) =>
            (g.events ? `last ${count(g.events)}` : 'off')},
        {say: 'Actions', class: 'right corner', cell: (g) =>
            pauseButtons(g, done, {class: 'small'})});
    }
    return new Table(caption, columns, {key: (g) => g.group_name,
        shownCaption: brief, steady: true, sorted: true});
}

export function page(ctx) {
    ctx.head('Groups');
    const empty = h('p', {class: 'empty'}, 'Loading…');
    const age = h('p', {class: 'muted'});
    const look = async () => {
        const {groups} = await get('/groups', null, ctx.signal);
        const totals = {};
        await countKept(groups, ctx.signal, totals);
        age.textContent = failedAge(totals) && `Failed now: counted${failedAge(totals)}`;
        table.show(groups);
        empty.textContent = 'There is no group yet. A group is a queue, and its first task creates it.';
        empty.hidden = groups.length > 0;
    };
    const table = groupsTable('Groups', false, look);
    ctx.root.append(h('div', {class: 'card flush'}, table.node, empty), age);
    ctx.every(2000, look);
}
