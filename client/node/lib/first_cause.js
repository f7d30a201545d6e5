// SPDX-License-Identifier: MIT
// Follows the parents of a task to the first cause of its wait, as
// client/lib/look/first_cause.c does.
import {groupOfPart} from './parts.js';

const LOOKS_MAX = 100;

/** Returns as `path` GROUP/ID of the tasks from a parent to the first cause, and the name of
 * the cause's phrase. The path is empty if there is no cause.
 * @param {import('./caller.js').Caller} caller
 * @param {string} first PART/ID of the task */
export async function firstCause(caller, first) {
    let found = {path: [], phrase: '', weight: 0};
    const seen = new Set(), stack = [{ref: first, path: []}];
    while (stack.length > 0 && seen.size <= LOOKS_MAX) {
        const {ref, path} = stack.pop(), [part, id] = ref.split('/');
        if (seen.has(ref))
            continue;
        seen.add(ref);
        const reply = await caller.call('why', part, [id, 'cause']).catch(() => []);
        const [, phrase, weight, parents] = reply;
        if (!Array.isArray(parents))
            break; // each further call might wait as long
        if (path.length > 0 && (found.weight === 0 || Number(weight) > found.weight))
            found = {path, phrase, weight: Number(weight)};
        for (const parent of parents.reverse())
            stack.push({ref: parent, path: [...path, parent.replace(/^[^/]*/, groupOfPart)]});
    }
    return found;
}
