/* SPDX-License-Identifier: MIT */
/* The filter of a list of tasks: as fields of a form, as an address, and as the
 * server takes it. The names are the server's. */
import {fill, h} from '../base/dom.js';
import {now, seg, session} from '../base/api.js';
import {input} from './form.js';
import {short} from '../base/format.js';
import {STATES, field, select} from './parts.js';
import {suggestions} from './suggestions.js';
import {day, fromWall, toWall, zone} from '../base/zone.js';

const FLAGS = ['scheduled', 'owing'];
const WORDS = ['status', 'kind', 'text', 'group_name', 'function', 'id', 'id_prefix', 'task_name',
    'tag', 'batch', 'error', 'error_digest', 'limit_key', 'waits_for', 'from', 'until', ...FLAGS];
/* The kinds of a QUEUED task, and what each says of it. */
export const KINDS = {
    /* begin generated: kinds */
    due: 'It waits only for a worker, a limit or a breaker.',
    later: 'Its start time lies ahead.',
    waiting: 'It waits for other tasks.',
    paused: 'It is a workflow or another task that has begun, and stands between two steps.',
    retrying: 'Its last run or one of its steps has failed, and waits for a retry.',
    schedule: 'It has a cronline or repeats, whatever its current run waits for.',
    disabled: 'It is disabled.',
    /* end generated: kinds */
};
const WAITS = [['', 'anything'], ['limit', 'a limit'], ['parent', 'a parent'],
    ['signal', 'a signal'], ['breaker', 'a breaker'], ['worker', 'a free worker'],
    ['function', 'a worker that can run it']];

/* {status: 'FAILED', …} of an address, without what is empty. */
export function read(query) {
    const filter = {};
    for (const name of WORDS) {
        const value = name === 'status' ? query.getAll(name).join(',') : query.get(name);
        if (value) filter[name] = FLAGS.includes(name) ? 1 : value;
    }
    return filter;
}

/* The address of a list. */
export function address(filter, cursor, page = 'tasks') {
    const all = Object.entries({...filter, cursor})
        .filter(([, v]) => v !== '' && v !== null && v !== undefined)
        .map(([k, v]) => `${k}=${seg(v).replaceAll('%2C', ',').replaceAll('%3A', ':')}`);
    return `#/${page}${all.length ? `?${all.join('&')}` : ''}`;
}

/* A field that completes the name of a group, function, tag or limit. */
export function nameField(label, name, value) {
    const control = input(name, {value});
    const node = field(label, control);
    node.append(suggestions(control));
    return node;
}

/* The form; change(filter) when something was entered. set(filter) shows one. */
export function filterForm(change) {
    /* Where the broker hides values, only an admin may search in them. */
    const offers = (name) => !session.barred_filters?.includes(name);
    const inUse = h('span', {class: 'in-use'});
    const more = h('details', {class: 'more'}, h('summary', null, 'More filters', inUse),
        h('div', {class: 'fields'},
            field('State', select('status', [['', 'any'], ...STATES.map((w) => [w, w]),
                ['FAILED,TIMEOUT', 'FAILED or TIMEOUT'],
                ['STOPPED,EXPIRED', 'STOPPED or EXPIRED']], '')),
            field('Kind', select('kind', [['', 'any'], ...Object.keys(KINDS).map((w) => [w, w])], '')),
            nameField('Group', 'group_name'),
            nameField('Function', 'function'),
            field('Id', input('id')),
            offers('text') && field('Id begins with', input('id_prefix')),
            field('Label', input('task_name')),
            nameField('Tag', 'tag'),
            field('Batch', input('batch')),
            offers('error') && field('Error contains', input('error')),
            field('Error digest', input('error_digest')),
            nameField('Limit or its key', 'limit_key'),
            field('Waits for', select('waits_for', WAITS, '')),
            field(`From, ${zone()}`, input('from', {type: 'datetime-local', step: 1})),
            field(`Until, ${zone()}`, input('until', {type: 'datetime-local', step: 1}))));
    const text = input(offers('text') ? 'text' : 'id_prefix', {type: 'search', 'aria-label': 'Search for tasks',
        placeholder: `Search ${offers('text') ? 'id, function, label, args, error…' : 'an id, or its beginning'}  ( / )`});
    const days = ['Today', 'Yesterday'].map((label, back) => h('button', {type: 'button',
        on: {click: () => {
            told = '';
            change({...entered(), ...day(now(), back)});
        }}}, label));
    const form = h('form', {role: 'search', class: 'card', on: {submit: (e) => {
        e.preventDefault();
        take();
    }, change: (e) => {
        /* A time that is half typed has no value, and its filter would be dropped. */
        if (e.target === text || e.target.validity.badInput) return;
        if (form.reportValidity()) take();
    }}}, h('div', {class: 'row'}, h('div', {class: 'searchbar'}, text,
        h('button', {type: 'submit', class: 'main'}, 'Search')), days,
    h('button', {type: 'button', class: 'quiet', on: {click: () => change({})}},
        'Clear')), more);
    let kept = {};  /* what the form has no field for */
    let told = '';  /* the filter the form itself told of */

    function entered() {
        const filter = {...kept};
        for (const control of form.querySelectorAll('[name]')) {
            const {name, type} = control;
            const value = control.value.trim();
            if (value) filter[name] = type === 'datetime-local' ? fromWall(value) : value;
        }
        /* The field shows seconds, and its last second counts whole. */
        filter.until &&= filter.until.replace('.000Z', '.999Z');
        return filter;
    }

    function take() {
        const filter = entered();
        told = JSON.stringify(read(new URLSearchParams(filter)));
        change(filter);
    }

    /* The fields stay folded, or they would fill a narrow screen. */
    function summarize() {
        fill(inUse, [...more.querySelectorAll('input, [name=waits_for]')]
            .filter((control) => control.value)
            .map((control) => [' ', h('span', {class: 'chip'},
                `${control.labels[0].textContent}: ${short(control.value, 30)}`)]));
    }
    more.addEventListener('toggle', summarize);

    return {
        node: form, search: text,
        /* The other fields apply as soon as they are left, but the search waits for Enter. */
        unsent: () => (text.value.trim() ? {[text.name]: text.value.trim()} : {}),
        /* Not what it told of: meanwhile the reader types in the next field. */
        set(filter) {
            if (JSON.stringify(filter) === told) return;
            told = '';
            kept = Object.fromEntries(FLAGS.filter((name) => filter[name]).map((name) => [name, 1]));
            for (const control of form.querySelectorAll('[name]')) {
                const value = filter[control.name] ?? '';
                if (control.tagName === 'SELECT'
                    && ![...control.options].some((o) => o.value === value))
                    control.append(h('option', {value}, value));
                /* An address may have a time such as -1m, which only a text field can hold. */
                if (['from', 'until'].includes(control.name))
                    control.type = /^(\d{4}-|$)/.test(value) ? 'datetime-local' : 'text';
                control.value = control.type === 'datetime-local'
                    ? toWall(value).slice(0, 19) : value;
            }
            summarize();
        },
    };
}
