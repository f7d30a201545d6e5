// SPDX-License-Identifier: MIT
// Sends a command to workers, as client/lib/fleet/fleet.c does.
import {StintError} from './errors.js';
import {BATCH_TASKS_MAX} from './generated.js';
import {groupOf, namesCheck} from './names.cjs';

const VERBS = ['disable', 'resume', 'terminate', 'kill'];

/** Returns those of the workers that got it.
 * @param {import('./caller.js').Caller} caller
 * @param {Record<string, any>[]} workers
 * @param {string} verb */
export async function commandSend(caller, workers, verb, options) {
    namesCheck(options, ['worker', 'group', 'limit', 'all']);
    const {worker, limit = 0, all} = options, group = groupOf(options);
    if (!VERBS.includes(verb))
        throw new StintError('INVALID', `the command must be ${VERBS.join(', ')}`);
    if (!Number.isInteger(limit) || limit < 0)
        throw new StintError('INVALID', 'limit: must be a whole number >= 0');
    if (!worker && !group && !limit && !all)
        throw new StintError('INVALID', 'which workers? pass worker, group, limit or all');
    const left = workers.filter((w) => w.status !== 'DEAD' &&
        [undefined, w.name, w.shown].includes(worker) &&
        [undefined, ...w.groups.split(',')].includes(group));
    const told = [], most = limit || Infinity;
    while (left.length > 0 && told.length < most) {
        const some = left.splice(0, Math.min(BATCH_TASKS_MAX, most - told.length));
        const reply = await caller.call('fleet_command', null,
                                        [verb, ...some.map((w) => w.name)]);
        told.push(...some.filter((_, i) => reply[i + 1] === 'OK'));
    }
    if (told.length === 0)
        throw new StintError('NOTFOUND', 'there is no such live worker');
    return told.map(({name, host, pid, groups}) => ({name, host, pid, groups}));
}
