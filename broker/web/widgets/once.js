/* SPDX-License-Identifier: MIT */
/* Sends a task or a signal so that a second press after a lost answer does not repeat it. */
import {toast} from '../base/dom.js';
import {Problem, created, get, now, post, seg} from '../base/api.js';
import {taskPath} from './parts.js';

/* Returns an id like those of core/names/task_name.c: a UUIDv7 in 26 characters. */
export function newId() {
    const [a, b] = crypto.getRandomValues(new BigUint64Array(2));
    const uuid = BigInt(Math.floor(now())) << 80n | (0x7000n | a >> 52n) << 64n | 1n << 63n | b >> 2n;
    return [...uuid.toString(32).padStart(26, '0')]
        .map((digit) => '0123456789abcdefghjkmnpqrstvwxyz'[parseInt(digit, 32)]).join('');
}

/* Could the broker have done the work, in spite of this error? */
export const isUnsure = (e) => !(e.status >= 400 && e.status < 500);

const exists = ({id, group}) => get(`/tasks/${seg(id)}`, {group_name: group})
    .then(() => true, (e) => (e.status === 404 ? false : Promise.reject(e)));

/* Returns queue(body, group) for one form. It posts the body to `path`, and shows the task. */
export function queuer(path, fields) {
    let lost = null; /* the last try, if it had no answer */
    return async (body, group) => {
        const text = JSON.stringify(body);
        if (lost && lost.text !== text && await exists(lost)) {
            const {id} = lost;
            lost = null;
            throw new Problem(409, 'exists', `The earlier try has queued task ${id}, without your `
                + 'latest changes. Press again to queue a second task.');
        }
        const own = lost?.own ?? newId();
        const id = body.id ?? own;
        const told = await post(path, {...body, id}, fields).catch((e) => {
            if (!isUnsure(e)) throw e;
            lost = {text, own, id, group};
            throw new Problem(e.status, e.type, `${e.message.replace(/\.?$/, '.')} The task may have `
                + 'been queued. Press again: it is not queued twice.');
        });
        if (told.duplicate) {
            toast(`Task ${told.id} has the key, and was ${told.duplicate}.${
                told.duplicate === 'replaced' ? '' : ' Nothing new was queued.'}`);
        } else if (created.has(told)) toast(`Queued as ${told.id}.`);
        else toast(`Nothing new was queued: task ${told.id} exists already.`);
        if (told.warning) toast(told.warning, true);
        location.hash = taskPath({id: told.id, group_name: group});
    };
}
