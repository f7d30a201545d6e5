// SPDX-License-Identifier: MIT
// The names of options. `group_name` is another name of `group`.
'use strict';
const {StintError} = require('./errors.cjs');

// An option of this package: the arguments that make a task's unique key.
const UNIQUE_ARGS = Symbol('unique arguments');
// Methods of Client that only job.cjs calls.
const QUEUE_AWAITED = Symbol('queue a task that will be awaited');
const AWAIT_YOUNG = Symbol('await a young task');
// A method of Client for workflows, and what they need of a function that task() returned.
const GROUPS = Symbol('the groups of a client');
const CALLEE = Symbol('a function as a child');

/** @param {{group?: string, group_name?: string}} options */
function groupOf({group, group_name: other}) {
    if (group !== undefined && other !== undefined && group !== other)
        throw new StintError('INVALID', 'group and group_name differ: pass only group');
    return group === undefined ? other : group;
}

/** Refuses other options: a misspelt filter would match everything.
 * @param {object} options
 * @param {string[]} known */
function namesCheck(options, known) {
    if (options === null || typeof options !== 'object')
        throw new TypeError('pass the options as an object');
    for (const name of Object.keys(options))
        if (!known.includes(name === 'group_name' ? 'group' : name))
            throw new StintError('INVALID', `${name}: unknown option`);
}

/** Returns the text of an id that is an integer. Any other value stays as it is.
 * @param {any} v */
function idText(v) {
    return typeof v === 'bigint' || Number.isSafeInteger(v) ? String(v) : v;
}

module.exports = {AWAIT_YOUNG, CALLEE, GROUPS, QUEUE_AWAITED, UNIQUE_ARGS, groupOf, idText,
                  namesCheck};
