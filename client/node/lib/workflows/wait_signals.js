// SPDX-License-Identifier: MIT
// A wait is named after its signals, unless it has a name of its own. This refuses the deployments
// that a stored wait does not fit. A retry may find a worker with the other version.
'use strict';
const {StintError} = require('../base/errors.js');
const {Trouble} = require('./journal.js');

/** @typedef {import('./journal.js').Step} Step */

/** @param {string[]} some @param {string[]} all */
const isPart = (some, all) => some.length < all.length && some.every((one) => all.includes(one));

/** @param {string} name @param {Step} step @returns {string | undefined} */
const gotOf = (name, step) => 'result' in step ? step.signal_name ?? name.split('#')[0] : undefined;

/** Returns the name that the next step gets, with its count.
 * @param {string} given @param {Map<string, number>} counts */
const nextOf = (given, counts) => counts.has(given) ? `${given}#${counts.get(given) + 1}` : given;

/** Returns the signal that a wait has got. Throws Trouble if the wait does not have that any more.
 * @param {string} name @param {Step} step @param {string[]} signals @returns {string} */
function signalOf(name, step, signals) {
    const signal = gotOf(name, step);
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
    /** @type {Map<string, string>} the step before each stored wait */
    #before = new Map();

    /** @param {Map<string, Step>} steps */
    constructor(steps) {
        this.#steps = steps;
        let last = '';
        for (const [name, {kind = 'part'}] of steps) {
            const [given] = name.split('#');
            if (kind === 'signal')
                this.#before.set(name, last);
            for (const signal of kind === 'signal' ? given.split('|') : [])
                this.#names.set(signal, (this.#names.get(signal) ?? new Set()).add(given));
            last = kind === 'part' ? last : name;
        }
    }

    /** Returns the name of the next stored step if that is a wait which is named after just these
     * signals, and counts it.
     * @param {string} listed @param {Map<string, number>} counts */
    unnamed(listed, counts) {
        const name = nextOf(listed, counts);
        const [given, count = 1] = (this.#before.get(name) ?? '').split('#');
        if (!this.#before.has(name) || (given && (counts.get(given) ?? 0) < Number(count)))
            return undefined;
        counts.set(listed, (counts.get(listed) ?? 0) + 1);
        return name;
    }

    /** Throws Trouble if this run has skipped a stored wait that the new wait `name` may have been.
     * @param {string} name @param {Map<string, number>} counts */
    newCheck(name, counts) {
        const [given] = name.split('#'), signals = given.split('|');
        for (const old of signals.flatMap((one) => [...this.#names.get(one) ?? []])) {
            const skipped = nextOf(old, counts), theirs = old.split('|');
            if (old !== given && this.#before.has(skipped) &&
                (isPart(theirs, signals) || isPart(signals, theirs) ||
                 signals.includes(gotOf(skipped, this.#steps.get(skipped)))))
                throw new Trouble(new StintError('INVALID', `step ${name} is new, and the run ` +
                    `has skipped the stored wait ${old}. If you have changed its signals, pass ` +
                    `{step: '${old}'}. If this is another wait, pass {step: '${given}'}. Then ` +
                    'requeue'));
        }
    }
}

module.exports = {StoredWaits, signalOf};
