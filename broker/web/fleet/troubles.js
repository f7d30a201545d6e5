/* SPDX-License-Identifier: MIT */
/* The broker's list of problems, at the top of the overview. Each is one line, with a link to what
 * it concerns and the buttons of its remedy. The explanation and the commands unfold.
 * The link and the buttons take the filter that comes with the problem, and add nothing to it. */
import {h, redraw} from '../base/dom.js';
import {get, seg} from '../base/api.js';
import {address} from '../widgets/filter.js';
import {count} from '../base/format.js';
import {HELD_MAX, withHeldText} from '../widgets/holds.js';
import {text} from '../widgets/parts.js';
import {actionButton, closeBreakerButton, liftButton, limitButton, resumeGroupButton}
    from '../widgets/remedies.js';

const NAMED = 3; /* of one code; one more line unfolds the rest */
const LABELS = {'requeue': 'Requeue…', 'run-now': 'Run now…', 'stop': 'Stop its tasks…',
    'delete': 'Delete the flood…'};

const keyOf = (t) => JSON.stringify([t.code, t.shard, t.group_name, t.subject]);
const isCritical = (t) => t.severity === 'fault';

/* Returns the words and the address of a problem's link. Redis has no page. */
function linkOf({code, group_name: group, subject, name, filter}) {
    if (code.startsWith('schedule_')) return ['Schedules', '#/schedules'];
    if (filter) return ['Tasks', address(filter)];
    if (/^(worker_|no_workers|results_|runs_lost)/.test(code)) return ['Workers', '#/workers'];
    const errors = (scope) => ['Errors', address({group_name: group, ...scope}, null, 'errors')];
    return {
        release_failing: errors({release: subject}),
        runs_failing: errors({function: name}),
        failed_kept: errors(),
        undo_elsewhere: ['Workflow', `#/tasks/${seg(group)}/${seg(name)}`],
        workflow_stranded: ['Workflow', `#/tasks/${seg(group)}/${seg(name)}`],
    }[code] ?? (group && ['Group', `#/groups/${seg(group)}`]);
}

function buttons({code, group_name: group, subject, name, error, filter, action, mayPause}, done) {
    return [
        LABELS[action] && actionButton(LABELS[action], action, filter, subject ?? name, done,
            filter.error_digest && error),
        (mayPause || action === 'resume-limit') && limitButton(group, filter.limit_key, !mayPause, done),
        action === 'lift-hold' && liftButton(group, name, done),
        code === 'group_paused' && resumeGroupButton(group, done),
        code === 'breaker_open' && closeBreakerButton(group, name, done)];
}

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
            h('summary', null, severity(t), h('span', {class: 'what'}, text(withHeldText(t.text), 1000),
                t.error && [': ', h('span', {class: 'mono'}, text(t.error, 300))])),
            t.effects.map((one) => h('p', null, 'As a result: ', text(one.text, 1000))),
            h('p', {class: 'remedy'}, 'What to do: ', withCommands(t.remedy)),
            h('p', {class: 'muted'}, 'The code of this problem is ',
                h('span', {class: 'mono'}, t.code), '.')),
        h('span', {class: 'row'}, link && h('a', {href: link[1]}, link[0]), buttons(t, done)));
}

/* One line that unfolds to further problems with the same code. */
function rest(same, words, opened, done) {
    const [{code}] = same;
    const toggle = (e) => opened[e.target.open ? 'add' : 'delete'](code);
    return line(same[0], h('details', {open: opened.has(code), on: {toggle}},
        h('summary', null, severity(same[0]),
            h('span', {class: 'what'}, words)),
        h('ul', {class: 'alerts'}, same.map((t) => whole(t, opened, done)))));
}

/* Returns the lines for the problems of one code. Deaths are one incident, so they share a line. */
function linesOfCode(same, opened, done) {
    if (same[0].code === 'worker_dead' && same.length > 1)
        return rest(same, `${count(same.length)} workers have died`, opened, done);
    const least = same[0].code === 'limit_held' && same.length >= HELD_MAX ? 'at least ' : '';
    return [same.slice(0, NAMED).map((t) => whole(t, opened, done)), same.length > NAMED
        && rest(same.slice(NAMED), `${least}${count(same.length - NAMED)} more of this kind`, opened, done)];
}

/* Returns the lines for a list of problems, the critical ones first. */
function lines(troubles, opened, done) {
    const byCode = new Map();
    for (const t of troubles) {
        t.effects = troubles.filter((one) => one.cause === t.code
            && (!t.group_name || one.group_name === t.group_name));
        /* A key that is paused has a line of its own, with the button that resumes it. */
        t.mayPause = t.filter?.limit_key?.includes('/') && t.action !== 'lift-hold' && !troubles.some((one) =>
            one.action === 'resume-limit' && one.group_name === t.group_name
            && one.filter.limit_key === t.filter.limit_key);
        if (!t.cause) byCode.set(t.code, [...byCode.get(t.code) ?? [], t]);
    }
    return [...byCode.values()].sort(([a], [b]) => isCritical(b) - isCritical(a))
        .map((same) => linesOfCode(same, opened, done));
}

/* Returns the list, which keeps itself up to date. */
export function problems(ctx) {
    const node = h('ul', {class: 'alerts', 'aria-label': 'Problems', hidden: true});
    const opened = new Set();
    async function look() {
        const {troubles} = await get('/troubles', {reminders: 1}, ctx.signal);
        /* A dialog gives the focus back to its button, so that button must stay. */
        if (document.querySelector('dialog[open]')) return;
        redraw(node, lines(troubles, opened, look));
        node.hidden = !node.children.length;
    }
    ctx.every(5000, look);
    return node;
}
