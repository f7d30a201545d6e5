// SPDX-License-Identifier: MIT
// Requeues parents before their children, as client/lib/requeue.c does.
import {StintError} from './errors.js';
import {deliver, parentPlace} from './parents.js';
import {groupOfPart} from './parts.js';

const DEPENDENTS_MAX = 10000;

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

/** Returns PART/ID of the tasks that failed because of these. One that keeps no
 * outcome counts if it failed without a run.
 * @param {string[]} refs */
export async function dependentsFind(caller, refs) {
    const found = new Set(refs), given = found.size;
    for (const ref of found) {
        const [part, id] = ref.split('/');
        const blame = `{"error":"it depends on ${groupOfPart(part)}/${id},`;
        const children = (await caller.call('family', part, [String(DEPENDENTS_MAX + 1), id]))[4];
        if (Math.max(children.length, found.size - given) > DEPENDENTS_MAX)
            throw new StintError('TOOBIG', `there are over ${DEPENDENTS_MAX} dependents`);
        for (const child of children.filter((one) => !found.has(one))) {
            const [where, name] = child.split('/');
            const [, record, , , outcome] =
                await caller.call('task_status', where, ['outcomes', name]);
            if (record.startsWith('FAILED ') && (record.includes(' discard=')
                ? record.split(' ')[5] === '0' : outcome.startsWith(blame)))
                found.add(child);
        }
    }
    return [...found].slice(given);
}

/** Requeues each PART/ID, and returns the refusals. Any failed parent fails a
 * dependent, and the child of a refused task.
 * @param {string[]} refs
 * @param {string[]} args reset and the mark
 * @param {string[]} dependents */
export async function requeueAll(caller, groups, refs, args, dependents = []) {
    const left = new Set([...refs, ...dependents]), strict = new Set(dependents);
    const refusals = new Map();
    const requeue = async (ref) => {
        if (!left.delete(ref))
            return;
        const [part, id] = ref.split('/');
        const parents = await parentsRead(caller, groups, part, id);
        for (const parent of parents)
            await requeue(parent);
        const counts = strict.has(ref) || parents.some((parent) => refusals.has(parent))
            ? 'all' : 'requeued';
        try {
            const reply = await caller.call('requeue_task', part,
                                            [id, ...args, counts, ...parents]);
            if (reply[2] === 'MORE')
                await deliver(caller, part);
        } catch (err) {
            if (!['NOTFOUND', 'STATE', 'EXISTS'].includes(err.code))
                throw err;
            refusals.set(ref, err);
        }
    };
    for (const ref of left)
        await requeue(ref);
    return [...refusals.values()];
}
