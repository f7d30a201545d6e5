// SPDX-License-Identifier: MIT
// A wait is named after its signals, so a deployment that adds or removes a signal renames it.
// This finds the outcome that it has under its old name.
'use strict';

/** @typedef {import('./journal.js').Step} Step */

/** @param {string[]} some @param {string[]} all */
const isPart = (some, all) => some.length < all.length && some.every((one) => all.includes(one));

class ChangedWaits {
    #steps;
    /** For each signal, the names of the stored waits, without their counts.
     * @type {Map<string, Set<string>>} */
    #waits = new Map();

    /** @param {Map<string, Step>} steps */
    constructor(steps) {
        this.#steps = steps;
        for (const [name, {kind}] of steps) {
            const [given] = name.split('#');
            for (const signal of kind === 'signal' ? given.split('|') : [])
                this.#waits.set(signal, (this.#waits.get(signal) ?? new Set()).add(given));
        }
    }

    /** Returns the first wait that has ended, that this run has not come to, and that has only
     * more or only fewer signals. It counts that wait.
     * @param {string} name @param {Map<string, number>} counts @returns {Step | undefined} */
    take(name, counts) {
        const signals = name.split('#')[0].split('|');
        let first;
        for (const given of signals.flatMap((one) => [...this.#waits.get(one) ?? []])) {
            const count = (counts.get(given) ?? 0) + 1, old = given.split('|');
            const step = this.#steps.get(count === 1 ? given : `${given}#${count}`);
            if (step?.kind === 'signal' && step.status === 'COMPLETED' &&
                (isPart(old, signals) || isPart(signals, old)) &&
                (!('result' in step) || signals.includes(step.signal_name ?? given)) &&
                !(first?.step.index < step.index))
                first = {given, count, step};
        }
        if (first === undefined)
            return undefined;
        counts.set(first.given, first.count);
        first.step.signal_name ??= first.given;
        return first.step;
    }
}

module.exports = {ChangedWaits};
