/* SPDX-License-Identifier: MIT */
/* The schedules, with how their last runs went. Those with a problem come first. */
import {fill, h, toast} from '../base/dom.js';
import {ageNote, get, madeAt, now} from '../base/api.js';
import {act} from '../widgets/actions.js';
import {confirm} from '../widgets/dialog.js';
import {duration, short, time} from '../base/format.js';
import {ENDED, badge, button, field, fieldErrors, groupLink, nextRun, taskLink, text, waits, when}
    from '../widgets/parts.js';
import {Table} from '../widgets/table.js';
import {lastLine} from '../widgets/traceback.js';
import {effectsList, foresee} from '../widgets/effects.js';
import {mayRunNow, waitingSteps} from '../widgets/waits.js';
import {zone as shownZone} from '../base/zone.js';

const TIMES = 10;
const ROWS = 500;       /* shown before the reader asks for more */
const ROWS_MAX = 10000; /* the broker lists no more */
const MOVES = {
    arriving: 'waits for a run in its old group',
    leaving: 'leaves this group when its run ends',
};

const keyOf = (task) => `${task.group_name}/${task.id}`;
const zoneOf = (task) => task.timezone || 'UTC';

/* "0 6 * * 1-5, Europe/Berlin", "every 5m 00s" */
export function rhythm(task) {
    if (task.cronline)
        return [h('code', null, text(task.cronline, 80)),
            h('span', {class: 'sub'}, text(zoneOf(task), 60))];
    return ['every ', duration(Number(task.period)), task.prevent_drift
        && h('span', {class: 'sub'}, 'without drift')];
}

async function times(expression, timezone, signal, from) {
    const told = await get('/cron/next', {expression, timezone, from, count: TIMES},
        signal);
    return told.times;
}

function ol(list) {
    return h('ol', null, list.map((at) => h('li', null, time(at), ' ',
        h('span', {class: 'muted'}, '('), when(at), h('span', {class: 'muted'}, ')'))));
}

/* Returns the times in ms at which the runs after the one at `last` are due. */
async function timesAfter(task, last, signal) {
    const start = Date.parse(task.start_time) || 0;
    const from = Math.max(last + 1, now(), start);
    if (task.cronline)
        return (await times(task.cronline, zoneOf(task), signal, new Date(from).toJSON())).map(Date.parse);
    const period = Number(task.period) * 1000;
    const first = task.prevent_drift && period > 0
        ? start + Math.ceil((from - start) / period) * period : Math.max(last + period, now());
    return Array.from({length: TIMES}, (_, i) => first + i * period);
}

/* Returns the times of the next runs, if all succeed, and why no more follow. */
async function coming(task, signal) {
    if (task.disabled) return {list: [], end: 'It does not run until it is enabled.'};
    const hasBegun = !waits(task) || (await waitingSteps(task)).length > 0;
    const next = Math.max(Date.parse(task.next_run_time), now());
    const all = hasBegun ? await timesAfter(task, Date.parse(task.last_run_time), signal)
        : [next, ...await timesAfter(task, next, signal)];
    const left = task.repeats ? Math.max(task.repeats - task.times_run, 1) - Number(hasBegun) : Infinity;
    const stop = Date.parse(task.stop_time) || Infinity;
    const list = all.filter((at) => at <= stop).slice(0, Math.min(left, TIMES));
    const end = list.length === left ? 'Then it has used up its repeats.'
        : list.length < TIMES && stop < Infinity && `It stops at ${time(stop)}.`;
    return {list: list.map((at) => new Date(at).toJSON()), end};
}

/* Its next ten times, when they are asked for. */
function nextTen(task, signal) {
    const element = h('div');
    return h('details', {'data-id': task.id, on: {toggle: async (e) => {
        if (!e.target.open) return;
        try {
            const {list, end} = await coming(task, signal);
            fill(element, ol(list), end && h('span', {class: 'sub'}, end));
        } catch (problem) {
            fill(element, h('span', {class: 'error'}, problem.message));
        }
    }}}, h('summary', null, 'Next ten'), element);
}

function state(one) {
    const note = MOVES[one.move] ?? (one.trouble === 'late' && one.reason);
    return [one.trouble && [badge(one.trouble), ' '],
        (!one.trouble || one.status !== 'QUEUED') && [badge(one.status), ' '],
        one.disabled && one.move !== 'arriving' && badge('disabled'),
        note && h('span', {class: 'sub last-error'}, text(note, 120))];
}

