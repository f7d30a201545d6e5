/* SPDX-License-Identifier: MIT */
/* Which limits are paused or held, and until when. */
import {get, now, seg} from '../base/api.js';
import {short, time} from '../base/format.js';

const ASKED_MAX = 200; /* how many groups a page asks about, and how many single limits of each */
/* The list of a group's limits may be cut if it has so many rows, or so many that are held. */
const LISTED_MAX = 1000;
export const HELD_MAX = 100;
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

/* Returns the limits of a group by name. Those in `shown` are there if they are paused or held. */
export async function limitsOf(group, shown, signal) {
    const read = async (limit) => (await get(`/groups/${seg(group)}/limits`, {limit}, signal)).limits;
    const listed = await read();
    const byName = new Map(listed.map((l) => [l.limit, l]));
    if (listed.length < LISTED_MAX && listed.filter((l) => l.held > 0).length < HELD_MAX) return byName;
    const missing = [...new Set(shown.flatMap((limit) => [limit.split('/')[0], limit]))]
        .filter((limit) => !byName.has(limit)).slice(0, ASKED_MAX);
    for (const [l] of await Promise.all(missing.map(read)))
        if (l.paused || l.held > 0) byName.set(l.limit, l);
    return byName;
}

/* Takes the [group, limit] of the rows that a page shows. Returns stateOf(group, limit) for them. */
export async function statesOf(shown, signal) {
    const all = new Map(await Promise.all([...Map.groupBy(shown, ([group]) => group)].slice(0, ASKED_MAX)
        .map(async ([group, own]) => [group, await limitsOf(group, own.map(([, limit]) => limit), signal)])));
    return (group, limit) => stateOf(all.get(group) ?? new Map(), limit);
}

/* Sets `hold` of each QUEUED task that names a held limit, and says that in its reason. */
export async function noteHolds(tasks, signal) {
    const limited = tasks.filter((task) => task.status === 'QUEUED' && task.limits?.length > 0);
    const state = await statesOf(limited.flatMap((task) => task.limits.map((limit) => [task.group_name, limit])),
        signal);
    for (const task of limited) {
        task.hold = task.limits.map((limit) => state(task.group_name, limit).hold).find(Boolean);
        if (!task.hold) continue;
        const before = task.reason === 'waiting for its limits' ? '' : `${task.reason}; `;
        task.reason = `${before}${short(task.hold.limit, 40)} is ${task.hold.words}`;
    }
}
