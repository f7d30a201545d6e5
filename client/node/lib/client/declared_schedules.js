// SPDX-License-Identifier: MIT
// Finds the schedules that functions declare with task(name, {cronline: …}, handler).
'use strict';
const {Refused, StintError} = require('../base/errors.js');
const {inSnakeCase} = require('../base/option_names.js');
const {registry} = require('../functions/registry.js');
const {defaultClient} = require('./default_client.js');

const FULL_AGAIN_MS = 10000;

/** Repeats the last synchronization of each owner.
 * @type {Map<string, () => Promise<unknown>>} */
const synced = new Map();

/** @param {import('../tasks/settings.js').Definition} definition */
function isSchedule({name, defaults}) {
    const {cronline, period, repeats, retry_failed: retries, retry_delay: delay} = defaults;
    if (cronline)
        return true;
    if ((period ?? null) === null || (repeats ?? 0) !== 0)
        return false;
    if (retries && (repeats ?? delay ?? null) === null)
        throw new Refused('INVALID', {period: `in ${name} it may mean a schedule or the pause ` +
            'before a retry: add repeats: 0, or write retry_delay'});
    return true;
}

// The options that belong to a function's schedule, and not to its other tasks.
const OF_THE_SCHEDULE = ['id', 'cronline', 'timezone', 'missed', 'repeats', 'prevent_drift',
                         'on_failure', 'start_time', 'stop_time'];

/** Returns the function's options that a task of delay() does not get, so that it is one run and
 * no copy of the function's schedule.
 * @param {import('../tasks/settings.js').Definition} definition
 * @param {object} given the options that the caller has set */
function notOfOneRun({defaults: {cronline, period, repeats, id}}, given) {
    const isRun = !['cronline', 'period', 'repeats'].some((name) => name in given) &&
        (cronline || ((period ?? null) !== null && (repeats ?? (id ? 0 : 1)) === 0));
    return isRun ? OF_THE_SCHEDULE.filter((name) => !(name in given)) : [];
}

/** See index.d.cts.
 * @param {string} owner @param {Record<string, any>} options */
async function syncSchedules(owner, {more = [], ...given} = {}) {
    const options = inSnakeCase(given);
    const found = [...registry.tasks.values()].filter(isSchedule).map(({name, defaults}) =>
        ({id: name.replaceAll('/', '.'), function: name, ...defaults}));
    const schedules = [...found, ...more], {dry_run: dryRun} = options;
    let result;
    try {
        result = await defaultClient().syncSchedules(owner, schedules, options);
    } catch (err) {
        // A worker has to start, because only workers drain a full Redis.
        if (!(err instanceof StintError) || err.code !== 'OOM' || dryRun || !process.env.STINT_WORKER)
            throw err;
        const warn = (/** @type {Error} */ why) => process.emitWarning(
            `the schedules of ${owner} are not synchronized yet: ${why.message}`, 'StintWarning');
        warn(err);
        setTimeout(() => syncSchedules(owner, {more, ...options}).catch(warn), FULL_AGAIN_MS).unref();
        return {superseded: false, changes: []};
    }
    if (!dryRun)
        synced.set(owner, () =>
            defaultClient().syncSchedules(owner, schedules, {...options, rollback: false}));
    return result;
}

// Repeats this process's syncSchedules when its worker asks for that.
async function syncAgain() {
    for (const [owner, repeat] of synced)
        await repeat().catch((err) => process.emitWarning(
            `the schedules of ${owner} could not be declared again: ${err.message}`, 'StintWarning'));
}

module.exports = {OF_THE_SCHEDULE, notOfOneRun, syncAgain, syncSchedules};
