// SPDX-License-Identifier: MIT
// Finds a replay that gives a step another input than it was stored with. The input of a call is its
// arguments, and that of a run.step is the local variables that it uses. Only a warning depends on this.
'use strict';
const {createHash} = require('node:crypto');
const {isDate, isProxy} = require('node:util').types;

const {registry} = require('../functions/registry.js');
const {localsOf, membersOf, variablesOf} = require('./closures.js');
const {warn} = require('./racing_waits.js');
const {codeOf, namesIn} = require('./step_changes.js');

const MEMBERS_MAX = 20;
const ROUNDS_MAX = 2; // of a loop. The first item may be one that stays.
const STEPS_MAX = 100; // of one handler
const LOOK_MS = 100, BURST_MS = 100 * LOOK_MS; // how often it looks at one of those
const NOTED_MAX = 5; // steps with other inputs, in one run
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
    const {size, first} = membersOf(value, depth === 0 ? 0 : MEMBERS_MAX);
    const marks = first.flatMap((one) => marksOf(one, depth - 1));
    return Array.isArray(value) ? [String(size), ...marks] : marks.sort();
}

/** It is short, because it is stored, and an input may be a secret.
 * @param {string[]} texts */
const checksumOf = (texts) => texts.reduce((hash, text) => hash.update(`${text}\n`), createHash('sha256'))
    .digest().readUInt16BE();

/** Returns a checksum of the types in the upper 16 bits, and one of the values in the lower. Other types
 * come from other code, as when a waitFor has become a waitAny, and so tell nothing of the items.
 * @param {unknown[]} inputs */
function digestOf(inputs) {
    return checksumOf(inputs.map((one) => typeof one).sort()) << 16 |
        checksumOf(inputs.map((one) => marksOf(one, 2).join('\0')));
}

/** For each handler, by the source of a step: the local variables that it uses, and when it may be
 * looked at again.
 * @type {WeakMap<Function, Map<string, {names: string[], nextMs: number}>>} */
const handlers = new WeakMap();

/** Returns the values of the variables that a step uses, and that do not outlast the run. It returns
 * none if it has looked too often.
 * @param {Function} handler @param {Function} fn @param {string} source of fn */
function inputsOf(handler, fn, source) {
    if (!handlers.has(handler))
        handlers.set(handler, new Map());
    const known = handlers.get(handler), nowMs = performance.now();
    if (!known.has(source) && known.size < STEPS_MAX) {
        const used = namesIn(codeOf(source));
        known.set(source, {nextMs: -Infinity, names: localsOf(handler, fn).filter((one) => used.includes(one))});
    }
    const step = known.get(source);
    if (!step?.names.length || nowMs < step.nextMs)
        return [];
    step.nextMs = Math.max(step.nextMs, nowMs - BURST_MS) + LOOK_MS;
    const variables = variablesOf(fn);
    return step.names.map((name) => variables.get(name));
}

/** The inputs of the steps of one run. */
class StepInputs {
    #run;
    /** @type {Map<string, number>} how many steps have had each source */
    #rounds = new Map();
    /** @type {string[]} the names of the steps that it has warned of, without their rounds */
    #noted = [];
    /** @type {Map<string, number> | undefined} by the name of a run.step, with its count */
    digests;

    /** @param {import('../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    /** Is told of each run.step. A look at variables takes half a millisecond, so a loop gets one
     * only in its first rounds.
     * @param {string} name with its count @param {Function} fn @param {string} source of fn */
    note(name, fn, source) {
        const round = (this.#rounds.get(source) ?? 0) + 1;
        this.#rounds.set(source, round);
        const handler = round <= ROUNDS_MAX && registry.tasks.get(this.#run.function)?.source;
        const locals = typeof handler === 'function' ? inputsOf(handler, fn, source) : [];
        if (locals.length > 0)
            (this.digests ??= new Map()).set(name, digestOf(locals));
    }

    /** @param {import('./journal.js').Step} step a stored one @param {number} [digest] of its input now */
    check(step, digest = this.digests?.get(step.name)) {
        if (digest === undefined || (step.digest ?? digest) === digest || step.digest >> 16 !== digest >> 16)
            return;
        const loop = step.name.replace(/[#0-9]/g, '');
        if (this.#noted.includes(loop) || this.#noted.length >= NOTED_MAX)
            return;
        this.#noted.push(loop);
        warn(this.#run, `step ${step.name} was stored with other variables or arguments. If they stand for ` +
            'other work, this replay skips work. Unless a deployment has changed them, get the items of a ' +
            'loop, the time and a random value from a step.');
    }
}

module.exports = {StepInputs, digestOf};
