// SPDX-License-Identifier: MIT
// Decides what a requeue by a filter does with the children of workflows, as
// client/lib/change/requeue_children.c does.
'use strict';

/** @typedef {import('../connection/scripts.js').Caller} Caller */

const DEPTH_MAX = 100; // workflows above one child
const WARNINGS = {
    DROPPED: 'are not requeued. They are children that their workflows have given up, and may ' +
        'have undone or replaced. To run one all the same, requeue it by its id',
    PASSED: 'are children whose workflows have gone on without them, and may have undone or ' +
        'replaced their work. No workflow gets their results',
};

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

/** Takes the children that must not run out of `found`. Returns how many count as refused.
 * @param {Caller} caller @param {Map<string, {id: string, st: any}>} found by PART/ID
 * @param {boolean} [reset] */
async function childrenLeaveOut(caller, found, reset) {
    /** @type {Record<string, string[]>} */
    const having = {DROPPED: [], PASSED: [], REPLACED: []};
    const fates = new Map();
    for (const [ref, {st: {status, rules}}] of found) {
        const above = `${rules.caller ?? ''}${rules.callrest ?? ''}`;
        // A child that keeps a failure of its own may have an undo to finish.
        const isFree = status === 'COMPLETED' || 'detached' in rules || (!reset && 'met' in rules);
        if (reset && found.has(above.split('@')[0])) {
            having.REPLACED.push(ref);
        } else if (above && !isFree) {
            if (!fates.has(above))
                fates.set(above, await fateOf(caller, above));
            having[fates.get(above)]?.push(ref);
        }
    }
    for (const [fate, text] of Object.entries(WARNINGS))
        if (having[fate].length > 0)
            process.emitWarning(`${having[fate].length} of the tasks, such as ` +
                                `${having[fate][0].split('/')[1]}, ${text}`);
    for (const ref of [...having.DROPPED, ...having.REPLACED])
        found.delete(ref);
    return having.DROPPED.length;
}

module.exports = {childrenLeaveOut};
