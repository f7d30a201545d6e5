/* SPDX-License-Identifier: MIT */
/* Small parts that several pages use. */
import {h, s, fresh, say, toast} from '../base/dom.js';
import {may, now, seg, session} from '../base/api.js';
import {ago, duration, short, shortId, time, visible} from '../base/format.js';
import {zone} from '../base/zone.js';

export const STATES = ['QUEUED', 'ASSIGNED', 'RUNNING', 'COMPLETED', 'FAILED',
    'TIMEOUT', 'STOPPED', 'EXPIRED'];
export const ENDED = STATES.slice(3);

/* Is a run of it to come? Only then its next_run_time says when. */
export const waits = (task) => task.status === 'QUEUED' || task.status === 'ASSIGNED';

/* Redis stores a wait without a deadline as one of ten years. */
const NO_DEADLINE_MS = 315576000000;

/* Takes a task that waits, and `when` or `moment`. */
export const nextRun = (task, show) => (
    Date.parse(task.next_run_time) - Date.parse(task.last_run_time) >= NO_DEADLINE_MS
        ? 'when its wait ends' : show(task.next_run_time));

export const isSchedule = (task) => Boolean(task.cronline) || task.repeats !== 1;

/* A state: colour, shape and word. */
export function badge(state) {
    const known = /^[A-Za-z]+$/.test(state ?? '');
    return h('span', {class: `badge ${known ? state : ''}`}, visible(state || '–'));
}

/* Takes a state of widgets/holds.js. */
export const limitBadges = ({isPaused, hold}) => [isPaused && [' ', badge('paused')],
    hold && [' ', h('span', {class: 'badge paused'}, hold.words)]];

/* Text of a task: its direction does not reach what stands around it. Only a text with a long
 * word may be broken within words to make a column narrower. */
export function text(value, most = 200) {
    const shown = short(value, most);
    return h('bdi', {class: /\S{25}/.test(shown) ? 'long' : null}, shown);
}

export function taskPath(task) {
    return `#/tasks/${seg(task.group_name)}/${seg(task.id)}`;
}

export function groupLink(name) {
    return h('a', {href: `#/groups/${seg(name)}`}, text(name, 60));
}

/* The limits of a task that have a key, such as its customer, each with a link to their tasks. */
export function limitLinks(task, all = false) {
    return [...new Set(task.limits ?? [])].filter((limit) => all || limit.includes('/'))
        .map((limit) => [' ', h('a', {class: 'chip', href: `#/tasks?limit_key=${seg(limit)}`},
            text(limit, 60))]);
}

export function taskLink(task) {
    return h('a', {href: taskPath(task), class: 'mono', title: task.id},
        shortId(task.id));
}

/* A moment, and how far away it is; the whole in the title. */
export function when(at, empty = '–') {
    if (!at) return h('span', {class: 'muted'}, empty);
    return h('time', {datetime: at, title: `${time(at, true)} ${zone()}`,
        class: 'nowrap ago'}, ago(at, now()));
}

/* Keeps "2 s ago" true in rows that are not drawn again. */
export function updateAges() {
    for (const node of document.querySelectorAll('time.ago'))
        node.firstChild.data = ago(node.dateTime, now());
}

export function moment(at) {
    if (!at) return '–';
    return h('time', {datetime: at, title: at}, `${time(at)} ${zone()}`,
        h('span', {class: 'muted'}, ` · ${ago(at, now())}`));
}

/* A button for which a role is needed. One that may not be used stays in the
 * order of the tab key and says why. The second click of a double click does nothing,
 * because another button may stand there by then. */
