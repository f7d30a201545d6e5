/* SPDX-License-Identifier: MIT */
/* The buttons that fix a problem. Each takes done(), which brings its page up to date. */
import {h, toast} from '../base/dom.js';
import {call, get, post, seg} from '../base/api.js';
import {actOnAll} from './actions.js';
import {confirm} from './dialog.js';
import {short} from '../base/format.js';
import {button} from './parts.js';

/* change() returns false if it has changed nothing. `about` tells a screen reader which row it is. */
function remedy(label, about, change, done, danger = false) {
    return button([label, about && h('span', {class: 'unseen'}, ` ${about}`)], 'admin', async () => {
        if (await change()) await done();
    }, {class: danger ? 'small danger' : 'small'});
}

/* Counts the tasks of a filter, asks, and acts on them. `error` is the line of its error_digest. */
export const actionButton = (label, action, filter, about, done, error = null) =>
    remedy(label, about, () => actOnAll(action, filter, error), done, ['stop', 'delete'].includes(action));

/* Says that a limit is resumed, and which pause still holds its tasks. */
async function resumedText(group, limit) {
    const [{paused}, {limits}] = await Promise.all([get(`/groups/${seg(group)}`),
        get(`/groups/${seg(group)}/limits`)]);
    const holds = limits.filter((l) => l.paused
        && (limit.startsWith(`${l.limit}/`) || l.limit.startsWith(`${limit}/`)))
        .map((l) => `the limit ${short(l.limit, 40)}`);
    if (paused) holds.unshift(`the group ${group}`);
    const others = holds.length > 1 ? `and ${holds.length - 1} more are` : 'is';
    return `${short(limit, 40)} is resumed${holds.length ? `, but ${holds[0]} ${others} still paused` : ''}.`;
}

/* Pauses a limit, such as one customer, or resumes it. `isNamed`: its row shows the limit already. */
export function limitButton(group, limit, isPaused, done, isNamed = false) {
    const [verb, name] = [isPaused ? 'Resume' : 'Pause', short(limit, 40)];
    return remedy(isNamed ? verb : `${verb} ${name}`, isNamed && name, async () => {
        if (!isPaused && !await confirm(`Pause ${name}?`, `No task of group ${group} that has this `
            + 'limit starts until you resume it, whatever its function. Running tasks go on.',
        'Pause')) return false;
        await post(`/groups/${seg(group)}/limits/${verb.toLowerCase()}`, {limit});
        toast(isPaused ? await resumedText(group, limit) : `${name} is paused in group ${group}.`);
        return true;
    }, done);
}

/* Lifts the hold of this limit. For a key that is held only with its NAME, it offers to lift that. */
export function liftButton(group, shown, done) {
    return remedy('Lift the hold', `of ${short(shown, 40)}`, async () => {
        const path = `/groups/${seg(group)}/limits`;
        const {origin} = await get(path, {limit: shown, origin: true});
        const plain = shown.split('/')[0];
        const limit = origin.name_held && !origin.own_hold ? plain : shown;
        const name = short(limit, 40);
        const effect = limit === plain
            ? `${limit === shown ? '' : `${short(shown, 40)} has no hold of its own. `}The tasks of all keys of ${
                name} may start at once, unless their key is held, too.`
            : origin.name_held ? `Its tasks still wait, because all of ${plain} is held, too.`
                : 'Its tasks may start at once.';
        if (!await confirm(`Lift the hold of ${name}?`, `${effect} If a service has asked for this break, `
            + 'it may refuse them again.', 'Lift')) return false;
        await call('PUT', `/api/v1${path}`, {body: {limit, hold: 0}});
        toast(`The hold of ${name} is lifted.`);
        return true;
    }, done);
}

export const resumeGroupButton = (group, done) => remedy('Resume', group, async () => {
    await post(`/groups/${seg(group)}/resume`);
    toast(`The group ${group} is resumed.`);
    return true;
}, done);

export const closeBreakerButton = (group, name, done) =>
    remedy('Close the breaker', name, async () => {
        await post(`/groups/${seg(group)}/breaker/close`, {function: name});
        toast(`The breaker of ${name} is closed.`);
        return true;
    }, done);
