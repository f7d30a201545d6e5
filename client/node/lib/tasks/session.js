// SPDX-License-Identifier: MIT
// A value for each key of a limit (docs/guides/sessions.md).
'use strict';
const {StintError} = require('../base/errors.js');
const {isGroup, isLimit} = require('../base/ids.js');
const {GROUPS, idText} = require('../base/option_names.js');
const {inSeconds} = require('../base/time.js');
const {defaultClient} = require('../client/default_client.js');
const {sessionRead} = require('../control/sessions.js');
const {markFinal} = require('../runs/outcome.js');
const {SESSIONS} = require('../worker/sessions.js');
const {declare} = require('./limit.js');

/** @param {string} name @param {{ttl?: any, group?: string}} options */
function session(name, {ttl, group = 'main', ...rest} = {}) {
    const seconds = ttl === null ? 'forever' : inSeconds(ttl);
    if (!isLimit(name) || name.includes('/'))
        throw new StintError('INVALID', 'a session has the name of a limit, without a key');
    if (Object.keys(rest).length > 0)
        throw new StintError('INVALID', 'the options of a session are ttl and group');
    if (ttl !== null && !(Number.isFinite(seconds) && seconds >= 0.001))
        throw new StintError('INVALID', 'ttl must be a span such as 30d, seconds above 0, or null for ever');
    if (!isGroup(group))
        throw new StintError('INVALID', 'group must be the name of a group');
    declare(name, {session: seconds, group: [group]});

    /** @param {any} run @returns {import('../worker/sessions.js').RunSessions} */
    function sessionsOf(run) {
        const found = run?.[SESSIONS]?.();
        if (found === undefined)
            throw markFinal(new Error(`the session ${name} needs the run of a queued task, without ` +
                'collect, as its first argument. In a test, queue the task within testing()'));
        return found;
    }

    return {
        name,
        group,
        load: async (run, fallback = null) => await sessionsOf(run).load(name) ?? fallback,
        store: (run, value) => sessionsOf(run).store(name, value),
        async get(key, fallback = null) {
            const text = idText(key);
            if (typeof text !== 'string' || !isLimit(`${name}/${text}`))
                throw new StintError('INVALID', `${String(key).slice(0, 100)} is not the key of a limit`);
            return await sessionRead(defaultClient()[GROUPS]().timed(), group, `${name}/${text}`) ?? fallback;
        }};
}

module.exports = {session};
