/* SPDX-License-Identifier: MIT */
/* The newest events. The page asks once a second for as many as it can show, so
 * all pages share one answer however busy the workers are. */
import {h} from '../base/dom.js';
import {get, seg} from '../base/api.js';
import {count, counted, time, visible} from '../base/format.js';
import {badge, field, groupLink, taskLink, text} from '../widgets/parts.js';
import {suggestions} from '../widgets/suggestions.js';
import {Table} from '../widgets/table.js';

const ROWS_MAX = 300;

/* What happened to a task, by the verb of its event. */
const HAPPENED = {
    queue_task: 'queued', assign: 'given to a worker', start: 'started', report: 'run ended',
    release: 'given back by its worker', heartbeat: 'taken back from its worker',
    recover: 'lost with its worker', expire: 'expired', fire: 'sent to all workers',
    settle: 'another task ended', deliver: 'another task ended', wake: 'woken',
    stop_task: 'stopped', stop_run: 'run stopped', requeue_task: 'requeued',
    resume_task: 'resumed', delete_task: 'deleted', prune: 'deleted as old',
    enable_task: 'enabled', disable_task: 'disabled', edit_task: 'edited',
    set_priority: 'priority changed', run_now: 'made due', signal_task: 'got a signal',
    rewind: 'clock went back', repair: 'repaired',
};

export const happened = (e) => HAPPENED[e.verb] ?? e.verb.replaceAll('_', ' ');

const keyOf = (e) => `${e.group_name}/${e.cursor}`;

function table() {
    return new Table('Events, newest first', [
        {label: 'Time', class: 'nowrap', head: true, cell: (e) =>
            h('time', {datetime: e.at, title: e.at}, time(e.at, true).slice(11))},
        {label: 'Event', class: 'nowrap', cell: (e) => visible(happened(e))},
        {label: 'State afterwards', cell: (e) => badge(e.status)},
        {label: 'Task', cell: (e) => h('span', {class: 'line-cut'},
            text(e.function, 40), ' ', e.id ? taskLink(e) : '')},
        {label: 'Group', class: 'opt', cell: (e) => groupLink(e.group_name)},
        {label: 'Worker', class: 'opt', cell: (e) => text(e.worker, 60)},
    ], {key: keyOf, most: ROWS_MAX});
}

/* Has one of its words the text? */
function fits(event, wanted) {
    if (!wanted) return true;
    const low = wanted.toLowerCase();
    return [event.verb, happened(event), event.status, event.id, event.function, event.worker,
        event.group_name].some((w) => String(w ?? '').toLowerCase().includes(low));
}

export function page(ctx) {
    const group = ctx.query.get('group_name') ?? '';
    const rows = table();
    let events = []; /* newest first */
    const state = h('span', {class: 'badge', role: 'status'}, 'waiting');
    const note = h('p', {class: 'empty'}, 'Loading…');
    const groupInput = h('input', {name: 'group_name', value: group,
        autocomplete: 'off', spellcheck: 'false'});
    const wanted = h('input', {name: 'text', type: 'search', autocomplete: 'off',
        placeholder: 'event, state, id…', on: {input: () => draw(true)}});
    const stop = h('button', {type: 'button', 'aria-pressed': 'false', on: {click: () => {
        const on = stop.getAttribute('aria-pressed') !== 'true';
        stop.setAttribute('aria-pressed', String(on));
        stop.textContent = on ? 'Resume' : 'Pause';
    }}}, 'Pause');
    const total = h('span', {class: 'muted'});

    const draw = (anew = false) => {
        const list = events.filter((e) => fits(e, wanted.value));
        rows.show(list, {anew});
        note.hidden = list.length > 0;
        note.textContent = events.length > 0
            ? `None of the newest ${counted(events.length, 'event')} contains this text.`
            : 'There are no events. A group keeps them only after you turn them on, on its page.';
    };
    const setState = (word) => {
        state.classList.toggle('live', word === 'live');
        if (state.textContent !== word) state.textContent = word;
    };
    const look = async () => {
        const known = new Set(events.map(keyOf));
        const told = await get('/events/newest', {group_name: group, limit: ROWS_MAX},
            ctx.signal).catch((e) => {
            setState('waiting');
            throw e;
        });
        setState('live');
        if (stop.getAttribute('aria-pressed') === 'true') return;
        events = told.events.reverse();
        if (events.length === ROWS_MAX && !known.has(keyOf(events.at(-1))))
            total.textContent = `Skipped to the newest ${count(ROWS_MAX)}`;
        draw();
    };

    ctx.head('Events', state, total, stop);
    ctx.root.append(h('form', {class: 'card', on: {submit: (e) => {
        e.preventDefault();
        location.hash = `#/events${groupInput.value
            ? `?group_name=${seg(groupInput.value.trim())}` : ''}`;
    }}}, h('div', {class: 'fields'}, field('Only those that contain', wanted),
        field('Group', groupInput, {hint: 'Press Enter to apply.'})),
    suggestions(groupInput),
    h('button', {type: 'submit', class: 'unseen'}, 'Change the group')),
    h('div', {class: 'card flush'}, rows.node, note));

    ctx.every(1000, look);
}
