// SPDX-License-Identifier: MIT
// Requeues parents before their children, as client/lib/requeue.c does.
import {deliver, parentPlace} from './parents.js';
import {groupOfPart} from './parts.js';

/** Returns PART/ID of the parents of a task.
 * @returns {Promise<string[]>} */
export async function parentsRead(caller, groups, part, id) {
    const [, record, text] = await caller.call('task_status', part, ['1', id]);
    if (!record.includes(' parents='))
        return [];
    const refs = (JSON.parse(text.replace(/^\S+/, '') || '{}').depends_on ?? []).map(
        (name) => name.includes('/') ? name : `${groupOfPart(part)}/${name}`);
    for (const group of new Set(refs.map((ref) => ref.split('/')[0])))
        await groups.refresh(group);
    return refs.map((ref) => parentPlace(groups, ref));
}

/** Requeues each PART/ID, and returns the refusals.
 * @param {string[]} refs
 * @param {string[]} args reset and the mark */
export async function requeueAll(caller, groups, refs, args) {
    const left = new Set(refs), refusals = [];
    const requeue = async (ref) => {
        if (!left.delete(ref))
            return;
        const [part, id] = ref.split('/');
        const parents = await parentsRead(caller, groups, part, id);
        for (const parent of parents)
            await requeue(parent);
        try {
            const reply = await caller.call('requeue_task', part,
                                            [id, ...args, 'requeued', ...parents]);
            if (reply[2] === 'MORE')
                await deliver(caller, part);
        } catch (err) {
            if (!['NOTFOUND', 'STATE', 'EXISTS'].includes(err.code))
                throw err;
            refusals.push(err);
        }
    };
    for (const ref of refs)
        await requeue(ref);
    return refusals;
}
