/* SPDX-License-Identifier: MIT */
/* The steps of a workflow and their children on a timeline, and the buttons
 * that send a signal or repeat the workflow from a step. */
import {h, toast} from '../base/dom.js';
import {get, now} from '../base/api.js';
import {act, undoneText} from '../widgets/actions.js';
import {Children, refParts} from './children.js';
import {confirm} from '../widgets/dialog.js';
import {bytes, count, duration, pretty, short, time} from '../base/format.js';
import {ENDED, badge, button, taskLink, taskPath, text, when} from '../widgets/parts.js';
import {download} from './large_result.js';
import {signalOne} from './signal.js';
import {Table} from '../widgets/table.js';
import {lastLine} from '../widgets/traceback.js';
import {isUndoing, owedOf} from '../widgets/undos.js';

const STEPS_SHOWN = 200;     /* the last ones, until the reader asks for all */
const VALUE_SHOWN = 80;      /* characters, likewise */
const AWAITED_MAX = 250;     /* of the children of one step, by a workflow at one time */
const REST_FACTOR = 10;      /* between two looks, times how long the first took */

/* A link to GROUP/ID. */
export function refLink(ref) {
    return refParts(ref).id ? taskLink(refParts(ref)) : text(ref);
}

/* Builds its content when the reader opens it. */
function folded(summary, make) {
    const node = h('details', {on: {toggle: () => {
        if (node.children.length === 1) node.append(make());
    }}}, h('summary', null, summary));
    return node;
}

function value(step) {
    if (step.isGone) return h('span', {class: 'muted'}, 'This task has been deleted.');
    if (step.error !== null) {
        return [h('span', {class: 'bad-text'}, text(step.error, 1000)),
            step.error_class && h('span', {class: 'sub'}, text(step.error_class))];
    }
    if (step.locked) return text(step.locked, 300);
    if (step.status === 'INTERRUPTED') return 'The workflow has left this step unfinished.';
    if (step.timed_out) return 'No signal came.';
    if (step.status === 'WAITING' && step.until) return ['Ends ', when(step.until)];
    if (step.status === 'WAITING' && step.kind === 'step') return 'Waits for its limits.';
    if (step.kind === 'undo')
        return step.result && [step.status === 'RUNNING' ? 'Calls ' : 'Would call ', text(step.result, 60), '.'];
    if (step.result_bytes)
        return [`A large value of ${bytes(step.result_bytes)}. `, step.ref && download(refParts(step.ref))];
    if (step.result === null) return null;
    const json = JSON.stringify(step.result);
    const start = h('code', null, short(json, VALUE_SHOWN));
    return json.length <= VALUE_SHOWN ? start : folded(start, () => h('pre',
        {tabindex: 0, 'aria-label': `Value of ${step.name ?? step.function}`}, pretty(step.result)));
}

/* `place` is where the row begins and ends, in percent of the whole workflow. */
function span({status, kind, place: [left, right], start_time: start}) {
    const filled = h('span', {class: `${/^[A-Z]+$/.test(status) ? status : ''} ${
        kind === 'sleep' || kind === 'signal' || (kind === 'step' && status === 'WAITING') ? 'wait' : ''}`});
    filled.style.left = `${left}%`;
    filled.style.width = `${right - left}%`;
    return h('span', {class: 'span', role: 'img', title: `Began ${time(start, true)}`,
        'aria-label': `Began ${time(start, true)}`}, filled);
}

/* A child as a row like that of a step. `task` is undefined until it is read, and null if it is gone. */
function childRow(step, ref, task) {
    const {start_time: start, stop_time: stop} = task?.runs?.at(-1) ?? {};
    const begun = start ?? task?.last_run_time ?? step.start_time;
    const ended = ENDED.includes(task?.status) ? task.runs?.[0]?.stop_time ?? stop ?? begun : null;
    return {key: `${step.name} ${ref}`, ref, function: task?.function, isGone: task === null,
        status: task?.status, start_time: begun, stop_time: task ? ended : begun,
        duration: ended && (Date.parse(ended) - Date.parse(begun)) / 1000,
        attempts: task && task.times_run + task.times_failed,
        error: task?.error ? lastLine(task.error) : null, result: task?.result ?? null,
        result_bytes: task?.result_bytes};
}

