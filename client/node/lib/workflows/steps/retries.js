// SPDX-License-Identifier: MIT
// Reads the timeout, the retries and the limits that a step has of its own.
'use strict';
const {ASKED_RETRIES_MAX, TEN_YEARS_S} = require('../../base/generated.js');
const {timeRead} = require('../../base/time.js');
const {registry} = require('../../functions/registry.js');
const {valueRead} = require('../../queueing/options.js');
const {warn} = require('../warn.js');
const {inside} = require('./current.js');

const RETRY_OPTIONS = ['retry_failed', 'retry_delay', 'retry_backoff', 'retry_max_delay'];
const SPAN_OPTIONS = ['timeout', 'retry_delay', 'retry_max_delay'];

const RULE_OPTIONS = ['timeout', 'retry_on', 'limits', 'costs', ...RETRY_OPTIONS];

/** @typedef {object} Rules
 * @property {string} detail follows in the detail of a failure
 * @property {number} [timeoutMs]
 * @property {number} [retries]
 * @property {Function[]} [retryOn]
 * @property {string[]} [limits]
 * @property {Record<string, number>} [costs]
 * @property {object} [notes] are stored beside the step's result or error
 * @property {Map<string, number>} [spent] once the step has its slots */

/** @type {Rules} */
const NO_RULES = {detail: ' retry=,,,'};

/** @type {WeakMap<object, number>} */
const delays = new WeakMap();

/** @param {unknown} seconds */
function msOf(seconds) {
    return seconds === undefined ? undefined : Math.ceil(Math.round(Number(seconds) * 1e6) / 1e3);
}

/** Returns the seconds of a text such as 90s or +2h, and NaN for another text.
 * @param {string} span */
function secondsOf(span) {
    return timeRead(`+${span.replace(/^\+/, '')}`)?.ms / 1000;
}

/** @param {string} name of the step @param {Record<string, any>} options @returns {Rules} */
function rulesRead(name, options) {
    /** @type {Record<string, any>} */
    const own = {}, errors = {};
    for (const key of ['timeout', 'limits', 'costs', ...RETRY_OPTIONS]) {
        const given = options[key] ?? undefined;
        const seconds = SPAN_OPTIONS.includes(key) && typeof given === 'string'
            ? secondsOf(given) : NaN;
        valueRead(key, Number.isNaN(seconds) ? given : seconds, own, errors);
    }
    const retryOn = options.retry_on == null ? undefined : [options.retry_on].flat();
    if (retryOn?.some((one) => typeof one !== 'function'))
        errors.retry_on = 'must be classes of errors, or functions';
    const limits = own.limits?.length > 0 ? own.limits : undefined;
    if (limits === undefined && Object.keys(own.costs ?? {}).length > 0)
        errors.costs ??= 'need limits';
    for (const [key, text] of Object.entries(errors))
        throw new TypeError(`step ${name}: ${key}: ${text}`);
    const retries = own.retry_failed && Math.min(own.retry_failed, 1e14);
    const detail = ` retry=${
        [retries, msOf(own.retry_delay), own.retry_backoff, msOf(own.retry_max_delay)].join(',')}`;
    return {detail, timeoutMs: msOf(own.timeout), retries, retryOn, limits, costs: own.costs};
}

/** Sets the delay before the retry of an error, if its step has one left.
 * @param {Error} err @param {number} seconds */
function delayed(err, seconds) {
    delays.set(err, seconds);
    return err;
}

/** Returns the detail of a failure. A Retry chooses the delay.
 * @param {Record<string, any>} task @param {Rules} rules
 * @param {number | 'now' | undefined} advice `retry` of the frame "failed" @param {any} err */
function detailOf(task, rules, advice, err) {
    if (delays.has(err))
        return ` retry=${rules.retries ?? ''},${msOf(delays.get(err))},1,0`;
    const retries = rules.retries ?? ('retry_failed' in task ? '' : ASKED_RETRIES_MAX);
    return advice === undefined ? rules.detail : ` retry=${retries},${
        advice === 'now' ? 0 : msOf(Math.min(advice, TEN_YEARS_S))},1,0`;
}

/** Returns the option, with its value, that has ended a step although the workflow's task() gives more.
 * @param {import('../../worker/run.js').Run} run @param {Rules} rules @param {boolean} isTimeout */
function raisedOption(run, rules, isTimeout) {
    const now = registry.tasks.get(run.function)?.defaults ?? {}, retries = run.task.retry_failed ?? 0;
    if (isTimeout && rules.timeoutMs === undefined && msOf(now.timeout) > msOf(run.timeout))
        return `timeout=${run.timeout}`;
    const hasMore = retries >= 0 && (now.retry_failed < 0 || now.retry_failed > retries);
    return hasMore && rules.retries === undefined ? `retry_failed=${retries}` : undefined;
}

/** Warns if a step without options calls a task that has some as a plain function.
 * @param {string} name of the task @param {Record<string, unknown>} defaults its options */
function plainCallCheck(name, defaults) {
    const step = inside.getStore();
    if (step?.rules === NO_RULES && !step.name.includes('#') &&
        (defaults.timeout ?? defaults.retry_failed ?? defaults.limits))
        warn(step.flow.run, `step ${step.name} calls ${name} as a plain function, and so without its timeout, ` +
            'retries and limits. Pass these as options of the step, or use run.call.');
}

module.exports = {NO_RULES, RULE_OPTIONS, delayed, detailOf, plainCallCheck, raisedOption, rulesRead, secondsOf};
