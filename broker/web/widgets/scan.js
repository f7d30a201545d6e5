/* SPDX-License-Identifier: MIT */
/* Searches that may look at many tasks to find a few. */
import {get, madeAt} from '../base/api.js';

/* When a page may repeat a search: it looks at 500 tasks a second on average. */
export const restUntil = (scanned) => Date.now() + 2 * scanned;

/* Follows the cursor until it has `most` tasks. Returns {tasks, more, scanned, at};
 * at is the time of the oldest answer. */
export async function scan(filter, most, signal) {
    const found = new Map(); /* a task that moves can come twice */
    let cursor = '';
    let scanned = 0;
    let at = Infinity;
    do {
        const told = await get('/tasks', {...filter, cursor,
            limit: Math.min(most - found.size, 1000)}, signal);
        for (const task of told.tasks) found.set(`${task.group_name}/${task.id}`, task);
        scanned += told.scanned;
        at = Math.min(at, madeAt(told));
        cursor = told.cursor;
    } while (cursor && found.size < most);
    return {tasks: [...found.values()], more: Boolean(cursor), scanned, at};
}
