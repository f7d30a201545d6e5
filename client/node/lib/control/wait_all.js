// SPDX-License-Identifier: MIT
// Finds tasks by their ids, in whichever groups they are, and waits until all have ended.
'use strict';
const {StintError, waitTimeout} = require('../base/errors.js');
const {memory} = require('../connection/testing_switch.js');
const {hasEnded, isThere, stateRead} = require('./status.js');

// Returns the ID of GROUP/ID.
const bareId = (id) => String(id).replace(/^[^/]+\//, '');

function notFound(id) {
    return new StintError('NOTFOUND', `there is no task ${id}. An ended task is deleted ` +
        'after its result_ttl, or when Redis is short of memory. To read it later, give it a ' +
        'longer result_ttl');
}

// Ids are unique in a group only.
function several(one, other, id) {
    return new StintError('INVALID', `groups ${one} and ${other} have a task ${
        id}: say which one is meant (group)`);
}

/** Returns the statuses, and the group of each id. With `stopsAtLost`, it returns the first
 * missing id as `lost` instead of throwing, and waits only for the tasks before it.
 * @param {{client: import('../client/client.js').Client, groups: import('../connection/routing.js').Groups,
 *     watches: import('./wait.js').Watches}} by
 * @param {string | Iterable<string>} ids
 * @param {{timeout?: number, signal?: AbortSignal, group?: string}} options */
async function waitAll({client, groups, watches}, ids, options, stopsAtLost = false) {
    const {timeout = Infinity, signal, group} = options;
    if (Number.isNaN(Number(timeout)))
        throw new StintError('INVALID', 'timeout: must be a number of seconds');
    const all = typeof ids === 'string' ? [ids] : [...ids];
    await memory.active?.wait(client, all, {group, timeout, signal});
    const until = performance.now() + timeout * 1000;
    const where = new Map(); // id -> group
    const ended = new Map(); // id -> status
    /** @param {string} id @param {string[]} row of Groups.look */
    const endNote = (id, [record = '', text = ''] = []) => {
        const {status} = stateRead(record);
        if (hasEnded(status) || !isThere(text))
            ended.set(id, hasEnded(status) ? status : 'GONE');
    };
    const groupNamed = (id) => /^[^/]+(?=\/)/.exec(id)?.[0] ?? group;
    for (const named of new Set(all.map(groupNamed))) {
        const own = [...new Set(all.filter((id) => groupNamed(id) === named))];
        const found = await groups.find(await groups.wanted(named), own.map(bareId));
        for (const [name, here] of found) {
            for (const id of here.size > 0 ? own.filter((one) => here.has(bareId(one))) : []) {
                if (where.has(id))
                    throw several(where.get(id), name, id);
                where.set(id, name);
                endNote(id, here.get(bareId(id)));
            }
        }
    }
    const lost = all.find((id) => !where.has(id));
    if (lost !== undefined && !stopsAtLost)
        throw notFound(lost);
    if (lost !== undefined)
        all.length = all.indexOf(lost);
    for (let pauseMs = 0; ;) {
        const open = all.filter((id) => !ended.has(id));
        if (open.length === 0)
            return {statuses: all.map((id) => ended.get(id)), where, lost};
        if (performance.now() >= until)
            throw waitTimeout(open[0], `${open.length} of ${
                all.length} have not ended; see \`stint why ${open[0]}\``);
        signal?.throwIfAborted();
        const groupOf = new Map(open.map((id) => [bareId(id), where.get(id)]));
        pauseMs = await watches.sleep(
            [...groupOf.keys()], (id) => groups.route(groupOf.get(id), id), until,
            pauseMs, signal);
        for (const name of new Set(open.map((id) => where.get(id)))) {
            const some = open.filter((id) => where.get(id) === name);
            const here = await groups.look(name, some.map(bareId));
            some.forEach((id) => endNote(id, here.get(bareId(id))));
        }
    }
}

module.exports = {bareId, notFound, several, waitAll};
