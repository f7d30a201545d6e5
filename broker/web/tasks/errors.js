/* SPDX-License-Identifier: MIT */
/* Failed and retried tasks, a row for each group, function and error. */
import {h} from '../base/dom.js';
import {ageNote, get, madeAt} from '../base/api.js';
import {address} from '../widgets/filter.js';
import {count, counted} from '../base/format.js';
import {Table} from '../widgets/table.js';
import {groupLink, limitBadges, select, spark, taskPath, text, when} from '../widgets/parts.js';
import {statesOf} from '../widgets/holds.js';
import {actionButton, limitButton} from '../widgets/remedies.js';

export const SEVERAL = 3; /* Fewer failures are no reason to pause a customer. */
const SPANS = {hours: '24 hours', days: '14 days'};

export const keyOf = (e) => `${e.group_name} ${e.function} ${e.error_digest}`;
export const filterOf = ({group_name, function: name, error_digest}) =>
    ({status: 'FAILED,TIMEOUT,EXPIRED', group_name, function: name, error_digest});
export const retriesOf = (e) => ({...filterOf(e), status: 'QUEUED', kind: 'retrying'});
export const endedOf = (e) => e.count - e.runs - e.retrying;

/* Does the error hit mainly one key of a limit, such as one customer? */
const isOneKey = (e) => e.limit_count >= SEVERAL && e.limit_count > e.count / 2;

const hitsText = (e) => [`${count(e.limit_count)} of ${count(e.count)} ${
    e.limit_count === 1 ? 'has' : 'have'} the limit `,
h('a', {href: address({...e.retrying > endedOf(e) ? retriesOf(e) : filterOf(e), limit_key: e.limit_key})},
    text(e.limit_key, 80)), limitBadges(e)];

function buttons(e, done) {
    const one = (label, action, filter) => actionButton(label, action, filter, keyOf(e), done, e.error);
    return h('div', {class: 'row'},
        e.retrying > 0 && one('Retry now', 'run-now', retriesOf(e)),
        endedOf(e) > 0 && [one('Requeue', 'requeue', filterOf(e)), one('Delete', 'delete', filterOf(e))],
        isOneKey(e) && limitButton(e.group_name, e.limit_key, e.isPaused, done));
}

/* A failed run of a schedule is in no list of failed tasks, because its task is QUEUED again. */
function counts(e) {
    const ended = endedOf(e);
    return [ended > 0 && h('a', {href: address(filterOf(e)), class: 'bad-text'}, count(ended)),
        e.retrying > 0 && h('div', null, h('a', {href: address(retriesOf(e)), class: 'bad-text'},
            `${count(e.retrying)} retrying`)),
        e.runs > 0 && h('div', null, h('a', {href: '#/schedules', class: 'bad-text'},
            counted(e.runs, 'scheduled run'))),
        e.failed_runs > e.count && h('span', {class: 'sub'}, counted(e.failed_runs, 'failed run'))];
}

export function page(ctx) {
    const age = h('span', {class: 'muted'});
    let rows = [];
    const [release, group_name, name] = ['release', 'group_name', 'function']
        .map((word) => ctx.query.get(word) || undefined);
    const show = () => table.show(rows, {fresh: true});
    const span = select('span', Object.entries(SPANS), 'hours',
        {class: 'inline', on: {change: show}});
    const note = h('p', {class: 'empty'}, 'Counting…');
    const look = async () => {
        const told = await get('/errors', {by_group: 1, group_name, function: name}, ctx.signal);
        const {errors, complete, missing} = told;
        const ago = ageNote(madeAt(told));
        age.textContent = ago && `Counted${ago}`;
        const state = await statesOf(errors.filter((e) => e.limit_key).map((e) => [e.group_name, e.limit_key]),
            ctx.signal);
        rows = errors.filter((e) => !release || e.first_release === release)
            .map((e) => ({...e, ...e.limit_key && state(e.group_name, e.limit_key)}));
        show();
        note.hidden = complete && rows.length > 0;
        const none = release ? 'No error began in this release.'
            : `No task ${name ? 'has an error now. A task drops it when its retry succeeds' : 'has failed'}.`;
        note.textContent = complete ? none : missing
            ?? 'Only the latest tasks are counted. Links and buttons reach all of them.';
    };
    const table = new Table('Errors', [
        {label: 'Error', head: true, class: 'error-line', cell: (e) => [
            h('a', {href: taskPath(e), title: 'The latest task'},
                text(e.locked ? '(encrypted)' : e.error || '(no message)', 300)),
            e.limit_key && h('span', {class: 'sub'}, hitsText(e))]},
        {label: 'Function', class: 'half whole', cell: (e) => [text(e.function, 40),
            h('span', {class: 'sub'}, 'in ', groupLink(e.group_name))]},
        {label: 'Tasks', class: 'num half', cell: counts},
        {label: 'First seen', class: 'num half', cell: (e) => [when(e.first_time),
            e.first_release && h('span', {class: 'sub'}, 'began in ', h('a',
                {href: address({release: e.first_release}, null, 'errors')},
                text(e.first_release, 24)))]},
        {label: 'Last seen', class: 'num half', cell: (e) => when(e.last_time)},
        {label: 'Chart', class: 'error-chart', cell: (e) => [spark(e[span.value]),
            `${count(e[span.value].reduce((a, b) => a + b))} in ${SPANS[span.value]}`]},
        {say: 'Actions', class: 'error-actions', cell: (e) => buttons(e, look)},
    ], {key: keyOf, steady: true});
    ctx.head('Errors', age, h('label', {class: 'inline'}, 'Charts show', span));
    if (release || group_name || name)
        ctx.root.append(h('p', {class: 'muted'}, 'Only the errors', name && [' of ', text(name)],
            group_name && [' in group ', text(group_name)],
            release && [' that began in release ', text(release)], '. ',
            h('a', {href: '#/errors'}, 'Show all errors')));
    ctx.root.append(h('div', {class: 'card flush'}, table.node, note));
    ctx.every(5000, look);
}
