/* SPDX-License-Identifier: MIT */
/* The buttons that fix a problem. Each takes done(), which brings its page up to date. */
import {h, toast} from './dom.js';
import {get, post, seg} from './api.js';
import {act, actOnAll, carryOut, countFirst, neededText} from './actions.js';
import {confirm} from './dialog.js';
import {short, tasks} from './format.js';
import {button} from './parts.js';

const GROUPS_MAX = 12; /* whose limits a page reads */

/* change() returns false if it has changed nothing. `about` tells a screen reader which row it is. */
function remedy(label, about, change, done, danger = false) {
    return button([label, about && h('span', {class: 'unseen'}, ` ${about}`)], 'admin', async () => {
        if (await change()) await done();
    }, {class: danger ? 'small danger' : 'small'});
}

/* Counts the tasks of a filter, asks, and acts on them. */
export const actionButton = (label, action, filter, about, done) =>
    remedy(label, about, () => actOnAll(action, filter), done, ['stop', 'delete'].includes(action));

/* Returns isPaused(group, limit) for the limits of these groups. */
export async function pausesOf(groups, signal) {
    const paused = new Set();
    for (const group of [...new Set(groups)].slice(0, GROUPS_MAX)) {
        const {limits} = await get(`/groups/${seg(group)}/limits`, null, signal);
        for (const one of limits) if (one.paused) paused.add(`${group} ${one.limit}`);
    }
    return (group, limit) => paused.has(`${group} ${limit}`);
}

/* Pauses a limit, such as one customer, or resumes it. `isNamed`: its row shows the limit already. */
export function limitButton(group, limit, isPaused, done, isNamed = false) {
    const [verb, name] = [isPaused ? 'Resume' : 'Pause', short(limit, 40)];
    return remedy(isNamed ? verb : `${verb} ${name}`, isNamed && name, async () => {
        if (!isPaused && !await confirm(`Pause ${name}?`, `No task of group ${group} that has this `
            + 'limit starts until you resume it, whatever its function. Running tasks go on.',
        'Pause')) return false;
        await post(`/groups/${seg(group)}/limits/${verb.toLowerCase()}`, {limit});
        toast(isPaused ? `The tasks of ${name} start again.` : `${name} is paused.`);
        return true;
    }, done);
}

export const resumeGroupButton = (group, done) => remedy('Resume', group, async () => {
    await post(`/groups/${seg(group)}/resume`);
    toast(`The tasks of ${group} start again.`);
    return true;
}, done);

export const closeBreakerButton = (group, name, done) =>
    remedy('Close the breaker', name, async () => {
        await post(`/groups/${seg(group)}/breaker/close`, {function: name});
        toast(`The tasks of ${name} start again.`);
        return true;
    }, done);

export const runNowButton = (group, id, done) => remedy('Run now', id, async () => {
    await act('run-now', {group_name: group, id});
    toast('It is due now.');
    return true;
}, done);

/* Deletes the tasks of a function that were queued to run at once. */
export const purgeButton = (group, name, done) => remedy('Delete the flood…', name, async () => {
    const path = `/groups/${seg(group)}/purge`;
    const body = {function: name, kind: 'due'};
    const found = await countFirst(path, body);
    if (found?.matched === 0) toast(`No task of ${name} is due any more.`);
    if (!found?.matched || !await confirm(`Delete ${tasks(found.matched)} of ${name}?`,
        'These were queued to run at once. Retries, schedules and tasks that were planned for a '
        + 'time stay. Those that are queued meanwhile go too. This cannot be undone.', `Delete ${tasks(found.matched)}`, {danger: true}))
        return false;
    const sum = await carryOut('Deleting', path, body, found.matched);
    toast(`${tasks(sum.done)} deleted.${neededText(sum.needed)}`);
    return true;
}, done, true);
