/* SPDX-License-Identifier: MIT */
/* Which limits are paused or held, and until when. */
import {get, now, seg} from '../base/api.js';
import {short, time} from '../base/format.js';

const GROUPS_MAX = 12; /* whose limits a page reads */
const MINUTE = 60000;

/* "held until 18:57", with the day if that is not today. */
export function heldText(end) {
    const today = time(now()).slice(0, 11);
    return `held until ${time(Math.ceil(end / MINUTE) * MINUTE).slice(0, 16).replace(today, '')}`;
}

/* Does the same to the end of a hold in a sentence of the broker. */
export const withHeldText = (sentence) =>
    sentence.replace(/held until (\d[\d:.T-]+Z)/, (all, end) => heldText(Date.parse(end)));

/* Takes the limits of a group by name. Returns {isPaused, hold}. A hold is {limit, words}. The
 * hold of a NAME holds all its keys, so it comes first. */
export function stateOf(byName, limit) {
    const holds = [limit.split('/')[0], limit].map((name) => byName.get(name)).filter((l) => l?.held > 0);
    return {isPaused: Boolean(byName.get(limit)?.paused), hold: holds.length > 0
        && {limit: holds[0].limit, words: heldText(now() + 1000 * holds.at(-1).held)}};
}

/* Returns stateOf(group, limit) for the limits of these groups. */
export async function statesOf(groups, signal) {
    const all = new Map();
    for (const group of [...new Set(groups)].slice(0, GROUPS_MAX)) {
        const {limits} = await get(`/groups/${seg(group)}/limits`, null, signal);
        all.set(group, new Map(limits.map((l) => [l.limit, l])));
    }
    return (group, limit) => stateOf(all.get(group) ?? new Map(), limit);
}

/* Sets `hold` of each QUEUED task that names a held limit, and says that in its reason. */
export async function noteHolds(tasks, signal) {
    const limited = tasks.filter((task) => task.status === 'QUEUED' && task.limits?.length > 0);
    const state = await statesOf(limited.map((task) => task.group_name), signal);
    for (const task of limited) {
        task.hold = task.limits.map((limit) => state(task.group_name, limit).hold).find(Boolean);
        if (!task.hold) continue;
        const before = task.reason === 'waiting for its limits' ? '' : `${task.reason}; `;
        task.reason = `${before}${short(task.hold.limit, 40)} is ${task.hold.words}`;
    }
}
