/* SPDX-License-Identifier: MIT */
/* What can be done with one task, with those that were chosen, and with all that
 * a filter matches. The last is counted first, and goes by bounded steps. */
import {fill, h, say, toast} from '../base/dom.js';
import {post, remove, seg, withoutOptions} from '../base/api.js';
import {confirm, number, progress} from './dialog.js';
import {count, short, tasks, time} from '../base/format.js';
import {zone} from '../base/zone.js';
import {declaredText} from './declared.js';
import {addEffects, effectsList, foresee} from './effects.js';
import {mayRunNow} from './waits.js';

const TYPED_FROM = 100; /* to delete or stop so many, the reader types their number */
const FUNCTIONS_MAX = 10; /* that a dialog names */
const DEPENDENTS = 'the tasks that failed because of them';
const FORESEEN = ['stop', 'delete', 'requeue']; /* whose dialogs list their effects */

const moment = (text) => (/^\d{4}-/.test(text) ? `${time(text)} ${zone()}` : text);
/* How a dialog names each part of a filter. */
const FILTER_WORDS = {group_name: 'Group', function: 'Function', limit_key: 'Limit', status: 'State',
    kind: 'Kind', waits_for: 'Waiting for', error_digest: 'Error', error: 'Error contains',
    text: 'Contains', id: 'Id', id_prefix: 'Id begins with', task_name: 'Label', tag: 'Tag',
    batch: 'Batch', scheduled: 'Schedules', owing: 'Owing undos', from: 'From', until: 'Until'};

/* The actions by name, in the order of their buttons. */
export const ACTIONS = {
    /* begin generated: actions (schema/actions.toml) */
    'stop-run': {
        label: 'Stop this run',
        past: 'told to stop its run',
        method: 'POST',
        states: ['RUNNING'],
        skips: {},
    },
    'resume': {
        label: 'Resume',
        past: 'resumed',
        method: 'POST',
        states: ['STOPPED'],
        skips: {},
    },
    'requeue': {
        label: 'Requeue',
        past: 'requeued',
        method: 'POST',
        states: ['COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'],
        skips: {},
    },
    'run-now': {
        label: 'Run now',
        past: 'made due now',
        method: 'POST',
        states: ['QUEUED'],
        skips: {disabled: true},
    },
    'stop': {
        label: 'Stop',
        past: 'stopped',
        method: 'POST',
        states: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        skips: {},
        warning: 'A stopped task is not tried again.',
    },
    'enable': {
        label: 'Enable',
        past: 'enabled',
        method: 'POST',
        states: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        skips: {disabled: false},
    },
    'disable': {
        label: 'Disable',
        past: 'disabled',
        method: 'POST',
        states: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        skips: {disabled: true},
    },
    'priority': {
        label: 'Priority…',
        past: 'given the priority',
        method: 'POST',
        states: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        skips: {},
    },
    'delete': {
        label: 'Delete',
        past: 'deleted',
        method: 'DELETE',
        states: ['QUEUED', 'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'],
        skips: {},
        warning: 'Runs, output and results go with it.',
    },
    /* end generated: actions */
};

/* Can the action be done with a task in this state? */
export function fits(action, status) {
    return ACTIONS[action].states.includes(status);
}

/* One task, without a question. `action` may also be 'signal'. The broker refuses to requeue a task
 * that has left the status in which the reader saw it. */
export function act(action, task, {dependents, dry_run, ...extra} = {}) {
    const fields = {group_name: task.group_name, dependents, dry_run};
    const path = `/tasks/${seg(task.id)}`;
    if (ACTIONS[action]?.method === 'DELETE') return remove(path, fields);
    return post(`${path}/${action}`, action === 'requeue' ? {...extra, status: task.status} : extra, fields)
        .catch((e) => {
            if (e.type === 'state') e.message = `Nothing was changed: ${e.message}.`;
            throw e;
        });
}

/* Returns the filter in words. `error` is the line that its error_digest stands for. */
function filterList(filter, error) {
    const words = {...filter, group_name: filter.group_name ?? 'all groups',
        status: filter.status?.replaceAll(',', ', '), scheduled: filter.scheduled && 'only',
        owing: filter.owing && 'only',
        error_digest: filter.error_digest && (error || `the one with the digest ${filter.error_digest}`),
        from: filter.from && moment(filter.from), until: filter.until && moment(filter.until)};
    return h('ul', {'aria-label': 'Filter'}, Object.entries(FILTER_WORDS).filter(([name]) => words[name])
        .map(([name, label]) => h('li', null, `${label}: `, h('b', null, short(words[name], 200)))));
}

