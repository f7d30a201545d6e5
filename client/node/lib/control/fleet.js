// SPDX-License-Identifier: MIT
// Commands to workers, and the settings, the backlog and the counts of groups.
'use strict';
const {StintError} = require('../base/errors.js');
const {CHUNK_TASKS_MAX} = require('../base/generated.js');

// ---- Commands ---------------------------------------------------------------
// Sends a command to workers, as client/lib/fleet/fleet.c does.

const VERBS = ['disable', 'resume', 'terminate', 'kill'];

/** Returns those of the workers that got it.
 * @param {import('../connection/scripts.js').Caller} caller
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
        const some = left.splice(0, Math.min(CHUNK_TASKS_MAX, most - told.length - perhaps));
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

// ---- Settings ---------------------------------------------------------------
// Changes the settings of a group, as client/lib/groups/settings.c does: in part 0 first.
// Who copies them looks at part 0 again afterwards, so the last change wins in all.

const SPREAD_TRIES = 20; // of others' changes in a row

/** @param {import('../connection/scripts.js').Caller} caller
 * @param {import('../connection/routing.js').Groups} groups
 * @param {string} group
 * @param {import('../connection/verbs.js').Verb} verb
 * @param {string[]} args */
async function settingsChange(caller, groups, group, verb, args = []) {
    if (typeof group !== 'string')
        throw new TypeError('pass the name of a group');
    await groups.wanted(group);
    await caller.call(verb, group, args);
    await groups.register(group);
    await settingsSpread(caller, groups, group);
}

/** Copies those of part 0 to the others.
 * @param {string} group */
async function settingsSpread(caller, groups, group) {
    for (let i = 0, given; i < SPREAD_TRIES; i++) {
        const reply = await caller.call('set_parts', group, ['settings', '-', '1', '1', '']);
        if (!groups.learn(group, Number(reply[2]), true) && reply[8] === given)
            return;
        given = reply[8];
        await Promise.all(groups.partsNamed(group).slice(1).map((part) =>
            caller.call('set_parts', part, ['take', '-', '1', '1', given])));
    }
}

// ---- Backlog ----------------------------------------------------------------
// Adds up the late tasks of a group's parts, as client/lib/fleet/backlog.c does.

const REASONS = ['worker', 'paused', 'function', 'breaker', 'limit', 'parent'];

function compare(a, b) {
    return REASONS.indexOf(a.reason) - REASONS.indexOf(b.reason) ||
        Number(b.name === null) - Number(a.name === null) ||
        b.tasks - a.tasks || (a.name < b.name ? -1 : 1);
}

/** @param {import('../connection/scripts.js').Caller} caller
 * @param {import('../connection/routing.js').Groups} groups
 * @param {string} group */
async function backlogRead(caller, groups, group) {
    const rows = new Map();
    for (const part of groups.partsNamed(group)) {
        const reply = await caller.call('backlog', part, []);
        for (let i = 1; i < reply.length; i += 6) {
            const [reason, name, tasks, wait, age, complete] = reply.slice(i, i + 6);
            const row = rows.get(`${reason} ${name}`);
            rows.set(`${reason} ${name}`, {
                group_name: group, reason, name: name || null,
                tasks: (row?.tasks ?? 0) + Number(tasks),
                wait_s: Math.max(row?.wait_s ?? 0, wait / 1000),
                age_s: Math.max(row?.age_s ?? 0, age / 1000),
                complete: (row?.complete ?? true) && complete === '1'});
        }
    }
    return [...rows.values()].filter((row) => REASONS.includes(row.reason)).sort(compare);
}

// ---- Counts -----------------------------------------------------------------
// Counts the tasks of a group by status, as client/lib/fleet/counts.c does.

const COUNTED_MAX = 100000; // ended tasks of a group whose records are read

/** @param {import('../connection/scripts.js').Caller} caller
 * @param {import('../connection/routing.js').Groups} groups
 * @param {string} group */
async function countsRead(caller, groups, group) {
    /** @type {Record<string, number>} */
    const counts = {queued: 0, assigned: 0, running: 0, completed: 0, failed: 0, timeout: 0,
                    stopped: 0, expired: 0};
    const parts = groups.partsNamed(group);
    const depth = String(Math.floor(COUNTED_MAX / parts.length));
    let guessed = 0;
    for (const part of parts) {
        let cursor = '';
        do {
            const reply = await caller.call('kinds', part, [cursor, depth, 'status']);
            cursor = reply[1];
            guessed += Number(reply[3]);
            for (let i = 4; i < reply.length; i += 2)
                counts[reply[i].toLowerCase()] += Number(reply[i + 1]);
        } while (cursor !== '');
    }
    return {group_name: group, ...counts, complete: guessed === 0};
}

module.exports = {backlogRead, commandSend, countsRead, settingsChange, settingsSpread};
