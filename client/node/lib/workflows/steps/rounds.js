// SPDX-License-Identifier: MIT
// Steps with one name are told apart by their count. So if a deployment changes a condition in a loop, a
// step may get what another round has stored. In a loop around waitAny, that would drop or repeat the
// work for a signal, and this refuses it. A deployment may move steps past a waitFor.
'use strict';
const {StintError} = require('../../base/errors.js');
const {givenOf} = require('../branches/racing_waits.js');
const {Trouble} = require('../journal/journal.js');

/** @typedef {import('../journal/journal.js').Step} Step */

/** @typedef {object} Position what a branch has passed
 * @property {Step} [wait] its last waitAny
 * @property {number} [before] the highest index of its steps before that wait
 * @property {number} [highest] */

class StepRounds {
    #steps;
    /** @type {Map<string, {first: number, last: number}>} for each waitAny, the indexes of its rounds */
    #rounds = new Map();
    /** @type {Position} that of the last outcome */
    position = {};

    /** @param {Map<string, Step>} steps */
    constructor(steps) {
        this.#steps = steps;
        for (const [name, {kind, index, signals = name}] of steps)
            if (kind === 'signal' && signals.includes('|'))
                this.#rounds.set(givenOf(name), {first: index, ...this.#rounds.get(givenOf(name)), last: index});
    }

    /** Is told that a branch gets the outcome of a step.
     * @param {Step | undefined} step @param {Position} at */
    pass(step, at = {}) {
        if (step?.kind === 'step' || step?.kind === 'call')
            this.position = {...at, highest: Math.max(at.highest ?? 0, step.index)};
        else
            this.position = step && this.#rounds.has(givenOf(step.name)) ? {...at, wait: step, before: at.highest} : at;
    }

    /** Returns why a branch must not come to a step.
     * @param {string} kind @param {string} name @param {Position} at */
    trouble(kind, name, {wait, before} = {}) {
        if (wait === undefined || (kind !== 'step' && kind !== 'call'))
            return undefined;
        const step = this.#steps.get(name), {first, last} = this.#rounds.get(givenOf(wait.name)) ?? {};
        const skips = step && first < step.index && step.index < wait.index &&
            step.stop > 0 && step.stop <= (wait.stop || Infinity);
        const repeats = !step && this.#steps.has(givenOf(name)) && wait.index < before && before < last;
        return skips || repeats ? new Trouble(new StintError('INVALID', `step ${givenOf(name)} would ${
            skips ? 'skip' : 'repeat'} the work for a signal, because this run does it in other rounds of the ` +
            `wait ${givenOf(wait.name)} than are stored. Take back the changed condition, or let it count only ` +
            'after the next startOver, and requeue. Steps with their round in their names allow such a change'))
            : undefined;
    }
}

module.exports = {StepRounds};
