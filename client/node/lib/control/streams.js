// SPDX-License-Identifier: MIT
// Reads the stream of a task: lua/features/observing/streams.lua.
'use strict';
const {abortable} = require('../base/abort.js');
const {StintError} = require('../base/errors.js');
const {objectRead} = require('./status.js');

/** @param {string} id @param {string} text */
function entryRead(id, text) {
    const entry = objectRead(text);
    if (entry.locked !== undefined)
        throw new StintError('INVALID', `task ${id}: ${entry.locked}`);
    delete entry.sealed;
    return entry;
}

/** Yields entries until the task has ended, and returns its status. Throws TIMEOUT at the time `until`.
 * @param {any} caller @param {import('./wait.js').Watches} watches
 * @param {{part: string, id: string, after: number | string, until: number, signal?: AbortSignal}} how */
async function* entriesRead(caller, watches, {part, id, after, until, signal}) {
    let next = '', status = '', texts = [], pauseMs = 0;
    // Resolves to true if there is nothing new.
    const read = async (/** @type {string} */ waiter) => {
        [, next, status, ...texts] = await abortable(signal, () => waiter
            ? caller.call('watch_stream', part, [id, String(after), waiter])
            : caller.call('read_stream', part, [id, String(after)]));
        return next === 'wait' && texts.length === 0;
    };
    while (next !== 'end') {
        const isLate = performance.now() >= until;
        if (isLate || next === '') // The first call only reads.
            await read('');
        else
            pauseMs = await watches.sleepAfter(read, {part, id, until, pauseMs, signal});
        for (const text of texts) {
            signal?.throwIfAborted();
            const entry = entryRead(id, text);
            after = entry.id;
            yield entry;
        }
        if (isLate && next === 'wait')
            throw new StintError('TIMEOUT', `task ${id} has not ended; see \`stint why ${id}\``);
    }
    return status;
}

module.exports = {entriesRead};
