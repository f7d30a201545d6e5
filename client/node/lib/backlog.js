// SPDX-License-Identifier: MIT
// Adds up the late tasks of a group's parts, as client/lib/fleet/backlog.c does.
'use strict';

const REASONS = ['worker', 'paused', 'function', 'breaker', 'limit', 'parent'];

function compare(a, b) {
    return REASONS.indexOf(a.reason) - REASONS.indexOf(b.reason) ||
        Number(b.name === null) - Number(a.name === null) ||
        b.tasks - a.tasks || (a.name < b.name ? -1 : 1);
}

/** @param {import('./caller.js').Caller} caller
 * @param {import('./groups.js').Groups} groups
 * @param {string} group */
async function backlogRead(caller, groups, group) {
    const rows = new Map();
    for (const part of groups.partsNamed(group)) {
        const reply = await caller.call('backlog', part, []);
        for (let i = 1; i < reply.length; i += 6) {
            const [reason, name, tasks, wait, age, complete] = reply.slice(i, i + 6);
            const row = rows.get(`${reason} ${name}`);
            rows.set(`${reason} ${name}`, {
                group_name: group, reason, name: name || null,
                tasks: (row?.tasks ?? 0) + Number(tasks),
                wait_s: Math.max(row?.wait_s ?? 0, wait / 1000),
                age_s: Math.max(row?.age_s ?? 0, age / 1000),
                complete: (row?.complete ?? true) && complete === '1'});
        }
    }
    return [...rows.values()].filter((row) => REASONS.includes(row.reason)).sort(compare);
}

module.exports = {backlogRead};
