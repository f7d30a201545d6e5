// SPDX-License-Identifier: MIT
// Lists schedules. Redis decides which of them are in trouble.
'use strict';
const {hasEnded, outcomeRead, stateRead, statusMake} = require('./status.js');

const TROUBLES = ['failing', 'late', 'overdue', null];
const ROW_LEN = 9;

/** @param {string} part @param {number} nowMs @param {string[]} row
 * @returns {Record<string, any>} */
function scheduleOf(part, nowMs, row) {
    const [id, record, text, usual, outcome, trouble, runs, owner, move] = row;
    const st = stateRead(record);
    const recent = runs.split(' ').filter(Boolean).map((run) => {
        const [status, ms, retried] = run.split(':');
        return {status, duration: Number(ms) / 1000, retried: retried === '1'};
    });
    return {
        ...statusMake(id, part, st, text, null, nowMs), error: outcomeRead(outcome).error,
        trouble: trouble || null, last_status: recent[0]?.status ?? null,
        last_success_time: st.rules.good ? new Date(st.rules.good).toISOString() : null,
        usual_duration: usual === '' ? null : Number(usual) / 1000,
        recent_runs: recent, owner: owner || null, move: move || null};
}

/** @param {Record<string, any>} one */
function rankOf(one) {
    return TROUBLES.indexOf(one.trouble) + Number(!one.trouble && hasEnded(one.status));
}

/** See Client.schedules in index.d.cts.
 * @param {import('../connection/routing.js').Groups} groups @param {Record<string, any>} options */
async function schedulesRead(groups, options) {
    const found = new Map(); // a schedule that runs between two pages comes twice
    for (const group of await groups.wanted(options.group))
        for (const part of groups.partsNamed(group)) {
            let cursor = '';
            do {
                const [nowUs, next, ...rows] = await groups.caller.call(
                    'schedules', part, [cursor, options.trouble ? '1' : '0']);
                for (let i = 0; i < rows.length; i += ROW_LEN)
                    found.set(`${group} ${rows[i]}`, scheduleOf(
                        part, Math.floor(Number(nowUs) / 1000), rows.slice(i, i + ROW_LEN)));
                cursor = next;
            } while (cursor !== '');
        }
    return [...found.keys()].sort().map((key) => found.get(key))
        .sort((a, b) => rankOf(a) - rankOf(b));
}

module.exports = {schedulesRead};
