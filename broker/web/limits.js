/* SPDX-License-Identifier: MIT */
/* The limits of a group: a table, and a form that sets one. */
import {h, toast} from './dom.js';
import {call, get, remove, seg} from './api.js';
import {countNote, isKey, lateLink} from './backlog.js';
import {confirm, open} from './dialog.js';
import {count, duration} from './format.js';
import {badge, button, field, fieldErrors, text} from './parts.js';
import {limitButton} from './remedies.js';
import {Table} from './table.js';

const VALUES = {running: 'May run at once', rate: 'May start', per: 'Within, s',
    burst: 'May start at once', waiting: 'May wait', weight: 'Weight', hold: 'Hold for, s'};
const SPENDERS_MAX = 10; /* of how many busy keys the page reads what they have spent */

const setting = (value) => (value === 'none' ? value : count(value));

/* Resolves when the limit is set, or the form was left. */
function edit(path, was) {
    return open('Set a limit', (close) => {
        const wrong = h('p', {class: 'notice bad', role: 'alert', hidden: true});
        const limit = h('input', {name: 'limit', required: true, autocomplete: 'off',
            spellcheck: 'false', value: was.limit});
        const inputs = Object.keys(VALUES).map((name) => h('input', {name,
            inputmode: 'text', autocomplete: 'off', pattern: '[0-9.]+|none',
            value: String(was[name] ?? '')}));
        const submit = async (e) => {
            e.preventDefault();
            const given = inputs.filter((input) => input.value !== '')
                .map((input) => [input.name, input.value === 'none' ? 'none' : Number(input.value)]);
            try {
                if (given.length === 0) throw new Error('Fill in at least one value.');
                await call('PUT', `/api/v1${path}`,
                    {body: {limit: limit.value.trim(), ...Object.fromEntries(given)}});
                toast('The limit is set.');
                close(true);
            } catch (problem) {
                fieldErrors(limit.form, problem.errors ?? {});
                wrong.hidden = false;
                wrong.textContent = problem.message;
            }
        };
        return [h('form', {method: 'dialog', on: {submit}}, wrong,
            h('p', null, 'An empty field keeps its value. 0 allows nothing, and the word none lifts a restriction.'),
            h('div', {class: 'fields'}, field('Name', limit, {hint: 'NAME or NAME/KEY'}),
                inputs.map((input) => field(VALUES[input.name], input))),
            h('div', {class: 'row end'},
                h('button', {type: 'button', on: {click: () => close(null)}}, 'Cancel'),
                h('button', {type: 'submit', class: 'main'}, 'Set')))];
    });
}

async function forget(path, {limit}) {
    if (await confirm(`Delete the limit ${limit}?`,
        'Tasks that wait for it may start at once.', 'Delete', {danger: true}))
        await remove(path, {limit});
}

/* Returns the limit with `inForce`: its settings, and those of its name that it does not override. */
function withInherited(limit, byName) {
    const ofName = byName.get(limit.limit.split('/')[0]);
    const inForce = Object.fromEntries(Object.keys(VALUES).map((v) => [v, limit[v] ?? ofName?.[v] ?? null]));
    return {...limit, inForce: {...limit, ...inForce}};
}

/* Returns the card, which is hidden while no limit is set, and the button that
 * adds one. */
export function limits(ctx, group) {
    const path = `/groups/${seg(group)}/limits`;
    const counted = (label, name, cls = 'num') => ({label, class: cls,
        cell: (l) => setting(l.inForce[name])});
    const act = (label, fn, l, props) => button(label, 'admin', async () => {
        await fn(path, l);
        await look();
    }, props);
    const table = new Table('Limits; a name counts the tasks of all its keys', [
        {label: 'Limit', head: true, cell: (l) => [text(l.limit), ' ', l.paused && badge('paused'),
            l.held > 0 && ` held for ${duration(l.held)}`]},
        counted('May run', 'running'),
        {label: 'May start', class: 'num', cell: ({inForce: l}) => (l.rate > 0
            ? `${count(l.rate)} in ${duration(l.per)}` : setting(l.rate))},
        counted('Burst', 'burst', 'num opt'),
        counted('May wait', 'waiting', 'num opt'),
        counted('Running', 'tasks_running'),
        counted('Waiting', 'tasks_waiting'),
        counted('Spent', 'tasks_started', 'num opt'),
        counted('Weight', 'weight', 'num opt'),
        {say: 'Actions', cell: (l) => h('div', {class: 'row'},
            limitButton(group, l.limit, l.paused, look, true),
            act('Change…', edit, l, {class: 'small'}), act('Delete', forget, l, {class: 'small danger'}))},
    ], {key: (l) => l.limit, shownCaption: true});
    const keys = new Table('The busiest keys', [
        {label: 'Key', head: true, cell: (l) => text(l.name)},
        {label: 'Due', class: 'num half', cell: lateLink},
        {label: 'Longest wait', class: 'num half', cell: (l) => duration(l.wait_s)},
        {label: 'Spent', class: 'num opt', cell: (l) => count(l.spent)},
    ], {key: (l) => l.name, shownCaption: true});
    const note = h('p', {class: 'empty', hidden: true});
    keys.node.hidden = true;
    const card = h('div', {class: 'card flush', hidden: true}, table.node, keys.node, note);
    async function look() {
        const told = await get(path, null, ctx.signal);
        const byName = new Map(told.limits.map((l) => [l.limit, l]));
        table.show(told.limits.map((l) => withInherited(l, byName))
            .sort((a, b) => a.limit.localeCompare(b.limit)));
        card.hidden = told.limits.length === 0;
        const {backlog} = card.hidden ? {backlog: []}
            : await get('/backlog', {group_name: group}, ctx.signal);
        keys.show(await Promise.all(backlog.filter(isKey).map(async (l, i) => ({...l,
            spent: i < SPENDERS_MAX && byName.get(l.name.split('/')[0])?.rate > 0
                ? (await get(path, {limit: l.name}, ctx.signal)).limits[0].tasks_started : null}))));
        keys.node.hidden = !backlog.some(isKey);
        note.textContent = countNote(backlog);
        note.hidden = !note.textContent;
    }
    ctx.every(5000, look);
    return {card, add: act('Limit…', edit, {limit: ''})};
}
