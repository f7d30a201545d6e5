// SPDX-License-Identifier: MIT
// Generated from schema/ by tools/generate. Do not edit.
'use strict';
// The kinds of a QUEUED task.
const KINDS = ['due', 'later', 'waiting', 'paused', 'retrying', 'schedule', 'disabled'];

/** @param {{rules: Record<string, any>, next: number}} st @param {number} nowMs */
function kindOf({rules, next}, nowMs) {
    if ((rules.disabled ?? 0) > 0)
        return 'disabled';
    if ((rules.cron ?? 0) > 0 || (rules.repeats ?? 1) !== 1)
        return 'schedule';
    if ((rules.failed ?? 0) > (rules.past ?? 0))
        return 'retrying';
    if ((rules.awaits ?? 0) > 0 || (rules.steps ?? 0) > 0 || (rules.saved ?? 0) > 0)
        return 'paused';
    if ((rules.wait ?? 0) > 0)
        return 'waiting';
    if (next > nowMs)
        return 'later';
    return 'due';
}

module.exports = {KINDS, kindOf};
