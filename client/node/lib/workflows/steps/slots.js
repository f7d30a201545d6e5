// SPDX-License-Identifier: MIT
// Takes the slots of a step's limits before its work, and gives them back after it
// (worker/PROTOCOL.md, The limits of a step).
'use strict';
const {COST_MAX, TEN_YEARS_S} = require('../../base/generated.js');
const {failureFrame} = require('../../runs/outcome.js');
const {WAITS} = require('../journal/journal.js');
const {warn} = require('../warn.js');
const {inside} = require('./current.js');

/** @typedef {import('./retries.js').Rules} Rules */

/** Adds to what the step of the calling code has cost. Returns false if it has no such limit.
 * @param {string} limit @param {number} cost */
function spendInStep(limit, cost) {
    const {limits, spent} = inside.getStore()?.rules ?? {};
    if (spent === undefined || !limits.some((one) => one === limit || one.split('/')[0] === limit))
        return false;
    spent.set(limit, Math.min((spent.get(limit) ?? 0) + cost, COST_MAX));
    return true;
}

/** Returns the limit that a Retry holds, with the ms.
 * @param {{error?: unknown} | undefined} failure */
function holdOf(failure) {
    /** @type {{type?: string, limit?: string, retry?: unknown}} */
    const frame = failure ? failureFrame(failure.error) : {};
    const {limit, retry} = frame;
    return limit ? {[limit]: Math.round(Math.min(Number(retry) || 0, TEN_YEARS_S) * 1000)} : {};
}

/** Does the work of a step with limits. Throws WAITS if they lack room.
 * @param {import('../workflow.js').Workflow} flow @param {string} name @param {Rules} rules
 * @param {(rules: Rules) => Promise<unknown>} work
 * @param {() => Map<string, {error?: unknown} | undefined>} retrying returns the steps without which
 *     the workflow must not end */
async function withSlots({journal, run}, name, rules, work, retrying) {
    const verdict = journal.restartClock === undefined || journal.mustLeave ? undefined
        : await journal.take(name, rules.limits, rules.costs);
    if (verdict === 'WAITING') {
        retrying().set(name, undefined);
        throw WAITS;
    }
    if (verdict === 'IGNORED' && !name.includes('#'))
        warn(run, `step ${name} runs without its limits, because its workflow began before release 0.5.0.`);
    if (verdict !== 'OK')
        return work({...rules, limits: undefined});
    const spent = new Map();
    let failure;
    try {
        return await work({...rules, spent});
    } catch (err) {
        failure = err === WAITS ? retrying().get(name) : undefined;
        throw err;
    } finally {
        journal.give(name, Object.fromEntries(spent), holdOf(failure));
    }
}

module.exports = {spendInStep, withSlots};
