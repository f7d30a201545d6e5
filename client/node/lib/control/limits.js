// SPDX-License-Identifier: MIT
// Limits and circuit breakers.
'use strict';
const {StintError} = require('../base/errors.js');
const {customerOf, isLimit, uniqueStored} = require('../base/ids.js');
const {timeWrite} = require('../base/time.js');
const {settingsSpread} = require('./fleet.js');

// ---- Limits -----------------------------------------------------------------
// Limits of a group, as set_limit.lua takes them and limits.lua returns them.

const VALUES = ['running', 'rate', 'per', 'burst', 'waiting', 'weight'];

/** @param {Record<string, any>} values */
function limitWords(values) {
    const words = [];
    for (const [name, value] of Object.entries(values)) {
        const isTime = name === 'per' || name === 'hold';
        if (value === 'none' && !isTime) {
            words.push(name, '0');
            continue;
        }
        if (!(isTime ? Number.isFinite : Number.isInteger)(value) || value < 0)
            throw new StintError('INVALID', `${name} must be a ${
                isTime ? '' : 'whole '}number >= 0`);
        const isZero = value === 0 && !isTime && name !== 'burst'; // To the script, 0 is none.
        words.push(name, isZero ? 'zero' : String(isTime ? Math.round(value * 1000) : value));
    }
    if (words.length === 0)
        throw new StintError('INVALID',
                             `pass at least one of ${VALUES.join(', ')}`);
    return words;
}

/** @param {string[]} six */
function limitRow([limit, text, ...counts]) {
    const set = Object.fromEntries(text.split(' ').map((one) => one.split('=')));
    const values = VALUES.map((name) => [name, !(name in set) ? null
        : name === 'per' ? set.per / 1000 : set[name] === 'zero' ? 0 : Number(set[name]) || 'none']);
    const [slots, running, waiting, started] = counts.map(Number);
    return {limit, ...Object.fromEntries(values), tasks_running: running,
            tasks_ready: slots - running, tasks_waiting: waiting,
            tasks_started: started, ...('paused' in set && {paused: true}),
            ...('held' in set && {held: set.held / 1000})};
}

/** @typedef {import('../connection/routing.js').Groups} Groups */

/** Returns the part that has the original settings of the limit.
 * @param {Groups} groups @param {string} group @param {string} limit */
function limitRoute(groups, group, limit) {
    const customer = isLimit(limit) ? customerOf(limit) : null;
    return customer === null ? group : groups.route(group, uniqueStored(customer));
}

/** Sets a limit in all parts that need it. Without words, it deletes all that is set.
 * @param {Groups} groups @param {string} group @param {string} limit @param {string[]} words */
async function limitSet(groups, group, limit, words) {
    const {caller} = groups, [name] = limit.split('/', 1);
    await groups.wanted(group);
    await groups.register(group);
    await caller.call('set_limit', limitRoute(groups, group, limit), [limit, ...words]);
    if (groups.partsOf(group) === 1)
        return;
    if (name !== limit) { // All parts must know the name, so that other keys may start.
        if ((await caller.call('set_parts', group, ['settings']))[8].includes(` ${name}(`))
            return;
        await caller.call('set_limit', group, [name, 'hold', '']);
    }
    await settingsSpread(caller, groups, group);
}

/** @param {import('../connection/scripts.js').Caller} caller @param {string} part
 * @param {string} [limit] */
async function partList(caller, part, limit) {
    const rows = new Map(); // pages may overlap
    let cursor = '0';
    do {
        const reply = await caller.call('limits', part,
            limit === undefined ? [cursor] : [cursor, limit]);
        for (let i = 2; i < reply.length; i += 6)
            rows.set(reply[i], limitRow(reply.slice(i, i + 6)));
        cursor = reply[1];
    } while (cursor !== '0');
    return rows;
}

/** A name has the settings of part 0, and the counts of all parts.
 * @param {Groups} groups @param {string} group @param {string} [limit] */
async function limitsList(groups, group, limit) {
    const rows = new Map();
    for (const part of limit !== undefined && customerOf(limit) !== null
        ? [limitRoute(groups, group, limit)] : groups.partsNamed(group))
        for (const [name, row] of await partList(groups.caller, part, limit)) {
            const first = rows.get(name);
            if (first === undefined)
                rows.set(name, row);
            else
                for (const count of Object.keys(row).filter((key) => key.startsWith('tasks_')))
                    first[count] += row[count];
        }
    return [...rows.keys()].sort().map((name) => rows.get(name));
}

// ---- Circuit breakers -------------------------------------------------------
// Circuit breakers. Each part of a group has its own.

// Joins the replies of breakers.lua. A breaker is open if any part's is.
/** @param {string[][]} replies */
function breakersRead(replies) {
    const rows = new Map();
    for (const reply of replies)
        for (let i = 4; i < reply.length; i += 7) {
            const [name, state, since, trial, held, digest, id] = reply.slice(i, i + 7);
            const row = rows.get(name) ?? {function: name, tasks_held: 0};
            rows.set(name, row);
            row.tasks_held += Number(held);
            if (row.state !== 'open' && row.state !== state)
                Object.assign(row, {
                    state, since: timeWrite(Number(since)), digest, task_id: id,
                    next_trial: state === 'open' ? timeWrite(Number(trial)) : null});
        }
    return {failures: Number(replies[0][1]), window: Number(replies[0][2]) / 1000,
            functions: [...rows.values()]};
}

module.exports = {breakersRead, limitRoute, limitSet, limitWords, limitsList, VALUES};
