// SPDX-License-Identifier: MIT
// A wait is named after its signals, unless it has a name of its own. If a deployment adds or removes
// signals, it keeps the name of the stored wait at its place. But it may also be a new wait before that
// one. So the run does nothing new until it has come to all later stored steps, and it fails if it meets
// the old wait as well. A retry may find a worker with the other version.
'use strict';
const {StintError} = require('../base/errors.js');
const {Trouble} = require('./journal.js');

/** @typedef {import('./journal.js').Step} Step */

/** @param {string[]} some @param {string[]} all */
const isWithin = (some, all) => some.every((one) => all.includes(one));

/** @param {string} name */
const givenOf = (name) => name.split('#')[0];

// A wait for a signal.
class Wait {
    key = ''; // its own name with the count, even if it keeps an old one
    /** @type {import('./step_promise.js').StepPromise | undefined} It is missing while the wait begins. */
    promise;

    /** With isAny, the name of the signal comes with its data.
     * @param {string[]} signals @param {string | undefined} own the user's name for the step
     * @param {string} deadline @param {boolean} isAny */
    constructor(signals, own, deadline, isAny) {
        this.signals = signals;
        this.own = own;
        this.deadline = deadline;
        this.isAny = isAny;
        this.listed = isAny ? signals.join('|') : signals[0];
        this.given = own ?? this.listed;
    }

    /** Returns the signals for Redis, unless the step's name is the signal. A wait that has kept an
     * old name stays open to the signals in that.
     * @param {string} name */
    listFor(name) {
        const old = givenOf(name);
        if (old !== this.given)
            return old.length > this.listed.length ? old : this.listed;
        return this.isAny || this.own !== undefined ? this.listed : undefined;
    }

    /** @param {string} name @param {Step} step */
    resultOf(name, step) {
        if (!('result' in step))
            return null;
        const signal = step.signal_name ?? givenOf(name);
        if (!this.signals.includes(signal))
            throw new Trouble(new StintError('INVALID', `step ${name} has got the signal ${signal}, ` +
                'for which it does not wait any more. Let it wait for that again, and requeue'));
        return this.isAny ? {name: signal, data: step.result} : step.result;
    }

    /** @param {string} old @param {string} why */
    misfit(old, why) {
        return new Trouble(new StintError('INVALID', `step ${this.given} is new, and shares a signal with ` +
            `the stored wait ${old}, but ${why}. If you have added or removed a wait, pass {step: '${
                this.listed}'}. If you have changed the signals of that one, pass {step: '${old}'}. Then ` +
            'requeue. If it replaces a race, keep the race for the workflows under way'));
    }
}

class StoredWaits {
    #steps;
    #counted;
    /** For each signal, the names of the stored waits, without their counts.
     * @type {Map<string, Set<string>>} */
    #names = new Map();
    /** @type {Map<string, string>} the step before each stored wait */
    #before = new Map();
    /** @type {Map<string, string>} the old name for each new one */
    #kept = new Map();
    /** @type {Map<string, Wait>} by their old names */
    #changed = new Map();
    /** @type {[Wait, Step] | undefined} the first of those with its step, until the replay has borne it out */
    unproven;

    /** @param {Map<string, Step>} steps @param {import('./step_names.js').StepNames} names */
    constructor(steps, names) {
        this.#steps = steps;
        this.#counted = names;
        let last = '';
        for (const [name, {kind = 'part'}] of steps) {
            const given = givenOf(name);
            if (kind === 'signal')
                this.#before.set(name, last);
            for (const signal of kind === 'signal' ? given.split('|') : [])
                this.#names.set(signal, (this.#names.get(signal) ?? new Set()).add(given));
            last = kind === 'part' ? last : name;
        }
    }

    /** Returns the stored waits that may have been this one. isNext: the run has come to the step
     * before it. isAlike: one of the two waits has all signals of the other.
     * @param {Wait} wait */
    #ahead(wait) {
        if (wait.own === wait.listed) // The user says that it is another wait.
            return [];
        const mine = wait.listed.split('|');
        return mine.flatMap((one) => [...this.#names.get(one) ?? []]).flatMap((old) => {
            const name = this.#counted.nextOf(old), before = this.#before.get(name), theirs = old.split('|');
            return old === wait.given || before === undefined ? [] : [{
                step: this.#steps.get(name), isNext: before === '' || this.#counted.hasComeTo(before),
                isAlike: isWithin(theirs, mine) || isWithin(mine, theirs)}];
        }).sort((a, b) => a.step.index - b.step.index);
    }

    /** A wait with a timeout of 0 cannot be one that has stayed open.
     * @param {Wait} wait */
    atPlaceOf(wait) {
        return this.#ahead(wait).find(({step, isNext, isAlike}) =>
            isNext && isAlike && !(wait.deadline === '+0' && step.status === 'WAITING'))?.step;
    }

    /** Counts and returns the old name of a wait, if it has one.
     * @param {Wait} wait
     * @param {Step | undefined} step was at its place before the other branches could come to it */
    keptName(wait, step) {
        if (step !== undefined && step === this.atPlaceOf(wait)) {
            this.#kept.set(wait.given, givenOf(step.name));
            if (givenOf(step.name) !== wait.listed) {
                this.#changed.set(givenOf(step.name), wait);
                this.unproven ??= [wait, step];
            }
        }
        const old = this.#kept.get(wait.given);
        return old && this.#counted.count(old, new Map(), false);
    }

    /** Throws Trouble unless the wait may go on under this name.
     * @param {Wait} wait @param {string} name */
    check(wait, name) {
        if (this.#changed.has(wait.given))
            throw this.#changed.get(wait.given).misfit(wait.given, 'the function still has such a wait');
        if (this.#steps.has(name) || this.#kept.has(wait.given))
            return;
        for (const {step, isNext, isAlike} of this.#ahead(wait))
            if (isNext || (isAlike && !wait.own))
                throw wait.misfit(givenOf(step.name), 'the run has not come to that');
    }

    // Is told that the stored outcomes have had their turns.
    disproof() {
        const [wait, first] = this.unproven ?? [];
        for (const [name, {kind = 'part', index}] of wait ? this.#steps : [])
            if (kind !== 'part' && index > first.index && !this.#counted.hasComeTo(name))
                return wait.misfit(givenOf(first.name), `the run has not come to step ${name} behind that`);
        this.unproven = undefined;
        return undefined;
    }
}

module.exports = {StoredWaits, Wait};
