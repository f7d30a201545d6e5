/* SPDX-License-Identifier: MIT */
/* The tasks that have failed or wait for a retry, by error and customer, for the overview. */
import {h} from '../base/dom.js';
import {ageNote, get, madeAt, overview} from '../base/api.js';
import {count} from '../base/format.js';
import {SEVERAL, endedOf, filterOf, keyOf, retriesOf} from '../tasks/errors.js';
import {address} from '../widgets/filter.js';
import {statesOf} from '../widgets/holds.js';
import {groupLink, limitBadges, taskPath, text, when} from '../widgets/parts.js';
import {actionButton, limitButton} from '../widgets/remedies.js';
import {Table} from '../widgets/table.js';

const ERRORS_SHOWN = 8;
const KEYS_SHOWN = 5; /* of one error */

/* Returns a row for the tasks of an error that have ended, or that are being retried. Below it are
 * those of the keys that it has hit most, of the limit that sets its tasks apart. If one key has all
 * of these tasks, the first row names that. */
function rowsOf(e, isRetried) {
    const all = {...e, isRetried, tasks: isRetried ? e.retrying : endedOf(e), limit_key: null};
    const keys = Object.entries(isRetried ? e.retrying_by_key : e.ended_by_key)
        .filter(([key]) => key.split('/')[0] === e.limit_key?.split('/')[0]).sort(([, a], [, b]) => b - a)
        .map(([limit_key, tasks]) => ({...all, tasks, limit_key}));
    if (keys[0]?.tasks === all.tasks) all.limit_key = keys.shift().limit_key;
    return all.tasks === 0 ? [] : [all, ...keys.filter((row) => row.tasks >= SEVERAL).slice(0, KEYS_SHOWN)
        .map((row) => ({...row, isBelow: true}))];
}

const tasksOf = (row) => ({...(row.isRetried ? retriesOf : filterOf)(row),
    ...row.limit_key && {limit_key: row.limit_key}});

/* Returns the card, which keeps itself up to date, and is hidden while no task has failed. */
export function failures(ctx) {
    const table = new Table('Failed and retried tasks, newest first', [
        {label: 'Error', head: true, class: 'error-line', cell: (row) => (row.isBelow
            ? h('span', {class: 'below muted'}, 'of these')
            : h('a', {href: taskPath(row), title: 'The latest task'},
                text(row.locked ? '(encrypted)' : row.error || '(no message)', 300)))},
        {label: 'Limit', class: 'half', cell: (row) => [text(row.limit_key, 60), limitBadges(row)]},
        {label: 'Function', class: 'half whole', cell: (row) => !row.isBelow
            && [text(row.function, 40), h('span', {class: 'sub'}, 'in ', groupLink(row.group_name))]},
        {label: 'Tasks', class: 'num half', cell: (row) =>
            h('a', {href: address(tasksOf(row)), class: 'bad-text'}, count(row.tasks),
                row.isRetried && ' retrying')},
        {label: 'Last seen', class: 'num half', cell: (row) => !row.isBelow && when(row.last_time)},
        {say: 'Actions', class: 'error-actions', cell: (row) => h('div', {class: 'row'},
            row.limit_key && limitButton(row.group_name, row.limit_key, row.isPaused, look, true),
            actionButton(...row.isRetried ? ['Retry now…', 'run-now'] : ['Requeue…', 'requeue'],
                tasksOf(row), row.limit_key ?? row.function, look, row.error))},
    ], {key: (row) => `${keyOf(row)} ${row.isRetried} ${row.isBelow ? row.limit_key : ''}`, shownCaption: true});
    const note = h('span');
    const card = h('div', {class: 'card flush failures', hidden: true}, table.node,
        h('p', {class: 'pager muted'}, h('a', {href: '#/errors'}, 'Show all errors'), note));
    async function look() {
        const {totals} = await overview(4000, ctx.signal);
        const told = totals.failed_runs || totals.expired
            ? await get('/errors', {by_group: 1}, ctx.signal) : {errors: []};
        const kept = told.errors.filter((e) => e.count > e.runs)
            .sort((a, b) => Date.parse(b.last_time) - Date.parse(a.last_time));
        const rows = kept.slice(0, ERRORS_SHOWN).flatMap((e) => [...rowsOf(e, false), ...rowsOf(e, true)]);
        const state = await statesOf(rows.filter((row) => row.limit_key).map((row) => [row.group_name, row.limit_key]),
            ctx.signal);
        table.show(rows.map((row) => ({...row, ...row.limit_key && state(row.group_name, row.limit_key)})));
        const age = ageNote(madeAt(told));
        note.textContent = [age && `Counted${age}.`,
            kept.length > ERRORS_SHOWN && `These are ${ERRORS_SHOWN} of ${count(kept.length)} errors.`,
            !told.complete && 'Only the latest tasks are counted. Links and buttons reach all of them.',
        ].filter(Boolean).join(' ');
        card.hidden = rows.length === 0;
    }
    ctx.every(5000, look);
    return card;
}
