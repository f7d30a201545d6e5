// SPDX-License-Identifier: MIT
// The names of options. `group_name` is another name of `group`.
'use strict';
const {StintError} = require('./errors.js');
const {SYNONYMS} = require('./generated.js');

// An option of this package: the arguments that make a task's unique key.
const UNIQUE_ARGS = Symbol('unique arguments');
// Among the options of a task: the module that defines its function.
const MODULE = Symbol('module');
// Methods of Client that only tasks/delay.js calls.
const QUEUE_AWAITED = Symbol('queue a task that will be awaited');
const AWAIT_YOUNG = Symbol('await a young task');
const QUEUE_MADE = Symbol('queue tasks that are made'); // a method of Client for the outbox
const SENT_IDS = Symbol('the ids of all tasks, as they were sent'); // of a Refused from queueTasks
// A method of Client for workflows, and what they need of a function that task() returned.
const GROUPS = Symbol('the groups of a client');
const CALLEE = Symbol.for('stint.callee.1'); // Another copy of the package may have defined it.
const QUEUES = Symbol('marks a delay()');

/** @param {{group?: string, group_name?: string}} options */
function groupOf({group, group_name: other}) {
    if (group !== undefined && other !== undefined && group !== other)
        throw new StintError('INVALID', 'group and group_name differ: pass only group');
    return group === undefined ? other : group;
}

/** Counts the characters to add, drop or change to turn a into b.
 * @param {string} a @param {string} b */
function distance(a, b) {
    let row = Array.from({length: b.length + 1}, (_, k) => k);
    for (let i = 0; i < a.length; i++) {
        const next = [i + 1];
        for (let k = 0; k < b.length; k++)
            next.push(Math.min(row[k + 1] + 1, next[k] + 1, row[k] + Number(a[i] !== b[k])));
        row = next;
    }
    return row[b.length];
}

/** Returns the sentence that refuses an unknown option. core/text/word_distance.h says which
 * names are near.
 * @param {string} name @param {string[]} known */
function unknownName(name, known) {
    const word = name.slice(0, 32).toLowerCase();
    const far = known.map((one) => {
        if (SYNONYMS.includes(` ${word}=${one} `.replace(/[_-]/g, '')))
            return -1;
        const edits = word.length >= 3 && one.startsWith(word) ? 0 : distance(word, one);
        return edits <= (Math.min(word.length, one.length) + 2) / 3 ? edits : Infinity;
    });
    const least = Math.min(...far);
    return least < Infinity
        ? `unknown option; the nearest is ${known[far.indexOf(least)]}` : 'unknown option';
}

/** @param {string} name */
function snakeName(name) {
    return name.replace(/(?<=[a-z])[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/** Returns the options of a task with their names in snake case, and without those that are null.
 * @param {any} options */
function inSnakeCase(options) {
    if (typeof options !== 'object' || options === null ||
        !Object.keys(options).some((name) => options[name] === null || /[A-Z]/.test(name)))
        return options;
    const read = {...options};
    for (const [spelled, value] of Object.entries(options)) {
        const name = snakeName(spelled);
        if (name !== spelled && (value ?? options[name]) !== (options[name] ?? value) &&
            (value ?? null) !== null)
            throw new StintError('INVALID', `${spelled} and ${name} differ: pass only one`);
        delete read[spelled];
        if ((value ?? options[name] ?? null) !== null)
            read[name] = value ?? options[name];
    }
    return read;
}

/** Refuses other options: a misspelt filter would match everything.
 * @param {object} options
 * @param {string[]} known */
function namesCheck(options, known) {
    if (options === null || typeof options !== 'object')
        throw new TypeError('pass the options as an object');
    for (const name of Object.keys(options))
        if (!known.includes(name === 'group_name' ? 'group' : name))
            throw new StintError('INVALID', `${name}: ${unknownName(name, known)}`);
}

/** Returns the text of an id that is an integer. Any other value stays as it is.
 * @param {any} v */
function idText(v) {
    return typeof v === 'bigint' || Number.isSafeInteger(v) ? String(v) : v;
}

module.exports = {AWAIT_YOUNG, CALLEE, GROUPS, MODULE, QUEUE_AWAITED, QUEUE_MADE, QUEUES,
                  SENT_IDS, UNIQUE_ARGS,
                  groupOf, idText, inSnakeCase, namesCheck, snakeName, unknownName};
