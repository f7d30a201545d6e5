// SPDX-License-Identifier: MIT
// Warns if a step changes one of its inputs, or has other inputs in a replay. The inputs of a call are its
// arguments, and those of a run.step are the local variables that it uses.
'use strict';
const {registry} = require('../functions/registry.js');
const {localsOf, variablesOf} = require('./closures.js');
const {digestOf, snapshotOf} = require('./input_data.js');
const {warn} = require('./racing_waits.js');
const {namesUsedBy, sharedBy} = require('./step_source.js');

const ROUNDS_MAX = 2; // of a loop. The first item may be one that stays.
const STEPS_MAX = 100; // of one handler
const LOOK_MS = 1000, BURST_MS = 100 * LOOK_MS; // how often it looks at one of those
const NOTED_MAX = 5; // steps with other inputs, in one run

/** @typedef {{nextMs: number}} Ration of looks: when the next one may be taken */
/** @typedef {object} Known what a process knows of a step
 * @property {string[]} names the variables that tell one of its rounds from another
 * @property {string[]} shared the variables that it must not change
 * @property {string | undefined} changed one of those that it does change
 * @property {Ration} fresh for when it runs
 * @property {Ration} replayed for when it is stored with a checksum */

/** @type {WeakMap<Function, Map<string, Known>>} for each handler, by the source of a step */
const handlers = new WeakMap();

/** @param {Function} handler @param {Function} fn @param {string} source of fn */
function knownOf(handler, fn, source) {
    if (!handlers.has(handler))
        handlers.set(handler, new Map());
    const steps = handlers.get(handler);
    if (!steps.has(source) && steps.size < STEPS_MAX) {
        const {certain, likely} = localsOf(handler, fn), used = namesUsedBy(fn);
        steps.set(source, {...sharedBy(fn, certain), fresh: {nextMs: -Infinity}, replayed: {nextMs: -Infinity},
                           names: likely.filter((one) => used.includes(one)).sort()});
    }
    return steps.get(source);
}

/** Returns true if a step may be looked at now, and counts that look.
 * @param {Ration} ration @param {number} nowMs */
function lookTake(ration, nowMs) {
    if (nowMs < ration.nextMs)
        return false;
    ration.nextMs = Math.max(ration.nextMs, nowMs - BURST_MS) + LOOK_MS;
    return true;
}

/** The inputs of the steps of one run. */
class StepInputs {
    #run;
    /** @type {Map<string, Known> | undefined} the steps that use variables, by their source */
    #known;
    /** @type {Map<Ration, number> | undefined} how many rounds have asked for a look */
    #rounds;
    /** @type {Map<Known, Map<string, unknown>> | undefined} the variables at the last look */
    #variables;
    /** @type {string[]} the names of the steps with other inputs, without their rounds */
    #noted = [];
    #hasWarnedOfChange = false;
    nOutcomes = 0; // that the handler has got. The code behind one may make changes of its own.

    /** @param {import('../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    /** Is told of each run.step, while its caller is on the stack.
     * @param {string} name @param {Function} fn @param {string} source of fn */
    note(name, fn, source) {
        const handler = registry.tasks.get(this.#run.function)?.source;
        const known = typeof handler === 'function' && knownOf(handler, fn, source);
        if (known && known.names.length + known.shared.length > 0) {
            (this.#known ??= new Map()).set(source, known);
            this.#changeWarn(name, known.changed);
        }
    }

    /** Returns the checksum of a step's variables. A look at them takes longer than an empty step, so a
     * loop gets one only in its first rounds.
     * @param {Function} fn @param {Known} known @param {Ration} ration */
    #look(fn, known, ration) {
        const round = (this.#rounds?.get(ration) ?? 0) + 1;
        (this.#rounds ??= new Map()).set(ration, round);
        if (round > ROUNDS_MAX || !lookTake(ration, performance.now()))
            return undefined;
        const variables = variablesOf(fn);
        (this.#variables ??= new Map()).set(known, variables);
        return digestOf(known.names.map((one) => variables.get(one)));
    }

    /** Is told that a step is about to run. It may return a function that takes the step's value, and
     * returns what to store beside that: the checksum, and a variable that has changed meanwhile.
     * @param {string} name @param {Function} fn
     * @returns {((value: unknown) => {digest?: number, changed?: string}) | undefined} */
    watch(name, fn) {
        const known = this.#known?.get(String(fn)), {nOutcomes} = this;
        const digest = known && this.#look(fn, known, known.fresh), variables = this.#variables?.get(known);
        if (variables === undefined)
            return undefined;
        const before = known.shared.map((one) => snapshotOf(variables.get(one)));
        return (value) => {
            if (this.nOutcomes === nOutcomes)
                known.changed ??= known.shared.find((one, n) => variables.get(one) !== value &&
                    snapshotOf(variables.get(one)).some((part, i) => !Object.is(part, before[n][i])));
            this.#changeWarn(name, known.changed);
            return {digest, changed: known.changed};
        };
    }

    /** @param {string} name of a step @param {string | undefined} variable */
    #changeWarn(name, variable) {
        if (variable === undefined || this.#hasWarnedOfChange)
            return;
        this.#hasWarnedOfChange = true;
        warn(this.#run, `step ${name} changes the variable ${variable}. A replay does not call the ` +
            'step, and so lacks that change. Let the step return it.');
    }

    /** @param {import('./journal.js').Step} step a stored run.step @param {Function} fn */
    storedNote(step, fn) {
        this.#changeWarn(step.name, step.changed);
        const known = step.digest !== undefined && this.#known?.get(String(fn));
        if (known)
            this.check(step, this.#look(fn, known, known.replayed), known.names.join(' or '));
    }

    /** @param {import('./journal.js').Step} step a stored one
     * @param {number | undefined} digest of its inputs now @param {string} inputs what they are called */
    check(step, digest, inputs) {
        if (digest === undefined || (step.digest ?? digest) === digest || step.digest >> 16 !== digest >> 16)
            return;
        const loop = step.name.replace(/[#0-9]/g, '');
        if (this.#noted.includes(loop) || this.#noted.length >= NOTED_MAX)
            return;
        this.#noted.push(loop);
        warn(this.#run, `step ${step.name} was stored with other values of ${inputs}. If they stand for ` +
            'other work, this replay skips work. Unless a deployment has changed them, get the items of a ' +
            'loop, the time and a random value from a step.');
    }
}

module.exports = {StepInputs, lookTake};
