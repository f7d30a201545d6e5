// SPDX-License-Identifier: MIT
// Records declarations in the audit log, with the old and the new options. The entries have
// the form of those of core/task/audit_entry.c.
'use strict';
const {randomBytes} = require('node:crypto');
const {hostname, userInfo} = require('node:os');
const {isDeepStrictEqual} = require('node:util');

const {sealReady} = require('../queueing/encryption.js');
const {isThere, stateRead, statusMake} = require('./status.js');

/** @typedef {import('../connection/routing.js').Groups} Groups */
/** @typedef {Record<string, any>} Options */

const ENTRY_MAX = 2048, VALUE_MAX = 200; // bytes of JSON
const LEFT_OUT = ['id', 'queued_time', 'last_run_time', 'times_run', 'times_failed', 'worker',
                  'reason', 'kind', 'locked', 'traceparent', 'context'];

/** Returns the options of a task, or none if there is no such task.
 * @param {Groups} groups @param {string} group @param {string} id
 * @returns {Promise<Options>} */
async function optionsNow(groups, group, id) {
    await Promise.all([groups.refresh(group), sealReady()]);
    const part = groups.route(group, id);
    const [nowUs, record, text, due] = await groups.caller.call('task_status', part, ['1', id]);
    if (!isThere(text))
        return {};
    const status = statusMake(id, part, stateRead(record, due), text, null,
                              Math.floor(Number(nowUs) / 1000));
    return Object.fromEntries(Object.entries(status).filter(([name]) => !LEFT_OUT.includes(name)));
}

/** @param {unknown} value */
const bytesOf = (value) => Buffer.byteLength(JSON.stringify(value));

/** Returns null for a value that says nothing.
 * @param {any} value */
function said(value) {
    return !value || (typeof value === 'object' && Object.keys(value).length === 0) ? null : value;
}

/** @param {string} name @param {Options} options */
function shown(name, options) {
    if (name in options && ['args', 'vars'].includes(name))
        return '(hidden)';
    const value = options[name] ?? null;
    return bytesOf(value) > VALUE_MAX ? '(too long)' : value;
}

function user() {
    try {
        return userInfo().username;
    } catch { // a container may have no name for its user
        return 'unknown';
    }
}

/** @param {string} action @param {string} group @param {string} id
 * @param {Options} old @param {Options} now */
function entryOf(action, group, id, old, now) {
    /** @type {Options} */
    const changes = {};
    const entry = {
        id: randomBytes(8).toString('hex'), user: user(), address: hostname(),
        method: 'Node.js', path: `/tasks/${id}`,
        details: {action, group_name: group === 'main' ? undefined : group},
        status: 200, tasks: 1, continues: false, changes};
    for (const name of Object.keys({...now, ...old})) {
        if (isDeepStrictEqual(said(old[name]), said(now[name])))
            continue;
        changes[name] = {old: shown(name, old), new: shown(name, now)};
        if (bytesOf(entry) > ENTRY_MAX)
            delete changes[name];
    }
    return JSON.stringify(entry);
}

/** @param {Groups} groups @param {string} action @param {string} group @param {string} id
 * @param {Options} old */
async function auditRecord(groups, action, group, id, old) {
    try {
        const now = action === 'sync-remove' ? {} : await optionsNow(groups, group, id);
        await groups.caller.call('fleet_add_audit', null, [entryOf(action, group, id, old, now)]);
    } catch {
        // The change is done, and not every user of Redis may write the log.
    }
}

module.exports = {auditRecord, optionsNow};
