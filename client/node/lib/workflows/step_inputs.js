// SPDX-License-Identifier: MIT
// Finds a replay that gives a step another input than it was stored with. The input of a call is its
// arguments, and that of a run.step is the item of its loop. Only a warning depends on this.
'use strict';
const {createHash} = require('node:crypto');
const {isDate, isProxy} = require('node:util').types;

const {membersOf, variablesOf} = require('./closures.js');
const {warn} = require('./racing_waits.js');

const MARKS_MAX = 20; // of one input
const SCALARS = ['string', 'number', 'bigint', 'boolean'];

/** Returns what tells one item of a loop from another: its id, or else the scalars in it.
 * @param {any} value @param {number} depth @returns {string[]} */
function marksOf(value, depth) {
    if (SCALARS.includes(typeof value))
        return [String(value)];
    if (typeof value !== 'object' || value === null || isProxy(value))
        return [];
    try {
        if (isDate(value))
            return [String(value.getTime())];
        const id = 'id' in value ? value.id : undefined; // The copy of an error warns of what it lacks.
        if (SCALARS.includes(typeof id))
            return [String(id)];
    } catch { // A look must not fail the step.
        return [];
    }
    return depth === 0 ? [] : membersOf(value, MARKS_MAX).first.flatMap((one) => marksOf(one, depth - 1));
}

/** Returns a checksum. It is short, because it is stored, and an input may be a secret.
 * @param {unknown[]} inputs */
function digestOf(inputs) {
    const hash = createHash('sha256');
    for (const one of inputs)
        hash.update(`${marksOf(one, 2).sort().join('\0')}\n`);
    return hash.digest().readUInt16BE();
}

/** The inputs of the steps of one run. */
class StepInputs {
    #run;
    #hasWarned = false;
    /** @type {Map<string, number> | undefined} for the first run.step of each loop, by its name */
    digests;

    /** @param {import('../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    /** Is told of the first step with a name. A look takes half a millisecond, so there is only one for
     * a loop, and none if the name is computed, as from the item.
     * @param {string} name @param {Function} fn @param {import('./step_sources.js').Finding} finding */
    note(name, fn, {loop}) {
        if (loop?.name !== name)
            return;
        const variables = variablesOf(fn);
        if (variables.size > 0)
            (this.digests ??= new Map()).set(name, digestOf(loop.items.map((one) => variables.get(one))));
    }

    /** @param {import('./journal.js').Step} step a stored one @param {number} [digest] of its input now */
    check(step, digest = this.digests?.get(step.name)) {
        if (digest === undefined || (step.digest ?? digest) === digest || this.#hasWarned)
            return;
        this.#hasWarned = true;
        warn(this.#run, `step ${step.name} was stored with other items or arguments, and returns what is ` +
            'stored, so this replay may skip or repeat work. Get the items of a loop, the time and a ' +
            'random value from a step.');
    }
}

module.exports = {StepInputs, digestOf};
