/* SPDX-License-Identifier: MIT */
/* The sessions among the limits of a task, with the values that they have now. */
import {h} from '../base/dom.js';
import {get, seg} from '../base/api.js';
import {bytes, pretty} from '../base/format.js';
import {facts, taskLink, text, when} from '../widgets/parts.js';

/* Returns the session, or null if the limit is none. `known` says that of each limit that was read. */
async function read(group, limit, known, signal) {
    const path = `/groups/${seg(group)}`;
    if (known.get(limit) === false) return null;
    if (!known.has(limit)) {
        const {sessions, cursor} = await get(`${path}/sessions`, {name: limit.split('/')[0]}, signal);
        if (!sessions.length && !cursor) return null;
    }
    const session = await get(`${path}/session`, {limit}, signal)
        .catch((e) => (e.status === 404 ? null : Promise.reject(e)));
    known.set(limit, Boolean(session));
    return session;
}

export async function sessionsOf({group_name: group, limits}, known, signal) {
    const keys = [...new Set(limits ?? [])].filter((limit) => limit.includes('/'));
    return (await Promise.all(keys.map((limit) => read(group, limit, known, signal)))).filter(Boolean);
}

export function sessionCard(one, task) {
    const {session: name, blocked_by: id, group_name} = one;
    return h('section', {class: 'card'}, h('h2', null, 'Session ', text(name)),
        facts([['Blocked by', id && (id === task.id ? 'this task' : taskLink({id, group_name}))],
            ['Value now', one.bytes ? bytes(one.bytes) : 'none'],
            ['Stored', one.stored_time && when(one.stored_time)],
            ['Expires', one.expires_time && when(one.expires_time)],
            ['Encrypted', one.locked && text(one.locked, 300)]]),
        one.result !== undefined && h('pre', {tabindex: 0, 'aria-label': `Value of ${name}`}, pretty(one.result)));
}
