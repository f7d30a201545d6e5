// SPDX-License-Identifier: MIT
// A wait is named after its signals, unless it has a name of its own. This refuses the deployments
// that a stored wait does not fit. A retry may find a worker with the other version.
'use strict';
const {StintError} = require('../base/errors.js');
const {Trouble} = require('./journal.js');

/** @typedef {import('./journal.js').Step} Step */

/** @param {string[]} some @param {string[]} all */
const isPart = (some, all) => some.length < all.length && some.every((one) => all.includes(one));

/** Returns the name that the next step gets, with its count.
 * @param {string} given @param {Map<string, number>} counts */
const nextOf = (given, counts) => counts.has(given) ? `${given}#${counts.get(given) + 1}` : given;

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
    /** For each signal, the names of the stored waits, without their counts.
     * @type {Map<string, Set<string>>} */
    #names = new Map();
    /** @type {Map<string, string>} the step before each stored wait */
    #before = new Map();

    /** @param {Map<string, Step>} steps */
    constructor(steps) {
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

    /** Returns true if the run has come to the step before this stored wait.
     * @param {string} name @param {Map<string, number>} counts */
    #isNext(name, counts) {
        const [given, count = 1] = this.#before.get(name).split('#');
        return given === '' || (counts.get(given) ?? 0) >= Number(count);
    }

    /** Returns the name for a wait that is not stored as `name`. That is the next stored step if it
     * is named after just these signals. Throws Trouble if another stored wait may have been this
     * one.
     * @param {string} name @param {string} listed @param {string | undefined} own
     * @param {Map<string, number>} counts */
    nameOf(name, listed, own, counts) {
        if (own === listed) // The user says that it is another wait.
            return name;
        const same = nextOf(listed, counts), signals = listed.split('|');
        if (own && this.#before.has(same) && this.#isNext(same, counts)) {
            counts.set(listed, (counts.get(listed) ?? 0) + 1);
            return same;
        }
        for (const old of signals.flatMap((one) => [...this.#names.get(one) ?? []])) {
            const stored = nextOf(old, counts), theirs = old.split('|');
            if (old !== listed && old !== own && this.#before.has(stored) &&
                (this.#isNext(stored, counts) ||
                 (!own && (isPart(theirs, signals) || isPart(signals, theirs)))))
                throw new Trouble(new StintError('INVALID', `step ${name} is new, and the run ` +
                    `has not come to the stored wait ${old}, which shares a signal with it. If ` +
                    `you have added or removed a wait, pass {step: '${listed}'}. If you have ` +
                    `changed the signals of that one, pass {step: '${old}'}. Then requeue. If it ` +
                    'replaces a race, keep the race for the workflows under way'));
        }
        return name;
    }
}

module.exports = {StoredWaits, signalOf};
