/* SPDX-License-Identifier: MIT */
/* One group: its numbers, its past, its functions, and what changes it. */
import {fill, h, redraw, say, toast} from '../base/dom.js';
import {get, post, seg} from '../base/api.js';
import {carryOut, countFirst, functionList, neededText, othersText} from '../widgets/actions.js';
import {breakerButton, breakerCard} from './breaker.js';
import {confirm, number} from '../widgets/dialog.js';
import {effectsList} from '../widgets/effects.js';
import {brief, count, counted, duration, tasks, visible} from '../base/format.js';
import {KINDS} from '../widgets/filter.js';
import {charts, history, spanChoice} from '../widgets/history.js';
import {limits} from './limits.js';
import {badge, button, select, text, tile} from '../widgets/parts.js';
import {pauseButtons} from './groups.js';
import {archiveTile, countKept, dueTile, failedAge, failedLink, failedTotal, listLink}
    from '../widgets/counts.js';
import {Table} from '../widgets/table.js';

const PURGED = ['QUEUED', 'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'];
let span = 'hour';

const quantile = (label, name, q, cls = 'num opt') => ({label, class: cls,
    cell: (f) => (f[name]?.count ? duration(f[name][q]) : '–')});

function functionsTable() {
    const counted = (label, name, cls = 'num') => ({label, class: cls,
        cell: (f) => count(f[name])});
    return new Table('Functions, in total', [
        {label: 'Function', head: true, cell: (f) => text(f.function, 80)},
        counted('Started', 'started', 'num opt'),
        counted('Completed', 'completed'),
        {label: 'Failed', class: 'num', cell: (f) => h('span',
            {class: f.failed + f.timeout ? 'bad-text' : ''},
            count(f.failed + f.timeout))},
        quantile('Wait p50', 'queue_time', 'p50_s'),
        quantile('p95', 'queue_time', 'p95_s'),
        quantile('p99', 'queue_time', 'p99_s'),
        quantile('Run p50', 'run_time', 'p50_s'),
        quantile('p95', 'run_time', 'p95_s', 'num'),
        quantile('p99', 'run_time', 'p99_s'),
    ], {key: (f) => f.function, shownCaption: true});
}

function tiles(g) {
    const total = (status) => ['in total, ', listLink(g, status, 'latest')];
    return [
        dueTile(g),
        tile('Running', listLink(g, 'RUNNING', count(g.running)),
            listLink(g, 'ASSIGNED', `${count(g.assigned)} assigned`)),
        tile('Completed', brief(g.completed), total('COMPLETED')),
        tile(`Failed now${failedAge(g)}`, failedLink(g), `${count(failedTotal(g))} in total`),
        tile('Stopped, expired', count((g.stopped ?? 0) + (g.expired ?? 0)),
            total('STOPPED,EXPIRED')),
        tile('Longest wait', duration(g.oldest_due_s), g.due > 0 && g.time_to_clear_s > 0
            ? `backlog clears in ${duration(g.time_to_clear_s)}`
            : g.oldest_due_s > 0 ? 'of the tasks that are due' : 'no task is due',
        {href: '#/backlog'}),
        tile('Workers', count(g.workers), g.unknown
            ? `none can run ${tasks(g.unknown)}` : 'for this group',
        {href: '#/workers', bad: g.due > 0 && g.workers === 0}),
        tile('Not ready', count((g.disabled ?? 0) + (g.waiting ?? 0)),
            `${count(g.disabled)} disabled, ${counted(g.waiting, 'waits', 'wait')} for others`),
        archiveTile([g]),
    ];
}

/* " By kind: 12 due, 3 paused.", or nothing. */
function kindsText(kinds) {
    const some = Object.entries(kinds).filter(([, n]) => n > 0);
    return some.length
        ? ` By kind: ${some.map(([kind, n]) => `${count(n)} ${kind}`).join(', ')}.` : '';
}

