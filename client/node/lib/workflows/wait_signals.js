// SPDX-License-Identifier: MIT
// A wait is named after its signals, unless it has a name of its own. This refuses the deployments
// that a stored wait does not fit. A retry may find a worker with the other version.
'use strict';
const {StintError} = require('../base/errors.js');
const {Trouble} = require('./journal.js');

/** @typedef {import('./journal.js').Step} Step */

/** @param {string[]} some @param {string[]} all */
const isPart = (some, all) => some.length < all.length && some.every((one) => all.includes(one));

/** Returns the signal that a wait has got. Throws Trouble if the wait does not have that any more.
 * @param {string} name @param {Step} step @param {string[]} signals @returns {string} */
function signalOf(name, step, signals) {
    const signal = step.signal_name ?? name.split('#')[0];
    if (!signals.includes(signal))
        throw new Trouble(new StintError('INVALID', `step ${name} has got the signal ${signal}, ` +
            'for which it does not wait any more. Let it wait for that again, and requeue'));
    return signal;
}

class StoredWaits {
    #steps;
    /** For each signal, the names of the stored waits, without their counts.
     * @type {Map<string, Set<string>>} */
    #names = new Map();

    /** @param {Map<string, Step>} steps */
    constructor(steps) {
        this.#steps = steps;
        for (const [name, {kind}] of steps) {
            const [given] = name.split('#');
            for (const signal of kind === 'signal' ? given.split('|') : [])
                this.#names.set(signal, (this.#names.get(signal) ?? new Set()).add(given));
        }
    }

    /** Throws Trouble if this run has skipped a stored wait that has only more or only fewer
     * signals than the new wait `name`.
     * @param {string} name @param {Map<string, number>} counts */
    newCheck(name, counts) {
        const [given] = name.split('#'), signals = given.split('|');
        for (const old of signals.flatMap((one) => [...this.#names.get(one) ?? []])) {
            const count = (counts.get(old) ?? 0) + 1, theirs = old.split('|');
            if ((isPart(theirs, signals) || isPart(signals, theirs)) &&
                this.#steps.has(count === 1 ? old : `${old}#${count}`))
                throw new Trouble(new StintError('INVALID', `step ${name} is new, and the run ` +
                    `has skipped the stored wait ${old}. If you have changed its signals, pass ` +
                    `{step: '${old}'}. If this is another wait, pass {step: '${given}'}. Then ` +
                    'requeue'));
        }
    }
}

module.exports = {StoredWaits, signalOf};