/* Returns the steps, each followed by its children, and the times at which the first begins and
 * the last ends. Places are rounded, so that a row is seldom drawn again while the workflow waits. */
function rowsOf(steps, children, hasEnded) {
    const mayRetry = hasEnded && !steps.some(isUndoing); /* Undone work cannot go on from a step. */
    const rows = steps.flatMap((step) => {
        const refs = children.shown(step);
        return [{...step, key: step.name, children: step.children.length, mayRetry,
            hidden: step.children.length - refs.length},
        ...refs.map((ref) => childRow(step, ref, children.tasks.get(ref)))];
    });
    const ends = rows.map((row) => {
        const start = Date.parse(row.start_time) || 0;
        const stop = Date.parse(row.stop_time) || (hasEnded || row.status === 'INTERRUPTED' ? start : now());
        return [start, Math.max(start, stop)];
    });
    const first = Math.min(...ends.map(([start]) => start));
    const whole = Math.max(...ends.map(([, stop]) => stop)) - first + 1;
    return {first, whole, rows: rows.map((row, i) => ({...row,
        place: ends[i].map((ms) => Math.floor(((ms - first) / whole) * 99))}))};
}

/* Says how many children of the open calls have ended. Redis counts only those that the workflow awaits,
 * so for a large map it knows only a bound. */
function childrenNote({reason}, steps) {
    const awaited = Number(/^waits for (\d+) task/.exec(reason ?? '')?.[1]);
    const sizes = steps.filter((step) => step.kind === 'call' && step.status === 'WAITING')
        .map((step) => step.children.length);
    const total = sizes.reduce((a, b) => a + b, 0);
    if (!(total > 1 && awaited <= total)) return '';
    const ended = `${count(total - awaited)} of ${count(total)} children`;
    if (Math.max(...sizes) > AWAITED_MAX || total > 4 * AWAITED_MAX)
        return `At most ${ended} have ended. The workflow now waits for ${count(awaited)} of the others.`;
    return `${ended} ${total - awaited === 1 ? 'has' : 'have'} ended.`;
}

