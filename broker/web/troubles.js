/* SPDX-License-Identifier: MIT */
/* The broker's list of problems, at the top of the overview. Each is one line, with a link to what
 * it concerns and the buttons of its remedy. The explanation and the commands unfold. */
import {h, redraw} from './dom.js';
import {get, seg} from './api.js';
import {endedOf, filterOf, hitsText, isOneKey, retriesOf} from './errors.js';
import {address} from './filter.js';
import {count} from './format.js';
import {text} from './parts.js';
import {actionButton, closeBreakerButton, limitButton, pausesOf, purgeButton, resumeGroupButton,
    runNowButton} from './remedies.js';

const NAMED = 3;         /* of one code; one more line unfolds the rest */
const ERRORS_MS = 30000; /* between two counts of the errors, while runs fail */
const FAILING = ['runs_failing', 'tasks_retrying'];

const keyOf = (t) => JSON.stringify([t.code, t.shard, t.group_name, t.subject]);
const isCritical = (t) => t.severity === 'fault';

/* The filter of the tasks that a problem concerns, or undefined. */
function tasksOf({code, group_name, name, subject}) {
    return {
        tasks_retrying: {group_name, function: name, status: 'QUEUED', kind: 'retrying'},
        workers_behind: {group_name, function: name, waits_for: 'worker'},
        function_unserved: {group_name, function: name, status: 'QUEUED', kind: 'due'},
        breaker_open: {group_name, function: name, waits_for: 'breaker'},
        limit_clogged: {group_name, limit_key: name, waits_for: 'limit'},
        limit_stray: {group_name, limit_key: subject},
        parents_late: {group_name, waits_for: 'parent'},
    }[code] ?? (/^group_/.test(code) ? {group_name, status: 'QUEUED'} : undefined);
}

/* Returns the words and the address of a problem's link. Redis has no page. */
function linkOf(t) {
    const {code, group_name: group, subject, name, most} = t;
    if (tasksOf(t)) return ['Tasks', address(tasksOf(t))];
    if (most && most.count > most.runs)
        return ['Tasks', address({group_name: group,
            ...endedOf(most) >= most.retrying ? filterOf(most) : retriesOf(most)})];
    if (code.startsWith('schedule_')) return ['Schedules', '#/schedules'];
    if (/^(worker_|no_workers|results_|runs_lost)/.test(code)) return ['Workers', '#/workers'];
    return {
        release_failing: ['Errors', address({release: subject}, null, 'errors')],
        runs_failing: ['Errors', '#/errors'],
        workflow_stranded: ['Workflow', `#/tasks/${seg(group)}/${seg(name)}`],
    }[code] ?? (group && ['Group', `#/groups/${seg(group)}`]);
}

/* The key of a limit, such as a customer, that a problem is mainly about, or null. */
function limitOf({code, name, most}) {
    if (code === 'limit_clogged') return name?.includes('/') ? name : null;
    return most && isOneKey(most) ? most.limit_key : null;
}

function failureButtons({group_name, name, most}, done) {
    return most && [
        most.retrying > 0 && actionButton('Retry now', 'run-now',
            {group_name, function: name, kind: 'retrying'}, name, done),
        endedOf(most) > 0
            && actionButton('Requeue…', 'requeue', {group_name, ...filterOf(most)}, name, done)];
}

/* A problem has a button that destroys only if its remedy offers the same as a command. */
const BUTTONS = {
    runs_failing: failureButtons,
    tasks_retrying: failureButtons,
    group_paused: (t, done) => resumeGroupButton(t.group_name, done),
    breaker_open: (t, done) => closeBreakerButton(t.group_name, t.name, done),
    schedule_failing: (t, done) => t.remedy.includes('`stint run-now')
        && runNowButton(t.group_name, t.subject, done),
    workers_behind: (t, done) => t.remedy.includes(`--purge --function ${t.name} --kind due --yes\``)
        && purgeButton(t.group_name, t.name, done),
    limit_clogged: (t, done) => t.remedy.includes('`stint stop-task')
        && actionButton('Stop its tasks…', 'stop', tasksOf(t), t.name, done),
};