/* Counts, asks for the group's name, deletes. */
async function purge(name, look) {
    const status = select('status', [...PURGED.map((w) => [w, w]),
        ...Object.keys(KINDS).map((kind) => [kind, `QUEUED, only ${kind}`])], 'QUEUED',
        {'aria-label': 'State of the tasks to delete'});
    const go = await confirm('Purge: which tasks?',
        'Those of one state are deleted, with their runs and results. '
        + 'They are counted first.', 'Count them', {more: status});
    if (!go) return;
    const path = `/groups/${seg(name)}/purge`;
    const body = {[status.value in KINDS ? 'kind' : 'status']: status.value};
    const kinds = {};
    const found = await countFirst(path, body, kinds);
    if (found === null) return;
    const n = found.matched;
    if (n === 0) {
        const spares = body.status !== 'QUEUED';
        toast(`No task of it is ${status.value}${spares ? ', or all are still needed' : ''}.${othersText(found, 'purge')}`);
        return;
    }
    const sure = await confirm(`Delete ${tasks(n)}?`,
        `All that are ${status.value} in the group.${kindsText(kinds)}${othersText(found, 'purge')} This cannot be undone.`,
        `Delete ${tasks(n)}`, {danger: true, typed: name, more: [functionList(found), await effectsList(found)]});
    if (!sure) return;
    const sum = await carryOut('Purging', path, body, n);
    const told = `${tasks(sum.done)} deleted.${kindsText(sum.kinds)}${neededText(sum.needed)}`;
    toast(told);
    say(told);
    await look();
}

/* The group's buttons, as it is now. */
function tools(g, look) {
    const path = `/groups/${seg(g.group_name)}`;
    return [
        pauseButtons(g, look),
        button(g.events ? 'Turn events off' : 'Turn events on', 'admin', async () => {
            await post(`${path}/events`, {keep: g.events ? 0 : 2000});
            toast(g.events ? 'Its events are no longer kept.'
                : 'The last 2,000 of its events are kept.');
            await look();
        }),
        button('Parts…', 'admin', async () => {
            const n = await number('Parts of the group',
                'Number of parts, which a Redis Cluster spreads over its nodes',
                g.parts || 1, 1, 64, 'Set');
            if (n === null) return;
            await post(`${path}/parts`, {parts: n});
            toast(`The group has ${counted(n, 'part')}.`);
            await look();
        }),
        breakerButton(g.group_name),
        button('Purge…', 'admin', () => purge(g.group_name, look), {class: 'danger'}),
    ];
}

export function page(ctx) {
    const [name] = ctx.params;
    const state = h('span');
    const places = h('div', {class: 'row'});
    const row = h('dl', {class: 'tiles'});
    const plots = charts();
    const functions = functionsTable();
    const none = h('p', {class: 'empty', hidden: true}, 'No task of this group has started yet.');
    const limit = limits(ctx, name);
    let shown = '';

    /* A misspelt name must not look like an empty group. */
    const showKnown = (isKnown) => {
        for (const node of [body, ...controls]) node.hidden = !isKnown;
    };
    const past = async () => plots.show(await history([name], span, ctx.signal));
    const look = async () => {
        const g = await get(`/groups/${seg(name)}`, null, ctx.signal).catch((e) => {
            if (e.status === 404) showKnown(false);
            throw e;
        });
        showKnown(true);
        await countKept([g], ctx.signal);
        redraw(row, tiles(g));
        fill(state, g.paused ? badge('paused') : null);
        const now = JSON.stringify([g.paused, g.events, g.parts]);
        if (now !== shown && redraw(places, tools(g, look))) shown = now;
    };
    const controls = [limit.add, places, spanChoice(span, (value) => {
        span = value;
        past().catch((e) => ctx.fail(e));
    })];
    const body = h('div', null, row, breakerCard(name, ctx), h('div', {class: 'tabs'},
        h('a', {href: `#/tasks?group_name=${seg(name)}`}, 'Its tasks'),
        h('a', {href: `#/events?group_name=${seg(name)}`}, 'Its events'),
        h('a', {href: `#/queue?group_name=${seg(name)}`}, 'Queue a task into it')),
    plots.node, limit.card, h('div', {class: 'card flush'}, functions.node, none));
    ctx.head(visible(name), state, controls);
    ctx.root.append(body);
    ctx.every(2000, look);
    ctx.every(10000, past);
    ctx.every(5000, async () => {
        const told = await get(`/groups/${seg(name)}/functions`, null, ctx.signal);
        functions.show(told.functions);
        none.hidden = told.functions.length > 0;
    });
}
