/* SPDX-License-Identifier: MIT */
/* Rates, depth, age and latencies of all groups, and the problems. */
import {fresh, h, redraw} from '../base/dom.js';
import {get, overview} from '../base/api.js';
import {brief, bytes, count, duration, rate} from '../base/format.js';
import {archiveTile, countKept, dueTile, failedAge, failedLink, failedTotal, listLink, missedWorkers}
    from '../widgets/counts.js';
import {charts, history, spanChoice} from '../widgets/history.js';
import {groupsTable} from '../groups/groups.js';
import {bar, select, spark, tile} from '../widgets/parts.js';
import {failures} from './failures.js';
import {problems} from './troubles.js';

const KEPT = 60;        /* live rates that are kept */
const GROUPS_MAX = 12;  /* whose history is put together */
const recent = {at: 0, done: null, failed: null, rates: [], failures: []};
let span = 'hour';
let only = '';

/* Rates are the differences of two looks. A counter that went down was another
 * Redis, or a group that is gone: no rate is told for that step. */
function measure(told) {
    const {totals} = told;
    const at = Date.parse(told.now);
    const done = totals.completed ?? 0;
    const failed = totals.failed_runs ?? 0;
    const s = (at - recent.at) / 1000;
    if (recent.done !== null && s > 0.2) {
        if (s < 30 && done >= recent.done && failed >= recent.failed) {
            recent.rates.push((done - recent.done) / s);
            recent.failures.push((failed - recent.failed) / s);
            recent.rates.splice(0, recent.rates.length - KEPT);
            recent.failures.splice(0, recent.failures.length - KEPT);
        } else {
            recent.rates.length = 0;
            recent.failures.length = 0;
        }
    }
    if (recent.done === null || s > 0.2) Object.assign(recent, {at, done, failed});
}

/* The mean of the last few, so that the number can be read. */
function settled(values) {
    const some = values.slice(-5);
    return some.length ? some.reduce((a, b) => a + b, 0) / some.length : null;
}

/* Shows nothing if Redis does not say, as at some providers. */
function memoryTile({used_bytes: used, max_bytes: max}) {
    return used > 0 && tile('Redis memory', bytes(used), max ? `of ${bytes(max)}` : 'no maximum is set',
        {bad: max > 0 && used > 0.9 * max, extra: max > 0 && bar(used, max, `${count(100 * used / max)}% in use`)});
}

function tiles(told) {
    const t = told.totals;
    const w = told.workers;
    const oldest = Math.max(0, ...told.groups.map((g) => g.oldest_due_s ?? 0));
    const clear = Math.max(0, ...told.groups.map((g) => g.time_to_clear_s ?? 0));
    const failing = settled(recent.failures);
    return [
        tile('Completed', rate(settled(recent.rates)),
            [`${brief(t.completed ?? 0)} in total, `, listLink(t, 'COMPLETED', 'latest')],
            {extra: spark(recent.rates, 's4')}),
        tile(`Failed now${failedAge(t)}`, failedLink(t),
            `${count(failedTotal(t))} in total${failing > 0 ? `, now ${rate(failing)}` : ''}`,
            {extra: spark(recent.failures, 's3'), bad: failing > 0}),
        dueTile(t),
        tile('Running', brief(t.running ?? 0),
            `of ${brief(w.concurrency)} ${w.concurrency === 1 ? 'slot' : 'slots'}`,
            {href: '#/tasks?status=RUNNING'}),
        tile('Longest wait', duration(oldest), clear > 0 ? `backlog clears in ${duration(clear)}`
            : oldest > 0 ? 'of the tasks that are due' : 'no task is due', {href: '#/backlog'}),
        tile('Workers', brief(w.live), w.missed ? `${count(w.missed)} dead`
            : w.live ? 'none is missing' : 'none is running', {href: '#/workers', bad: w.missed > 0}),
        archiveTile(told.groups),
    ];
}

/* The groups whose history is shown: the one that was chosen, or the fullest. */
function chosen(groups) {
    if (groups.some((g) => g.group_name === only)) return [only];
    const weight = (g) => (g.due ?? 0) + (g.running ?? 0) + (g.completed ?? 0) / 1e6;
    return [...groups].sort((a, b) => weight(b) - weight(a)).slice(0, GROUPS_MAX)
        .map((g) => g.group_name);
}

export function page(ctx) {
    let last = null; /* the last answer */
    const row = h('dl', {class: 'tiles'});
    const plots = charts();
    const table = groupsTable('Groups', true);
    const which = h('span', {class: 'row'});
    let memory = {};
    let names = '';

    const past = async () => {
        if (!last?.groups.length) return;
        const list = chosen(last.groups);
        plots.show(await history(list, span, ctx.signal));
    };
    const choice = (groups) => {
        const found = groups.map((g) => g.group_name).sort();
        if (found.join('\n') === names) return;
        names = found.join('\n');
        const id = fresh('groups');
        redraw(which, h('label', {for: id, class: 'inline'}, 'Groups'), select('group', [['', found.length > GROUPS_MAX
            ? `the ${GROUPS_MAX} busiest groups` : 'all groups'],
        ...found.map((n) => [n, n])], only, {id, class: 'inline', on: {change: (e) => {
            only = e.target.value;
            past().catch((problem) => ctx.fail(problem));
        }}}));
    };

    ctx.head('Overview', spanChoice(span, (value) => {
        span = value;
        past().catch((e) => ctx.fail(e));
    }), which);
    const none = h('p', {class: 'card empty', hidden: true}, 'There are no tasks yet. ',
        h('a', {href: '#/queue'}, 'Queue one'), ', and its charts appear here.');
    const rest = h('div', null, plots.node, h('div', {class: 'card flush'}, table.node));
    ctx.root.append(problems(ctx), row, failures(ctx), none, rest);

    ctx.every(2000, async () => {
        const told = await overview(0, ctx.signal);
        await countKept(told.groups, ctx.signal, told.totals);
        told.workers.missed = await missedWorkers(told, ctx.signal);
        const first = !last;
        last = told;
        measure(told);
        redraw(row, tiles(told), memoryTile(memory));
        choice(told.groups);
        table.show(told.groups);
        none.hidden = told.groups.length > 0;
        rest.hidden = !none.hidden;
        if (first) await past();
    });
    ctx.every(10000, async () => {
        memory = await get('/memory', null, ctx.signal);
        if (last) redraw(row, tiles(last), memoryTile(memory));
    });
    ctx.every(10000, past);
}
