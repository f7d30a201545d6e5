// SPDX-License-Identifier: MIT
// Warns if a step changes one of its inputs, or has other inputs in a replay. The inputs of a call are its
// arguments, and those of a run.step are the local variables that it uses.
'use strict';
const {registry} = require('../functions/registry.js');
const {localsOf, variablesOf} = require('./closures.js');
const {digestOf, itemIn, snapshotOf} = require('./input_data.js');
const {fieldChangedBy, namesUsedBy, sharedBy, sourceOf} = require('./step_source.js');
const {warn} = require('./warn.js');

const ROUNDS_MAX = 2; // of a loop. The first item may be one that stays.
const STEPS_MAX = 100; // of one handler
const BURST = 100; // looks at one of those. Then it gets one in each of these times:
const LOOP_LOOK_MS = 100; // in a loop, where only a look tells that a replay skips work
const LOOK_MS = 1000; // elsewhere
const FUNCTIONS_MAX = 5; // of one look: the step and its helpers
const NOTED_MAX = 5; // steps with other inputs, in one run

/** @typedef {{nextMs: number}} Ration of looks: when the next one may be taken */
/** @typedef {object} Known what a process knows of a step, or of a helper
 * @property {string[]} names the variables that tell one of its rounds from another
 * @property {string[]} shared the variables that it must not change
 * @property {string | undefined} changed one of those that it does change
 * @property {string} home the source of the function within which it is written, if that is known
 * @property {boolean} isWrapper a variable has a function, so it may do other work under each name
 * @property {number} lookMs the time between two looks while it is busy
 * @property {Ration} fresh for when it runs
 * @property {Ration} replayed for when it is stored with a checksum */

/** @typedef {{name: string, value: unknown, known: Known}} Input a variable, and the function that uses it */
/** @typedef {{inputs: Input[], called: Known[]}} Look at a step and its helpers */
/** @typedef {{fresh: number, replayed: number, last?: Look}} Loop its rounds, and its last look */

/** @type {WeakMap<Function, Map<string, Known>>} for each handler, by the source of a step */
const handlers = new WeakMap();

/** @param {import('../worker/run.js').Run} run @param {Function} fn @param {string} source of fn */
function knownOf(run, fn, source) {
    const handler = registry.tasks.get(run.function)?.source;
    if (typeof handler !== 'function')
        return undefined;
    if (!handlers.has(handler))
        handlers.set(handler, new Map());
    const steps = handlers.get(handler);
    const known = steps.get(source);
    if (known === undefined && steps.size < STEPS_MAX) {
        const {certain, likely, home} = localsOf(handler, fn), used = namesUsedBy(fn);
        const [own, names] = [certain, likely]
            .map((all) => [...all.keys()].filter((one) => used.includes(one) && all.get(one) !== run).sort());
        const {shared, changed = fieldChangedBy(fn, home)} = sharedBy(fn, own);
        steps.set(source, {names, shared, changed, fresh: {nextMs: -Infinity}, replayed: {nextMs: -Infinity},
                           lookMs: LOOK_MS, home: sourceOf(home),
                           isWrapper: names.some((one) => typeof likely.get(one) === 'function')});
    }
    return known ?? steps.get(source);
}

/** Returns the variables of a step, and those of the helpers among them.
 * @param {import('../worker/run.js').Run} run @param {Function} fn @param {Known} step
 * @returns {Look} */
function lookAt(run, fn, step) {
    const functions = new Set([fn]), inputs = [], called = [];
    for (const one of functions) { // which grows
        const known = one === fn ? step : knownOf(run, one, sourceOf(one));
        if (known === undefined)
            continue;
        called.push(known);
        const names = one === fn ? known.names : known.shared;
        const variables = names.length > 0 && variablesOf(one);
        for (const name of names) {
            const value = variables.get(name);
            if (typeof value !== 'function')
                inputs.push({name, value, known});
            else if (functions.size < FUNCTIONS_MAX)
                functions.add(value);
        }
    }
    return {inputs, called};
}

/** A wrapper may time its step, with Date.now or performance.now.
 * @param {unknown} value */
