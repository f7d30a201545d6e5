/* SPDX-License-Identifier: MIT */
/* Workflows by function and state, and the step at which each stands. */
import {h, redraw} from '../base/dom.js';
import {ageNote, get, madeAt, seg} from '../base/api.js';
import {actOnOne} from '../widgets/actions.js';
import {address, nameField} from '../widgets/filter.js';
import {count, shortId} from '../base/format.js';
import {badge, button, field, limitLinks, select, taskPath, text, when} from '../widgets/parts.js';
import {noteHolds} from '../widgets/holds.js';
import {Table} from '../widgets/table.js';
import {lastLine} from '../widgets/traceback.js';

/* The states in the broker's order, and the filter for the tasks that include each one. */
const STATES = {
    failed: {status: 'FAILED,TIMEOUT'},
    retrying: {status: 'QUEUED', kind: 'retrying'},
    running: {status: 'ASSIGNED,RUNNING'},
    waiting: {status: 'QUEUED'},
    stopped: {status: 'STOPPED,EXPIRED'},
    completed: {status: 'COMPLETED'},
};
const WAITS = {sleep: 'sleeps', signal: 'waits for a signal', call: 'waits for its children'};
const OWING_MAX = 100;

const refOf = (task) => `${task.group_name}/${task.id}`;
const capital = (word) => word[0].toUpperCase() + word.slice(1);

/* What the workflow does at its step. */
function doing({state, step, task, why}) {
    if (state === 'completed') return null;
    if (why) return h('span', {class: 'sub'}, text(why, 200));
    const error = step?.error ?? task.error;
    if (error && ['failed', 'retrying'].includes(state))
        return h('span', {class: 'sub bad-text'}, text(lastLine(error), 200));
    if (task.hold || ['undoing', 'waiting for its limits'].includes(task.reason))
        return h('span', {class: 'sub'}, text(task.reason));
    if (step?.status !== 'WAITING' || state === 'stopped') return null;
    return h('span', {class: 'sub'}, WAITS[step.kind], step.until
        && [step.kind === 'sleep' ? ', and wakes ' : ', and gives up ', when(step.until)]);
}

function standing(w) {
    const isPast = w.step?.status === 'COMPLETED';
    return [w.step && (w.state === 'completed' ? h('span', {class: 'muted'}, 'at its end')
        : [isPast && 'after ', h('b', null, text(w.step.name, 60))]), doing(w),
    w.owes && h('span', {class: 'sub warn-text'}, 'It owes undos.')];
}

/* Sets `owes` of the workflows that owe undos, and returns their number as a text, if there are any.
 * Sets `why` of those that are due later for another reason than their step, as for code that has a patch. */
async function explain(workflows, {group_name, function: fn}, signal) {
    const owing = await get('/tasks', {group_name, function: fn, owing: true, limit: OWING_MAX}, signal);
    const refs = new Set(owing.tasks.map(refOf));
    await Promise.all(workflows.map(async (w) => {
        w.owes = refs.has(refOf(w.task));
        if (w.state !== 'waiting' || w.step?.until === w.task.next_run_time || !/^due in/.test(w.task.reason)) return;
        /* It may have been deleted meanwhile. */
        w.why = (await get(`/tasks/${seg(refOf(w.task))}/why`, null, signal).catch(() => ({}))).reason;
    }));
    return refs.size > 0 && `${count(refs.size)}${owing.cursor ? '+' : ''}`;
}

function countsTable(filter) {
    const link = (row, state) => (row[state] === 0 ? h('span', {class: 'muted'}, '0')
        : h('a', {href: address({group_name: filter.group_name, function: row.function, state},
            null, 'workflows'), class: state === 'failed' ? 'bad-text' : null},
        count(row[state]), h('span', {class: 'unseen'}, ` ${state} of ${row.function}`)));
    return new Table('Workflows by function', [
        {label: 'Function', head: true, cell: (row) => h('a', {href: address(
            {group_name: filter.group_name, function: row.function}, null, 'workflows')},
        text(row.function, 80))},
        ...Object.keys(STATES).map((state) =>
            ({label: capital(state), class: 'num', cell: (row) => link(row, state)})),
    ], {key: (row) => row.function, sorted: true});
}