/* Returns the functions that a count has found, the most frequent first. */
export function functionList({functions}) {
    const all = [...functions].sort(([, a], [, b]) => b - a);
    return h('p', null, 'By function: ', all.slice(0, FUNCTIONS_MAX).map(([name, n], i) =>
        [i > 0 && ', ', `${count(n)} `, h('b', null, short(name, 60))]),
    all.length > FUNCTIONS_MAX && `, and ${count(all.length - FUNCTIONS_MAX)} more`, '.');
}

/* The boxes change what a requeue does. So each change asks Redis again, and the reader can confirm only
 * when the answer for the present boxes is shown. */
async function askRequeue(what, {offer, note, scope, found, look, isOne}) {
    const refusesAll = ({matched, effects}, effect) => effects[effect]?.tasks >= matched;
    const effects = h('div', {'aria-live': 'polite'}, await effectsList(found, isOne));
    const box = (name, disabled) => h('input', {type: 'checkbox', name, disabled, on: {change: renew}});
    const [also, reset] = [box('dependents'), box('reset', isOne && refusesAll(found, 'cannot_reset'))];
    const choices = () => ({reset: reset.checked, dependents: also.checked || undefined});
    let go, asked = 0;
    const allow = (answer) => {
        go.disabled = !answer || refusesAll(answer, reset.checked ? 'cannot_reset' : 'session_changed');
    };
    async function renew() {
        const mine = ++asked;
        allow(null);
        fill(effects, h('p', {class: 'muted'}, 'Asking Redis…'));
        let answer = null, shown;
        try {
            const got = await look(choices());
            if (!got) throw new Error('The count was stopped.');
            [shown, answer] = [await effectsList(got, isOne && got.matched === 1), got];
        } catch (e) {
            shown = h('p', {class: 'bad-text'}, `${e.message} Change a box to ask again.`);
        }
        if (mine !== asked) return;
        fill(effects, shown);
        allow(answer);
    }
    const more = [scope, effects, offer && h('p', null, h('label', {class: 'check'}, also, `Also requeue ${offer}`)),
        h('label', {class: 'check'}, reset,
            'Start over: count anew, forget any saved state, and repeat all steps of a workflow')];
    const guard = (button) => {
        go = button;
        allow(found);
    };
    return await confirm(`Requeue ${what}?`, `A requeued task goes back to QUEUED, and runs again.${note}`,
        'Requeue', {more, guard}) ? choices() : null;
}

/* What the action needs to know: null if the reader left. `offer`: the words for the dependents that a
 * requeue can include. `note` says what else will happen, `scope` has the filter, and `priority` is the
 * one that the tasks have now. `found` has the effects, and look(choices) asks for them again. */
async function ask(action, what, sure, many = 1, {offer, note = '', scope, priority = '', found, look, isOne} = {}) {
    const {label, warning} = ACTIONS[action];
    if (action === 'priority') {
        const n = await number(`Priority of ${what}`,
            'Priority, from -100 to 100; higher goes first', priority, -100, 100, 'Set', note);
        return n === null ? null : {priority: n};
    }
    const verb = label.replace('…', '');
    if (action === 'requeue') return askRequeue(what, {offer, note, scope, found, look, isOne});
    if (!warning && !sure) return {};
    const danger = Boolean(warning);
    const later = what.startsWith('all ') ? ' Tasks that come to match meanwhile are included.' : '';
    const more = [scope, FORESEEN.includes(action) && await effectsList(found, isOne)];
    const yes = await confirm(`${verb} ${what}?`, `${warning ?? ''}${later}${note}`, verb,
        {danger, more, typed: danger && many >= TYPED_FROM ? String(many) : null});
    return yes ? {} : null;
}

/* Takes the answer to a requeue. Returns a blank and two sentences, or nothing. */
export function undoneText({kept_failure: step, forgotten_failure: forgotten}) {
    if (forgotten) {
        return ' It does not repeat its earlier steps, although the steps after the failure of '
            + `${forgotten} may have undone their work. If so, stop it, and retry from its first step.`;
    }
    return step ? ` It keeps the failure of step ${step}, because later steps may have undone `
        + 'the work. It does retry a failure that no step has followed. '
        + 'To do the work again, use "Retry from here" at the first step that was undone, '
        + 'or at the failed step if none was. The later steps of all branches then run again too, with new keys. '
        + 'A wait among them needs a new signal, and a map repeats even its completed children.'
        : '';
}