/* Commands stand between backticks. */
const withCommands = (words) => words.split('`')
    .map((part, i) => (i % 2 ? h('code', null, part) : part));

const severity = (t) => h('b', {class: 'severity'}, isCritical(t) ? 'Critical' : 'Warning');
const line = (t, ...children) => h('li', {class: `notice ${isCritical(t) ? 'bad' : 'warn'}`,
    'data-code': t.code}, children);

/* `opened` has the keys of the problems that the reader has unfolded. */
function whole(t, opened, done) {
    const link = linkOf(t);
    const toggle = (e) => opened[e.target.open ? 'add' : 'delete'](keyOf(t));
    return line(t,
        h('details', {open: opened.has(keyOf(t)), on: {toggle}},
            h('summary', null, severity(t), h('span', {class: 'what'}, text(t.text, 1000),
                t.error && [': ', h('span', {class: 'mono'}, text(t.error, 300))])),
            t.most?.limit_key && h('p', null, hitsText(t.most), '.'),
            t.effects.map((one) => h('p', null, 'As a result: ', text(one.text, 1000))),
            h('p', {class: 'remedy'}, 'What to do: ', withCommands(t.remedy)),
            h('p', {class: 'muted'}, 'In alerts and metrics, this problem is ',
                h('span', {class: 'mono'}, t.code), '.')),
        h('span', {class: 'row'}, link && h('a', {href: link[1]}, link[0]),
            BUTTONS[t.code]?.(t, done),
            limitOf(t) && limitButton(t.group_name, limitOf(t), t.isPaused, done)));
}

/* One line that unfolds to further problems with the same code. */
function rest(same, opened, done) {
    const [{code}] = same;
    const toggle = (e) => opened[e.target.open ? 'add' : 'delete'](code);
    return line(same[0], h('details', {open: opened.has(code), on: {toggle}},
        h('summary', null, severity(same[0]),
            h('span', {class: 'what'}, `${count(same.length)} more of this kind`)),
        h('ul', {class: 'alerts'}, same.map((t) => whole(t, opened, done)))));
}

/* Returns the lines for a list of problems, the critical ones first. */
function lines(troubles, opened, done) {
    const byCode = new Map();
    for (const t of troubles) {
        t.effects = troubles.filter((one) => one.cause === t.code
            && (!t.group_name || one.group_name === t.group_name));
        if (!t.cause) byCode.set(t.code, [...byCode.get(t.code) ?? [], t]);
    }
    return [...byCode.values()].sort(([a], [b]) => isCritical(b) - isCritical(a))
        .flatMap((same) => [...same.slice(0, NAMED).map((t) => whole(t, opened, done)),
            same.length > NAMED && rest(same.slice(NAMED), opened, done)]);
}

/* Returns the list, which keeps itself up to date. */
export function problems(ctx) {
    const node = h('ul', {class: 'alerts', 'aria-label': 'Problems', hidden: true});
    const opened = new Set();
    let counted = {errors: [], about: '', at: 0};
    const done = () => {
        counted.at = 0;
        return look();
    };
    async function look() {
        const {troubles} = await get('/troubles', null, ctx.signal);
        const failing = troubles.filter((t) => FAILING.includes(t.code) && t.name);
        const about = failing.map(keyOf).join();
        if (about && (about !== counted.about || Date.now() - counted.at > ERRORS_MS))
            counted = {...await get('/errors', null, ctx.signal), about, at: Date.now()};
        /* The largest row comes first. */
        for (const t of failing) {
            const rows = counted.errors.filter((e) => e.function === t.name
                && (t.code === 'runs_failing' || e.retrying > 0));
            t.most = rows.find((e) => e.error === t.error) ?? rows[0];
        }
        const isPaused = await pausesOf(troubles.filter(limitOf).map((t) => t.group_name), ctx.signal);
        for (const t of troubles) t.isPaused = isPaused(t.group_name, limitOf(t));
        /* A dialog gives the focus back to its button, so that button must stay. */
        if (document.querySelector('dialog[open]')) return;
        redraw(node, lines(troubles, opened, done));
        node.hidden = !node.children.length;
    }
    ctx.every(5000, look);
    return node;
}