function listTable(done) {
    return new Table('Workflows', [
        {label: 'State', class: 'early', cell: (w) =>
            badge(w.task.status === 'QUEUED' ? w.state.toUpperCase() : w.task.status)},
        {label: 'Workflow', head: true, cell: ({task}) => [
            h('a', {href: taskPath(task)}, text(task.function, 60), ' ',
                h('span', {class: 'mono id'}, shortId(task.id))), limitLinks(task)]},
        {label: 'Stands at', class: 'wordy', cell: standing},
        {label: 'Steps', class: 'num opt', cell: (w) => count(w.steps)},
        {label: 'Queued', class: 'num', cell: (w) => when(w.task.queued_time)},
        {say: 'Actions', class: 'right', cell: ({state, task}) => state === 'failed'
            && button(['Requeue', h('span', {class: 'unseen'}, ` ${task.id}`)], 'admin', async () => {
                if (await actOnOne('requeue', task)) await done();
            }, {class: 'small'})},
    ], {key: ({task}) => refOf(task)});
}

function form(filter) {
    const go = (e) => {
        e.preventDefault();
        location.hash = address(Object.fromEntries(new FormData(e.currentTarget)), null, 'workflows');
    };
    return h('form', {role: 'search', class: 'row filters', on: {submit: go}},
        nameField('Group', 'group_name', filter.group_name),
        nameField('Function', 'function', filter.function),
        field('State', select('state', [['', 'any'], ...Object.keys(STATES).map((s) => [s, s])],
            filter.state ?? '')),
        h('button', {type: 'submit'}, 'Filter'));
}

/* Says what the list leaves out. */
function footnote(told, {state, ...filter}) {
    const total = told.functions.filter((row) => !filter.function || row.function === filter.function)
        .flatMap((row) => (state ? [state] : Object.keys(STATES)).map((one) => row[one]))
        .reduce((a, b) => a + b, 0);
    const age = ageNote(madeAt(told));
    return [total === 0 && (told.functions.length ? 'No workflow matches. '
        : 'There is no workflow. A workflow is a task with steps, and appears here with its first step. '),
    total > told.workflows.length && [`This lists ${count(told.workflows.length)} of ${count(total)}. `,
        filter.function && [h('a', {href: address({...filter, ...STATES[state]})},
            'List all as tasks'), '. ']],
    !told.complete && (told.missing ?? 'The search has not reached all tasks, so there may be more. '),
    age && `Counted${age}.`].filter(Boolean);
}

export function page(ctx) {
    const filter = Object.fromEntries(['group_name', 'function', 'state']
        .map((name) => [name, ctx.query.get(name)]).filter(([, value]) => value));
    const counts = countsTable(filter);
    const countsCard = h('div', {class: 'card flush', hidden: true}, counts.node);
    const note = h('p', {class: 'empty'}, 'Counting…');
    const owed = h('p', {class: 'notice warn', hidden: true});
    const look = async () => {
        const told = await get('/workflows', filter, ctx.signal);
        await noteHolds(told.workflows.map((w) => w.task), ctx.signal);
        const n = await explain(told.workflows, filter, ctx.signal);
        redraw(owed, n && h('a', {href: address({group_name: filter.group_name, function: filter.function,
            owing: '1'})}, `Failed workflows that owe undos: ${n}`));
        owed.hidden = !n;
        counts.show(told.functions);
        countsCard.hidden = told.functions.length === 0;
        list.show(told.workflows);
        redraw(note, footnote(told, filter));
        note.hidden = !note.textContent;
    };
    const list = listTable(look);
    ctx.head('Workflows');
    ctx.root.append(owed, countsCard, form(filter), h('div', {class: 'card flush'}, list.node, note));
    ctx.every(5000, look);
}
