// SPDX-License-Identifier: MIT
// Declared tasks: queue_task with the rule `declare` creates the task of an id,
// or changes it if it differs.
import {Refused} from './errors.js';
import {taskMake} from './task.js';

const TIES = ['depends_on', 'batch', 'after_batch', 'unique', 'unique_for'];

// Throws Refused.
export function declaration(id, fn, options, keys) {
    if (Array.isArray(options))
        throw new TypeError('pass the arguments of a schedule as {args: […]}');
    const task = taskMake({...options, function: fn, id: id ?? ''}, 0, keys);
    const tie = TIES.find((name) =>
        task.options[name] && task.options[name].length !== 0);
    if (tie)
        throw new Refused('INVALID',
                          {[tie]: 'has no meaning for a declared task'}, 0, id);
    task.rules = `declare=${task.start} ${task.rules}`.trimEnd();
    return task;
}

// Returns what became of a declaration that is queued.
export function declared(task) {
    if (task.duplicate === null)
        return 'created';
    return task.duplicate.word === 'KEPT' ? 'unchanged' : 'changed';
}
