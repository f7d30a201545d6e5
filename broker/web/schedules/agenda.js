/* SPDX-License-Identifier: MIT */
/* What runs now, what is late, and what will run in the next 24 hours. */
import {h} from '../base/dom.js';
import {ageNote, get, now, seg} from '../base/api.js';
import {address} from '../widgets/filter.js';
import {count, duration, time} from '../base/format.js';
import {badge, groupLink, taskLink, text, when} from '../widgets/parts.js';
import {noteHolds} from '../widgets/holds.js';
import {restUntil, scan} from '../widgets/scan.js';
import {rhythm} from './schedules.js';
import {Table} from '../widgets/table.js';

const ROWS = 500;       /* of running tasks, and of schedules */
const GROUP_ROWS = 25;  /* of a group's waiting tasks */
const RUNS_LEAST = 5;   /* fewer runs do not say what is slow */
const RUNNING = {status: 'RUNNING'};
const LATE = {status: 'QUEUED,ASSIGNED', until: '-1m'};
const COMING = {status: 'QUEUED,ASSIGNED', from: '-1m', until: '+24h'};

const key = (t) => `${t.group_name}/${t.id}`;
const since = (at) => Math.floor((now() - Date.parse(at)) / 1000);
const isSlow = (t) => t.usual?.count >= RUNS_LEAST && since(t.last_run_time) > t.usual.p99_s;

const USUALLY = {label: 'Usually takes', class: 'num',
    cell: (t) => (t.usual?.count ? duration(t.usual.p50_s) : '–')};

/* A table of tasks, sorted by the time named `order`. */
function section(title, nothing, filter, order, columns) {
    const table = new Table(title, [
        {label: 'Task', head: true, cell: (t) => [text(t.task_name, 60),
            h('span', {class: 'sub'}, taskLink(t))]},
        {label: 'Group', class: 'opt', cell: (t) => groupLink(t.group_name)},
        ...columns], {key, shownCaption: true});
    const note = h('span', null, 'Looking…');
    const all = h('a', {href: address(filter), hidden: true}, 'List all of them');
    const foot = h('p', {class: 'empty'}, note, ' ', all);
    return {
        node: h('div', {class: 'card flush'}, table.node, foot),
        show(found, usual) {
            const tasks = [...new Map(found.flatMap((f) => f.tasks)
                .filter((t) => !t.disabled || t.status === 'RUNNING')
                .map((t) => [key(t), {...t, usual: usual.get(`${t.group_name} ${t.function}`)}]))
                .values()].sort((a, b) => Date.parse(a[order]) - Date.parse(b[order]));
            const more = found.some((f) => f.more);
            table.show(tasks, {fresh: true});
            const age = ageNote(Math.min(...found.map((f) => f.at)));
            const rest = tasks.length > 0 ? 'These are all.' : nothing;
            note.textContent = (more ? `Only ${count(tasks.length)} are shown.` : rest) + age;
            all.hidden = !more;
            foot.hidden = !more && !age && tasks.length > 0;
        },
    };
}

const runningSection = () => section('Running now', 'Nothing runs.', RUNNING, 'last_run_time', [
    {label: 'Since', class: 'nowrap', cell: (t) => time(t.last_run_time)},
    {label: 'Running for', class: 'num', cell: (t) => [duration(since(t.last_run_time)),
        isSlow(t) && h('span', {class: 'sub bad-text'}, 'longer than 99% of its runs')]},
    USUALLY,
    {label: 'Worker', class: 'opt', cell: (t) => text(t.worker, 50)}]);

const lateSection = () => section('Late by over a minute', 'Nothing is late.', LATE,
    'next_run_time', [
        {label: 'Late by', class: 'num', cell: (t) => duration(since(t.next_run_time))},
        {label: 'Why', class: 'wordy', cell: (t) => text(t.reason, 120)}]);

const comingSection = (paused) => section('Next 24 hours', 'Nothing is planned.', COMING,
    'next_run_time', [
        {label: 'Next run', class: 'nowrap', cell: (t) => [time(t.next_run_time), ' ',
            paused.has(t.group_name) && badge('paused'),
            h('span', {class: 'sub'}, when(t.next_run_time))]},
        {label: 'Repeats', cell: (t) => (t.cronline || t.repeats !== 1 ? rhythm(t) : 'once')},
        USUALLY]);

export function page(ctx) {
    const usual = new Map(); /* "group function" → its run times */
    const paused = new Set();
    const [running, late, coming] = [runningSection(), lateSection(), comingSection(paused)];
    let schedules = {rest: 0};
    ctx.head('Now and next');
    ctx.root.append(running.node, late.node, coming.node);
    ctx.every(2000, async () => running.show([await scan(RUNNING, ROWS, ctx.signal)], usual));
    /* Asks for each group, and for schedules, so that one long queue hides nothing. */
    ctx.every(10000, async () => {
        const {groups} = await get('/groups', null, ctx.signal);
        const overdue = [];
        const planned = [];
        paused.clear();
        for (const g of groups) {
            if (!(g.queued || g.unknown || g.waiting || g.assigned || g.running || g.broadcasts))
                continue;
            const name = g.group_name;
            if (g.paused) paused.add(name);
            const {functions} = await get(`/groups/${seg(name)}/functions`, null, ctx.signal);
            for (const f of functions) usual.set(`${name} ${f.function}`, f.run_time);
            overdue.push(await scan({...LATE, group_name: name}, GROUP_ROWS, ctx.signal));
            planned.push(await scan({...COMING, group_name: name}, GROUP_ROWS, ctx.signal));
        }
        await noteHolds(overdue.flatMap((f) => f.tasks), ctx.signal);
        late.show(overdue, usual);
        if (planned.some((f) => f.more)) {
            if (Date.now() >= schedules.rest) {
                schedules = await scan({...COMING, scheduled: 1}, ROWS, ctx.signal);
                schedules.rest = restUntil(schedules.scanned);
            }
            planned.unshift(schedules);
        }
        coming.show(planned, usual);
    });
}