/* The last runs, the newest at the right. */
function strip({recent_runs: runs, usual_duration: usual}) {
    if (runs.length === 0) return '–';
    const good = runs.filter((run) => run.status === 'COMPLETED').length;
    const label = `${good} of the last ${runs.length} runs succeeded`;
    return [h('span', {class: 'strip', role: 'img', 'aria-label': label},
        [...runs].reverse().map((run) => h('span', {
            class: `${run.status}${run.retried ? ' retried' : ''}`,
            title: `${run.status} after ${duration(run.duration)}${
                run.retried ? ', retried' : ''}`}))),
    usual !== null && h('span', {class: 'sub'}, `usually ${duration(usual)}`)];
}

function lastRun(one) {
    const begun = when(one.last_run_time, 'never');
    return [one.last_status && [badge(one.last_status), ' '],
        one.status === 'RUNNING' ? h('span', {class: 'sub'}, 'this run began ', begun) : begun,
        one.error && h('span', {class: 'sub last-error'}, text(lastLine(one.error), 200)),
        one.last_status && h('span', {class: 'sub'}, 'last success: ',
            when(one.last_success_time, 'never'))];
}

async function mayStop(task) {
    return confirm(`Stop the schedule ${short(task.id, 60)}?`, 'No run follows until you resume it, and none is '
        + 'made up for.', 'Stop', {danger: true, more: await effectsList(await foresee('stop', [task]), true)});
}

function buttons(task, look) {
    const one = (action, label, told, ask) => button([label, h('span', {class: 'unseen'},
        ` ${task.id}`)], 'admin', async () => {
        if (ask && !await ask(task)) return;
        await act(action, task);
        toast(told);
        await look();
    }, {class: 'small'});
    if (task.status === 'STOPPED') return one('resume', 'Resume', 'It goes on as planned.');
    if (ENDED.includes(task.status)) return one('requeue', 'Run again now', 'It is due now.');
    return h('div', {class: 'row'},
        task.status === 'RUNNING'
            ? one('stop-run', 'Stop this run', 'This run is being stopped. The schedule goes on.')
            : !task.disabled && one('run-now', 'Run now', 'It is due now.', mayRunNow),
        task.disabled ? one('enable', 'Enable', 'It is enabled.')
            : one('disable', 'Disable', 'It stays queued until it is enabled.'),
        one('stop', 'Stop', 'It is stopped until you resume it.', mayStop));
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
    let limit = ROWS;
    const age = h('p', {class: 'muted'});
    const note = h('p', {class: 'empty'}, 'Looking…');
    const more = h('div', {class: 'pager', hidden: true}, button('Show more', 'read', () => {
        limit = Math.min(4 * limit, ROWS_MAX);
        return look();
    }));
    const look = async () => {
        const told = await get('/schedules', {limit}, ctx.signal);
        const opened = new Set([...rows.body.querySelectorAll('details[open]')]
            .map((d) => d.dataset.id));
        rows.show(told.schedules);
        for (const d of rows.body.querySelectorAll('details'))
            if (opened.has(d.dataset.id) && !d.open) d.open = true;
        age.textContent = ageNote(madeAt(told)) && `Read${ageNote(madeAt(told))}`;
        more.hidden = !told.more || limit === ROWS_MAX;
        note.hidden = told.schedules.length > 0 && !told.missing && !told.more;
        note.textContent = told.missing
            ?? (told.more ? 'The list is not complete.' : 'There are no schedules.');
    };
    const rows = new Table('Schedules', [
        {label: 'Task', head: true, cell: (t) => [text(t.function, 60),
            t.task_name !== t.function && [' ', h('span', {class: 'muted'},
                text(t.task_name, 60))], h('span', {class: 'sub'}, taskLink(t)),
        h('span', {class: 'sub'}, groupLink(t.group_name), t.owner && [' · ', text(t.owner)])]},
        {label: 'State', cell: state},
        {label: 'When', class: 'rhythm', cell: rhythm},
        {label: 'Last 20 runs', cell: strip},
        {label: 'Last run', cell: lastRun},
        {label: 'Next run', cell: (t) => (ENDED.includes(t.status) ? '–'
            : [waits(t) && nextRun(t, when), nextTen(t, ctx.signal)])},
        {say: 'Actions', class: 'two-buttons', cell: (t) => buttons(t, look)},
    ], {key: keyOf});
    ctx.head('Schedules');
    ctx.root.append(h('div', {class: 'card flush'}, rows.node, note, more), trial(ctx), age);
    ctx.every(5000, look);
}
