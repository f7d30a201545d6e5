/* SPDX-License-Identifier: MIT */
/* What comes back by itself: by cron or by period, with its next times. */
import {fill, h, toast} from './dom.js';
import {ageNote, get, now, seg} from './api.js';
import {act} from './actions.js';
import {duration, time} from './format.js';
import {ENDED, badge, button, field, fieldErrors, groupLink, taskLink, text, waits, when}
    from './parts.js';
import {restUntil, scan} from './scan.js';
import {Table} from './table.js';
import {zone as shownZone} from './zone.js';

const ROWS = 2000;  /* shown before the reader asks for more */
const RENEWED = 10; /* rows read again at a time, between two searches */

const keyOf = (task) => `${task.group_name}/${task.id}`;
const zoneOf = (task) => task.timezone || 'UTC';

/* "0 6 * * 1-5, Europe/Berlin", "every 5m 00s" */
export function rhythm(task) {
    if (task.cronline)
        return [h('code', null, text(task.cronline, 80)),
            h('span', {class: 'sub'}, text(zoneOf(task), 60))];
    return ['every ', duration(Number(task.period)), task.prevent_drift
        && h('span', {class: 'sub'}, 'on its grid')];
}

async function times(expression, timezone, signal, from) {
    const told = await get('/cron/next', {expression, timezone, from, count: 10},
        signal);
    return told.times;
}

function ol(list) {
    return h('ol', null, list.map((at) => h('li', null, time(at), ' ',
        h('span', {class: 'muted'}, '('), when(at), h('span', {class: 'muted'}, ')'))));
}

/* Its next ten times, when they are asked for. */
function nextTen(task, signal) {
    const place = h('div');
    const look = async () => {
        if (task.cronline) return times(task.cronline, zoneOf(task), signal);
        const first = Math.max(Date.parse(task.next_run_time), now());
        return Array.from({length: 10}, (_, i) =>
            new Date(first + i * Number(task.period) * 1000).toISOString());
    };
    return h('details', {'data-id': task.id, on: {toggle: async (e) => {
        if (!e.target.open) return;
        try {
            fill(place, ol(await look()));
        } catch (problem) {
            fill(place, h('span', {class: 'error'}, problem.message));
        }
    }}}, h('summary', null, 'Next ten'), place);
}

function buttons(task, look) {
    const one = (action, label, told) => button([label, h('span', {class: 'unseen'},
        ` ${task.id}`)], 'admin', async () => {
        await act(action, task);
        toast(told);
        await look();
    }, {class: 'small'});
    return h('div', {class: 'row'}, one('run-now', 'Run now', 'It is due now.'),
        task.disabled ? one('enable', 'Enable', 'It is enabled.')
            : one('disable', 'Disable', 'It stays queued until it is enabled.'));
}

/* Tries an expression before it is used. */
function trial(ctx) {
    const expression = h('input', {name: 'expression', required: true,
        placeholder: '30 6 * * 1-5', autocomplete: 'off', spellcheck: 'false'});
    const zone = h('input', {name: 'timezone', placeholder: 'UTC', autocomplete: 'off',
        value: Intl.DateTimeFormat().resolvedOptions().timeZone ?? ''});
    const found = h('div', {role: 'status'});
    const form = h('form', {class: 'card', on: {submit: async (e) => {
        e.preventDefault();
        fieldErrors(form, {});
        try {
            fill(found, ol(await times(expression.value, zone.value, ctx.signal)));
        } catch (problem) {
            fill(found);
            if (!Object.keys(problem.errors ?? {}).length)
                problem.errors = {expression: problem.message};
            fieldErrors(form, problem.errors);
        }
    }}}, h('h2', null, 'Try an expression'), h('div', {class: 'fields'},
        field('Cron expression', expression, {hint: 'minute hour day month weekday'}),
        field('Time zone', zone, {hint: `the times below are in ${shownZone()}`})),
    h('p', {class: 'row'}, h('button', {type: 'submit'}, 'Show its next ten times')),
    found);
    return form;
}

export function page(ctx) {
    let most = ROWS;
    let found = [];
    let rest = 0;
    let at = Infinity;
    const age = h('p', {class: 'muted'});
    const empty = h('p', {class: 'empty'}, 'Looking…');
    const more = h('div', {class: 'pager', hidden: true}, button('Show more', 'read', () => {
        most += ROWS;
        return search();
    }));
    const show = () => {
        const opened = new Set([...rows.body.querySelectorAll('details[open]')]
            .map((d) => d.dataset.id));
        rows.show([...found].sort((a, b) => keyOf(a).localeCompare(keyOf(b))));
        for (const d of rows.body.querySelectorAll('details'))
            if (opened.has(d.dataset.id) && !d.open) d.open = true;
        age.textContent = ageNote(at) && `Searched${ageNote(at)}`;
        empty.hidden = found.length > 0;
        empty.textContent = 'Nothing comes back by itself.';
    };
    const search = async () => {
        const told = await scan({scheduled: 1}, most, ctx.signal);
        ({tasks: found, at} = told);
        rest = restUntil(told.scanned);
        more.hidden = !told.more;
        show();
    };
    /* Reads one task again, and moves it to the end of `found`. */
    const renew = async (task) => {
        const told = await get(`/tasks/${seg(task.id)}`, {group_name: task.group_name},
            ctx.signal).catch((e) => (e.status === 404 ? [] : Promise.reject(e)));
        found = found.filter((t) => keyOf(t) !== keyOf(task)).concat(told);
        show();
    };
    const look = async () => {
        if (Date.now() >= rest) await search();
        else for (const task of found.slice(0, RENEWED)) await renew(task);
    };
    const rows = new Table('Schedules', [
        {label: 'Task', head: true, cell: (t) => [text(t.function, 60),
            t.task_name !== t.function && [' ', h('span', {class: 'muted'},
                text(t.task_name, 60))], h('span', {class: 'sub'}, taskLink(t))]},
        {label: 'State', cell: (t) => [badge(t.status), ' ',
            t.disabled && badge('disabled')]},
        {label: 'Rhythm', cell: rhythm},
        {label: 'Group', class: 'opt', cell: (t) => groupLink(t.group_name)},
        {label: 'Last run', class: 'opt', cell: (t) => when(t.last_run_time, 'never')},
        {label: 'Next run', cell: (t) => (ENDED.includes(t.status) ? '–'
            : [waits(t) && when(t.next_run_time), nextTen(t, ctx.signal)])},
        {say: 'What can be done', cell: (t) => buttons(t, () => renew(t))},
    ], {key: keyOf});
    ctx.head('Schedules');
    ctx.root.append(h('div', {class: 'card flush'}, rows.node, empty, more), trial(ctx), age);
    ctx.every(5000, look);
}
