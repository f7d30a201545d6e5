// SPDX-License-Identifier: MIT
// Sends a command to workers, as client/lib/fleet/fleet.c does.
'use strict';
const {StintError} = require('./errors.js');
const {BATCH_TASKS_MAX} = require('./generated.js');

const VERBS = ['disable', 'resume', 'terminate', 'kill'];

/** Returns those of the workers that got it.
 * @param {import('./caller.js').Caller} caller
 * @param {Record<string, any>[]} workers
 * @param {string} verb */
async function commandSend(caller, workers, verb, options) {
    const {worker, limit = 0, all, group} = options;
    if (!VERBS.includes(verb))
        throw new StintError('INVALID', `the command must be ${VERBS.join(', ')}`);
    if (!worker && !group && !limit && !all)
        throw new StintError('INVALID', 'which workers? pass worker, group, limit or all');
    const left = workers.filter((w) => w.status !== 'DEAD' &&
        [undefined, w.name, w.shown].includes(worker) &&
        [undefined, ...w.groups.split(',')].includes(group));
    const told = [], most = limit || Infinity;
    let perhaps = 0; // gone now, but an earlier try may have reached them
    while (left.length > 0 && told.length + perhaps < most) {
        const some = left.splice(0, Math.min(BATCH_TASKS_MAX, most - told.length - perhaps));
        const seen = {};
        const reply = await caller.call('fleet_command', null,
                                        [verb, ...some.map((w) => w.name)], seen);
        const reached = some.filter((_, i) => reply[i + 1] === 'OK');
        told.push(...reached);
        perhaps += seen.isRepeated ? some.length - reached.length : 0;
    }
    if (perhaps > 0) {
        throw new StintError('UNKNOWN',
            'a worker has gone while Redis did not answer, and may have got the command');
    }
    if (told.length === 0)
        throw new StintError('NOTFOUND', 'there is no such live worker');
    return told.map(({name, host, pid, groups}) => ({name, host, pid, groups}));
}

module.exports = {commandSend};
