// SPDX-License-Identifier: MIT
// Decides what a requeue does with the children of workflows, as
// client/lib/change/requeue_children.c does.
'use strict';
const {stateRead} = require('./status.js');

/** @typedef {import('../connection/scripts.js').Caller} Caller */

const DEPTH_MAX = 100; // workflows above one child

/** @param {Record<string, unknown>} rules */
const callerOf = (rules) => `${rules.caller ?? ''}${rules.callrest ?? ''}`;

/** Asks the workflows above a child in turn.
 * @param {Caller} caller @param {string} first the child's option `caller` */
async function fateOf(caller, first) {
    let fate = 'OPEN', above = first;
    for (let i = 0; i < DEPTH_MAX && fate === 'OPEN' && above; i++) {
        const [part, id, call] = above.split(/[/@]/);
        [, fate, above] = await caller.call('why', part, [id, 'child', call]);
    }
    return fate;
}

/** Says why a requeue of this one task may do work twice, if it may.
 * @param {Caller} caller @param {string} record */
async function childWarning(caller, record) {
    const {status, rules} = stateRead(record);
    if (rules.caller && status === 'COMPLETED')
        return 'it is a COMPLETED child, and does its work again. Its workflow may have requeued it already';
    return !('detached' in rules) && await fateOf(caller, callerOf(rules)) === 'LONE'
        ? 'it is a lone child: its workflow has gone on without it, and may have undone or replaced its work'
        : '';
}

/** Takes the children that must not run out of `found`. Returns how many of them are lone.
 * @param {Caller} caller @param {Map<string, {st: any}>} found by PART/ID
 * @param {{reset?: boolean, skip_lone_children?: boolean}} options */
async function childrenLeaveOut(caller, found, {reset, skip_lone_children: skipsLone}) {
    const fates = new Map(), replaced = [], lone = [];
    for (const [ref, {st: {status, rules}}] of found) {
        const above = callerOf(rules), workflow = found.get(above.split('@')[0]);
        if (workflow && (reset || (status === 'COMPLETED' && workflow.st.status === status))) {
            replaced.push(ref);
        } else if (above && status !== 'COMPLETED' && !('detached' in rules)) {
            if (!fates.has(above))
                fates.set(above, await fateOf(caller, above));
            if (fates.get(above) === 'LONE')
                lone.push(ref);
        }
    }
    if (lone.length > 0 && !skipsLone)
        process.emitWarning(`${lone.length} of the tasks are lone children: their workflows have gone ` +
            'on without them, and may have undone or replaced their work. skipLoneChildren leaves them out');
    for (const ref of skipsLone ? [...replaced, ...lone] : replaced)
        found.delete(ref);
    return skipsLone ? lone.length : 0;
}

module.exports = {childrenLeaveOut, childWarning};
