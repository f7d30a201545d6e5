/* SPDX-License-Identifier: MIT */
/* The undos of a workflow: which it still owes, and what a stop does with them. */
import {toast} from '../base/dom.js';
import {get, post, seg} from '../base/api.js';
import {count, short} from '../base/format.js';
import {confirm} from './dialog.js';

const NAMED = 5;

/* What a dialog says if it stops tasks whose steps it has not read. */
export const UNDOS_RUN = 'Workflows run the undos that they owe.';

/* The step in which the undo of the step NAME runs is NAME#undo. */
export const isUndoing = (step) => step.name?.endsWith('#undo');

/* Takes the steps with `pending`. Returns the undos that have not completed, in the order in which
 * they would run. */
export function owedOf(steps) {
    const done = new Set(steps.filter((step) => step.status === 'COMPLETED').map((step) => step.name));
    return steps.filter((step) => step.kind === 'undo' && !done.has(`${step.name}#undo`)).reverse();
}

/* Returns a sentence that says which undos a stop runs, or ''. */
export async function undosText({id, group_name, status}) {
    const owed = owedOf((await get(`/tasks/${seg(id)}/steps`, {group_name, pending: 1})).steps);
    const names = owed.slice(0, NAMED).map((undo) => short(undo.name, 40)).join(', ');
    return names && `This workflow ${status === 'RUNNING' ? 'lets its running step end, and ' : ''
    }undoes these steps: ${names}${owed.length > NAMED ? ` and ${count(owed.length - NAMED)} more` : ''}.`;
}

/* Stops a workflow that has failed, so that it runs its undos. Returns false if the reader declines. */
export async function undoWork(task) {
    if (!await confirm('Undo the work of this workflow?',
        `${await undosText(task)} If it has children, it stops them first.`, 'Undo', {danger: true})) return false;
    await post(`/tasks/${seg(task.id)}/stop`, {}, {group_name: task.group_name});
    toast('The workflow undoes its work.');
    return true;
}
