/* SPDX-License-Identifier: MIT */
/* The tasks that are due and have not started, by what holds them. */
import {h} from '../base/dom.js';
import {get} from '../base/api.js';
import {address} from '../widgets/filter.js';
import {count, duration} from '../base/format.js';
import {bar, groupLink, limitBadges, text} from '../widgets/parts.js';
import {statesOf} from '../widgets/holds.js';
import {liftButton, limitButton} from '../widgets/remedies.js';
import {Table} from '../widgets/table.js';

const WAITS_FOR = {
    worker: 'a free worker',
    paused: 'the end of the pause',
    function: 'a worker that can run the function',
    breaker: 'a breaker',
    limit: 'a limit',
    parent: 'a parent',
};

const keyOf = (l) => `${l.group_name} ${l.reason} ${l.name ?? ''}`;
const isLimit = (l) => l.reason === 'limit' && Boolean(l.name);
export const isKey = (l) => isLimit(l) && l.name.includes('/');

/* The address of the list of a row's tasks. Tasks with limits may lack only a worker, but the
 * filter waits_for says that they wait for a limit. So beside limits, the list has all due tasks. */
function listOf({group_name, reason, name, hasLimits}) {
    if (reason === 'paused')
        return address({group_name, function: name, kind: 'due,paused,retrying,schedule', until: 'now'});
    return address({
        group_name,
        ...reason === 'worker' && hasLimits ? {kind: 'due'} : {waits_for: reason},
        [reason === 'limit' ? 'limit_key' : 'function']: name,
        until: reason === 'parent' ? 'now' : null,
    });
}

export const lateLink = (l) =>
    h('a', {href: listOf(l)}, `${count(l.tasks)}${l.complete ? '' : '+'}`);

/* Says if the numbers of these rows are old, or may be too small. */
export function countNote(rows) {
    const age = Math.max(0, ...rows.map((l) => l.age_s));
    if (rows.some((l) => !l.complete))
        return 'A number with + may be too small, because the count has not reached all tasks.';
    return age > 0 ? `The totals of limits were counted ${duration(age)} ago.` : '';
}

function share(l, rows) {
    const total = rows.find((one) => keyOf(one) === keyOf({...l, name: null}));
    return l.name && bar(l.tasks, total.tasks, `${count(l.tasks)} of ${count(total.tasks)}`);
}

export function page(ctx) {
    let rows = [];
    const table = new Table('Late tasks', [
        {label: 'Waiting for', head: true, cell: (l) => (l.name
            ? h('span', {class: 'below'}, text(l.name, 80), limitBadges(l))
            : h('b', null, WAITS_FOR[l.reason]))},
        {label: 'Group', class: 'half', cell: (l) => groupLink(l.group_name)},
        {label: 'Tasks', class: 'num half', cell: lateLink},
        {label: 'Share', class: 'opt', cell: (l) => share(l, rows)},
        {label: 'Longest wait', class: 'num half', cell: (l) => duration(l.wait_s)},
        {say: 'Actions', class: 'right', cell: (l) => [
            l.hold && liftButton(l.group_name, l.name, look), ' ',
            (isKey(l) || l.isPaused) && limitButton(l.group_name, l.name, l.isPaused, look, true)]},
    ], {key: keyOf});
    const note = h('p', {class: 'empty'}, 'Counting…');
    ctx.head('Backlog');
    ctx.root.append(
        h('p', {class: 'muted'}, 'The tasks that are due and have not started. Below each total '
            + 'are the functions, limits and keys that hold most tasks, or hold them longest. '
            + 'The functions of a flood are estimated from a sample.'),
        h('div', {class: 'card flush'}, table.node, note));
    async function look() {
        const told = await get('/backlog', null, ctx.signal);
        const state = await statesOf(told.backlog.filter(isLimit).map((l) => [l.group_name, l.name]), ctx.signal);
        const limited = new Set(told.backlog.filter((l) => l.reason === 'limit').map((l) => l.group_name));
        rows = told.backlog.map((l) => ({...l, hasLimits: limited.has(l.group_name),
            ...isLimit(l) && state(l.group_name, l.name)}));
        table.show(rows);
        note.textContent = told.missing ?? (rows.length ? countNote(rows) : 'No task is late.');
        note.hidden = !note.textContent;
    }
    ctx.every(5000, look);
}
