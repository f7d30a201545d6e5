/* SPDX-License-Identifier: MIT */
/* The limits of a group: a table, and a form that sets one. */
import {h, toast} from '../base/dom.js';
import {call, get, remove, seg} from '../base/api.js';
import {countNote, isKey, lateLink} from './backlog.js';
import {confirm, open} from '../widgets/dialog.js';
import {formDialog, input, refusal, valuesOf} from '../widgets/form.js';
import {count, duration, short} from '../base/format.js';
import {button, field, limitBadges, text} from '../widgets/parts.js';
import {limitsOf, stateOf} from '../widgets/holds.js';
import {liftButton, limitButton} from '../widgets/remedies.js';
import {Table} from '../widgets/table.js';
import {readNumber} from '../base/values.js';

const VALUES = {running: 'May run at once', rate: 'May start', per: 'Within, s',
    burst: 'May start at once', waiting: 'May wait', weight: 'Weight', hold: 'Hold for, s'};
const SPENDERS_MAX = 10; /* of how many busy keys the page reads what they have spent */
const NAMES_MAX = 20;    /* under how many names a key without its name is looked for */
const ORIGINS_MAX = 20;  /* of how many limits one look asks whether they are sessions */

const setting = (value) => (value === 'none' ? value : count(value));

const pathOf = (group) => `/groups/${seg(group)}/limits`;

/* Returns the NAME/KEY that somebody may have meant who has typed only KEY. */
async function keysMeant(group, typed) {
    const isUsed = async (limit_key) => (await get('/tasks', {group_name: group, limit_key, limit: 1})).tasks.length > 0;
    const names = new Set((await get(pathOf(group))).limits.map((l) => l.limit.split('/')[0]));
    if (typed.includes('/') || names.has(typed)) return [];
    const keys = [...names].slice(0, NAMES_MAX).map((name) => `${name}/${typed}`);
    const used = await Promise.all(keys.map(isUsed));
    return keys.filter((_, i) => used[i]);
}

/* Returns the limit that is to be set, or null if the reader goes back to the form. */
async function chosenName(group, typed) {
    const keys = await keysMeant(group, typed).catch(() => []); /* The form works without the offer. */
    return keys.length === 0 ? typed : open(`Do you mean ${short(keys[0], 60)}?`, (close) => [
        h('p', null, `Tasks of this group name ${short(keys.join(' and '), 200)}. A limit ${
            short(typed, 60)} is a new one, and restricts only tasks that have it as a name.`),
        h('div', {class: 'row end'}, [typed, ...keys].map((name, i) => h('button', {type: 'button',
            class: i > 0 ? 'main' : null, autofocus: i === 1, on: {click: () => close(name)}}, `Set ${short(name, 60)}`)))]);
}

/* Resolves when the limit is set, or the form was left. */
function edit(group, was) {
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
            : was.limit.includes('/') ? `Where a field is empty, the key has the value of ${was.limit.split('/')[0]}.`
                : 'For another name, add a new limit and delete this one.'),
        h('div', {class: 'fields'}, field('Name', limit, {hint: isNew && 'NAME or NAME/KEY'}),
            inputs.map((one) => field(VALUES[one.name], one))),
    ], async () => {
        const given = valuesOf(inputs, read);
        if (Object.keys(given).length === 0) throw new Error(`${isNew ? 'Fill in' : 'Change'} at least one value.`);
        if (given.rate > 0) given.per ??= was.per ?? undefined; /* A rate needs its period. */
        const name = isNew ? await chosenName(group, limit.value.trim()) : was.limit;
        if (name === null) throw refusal({});
        await call('PUT', `/api/v1${pathOf(group)}`, {body: {limit: name, ...given}});
        toast('The limit is set.');
    });
}

const editKey = async (group, {name}) => edit(group, (await get(pathOf(group), {limit: name})).limits[0]);

async function forget(group, {limit}) {
    const path = pathOf(group);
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

/* Redis refuses to delete the limit of a session, which is a NAME that lets one task run at once. */
const mayBeSession = (l) => l.running === 1 && !l.limit.includes('/');

/* Adds to `known` whether these limits are sessions. */
async function readSessions(group, all, known, signal) {
    await Promise.all(all.filter((l) => mayBeSession(l) && !known.has(l.limit)).slice(0, ORIGINS_MAX)
        .map(async ({limit}) => known.set(limit, (await get(pathOf(group), {limit, origin: true}, signal)).origin.session)));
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
    const sessions = new Map();
    const counted = (label, name, cls = 'num') => ({label, class: cls,
        cell: (l) => setting(l.inForce[name])});
    const act = (label, fn, l, props) => button(label, 'admin', async () => {
        await fn(group, l);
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
            act('Change…', edit, l, {class: 'small'}),
            l.mayDelete && act('Delete', forget, l, {class: 'small danger'}))},
    ], {key: (l) => l.limit, shownCaption: true});
    const keys = new Table('The busiest keys', [
        {label: 'Key', head: true, cell: (l) => [text(l.name), limitBadges(l)]},
        {label: 'Due', class: 'num half', cell: lateLink},
        {label: 'Longest wait', class: 'num half', cell: (l) => duration(l.wait_s)},
        {label: 'Spent', class: 'num opt', cell: (l) => count(l.spent)},
        {say: 'Actions', cell: (l) => h('div', {class: 'row'}, l.hold && liftButton(group, l.name, look),
            act(['Change…', h('span', {class: 'unseen'}, ` ${l.name}`)], editKey, l, {class: 'small'}))},
    ], {key: (l) => l.name, shownCaption: true});
    const note = h('p', {class: 'empty', hidden: true});
    keys.node.hidden = true;
    const card = h('div', {class: 'card flush', hidden: true}, table.node, keys.node, note);
    async function look() {
        const {backlog} = await get('/backlog', {group_name: group}, ctx.signal);
        const byName = await limitsOf(group, backlog.filter(isKey).map((l) => l.name), ctx.signal);
        await readSessions(group, [...byName.values()], sessions, ctx.signal);
        table.show([...byName.values()].map((l) => ({...withInherited(l, byName),
            mayDelete: !mayBeSession(l) || sessions.get(l.limit) === false}))
            .sort((a, b) => a.limit.localeCompare(b.limit)));
        card.hidden = byName.size === 0;
        keys.show(await Promise.all(backlog.filter(isKey).map(async (l, i) => ({...l,
            ...stateOf(byName, l.name),
            spent: i < SPENDERS_MAX && byName.get(l.name.split('/')[0])?.rate > 0
                ? (await get(pathOf(group), {limit: l.name}, ctx.signal)).limits[0].tasks_started : null}))));
        keys.node.hidden = !backlog.some(isKey);
        note.textContent = countNote(backlog);
        note.hidden = !note.textContent;
    }
    ctx.every(5000, look);
    return {card, add: act('Limit…', edit, {limit: ''})};
}
