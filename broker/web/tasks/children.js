/* SPDX-License-Identifier: MIT */
/* The tasks that the steps of a workflow have called. A step has only their ids, so this reads
 * those that are shown, a few at a time. */
import {get, seg} from '../base/api.js';

const SHOWN = 5;       /* of a step, until the reader asks for more */
const MORE = 50;
const READS_MAX = 10;  /* in one look */
const AGAIN_MS = 5000; /* until a child is read again, if it may have changed */

/* Takes GROUP/ID. The option `caller` also has a part and a life. */
export function refParts(ref) {
    const [, group_name, id] = /^([^~/]+)[^/]*\/([^@]+)/.exec(ref) ?? [];
    return {group_name, id};
}

export class Children {
    constructor() {
        this.tasks = new Map(); /* GROUP/ID → the task, or null if it is gone */
        this.reads = new Map(); /* GROUP/ID → {at, state of the workflow} */
        this.most = new Map();  /* name of a step → how many of its children are shown */
        this.restsUntil = 0;
    }

    /* The first children of a step, and those that its error names. */
    shown(step) {
        const most = this.most.get(step.name) ?? SHOWN;
        const named = new Set(step.error?.match(/[\w.:-]*\w/g));
        return step.children.filter((ref, i) => i < most
            || (named.size > 0 && named.has(refParts(ref).id)));
    }

    showMore(step) {
        this.most.set(step.name, (this.most.get(step.name) ?? SHOWN) + MORE);
    }

    /* A completed child changes only with its workflow. */
    mayHaveChanged(ref, state) {
        const status = this.tasks.get(ref)?.status;
        return this.reads.get(ref).state !== state || (status && status !== 'COMPLETED');
    }

    /* Reads new children at once, and the others in turn. Returns true if it has read one. */
    async look(steps, state, signal) {
        const refs = steps.flatMap((step) => this.shown(step)).reverse();
        const due = refs.filter((ref) => !this.reads.has(ref));
        if (!due.length && Date.now() >= this.restsUntil) {
            due.push(...refs.filter((ref) => this.mayHaveChanged(ref, state))
                .sort((a, b) => this.reads.get(a).at - this.reads.get(b).at));
            this.restsUntil = due.length ? Date.now() + AGAIN_MS : 0;
        }
        await Promise.all(due.slice(0, READS_MAX).map(async (ref) => {
            const {group_name, id} = refParts(ref);
            this.tasks.set(ref, await get(`/tasks/${seg(id)}`, {group_name, output: 1, runs: 1}, signal)
                .catch((e) => {
                    if (e.status !== 404) throw e;
                    return null;
                }));
            this.reads.set(ref, {at: Date.now(), state});
        }));
        return due.length > 0;
    }
}
