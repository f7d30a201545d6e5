/* SPDX-License-Identifier: MIT */
/* The steps of a workflow on a time line, with links to its children, and the buttons
 * that send a signal or repeat the workflow from a step. */
import {h, toast} from './dom.js';
import {get, now} from './api.js';
import {act, undoneText} from './actions.js';
import {confirm} from './dialog.js';
import {count, duration, pretty, short, time} from './format.js';
import {ENDED, badge, button, taskLink, text, when} from './parts.js';
import {signalOne} from './signal.js';
import {Table} from './table.js';

const STEPS_SHOWN = 200;     /* the last ones, until the reader asks for all */
const CHILDREN_SHOWN = 5;    /* of a call, until the reader opens the rest */
const VALUE_SHOWN = 80;      /* characters, likewise */
const REST_FACTOR = 10;      /* between two looks, times how long the first took */

/* A link to GROUP/ID. The option `caller` also has a part and a life. */
export function refLink(ref) {
    const [, group_name, id] = /^([^~/]+)[^/]*\/([^@]+)/.exec(ref) ?? [];
    return id ? taskLink({group_name, id}) : text(ref);
}

/* Builds its content when the reader opens it. */
function folded(summary, make) {
    const node = h('details', {on: {toggle: () => {
        if (node.children.length === 1) node.append(make());
    }}}, h('summary', null, summary));
    return node;
}

function childLinks(children) {
    const list = (refs) => h('ul', {class: 'children'},
        refs.map((ref) => h('li', null, refLink(ref))));
    const rest = children.slice(CHILDREN_SHOWN);
    return children.length > 0 && [list(children.slice(0, CHILDREN_SHOWN)),
        rest.length > 0 && folded(`${count(rest.length)} more`, () => list(rest))];
}

function value(step) {
    if (step.error !== null) {
        return [h('span', {class: 'bad-text'}, text(step.error, 1000)),
            step.error_class && h('span', {class: 'sub'}, text(step.error_class))];
    }
    if (step.locked) return text(step.locked, 300);
    if (step.timed_out) return 'No signal came.';
    if (step.status === 'WAITING' && step.until) return ['Ends ', when(step.until)];
    if (step.result === null) return null;
    const json = JSON.stringify(step.result);
    const start = h('code', null, short(json, VALUE_SHOWN));
    return json.length <= VALUE_SHOWN ? start : folded(start, () => h('pre',
        {tabindex: 0, 'aria-label': `Value of ${step.name}`}, pretty(step.result)));
}

/* `place` is where the step begins and ends, in percent of the whole workflow. */
function span({status, place: [left, right]}) {
    const filled = h('span', {class: /^[A-Z]+$/.test(status) ? status : ''});
    filled.style.left = `${left}%`;
    filled.style.width = `${right - left}%`;
    return h('span', {class: 'span', 'aria-hidden': 'true'}, filled);
}

/* Adds what the rows show besides the steps themselves. Places are rounded, so that a
 * row is seldom drawn again while the workflow waits. */
function rowsOf(steps, hasEnded) {
    const ends = steps.map((step) => {
        const start = Date.parse(step.start_time) || 0;
        const stop = Date.parse(step.stop_time) || (hasEnded ? start : now());
        return [start, Math.max(start, stop)];
    });
    const first = Math.min(...ends.map(([start]) => start));
    const whole = Math.max(...ends.map(([, stop]) => stop)) - first + 1;
    return steps.map((step, i) => ({...step, hasEnded,
        place: ends[i].map((ms) => Math.floor(((ms - first) / whole) * 98))}));
}

async function retryFrom(task, step) {
    if (!await confirm(`Retry from ${short(step.name, 60)}?`,
        'The workflow forgets this step and all later ones, and runs them again. If it has undone '
            + 'earlier steps, retry from the first of those.', 'Retry', {danger: true})) return false;
    const told = await act('requeue', task, {from_step: step.name});
    toast(`The workflow was requeued.${undoneText(told)}`);
    return true;
}

export class Steps {
    /* changed(): the reader has changed the task. */
    constructor(changed) {
        this.changed = changed;
        this.steps = [];
        this.most = STEPS_SHOWN;
        this.restsUntil = 0;
        this.table = new Table('Steps, in the order in which they began', [
            {label: 'Step', head: true, cell: (step) => [text(step.name),
                step.kind !== 'step' && h('span', {class: 'sub'}, text(step.kind))]},
            {label: 'State', cell: (step) => badge(step.status)},
            {label: 'Started', class: 'opt', cell: (step) => [h('time', {class: 'nowrap',
                datetime: step.start_time}, time(step.start_time, true)), span(step)]},
            {label: 'Took', class: 'num', cell: (step) => duration(step.duration)},
            {label: 'Attempts', class: 'num', cell: (step) => count(step.attempts)},
            {label: 'Value', class: 'wordy', cell: (step) => [value(step),
                childLinks(step.children)]},
            {say: 'Actions', cell: (step) => this.button(step)},
        ], {key: (step) => step.name});
        this.earlier = h('button', {type: 'button', class: 'small', on: {click: () => {
            this.most = Infinity;
            this.draw(true);
            this.table.region.focus();
        }}});
        this.pager = h('div', {class: 'pager'}, this.earlier);
        this.node = h('section', {class: 'card flush steps', hidden: true},
            h('h2', null, 'Steps'), this.table.node, this.pager);
    }

    button(step) {
        const make = (label, role, change) => button([label,
            h('span', {class: 'unseen'}, ` (${step.name})`)], role, async () => {
            if (!await change()) return;
            this.restsUntil = 0;
            await this.changed();
        }, {class: 'small nowrap'});
        if (step.hasEnded)
            return make('Retry from here', 'admin', () => retryFrom(this.task, step));
        return step.kind === 'signal' && step.status === 'WAITING'
            && make('Send signal', 'queue', () => signalOne(this.task, step));
    }

    /* Asks first if the workflow waits for a signal, because it would go on without one. */
    async mayEndWait() {
        return !this.steps.some((step) => step.kind === 'signal' && step.status === 'WAITING')
            || confirm('Go on without the signal?', 'The wait ends as if it had timed out. To '
                + 'approve something, send its signal instead.', 'Run now', {danger: true});
    }

    draw(anew = false) {
        const rows = rowsOf(this.steps, ENDED.includes(this.task.status));
        /* New steps come last, so they move no row that the reader points at. */
        const shown = this.table.items.map((step) => step.name);
        const grows = rows.length <= this.most && rows.length > shown.length;
        this.table.show(rows.slice(-this.most), {anew: anew || grows});
        this.earlier.textContent = `Show all ${count(rows.length)} steps`;
        this.pager.hidden = rows.length <= this.most;
        this.node.hidden = !rows.length;
    }

    /* Steps change only while the task runs, or when its `state` changes. */
    async look(task, state, path, signal) {
        this.task = task;
        const began = performance.now();
        if ((state !== this.state || task.status === 'RUNNING') && began >= this.restsUntil) {
            this.steps = (await get(path, {group_name: task.group_name}, signal)).steps;
            this.state = state;
            this.restsUntil = began + REST_FACTOR * (performance.now() - began);
        }
        this.draw();
    }
}
