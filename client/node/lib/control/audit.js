// SPDX-License-Identifier: MIT
// Writes the entries of the audit log, as client/lib/handle/audit.c does.
'use strict';
const {randomBytes} = require('node:crypto');
const {hostname, userInfo} = require('node:os');

// Returns the method, the user and the address of an entry.
function who() {
    try {
        return ['Node.js', userInfo().username, hostname()];
    } catch { // a container may have no name for its user
        return ['Node.js', 'unknown', hostname()];
    }
}

/** Adds an entry. It throws nothing: the change is done, and not every user of Redis may write the log.
 * @param {import('../connection/scripts.js').Caller} caller @param {string} action @param {string} path
 * @param {{part?: string, tasks?: number, continues?: boolean, [name: string]: any}} [given] the others are details */
async function record(caller, action, path, given = {}) {
    const {part, tasks, continues = false, ...more} = given;
    const [method, user, address] = who(), group = (part ?? 'main').split('~')[0];
    const entry = {id: randomBytes(8).toString('hex'), user, address, method, path,
                   details: {action, group_name: group === 'main' ? undefined : group, ...more},
                   status: 200, tasks: tasks ?? null, continues};
    // These two filters may hold what is encrypted in the tasks.
    const text = JSON.stringify(entry, (name, v) => name === 'text' || name === 'error' ? '(hidden)' : v);
    await caller.call('fleet_add_audit', null, [text]).catch(() => {});
}

module.exports = {record, who};