function name(row) {
    if (row.ref) {
        return h('span', {class: 'child'}, row.function
            ? h('a', {href: taskPath(refParts(row.ref))}, text(row.function, 60)) : refLink(row.ref));
    }
    if (isUndoing(row)) return name({name: row.name.replace(/#undo$/, ''), kind: 'undo'});
    return [text(row.name), row.kind !== 'step' && [' ', h('span', {class: 'kind'},
        row.children > 0 ? `${count(row.children)} ${row.children === 1 ? 'child' : 'children'}`
            : text(row.kind))]];
}

async function retryFrom(task, step) {
    if (!await confirm(`Retry from ${short(step.name, 60)}?`,
        'The workflow forgets this step and all later ones, and runs them again, with all their '
            + 'children, even the completed ones. To repeat only what has failed, use Requeue. If the '
            + 'workflow has compensated for earlier steps, retry from the first of those.',
        'Retry', {danger: true})) return false;
    const told = await act('requeue', task, {from_step: step.name});
    toast(`The workflow was requeued.${undoneText(told)}`);
    return true;
}

export class Steps {
    /* changed(): the reader has changed the task. */
    constructor(changed) {
        this.changed = changed;
        this.steps = [];
        this.running = []; /* the step that the worker has reported, and that is not stored yet */
        this.owed = []; /* undos */
        this.children = new Children();
        this.most = STEPS_SHOWN;
        this.restsUntil = 0;
        this.table = new Table('Steps, in the order in which they began', [
            {label: 'Step', head: true, cell: name},
            {label: 'State', cell: (row) => row.status && badge(row.status)},
            {label: 'Timeline', class: 'lane', cell: (row) => row.place && span(row)},
            {label: 'Duration', class: 'num', cell: (row) => duration(row.duration)},
            {label: 'Attempts', class: 'num', cell: (row) => h('span',
                {class: row.attempts > 1 ? 'warn-text' : null}, count(row.attempts || null))},
            {label: 'Result', class: 'wordy', cell: (row) => [value(row),
                row.hidden > 0 && this.moreButton(row)]},
            {say: 'Actions', cell: (row) => !row.ref && this.button(row)},
        ], {key: (row) => row.key});
        this.scale = h('span', {class: 'muted'});
        this.note = h('b');
        this.earlier = h('button', {type: 'button', class: 'small', on: {click: () => {
            this.most = Infinity;
            this.draw(true);
            this.table.region.focus();
        }}});
        this.pager = h('div', {class: 'pager'}, this.earlier);
        this.node = h('section', {class: 'card flush steps', hidden: true},
            h('div', {class: 'head'}, h('h2', null, 'Steps'), this.scale, this.note),
            this.table.node, this.pager);
    }

    moreButton(step) {
        return h('div', null, h('button', {type: 'button', class: 'small', on: {click: async () => {
            this.children.showMore(step);
            this.draw(true);
            await this.changed();
        }}}, `Show more children (${count(step.hidden)})`));
    }

    button(step) {
        const make = (label, role, change) => button([label,
            h('span', {class: 'unseen'}, ` (${step.name})`)], role, async () => {
            if (!await change()) return;
            this.restsUntil = 0;
            await this.changed();
        }, {class: 'small nowrap'});
        if (step.mayRetry)
            return make('Retry from here', 'admin', () => retryFrom(this.task, step));
        return step.kind === 'signal' && step.status === 'WAITING'
            && make('Send signal', 'queue', () => signalOne(this.task, step));
    }

    /* Has the workflow failed, so that only a stop runs its undos? */
    mayUndo(task) {
        return this.owed.length > 0 && ['FAILED', 'TIMEOUT'].includes(task.status);
    }

    /* Does the workflow undo its work, or has it ended otherwise than by completing and had undos? */
    concernUndos() {
        return this.steps.some(isUndoing) || this.task.reason === 'undoing'
            || (this.owed.length > 0 && ENDED.includes(this.task.status));
    }

    /* An undo has a row of its own until it is stored. A run that undoes is at the first one. */
    owedRows() {
        const begun = new Set(this.steps.map((step) => step.name));
        const {status, reason} = this.task;
        const runs = status === 'RUNNING' && reason === 'undoing' && this.owed[0];
        return this.owed.filter((undo) => !begun.has(`${undo.name}#undo`)).slice(0, this.most)
            .map((undo) => ({key: `${undo.name}#undo`, name: undo.name, kind: 'undo',
                status: undo === runs ? 'RUNNING' : 'OWED', result: undo.result, error: null}));
    }

    draw(anew = false) {
        const {length} = this.steps;
        const {rows, first, whole} = rowsOf(this.steps.slice(-this.most), this.children,
            ENDED.includes(this.task.status));
        rows.push(...this.running.map((step) => ({...step, key: step.name})), ...this.owedRows());
        this.note.textContent = childrenNote(this.task, this.steps);
        /* New steps come last, so they move no row that the reader points at. */
        const grows = length <= this.most && rows.length > this.table.items.length;
        this.table.show(rows, {anew: anew || grows});
        this.scale.textContent = length ? `${duration(Math.round(whole / 100) / 10)} from ${
            time(first)}` : '';
        this.earlier.textContent = `Show all ${count(length)} steps`;
        this.pager.hidden = length <= this.most;
        this.node.hidden = !rows.length;
    }

    /* Steps change only while the task runs, or when its `state` changes. */
    async look(task, state, path, signal) {
        this.task = task;
        const began = performance.now();
        if ((state !== this.state || task.status === 'RUNNING') && began >= this.restsUntil) {
            const {steps} = await get(path, {group_name: task.group_name, pending: 1}, signal);
            /* A step that waits for its limits before a retry comes twice. */
            const isUnstored = (step) => step.status === 'RUNNING' && !step.start_time;
            this.running = steps.filter((step) => isUnstored(step) && !isUndoing(step));
            this.steps = [...new Map(steps.filter((step) => step.kind !== 'undo' && !isUnstored(step))
                .map((step) => [step.name, step])).values()];
            this.owed = task.status === 'COMPLETED' ? [] : owedOf(steps);
            this.state = state;
            this.restsUntil = began + REST_FACTOR * (performance.now() - began);
        }
        this.draw();
        if (await this.children.look(this.steps.slice(-this.most), state, signal)) this.draw();
    }
}
