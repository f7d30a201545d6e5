/* SPDX-License-Identifier: MIT */
/* How often each function runs and fails, and how long its tasks wait and run. The charts have
 * the minutes that the broker has gathered, up to an hour. */
import {h} from '../base/dom.js';
import {get} from '../base/api.js';
import {address} from '../widgets/filter.js';
import {count, duration, rate} from '../base/format.js';
import {groupLink, select, spark, text} from '../widgets/parts.js';
import {Table} from '../widgets/table.js';

/* The name of a span in the answer, its label, and its minutes. */
const SPANS = {recent: ['Last 5 minutes', 5], hour: ['Last hour', 60], total: ['In total', 0]};
const COVERED_LEAST_S = 10; /* A shorter part of a minute makes no point. */

const runsOf = (runs) => runs.completed + runs.failed;
const ORDERS = {
    runs: ['most runs', runsOf],
    failures: ['most failures', (runs) => runs.failed],
    wait: ['longest wait', (runs) => runs.wait_p95_s ?? 0],
    run: ['longest run', (runs) => runs.run_p95_s ?? 0],
};

/* value(runs, seconds) returns a point of the chart. */
function chart(f, value, colour) {
    return spark(f.minutes.flatMap((runs, i) => (f.covered[i] < COVERED_LEAST_S ? []
        : [value(runs ?? {completed: 0, failed: 0}, f.covered[i])])), colour);
}

/* The link leads to Errors, which also has the tasks that are being retried. */
function failures({runs, group_name, function: name}) {
    if (runs.failed === 0) return '0';
    const percent = (100 * runs.failed) / runsOf(runs);
    return h('a', {class: 'bad-text', href: address({group_name, function: name}, null, 'errors')},
        `${count(runs.failed)} (${percent < 1 ? '<1' : count(percent)}%)`);
}

const measure = (label, cell, value, colour) => ({label, class: 'num measure',
    cell: (f) => [cell(f), chart(f, value, colour)]});
const quantile = (label, name, colour) =>
    measure(label, (f) => duration(f.runs[name]), (runs) => runs[name] ?? null, colour);

function table() {
    return new Table('Functions', [
        {label: 'Function', head: true, cell: (f) => [f.function === '(other)' ? 'other functions'
            : h('a', {href: address({group_name: f.group_name, function: f.function})},
                text(f.function, 80)),
        h('span', {class: 'sub'}, 'in ', groupLink(f.group_name))]},
        measure('Runs', (f) => [count(runsOf(f.runs)),
            f.seconds > 0 && runsOf(f.runs) > 0 && ` (${rate(runsOf(f.runs) / f.seconds)})`],
        (runs, seconds) => runsOf(runs) / seconds, 's4'),
        measure('Failed runs', failures, (runs, seconds) => runs.failed / seconds, 's3'),
        quantile('Wait p50', 'wait_p50_s', 's5'), quantile('Wait p95', 'wait_p95_s', 's5'),
        quantile('Run p50', 'run_p50_s', 's1'), quantile('Run p95', 'run_p95_s', 's1'),
    ], {key: (f) => `${f.group_name} ${f.function}`});
}

function footnote({functions, covered_s: covered, complete}) {
    if (functions.length === 0) return 'No function has run yet.';
    return `The charts have a point for each minute of the last ${covered.length < 60
        ? 'hour, but only since this broker started' : 'hour'}. p50 is the median, and 95 in 100 `
        + `runs stay within p95.${complete ? '' : ' Some functions are missing.'}`;
}

export function page(ctx) {
    let told = null;
    const rows = table();
    const note = h('p', {class: 'empty'}, 'Loading…');
    const choice = (name, options) => select(name, Object.entries(options)
        .map(([value, [label]]) => [value, label]), '', {class: 'inline', on: {change: () => show(true)}});
    const [span, order] = [choice('span', SPANS), choice('order', ORDERS)];
    function show(anew) {
        if (!told) return;
        const minutes = SPANS[span.value][1];
        const seconds = minutes && told.covered_s.slice(-minutes).reduce((a, b) => a + b, 0);
        const weight = ORDERS[order.value][1];
        rows.show(told.functions.map((f) => ({...f, runs: f[span.value], seconds, covered: told.covered_s}))
            .sort((a, b) => weight(b.runs) - weight(a.runs) || runsOf(b.total) - runsOf(a.total)), {anew});
        note.textContent = footnote(told);
    }
    ctx.head('Functions', h('label', {class: 'inline'}, 'Numbers', span),
        h('label', {class: 'inline'}, 'Sort by', order));
    ctx.root.append(h('div', {class: 'card flush functions'}, rows.node, note));
    ctx.every(10000, async () => {
        const isFirst = !told;
        told = await get('/functions', null, ctx.signal);
        /* A broker that has just started knows only the totals. */
        if (isFirst && told.functions.every((f) => runsOf(f.hour) === 0)) span.value = 'total';
        show(false);
    });
}