export function button(label, role, act, props = {}) {
    const allowed = may(role);
    const why = `This needs the role ${role}; you have ${session?.role ?? 'none'}.`;
    const node = h('button', {type: 'button', ...props,
        'aria-disabled': allowed ? null : 'true',
        title: allowed ? props.title : why,
        on: {click: async ({detail: clicks}) => {
            if (clicks > 1) return;
            if (!allowed) {
                say('');
                toast(why, true);
                return;
            }
            if (node.getAttribute('aria-busy')) return;
            node.setAttribute('aria-busy', 'true');
            try {
                await act(node);
            } catch (e) {
                if (e.name !== 'AbortError') toast(e.message, true);
            } finally {
                node.removeAttribute('aria-busy');
            }
        }}}, label);
    if (!allowed) {
        const id = fresh('why');
        node.setAttribute('aria-describedby', id);
        node.append(h('span', {id, class: 'unseen'}, ` ${why}`));
    }
    return node;
}

/* A labelled control. `control` is an input, select or textarea; its name is the
 * one under which an error comes. */
export function field(label, control, {hint, wide} = {}) {
    const id = fresh('f');
    control.id = id;
    const told = [];
    const parts = [h('label', {for: id}, label), control];
    if (hint) {
        told.push(`${id}-h`);
        parts.push(h('p', {class: 'hint', id: `${id}-h`}, hint));
    }
    told.push(`${id}-e`);
    parts.push(h('p', {class: 'error', id: `${id}-e`, hidden: true}));
    control.setAttribute('aria-describedby', told.join(' '));
    return h('div', {class: wide ? 'field wide' : 'field'}, parts);
}

/* Shows the errors at the fields of a form that have those names; returns those
 * that have no field. */
export function fieldErrors(form, errors) {
    const rest = [];
    let first = null;
    for (const control of form.querySelectorAll('[name]')) {
        const element = document.getElementById(`${control.id}-e`);
        if (!element) continue;
        const error = errors[control.name];
        control.setAttribute('aria-invalid', error ? 'true' : 'false');
        element.hidden = !error;
        element.textContent = error ?? '';
        if (error && !first) first = control;
    }
    for (const [name, error] of Object.entries(errors))
        if (!form.elements[name]) rest.push(`${name}: ${error}`);
    first?.closest('details')?.setAttribute('open', '');
    first?.focus();
    return rest;
}

export function select(name, options, value, props = {}) {
    return h('select', {name, ...props}, options.map(([v, label]) =>
        h('option', {value: v, selected: v === value}, label)));
}

/* A share of something, as a bar with its words. */
export function bar(part, whole, label) {
    const filled = h('span');
    filled.style.width = `${whole > 0 ? Math.min(100, (part / whole) * 100) : 0}%`;
    return h('span', {class: 'bar', role: 'img', 'aria-label': label}, filled);
}

/* The last values as a small line, which skips each null; there is text beside it that says the same. */
export function spark(values, name = 's1') {
    const most = Math.max(...values, 1e-9);
    const step = 100 / Math.max(values.length - 1, 1);
    const points = values.flatMap((v, i) => (v === null ? []
        : `${(i * step).toFixed(2)},${(24 - (v / most) * 22).toFixed(2)}`));
    if (points.length === 1) points.push(points[0]); /* a dot */
    return s('svg', {class: `spark ${name}`, viewBox: '0 0 100 26',
        preserveAspectRatio: 'none', 'aria-hidden': 'true'},
    s('polyline', {class: 'line', points: points.join(' ')}));
}

export function tile(label, big, small, {bad, href, extra} = {}) {
    return h('div', {class: bad ? 'tile bad' : 'tile'}, h('dt', null, label),
        h('dd', {class: 'big'}, href ? h('a', {href}, big) : big),
        h('dd', {class: 'small'}, small ?? ''), extra && h('dd', null, extra));
}

/* ["label", value] pairs; those without a value are left out. */
export function facts(pairs) {
    return h('dl', {class: 'facts'}, pairs.filter(([, v]) =>
        v !== null && v !== undefined && v !== '')
        .map(([label, v]) => [h('dt', null, label), h('dd', null, v)]));
}

export function latency(q, which) {
    return q && q[which] !== null ? duration(q[which]) : '–';
}
