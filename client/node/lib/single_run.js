// SPDX-License-Identifier: MIT
// Lets delay() queue one run of a function whose options declare a schedule.
'use strict';
const {GROUPS} = require('./names.js');

/** @typedef {import('./definition.js').Definition} Definition */

// The options that belong to a function's schedule, and not to its other tasks.
const OF_THE_SCHEDULE = ['id', 'cronline', 'timezone', 'missed', 'repeats', 'prevent_drift',
                         'on_failure', 'start_time', 'stop_time'];

/** Returns whether a task with the function's defaults would be a copy of its schedule.
 * @param {Definition} definition @param {object} given the options that the caller has set */
function copiesSchedule({defaults: {cronline, period, repeats, id}}, given) {
    if (['cronline', 'period', 'repeats'].some((name) => name in given))
        return false;
    return Boolean(cronline) || ((period ?? null) !== null && (repeats ?? (id ? 0 : 1)) === 0);
}

/** Returns the options for such a call. If the schedule has been synchronized, they queue one run.
 * Otherwise they stay, because the call is then how the program creates its schedule.
 * @param {any} client @param {Definition} definition @param {Record<string, any>} options
 * @param {object} given */
async function singleRun(client, {name, defaults}, options, given) {
    const group = defaults.group ?? 'main', id = defaults.id ?? name.replaceAll('/', '.');
    const groups = (await client[GROUPS]()).timed();
    await groups.refresh(group);
    const [, record] = await groups.caller.call('task_status', groups.route(group, id), ['1', id]);
    if (record.includes(' owner=')) {
        const single = {...options};
        for (const option of OF_THE_SCHEDULE.filter((one) => !(one in given)))
            delete single[option];
        return single;
    }
    if (!options.id)
        process.emitWarning(`${name} has not been synchronized, so this call creates one more ` +
            'schedule. For a single run, call syncSchedules() first', 'StintWarning');
    return options;
}

module.exports = {copiesSchedule, singleRun};
