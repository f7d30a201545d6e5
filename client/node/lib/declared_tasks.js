// SPDX-License-Identifier: MIT
// Finds the schedules that functions declare with task(name, {cronline: …}, handler).
import {defaultClient} from './define.js';
import {Refused} from './errors.js';
import {registry} from './registry.cjs';

/** @param {import('./definition.cjs').Definition} definition */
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

/** See index.d.cts.
 * @param {string} owner @param {{more?: Iterable<Record<string, any>>}} options */
export async function syncSchedules(owner, {more = [], ...options} = {}) {
    const found = [...registry.tasks.values()].filter(isSchedule).map(({name, defaults}) =>
        ({id: name.replaceAll('/', '.'), function: name, ...defaults}));
    return defaultClient().syncSchedules(owner, [...found, ...more], options);
}
