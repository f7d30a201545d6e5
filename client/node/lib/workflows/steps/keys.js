// SPDX-License-Identifier: MIT
// Makes the key of a step, which is the same for all its tries.
'use strict';
const {createHash} = require('node:crypto');

/** tests/vectors/step_keys.json has examples.
 * @param {Record<string, any>} task @param {string} name */
function stepKey(task, name) {
    const scheduled = task.workflow?.unscheduled ? '' : task.scheduled_time ?? '';
    return createHash('sha256').update(
        `${task.group_name ?? 'main'}/${task.id} ${task.queued_time ?? ''} ${
            scheduled} ${task.workflow?.generation ?? 0} ${name}`)
        .digest('hex').slice(0, 32);
}

module.exports = {stepKey};
