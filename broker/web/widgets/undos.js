/* SPDX-License-Identifier: MIT */
/* The undos that a workflow still owes. */

/* The step in which the undo of the step NAME runs is NAME#undo. */
export const isUndoing = (step) => step.name?.endsWith('#undo');

/* Takes the steps with `pending`. Returns the undos that have not completed, in the order in which
 * they would run. */
export function owedOf(steps) {
    const done = new Set(steps.filter((step) => step.status === 'COMPLETED').map((step) => step.name));
    return steps.filter((step) => step.kind === 'undo' && !done.has(`${step.name}#undo`)).reverse();
}