const isTime = (value) => typeof value === 'number' && (value > 1e12 || !Number.isInteger(value));

/** @param {Input[]} inputs */
const checksumOf = (inputs) => digestOf(inputs.map(({value, known}) =>
    known.isWrapper && isTime(value) ? 0 : itemIn(value, known.home)));

/** @param {string} name of a step */
const loopOf = (name) => name.replace(/[#0-9]/g, '');

/** Returns true if a step may be looked at now, and counts that look.
 * @param {Ration} ration @param {number} lookMs @param {number} nowMs */
function lookTake(ration, lookMs, nowMs) {
    if (nowMs < ration.nextMs)
        return false;
    ration.nextMs = Math.max(ration.nextMs, nowMs - BURST * lookMs) + lookMs;
    return true;
}

/** The inputs of the steps of one run. */
class StepInputs {
    #run;
    /** @type {WeakMap<Function, Known> | undefined} the steps that use variables */
    #known;
    /** @type {Map<Known | string, Loop> | undefined} */
    #loops;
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
        const known = knownOf(this.#run, fn, source);
        if (known?.names.length > 0)
            (this.#known ??= new WeakMap()).set(fn, known);
        this.#changeWarn(name, known?.changed);
    }

    /** Returns the inputs of a step, if it looks at them, and the last look in its loop. A look
     * takes longer than an empty step, so a loop gets one only in its first rounds.
     * @param {string} name @param {Function} fn @param {'fresh' | 'replayed'} how
     * @returns {{now?: Input[], last?: Look}} */
    #look(name, fn, how) {
        const known = this.#known?.get(fn);
        if (known === undefined)
            return {};
        const key = known.isWrapper ? loopOf(name) : known;
        const loop = this.#loops?.get(key) ?? {fresh: 0, replayed: 0};
        (this.#loops ??= new Map()).set(key, loop);
        if (++loop[how] > 1)
            known.lookMs = LOOP_LOOK_MS;
        if (loop[how] > ROUNDS_MAX || !lookTake(known[how], known.lookMs, performance.now()))
            return {last: loop.last};
        loop.last = lookAt(this.#run, fn, known);
        return {now: loop.last.inputs, last: loop.last};
    }

    /** Is told that a step is about to run. It may return a function that takes the step's value, and
     * returns what to store beside that: the checksum, and a variable that has changed meanwhile.
     * @param {string} name @param {Function} fn
     * @returns {((value: unknown) => {digest?: number, changed?: string}) | undefined} */
    watch(name, fn) {
        const {now, last} = this.#look(name, fn, 'fresh');
        if (last === undefined)
            return undefined;
        const digest = now && checksumOf(now), {nOutcomes} = this;
        const shared = last.inputs.filter((one) => one.known.shared.includes(one.name));
        const before = shared.map(({value}) => snapshotOf(value));
        return (returned) => {
            const found = this.nOutcomes === nOutcomes && shared.find(({value}, n) => value !== returned &&
                snapshotOf(value).some((part, i) => !Object.is(part, before[n][i])));
            if (found)
                found.known.changed ??= found.name;
            const changed = last.called.find((known) => known.changed)?.changed;
            this.#changeWarn(name, changed);
            return {digest, changed};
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
        const now = step.digest !== undefined && this.#look(step.name, fn, 'replayed').now;
        if (now)
            this.check(step, checksumOf(now), now.map(({name}) => name).join(' or '));
    }

    /** @param {import('./journal.js').Step} step a stored one
     * @param {number | undefined} digest of its inputs now @param {string} inputs what they are called */
    check(step, digest, inputs) {
        if (digest === undefined || (step.digest ?? digest) === digest || step.digest >> 16 !== digest >> 16)
            return;
        const loop = loopOf(step.name);
        if (this.#noted.includes(loop) || this.#noted.length >= NOTED_MAX)
            return;
        this.#noted.push(loop);
        warn(this.#run, `step ${step.name} was stored with other values of ${inputs}. If they stand for ` +
            'other work, this replay skips work. Unless a deployment has changed them, get the items of a ' +
            'loop, the time and a random value from a step.');
    }
}

module.exports = {StepInputs, lookTake};
