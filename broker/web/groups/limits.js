/* SPDX-License-Identifier: MIT */
/* The limits of a group: a table, and a form that sets one. */
import {h, toast} from '../base/dom.js';
import {call, get, remove, seg} from '../base/api.js';
import {countNote, isKey, lateLink} from './backlog.js';
import {confirm} from '../widgets/dialog.js';
import {formDialog, input, valuesOf} from '../widgets/form.js';
import {count, duration} from '../base/format.js';
import {button, field, limitBadges, text} from '../widgets/parts.js';
import {stateOf} from '../widgets/holds.js';
import {liftButton, limitButton} from '../widgets/remedies.js';
import {Table} from '../widgets/table.js';
import {readNumber} from '../base/values.js';

const VALUES = {running: 'May run at once', rate: 'May start', per: 'Within, s',
    burst: 'May start at once', waiting: 'May wait', weight: 'Weight', hold: 'Hold for, s'};
const SPENDERS_MAX = 10; /* of how many busy keys the page reads what they have spent */

const setting = (value) => (value === 'none' ? value : count(value));

/* Resolves when the limit is set, or the form was left. */
function edit(path, was) {
    const isNew = !was.limit;
    const limit = input('limit', {required: true, readonly: !isNew, value: was.limit});
    const inputs = Object.keys(VALUES).map((name) => input(name, {value: String(was[name] ?? '')}));
    const read = ({name, value}) => {
        const typed = value.trim();
        if (typed === String(was[name] ?? '')) return undefined; /* A colleague may have changed it. */
        if (typed !== '') return typed === 'none' ? typed : readNumber(typed);
        throw new Error('An empty field would keep its value. Type a value, or none.');
    };
    return formDialog(isNew ? 'Set a limit' : 'Change a limit', 'Set', [
        h('p', null, '0 allows nothing, and the word none lifts a restriction. ', isNew
            ? 'If the limit exists, an empty field keeps its value.'
            : 'For another name, add a new limit and delete this one.'),
        h('div', {class: 'fields'}, field('Name', limit, {hint: isNew && 'NAME or NAME/KEY'}),
            inputs.map((one) => field(VALUES[one.name], one))),
    ], async () => {
        const given = valuesOf(inputs, read);
        if (Object.keys(given).length === 0) throw new Error(`${isNew ? 'Fill in' : 'Change'} at least one value.`);
        if (given.rate > 0) given.per ??= was.per ?? undefined; /* A rate needs its period. */
        await call('PUT', `/api/v1${path}`, {body: {limit: limit.value.trim(), ...given}});
        toast('The limit is set.');
    });
}

async function forget(path, {limit}) {
    const {limits: [{paused}], origin} = await get(path, {limit, origin: true});
    const name = limit.split('/')[0];
    const sentences = [
        name === limit ? `All tasks and all keys of ${name} lose this cap. `
            + 'A key keeps only what is set for that key.' : `This key then has only the settings of ${name}.`,
        paused && 'This also lifts its pause.',
        origin.own_hold && 'Its hold stays.',
        origin.declared && 'A worker has declared this limit, but a restart does not bring it back. '
            + 'To have it again, set it here, or deploy it with other values.'];
    if (!await confirm(`Delete the limit ${limit}?`, sentences.filter(Boolean).join(' '), 'Delete',
        {danger: true})) return;
    await remove(path, {limit});
    toast(`The limit is deleted${paused ? ', with its pause' : ''}.`);
}

/* Returns the limit with `inForce`: its settings, and those of its name that it does not override. */
function withInherited(limit, byName) {
    const ofName = byName.get(limit.limit.split('/')[0]);
    const inForce = Object.fromEntries(Object.keys(VALUES).map((v) => [v, limit[v] ?? ofName?.[v] ?? null]));
    return {...limit, state: stateOf(byName, limit.limit), inForce: {...limit, ...inForce}};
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
        {label: 'Limit', head: true, cell: (l) => [text(l.limit), limitBadges(l.state)]},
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
            l.state.hold && liftButton(group, l.limit, look),
            limitButton(group, l.limit, l.paused, look, true),
            act('Change…', edit, l, {class: 'small'}), act('Delete', forget, l, {class: 'small danger'}))},
    ], {key: (l) => l.limit, shownCaption: true});
    const keys = new Table('The busiest keys', [
        {label: 'Key', head: true, cell: (l) => [text(l.name), limitBadges(l)]},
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
            ...stateOf(byName, l.name),
            spent: i < SPENDERS_MAX && byName.get(l.name.split('/')[0])?.rate > 0
                ? (await get(path, {limit: l.name}, ctx.signal)).limits[0].tasks_started : null}))));
        keys.node.hidden = !backlog.some(isKey);
        note.textContent = countNote(backlog);
        note.hidden = !note.textContent;
    }
    ctx.every(5000, look);
    return {card, add: act('Limit…', edit, {limit: ''})};
}
