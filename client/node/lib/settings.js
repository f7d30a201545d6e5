// SPDX-License-Identifier: MIT
// Changes the settings of a group, as client/lib/groups/settings.c does: in part 0 first.
// Who copies them looks at part 0 again afterwards, so the last change wins in all.
'use strict';

const SPREAD_TRIES = 20; // of others' changes in a row

/** @param {import('./caller.js').Caller} caller
 * @param {import('./groups.js').Groups} groups
 * @param {string} group
 * @param {import('./verbs.js').Verb} verb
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

module.exports = {settingsChange, settingsSpread};
