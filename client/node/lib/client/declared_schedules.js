// SPDX-License-Identifier: MIT
// Finds the schedules that functions declare with task(name, {cronline: …}, handler).
'use strict';
const path = require('node:path');

const {Refused, StintError} = require('../base/errors.js');
const {GROUPS, inSnakeCase, namesCheck} = require('../base/option_names.js');
const {synchronize} = require('../control/declaring.js');
const {callerFile, moduleName} = require('../functions/origin.js');
const {registry} = require('../functions/registry.js');
const {defaultClient} = require('./default_client.js');

const FULL_AGAIN_MS = 10000;

/** What the calls of syncSchedules for one owner have asked for. `more` is by the module that has called.
 * @typedef {{more: Map<string, Record<string, any>[]>, options: Record<string, any>}} Request */

/** @type {Map<string, Request>} by owner */
const requests = new Map();
// True in a worker's process, until it has imported all its modules.
let isLoading = process.env.STINT_CHILD_FD !== undefined;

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

/** A schedule exists once by its id, so it ignores the uniqueness of its function.
 * @param {Record<string, any>} options @param {object} given the options that the caller has set */
function withoutUniqueness(options, given = {}) {
    return Object.fromEntries(Object.entries(options).filter(([name]) =>
        name in given || !['unique', 'unique_for', 'on_duplicate'].includes(name)));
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

/** @param {string} owner @param {Request} request */
async function sync(owner, {more, options}) {
    const found = [...registry.tasks.values()].filter(isSchedule).map(({name, defaults}) =>
        ({id: name.replaceAll('/', '.'), function: name, ...withoutUniqueness(defaults)}));
    const further = [...more.values()].reduce((all, later) =>
        [...all.filter(({id}) => !later.some((one) => one.id === id)), ...later], []);
    return synchronize(defaultClient()[GROUPS](), owner, [...found, ...further], options,
                       `${[...more.keys()]};${moduleName(path.resolve(process.argv[1] ?? 'main'))}`);
}

/** @param {string} owner @param {Request} request */
async function syncOrPostpone(owner, request) {
    try {
        return await sync(owner, request);
    } catch (err) {
        // A worker has to start, because only workers drain a full Redis.
        if (!(err instanceof StintError) || err.code !== 'OOM' || !process.env.STINT_WORKER)
            throw err;
        const warn = (/** @type {Error} */ why) => process.emitWarning(
            `the schedules of ${owner} are not synchronized yet: ${why.message}`, 'StintWarning');
        warn(err);
        setTimeout(() => syncOrPostpone(owner, requests.get(owner) ?? request).catch(warn),
                   FULL_AGAIN_MS).unref();
        return {superseded: false, changes: []};
    }
}

/** See index.d.cts.
 * @param {string} owner @param {Record<string, any>} options */
async function syncSchedules(owner, {more = [], ...given} = {}) {
    const options = inSnakeCase(given);
    namesCheck(options, ['release', 'rollback', 'allow_empty', 'dry_run']);
    const request = {options, more: new Map(requests.get(owner)?.more).set(
        moduleName(callerFile(syncSchedules)), Array.from(more, (one) => inSnakeCase(one)))};
    if (options.dry_run)
        return sync(owner, request);
    requests.set(owner, request);
    return isLoading ? {superseded: false, changes: []} : syncOrPostpone(owner, request);
}

// Does what the modules of a worker have asked for during their import.
async function syncLoaded() {
    isLoading = false;
    for (const [owner, request] of requests)
        await syncOrPostpone(owner, request);
}

// Repeats this process's syncSchedules when its worker asks for that.
async function syncAgain() {
    for (const [owner, {more, options}] of requests)
        await sync(owner, {more, options: {...options, rollback: false}}).catch((err) => process.emitWarning(
            `the schedules of ${owner} could not be declared again: ${err.message}`, 'StintWarning'));
}

/** Returns the setting `schedule` of the frame hello, or undefined.
 * @param {import('../tasks/settings.js').Definition} definition */
function unsynchronized({name, defaults: {cronline, id, group}}) {
    return cronline && requests.size === 0 ? `${id ?? name.replaceAll('/', '.')}/${group ?? 'main'}` : undefined;
}

module.exports = {OF_THE_SCHEDULE, notOfOneRun, syncAgain, syncLoaded, syncSchedules, unsynchronized,
                  withoutUniqueness};