/* Offers to stop a workflow that owes undos. Returns true if it was stopped. */
export async function undoWork(task, title = 'Undo the work of this workflow?', why = '', verb = 'Undo') {
    const more = await effectsList(await foresee('stop', [task]), true);
    if (!await confirm(title, `${why}A stop runs its undos.`, verb, {danger: true, more})) return false;
    await act('stop', task);
    toast('The workflow undoes its work.');
    return true;
}

/* One task, with a question where it takes something away. Returns the action that was done, or false. */
export async function actOnOne(action, task) {
    const look = (choices) => foresee(action, [task], choices);
    const found = FORESEEN.includes(action) && await look();
    if (found.effects?.owes_undos) {
        return await undoWork(task, 'Stop this workflow first?',
            'It owes undos, so you can delete it only when they have run. ', 'Stop it first') && 'stop';
    }
    const undos = found.effects?.undoes ?? found.effects?.undoes_after_step;
    const note = action === 'delete' || action === 'priority' ? await declaredText(task) : '';
    /* With too many dependents to count, the task can still be requeued alone. */
    const {dependents} = action === 'requeue'
        ? await act(action, task, {dependents: true, dry_run: true}).catch((e) => {
            if (e.type === 'state') throw e;
            toast(e.message, true);
            return {};
        }) : {};
    const extra = await ask(action, 'this task', false, 1, {note, found, look, isOne: true, priority: task.priority ?? 0,
        offer: dependents > 0 && `the ${tasks(dependents)} that failed because of it`});
    if (!extra) return false;
    const told = await act(action, task, extra);
    const {past} = ACTIONS[action];
    toast(action === 'stop' && told.running
        ? undos ? 'The workflow undoes its work.'
            : found.effects.cancelled ? 'Its worker was told to stop it.' : 'The task is being stopped.'
        : `The task was ${past}${action === 'priority' ? ` ${extra.priority}` : ''}.${
            told?.runs_once ? ' Its stop_time has passed, so it does not repeat.' : ''}${
            told.warning ? ` Warning: ${told.warning}.` : ''}${undoneText(told)}${
            told.skips_runs_since
                ? ` It skips the runs that have been due since ${time(told.skips_runs_since)}.` : ''}${
            told.dependents ? ` ${tasks(told.dependents)} will follow it.` : ''}`);
    return action;
}

/* Those that were chosen in a list. One call changes them all, so that none runs or
 * fails because another one was changed first. */
export async function actOnSome(action, chosen) {
    const [priority, other] = new Set(chosen.map((task) => task.priority ?? 0));
    const look = (choices) => foresee(action, chosen, choices);
    const extra = await ask(action, tasks(chosen.length), true, chosen.length, {offer: DEPENDENTS,
        priority: other === undefined ? priority : '',
        found: FORESEEN.includes(action) && await look(), look});
    if (!extra || (action === 'run-now' && !await mayRunNow(...chosen.filter((task) => task.kind !== 'later'
        && task.kind !== 'due')))) return false;
    const ids = chosen.map((task) => `${task.group_name}/${task.id}`);
    const [path, body] = action === 'requeue'
        ? ['/tasks/requeue', {statuses: chosen.map((task) => task.status)}] : ['/tasks/actions', {action}];
    const sum = await carryOut(`${ACTIONS[action].label.replace('…', '')}: ${tasks(ids.length)}`,
        path, {ids, ...body, ...extra}, ids.length);
    tell(action, sum, ids.length);
    return true;
}

/* Says which tasks an action leaves out. */
export function othersText({lone_children: lone, skipped}, action) {
    const why = {'purge': 'they are schedules, workflows that have begun, or their children',
        'run-now': 'they wait for a signal', 'delete': 'they are schedules, or owe undos'}[action] ?? 'they are schedules';
    return (lone ? ` Left out, because their workflows have gone on without them: ${tasks(lone)}.` : '')
        + (skipped ? ` Left out, because ${why}: ${tasks(skipped)}.` : '')
        + (skipped && action === 'delete' ? ' To delete a workflow that owes undos, stop it first.' : '');
}

/* Says why an action has reached fewer or more tasks than were counted for it. */
function differenceText({done, failed, isStopped}, counted) {
    const missed = counted - done - failed;
    if (isStopped) return ` You stopped it before it had gone through all ${count(counted)}.`;
    if (missed < 0) return ` That is ${count(-missed)} more than the ${count(counted)} that were counted.`;
    return missed > 0 ? ` Of the ${count(counted)} that were counted, ${count(missed)} had `
        + 'started, ended or changed meanwhile.' : '';
}

