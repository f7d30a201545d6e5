// SPDX-License-Identifier: MIT
// Follows the parents of a task, or the children of a workflow, to the first cause of its
// wait, as client/lib/look/first_cause.c does.
'use strict';
const {groupOfPart} = require('./parts.js');

const LOOKS_MAX = 100;

/** @param {string} ref PART/ID */
const shown = (ref) => ref.replace(/^[^/]*/, groupOfPart);

/** Returns as `path` GROUP/ID of the tasks from a parent to the first cause, and the name of
 * the cause's phrase. The path is empty if there is no cause. If its last task closes a circle,
 * `awaited` is the task or batch for which it waits, and `phrase` names a whole sentence.
 * @param {import('./caller.js').Caller} caller
 * @param {string} first PART/ID of the task
 * @returns {Promise<{path: string[], phrase: string, awaited?: string, fn?: string,
 *                    detail?: string}>} `fn` and `detail` are the values of the phrase */
async function firstCause(caller, first) {
    let found = {path: [], phrase: '', fn: '', detail: '', weight: 0};
    const seen = new Set(), stack = [{ref: first, before: []}];
    while (stack.length > 0 && seen.size <= LOOKS_MAX) {
        const {ref, before} = stack.pop(), [part, id] = ref.split('/');
        if (seen.has(ref))
            continue;
        seen.add(ref);
        const reply = await caller.call('why', part, [id, 'cause']).catch(() => []);
        const [, phrase, weight, parents, awaited, batch, fn, detail] = reply;
        if (!Array.isArray(parents))
            break; // each further call might wait as long
        const way = [...before, {ref, batch}], path = way.slice(1).map((one) => shown(one.ref));
        for (const earlier of [...before].reverse()) {
            if (parents.includes(earlier.ref))
                return {path, phrase: 'caused_by_circle', awaited: shown(earlier.ref)};
            if (awaited && awaited === earlier.batch)
                return {path, phrase: 'caused_by_batch_circle', awaited};
        }
        if (path.length > 0 && (found.weight === 0 || Number(weight) > found.weight))
            found = {path, phrase, fn, detail, weight: Number(weight)};
        for (const parent of parents.reverse())
            stack.push({ref: parent, before: way});
    }
    return found;
}

module.exports = {firstCause};