function tell(action, sum, counted) {
    const {done, failed, why, needed, kept_failures: kept} = sum;
    const text = `${tasks(done)} ${ACTIONS[action].past}`
        + (failed ? `; ${count(failed)} could not be${why ? `: ${withoutOptions(why)}` : ''}.` : '.')
        + differenceText(sum, counted)
        + neededText(needed)
        + othersText(sum, action)
        + (kept ? ` A failed step is not tried again in ${count(kept)} of them, because later steps `
            + 'may have undone the work.' : '');
    toast(text, failed > 0);
    say(text);
}

/* Steps the cursor of `path` until it is null; false if the reader stopped it. */
async function steps(title, path, body, sum, told) {
    let cursor = null;
    return progress(title, async () => {
        const got = await post(path, cursor ? {...body, cursor} : body);
        for (const name of ['matched', 'done', 'failed', 'scanned', 'needed', 'kept_failures',
            'lone_children', 'skipped'])
            sum[name] += got[name] ?? 0;
        for (const [kind, n] of Object.entries(got.kinds ?? {}))
            sum.kinds[kind] = (sum.kinds[kind] ?? 0) + n;
        for (const row of got.functions ?? [])
            sum.functions.set(row.function, (sum.functions.get(row.function) ?? 0) + row.tasks);
        addEffects(sum.effects, got.effects);
        sum.why = got.reason ?? sum.why;
        cursor = got.cursor ?? null;
        return {...told(sum), more: cursor !== null};
    });
}

const none = () => ({matched: 0, done: 0, failed: 0, scanned: 0, needed: 0, kept_failures: 0,
    lone_children: 0, skipped: 0, effects: {}, why: null, kinds: {}, functions: new Map()});

/* What a deletion by status has left, or nothing. */
export const neededText = (n) => (n ? ` Still needed, and so kept: ${tasks(n)}.` : '');

/* The counts as they would be: nothing is changed. null if the reader stopped it.
 * A purge also adds its counts to `kinds`. */
export async function countFirst(path, body, kinds = {}) {
    const sum = {...none(), kinds};
    const effects = FORESEEN.includes(body.action ?? 'delete');
    const through = await steps('Counting', path, {...body, dry_run: true, by_function: true, effects}, sum,
        (n) => ({text: `${tasks(n.matched)} of ${count(n.scanned)} looked at`,
            share: null}));
    return through ? sum : null;
}

/* The work itself, with a bar against what was counted. */
export async function carryOut(title, path, body, counted) {
    const sum = none();
    sum.isStopped = !await steps(title, path, body, sum, (n) => ({
        text: `${count(n.done)} of about ${count(counted)} done`
            + (n.failed ? `, ${count(n.failed)} could not be` : ''),
        share: Math.min(1, (n.done + n.failed) / Math.max(1, counted)),
    }));
    return sum;
}

/* All that the filter matches. True if something may have changed. */
export async function actOnAll(action, filter, error = null) {
    const body = {action, filter: {...filter}};
    if (Object.keys(filter).length === 0) body.filter.from = '0'; /* every task */
    if (filter.scheduled) body.filter.scheduled = true;
    if (filter.owing) body.filter.owing = true;
    let extra = null;
    if (action === 'priority') { /* those that have it already do not count */
        extra = await ask(action, 'all that match', true);
        if (!extra) return false;
        Object.assign(body, extra);
    }
    const found = await countFirst('/tasks/actions', body);
    if (found === null) return false;
    let counted = found.matched;
    const look = async (choices) => {
        const again = await countFirst('/tasks/actions', {...body, ...choices});
        counted = again?.matched ?? counted;
        return again;
    };
    const note = (action === 'requeue' && !filter.status && !filter.id
        ? ' A filter without a state requeues only failed tasks.' : '')
        + (action === 'run-now' && /paused|schedule|^$/.test(filter.kind ?? '')
            ? ' A workflow that sleeps skips the rest of its sleep.' : '')
        + neededText(found.needed) + othersText(found, action);
    if (counted === 0) {
        toast(`No task matches that this could be done with.${note}`);
        return false;
    }
    const what = `all ${tasks(counted)} that match`;
    const scope = [filterList(filter, error), !filter.function && functionList(found)];
    if (!extra) extra = await ask(action, what, true, counted, {offer: DEPENDENTS, note, scope, found, look});
    else if (!await confirm(`Change ${what}?`, `Their priority becomes ${
        extra.priority}.`, 'Change', {more: scope})) return false;
    if (!extra) return false;
    const sum = await carryOut(`${ACTIONS[action].label.replace('…', '')}: all that match`,
        '/tasks/actions', {...body, ...extra}, counted);
    tell(action, sum, counted);
    return true;
}
