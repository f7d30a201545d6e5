// SPDX-License-Identifier: MIT
// A wait is named after its signals, unless it has a name of its own. If a deployment adds or removes
// signals, it keeps the name of the stored wait at its place. But it may also be a new wait before that
// one. So the run does nothing new until it has come to the last stored step, and it fails if it meets
// the old wait as well. A retry may find a worker with the other version.
'use strict';
const {StintError} = require('../../base/errors.js');
const {givenOf} = require('../branches/racing_waits.js');
const {Trouble} = require('../journal/journal.js');

/** @typedef {import('../journal/journal.js').Step} Step */

/** @param {string[]} some @param {string[]} all */
const isWithin = (some, all) => some.every((one) => all.includes(one));

// A wait for a signal.
class Wait {
    key = ''; // its own name with the count, even if it keeps an old one
    /** @type {import('../steps/promise.js').StepPromise | undefined} It is missing while the wait begins. */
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
        // The list for Redis. If it keeps an old name, it stays open to the signals of that wait.
        this.heard = isAny || own !== undefined ? this.listed : undefined;
    }

    /** A look for just some signals of a longer wait is another wait.
     * @param {Step} step @param {string[]} theirs */
    mayBe(step, theirs) {
        const isLook = this.deadline === '+0' && isWithin(this.signals, theirs) && !isWithin(theirs, this.signals);
        return !isLook || (step.status !== 'WAITING' && step.until === step.start);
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
    /** @type {Map<string, {old: string, listed: string}>} the stored wait for each new name */
    #kept = new Map();
    /** @type {Map<string, Wait>} by their old names */
    #changed = new Map();
    #last = '';

    /** @param {Map<string, Step>} steps @param {import('../steps/names.js').StepNames} names */
    constructor(steps, names) {
        this.#steps = steps;
        this.#counted = names;
        for (const [name, {kind = 'part', signals = ''}] of steps) {
            const given = givenOf(name);
            if (kind === 'signal')
                this.#before.set(name, this.#last);
            for (const signal of kind === 'signal' ? `${given}|${signals}`.split('|') : [])
                this.#names.set(signal, (this.#names.get(signal) ?? new Set()).add(given));
            if (kind !== 'part')
                this.#last = name;
        }
    }

    /** Returns the stored waits that may have been this one. Two waits with names of their own are
     * never the same. isNext: the run has come to the step before it. isAlike: one of the two has all
     * signals of the other.
     * @param {Wait} wait */
    #ahead(wait) {
        if (wait.own === wait.listed) // The user says that it is another wait.
            return [];
        const mine = wait.listed.split('|'), shares = (listed) => listed.split('|').some((one) => mine.includes(one));
        return mine.flatMap((one) => [...this.#names.get(one) ?? []]).flatMap((old) => {
            const name = this.#counted.nextOf(old), before = this.#before.get(name), step = this.#steps.get(name);
            if (old === wait.given || before === undefined)
                return [];
            const listed = wait.own || shares(old) ? old : step.signals ?? old, theirs = listed.split('|');
            return shares(listed) && wait.mayBe(step, theirs) ? [{
                step, old, listed, isNext: before === '' || this.#counted.hasComeTo(before),
                isAlike: isWithin(theirs, mine) || isWithin(mine, theirs)}] : [];
        }).sort((a, b) => a.step.index - b.step.index);
    }

    /** @param {Wait} wait */
    atPlaceOf(wait) {
        return this.#ahead(wait).find(({isNext, isAlike}) => isNext && isAlike);
    }

    /** Counts and returns the old name of a wait, if it has one.
     * @param {Wait} wait
     * @param {Step | undefined} step was at its place before the other branches could come to it */
    keptName(wait, step) {
        const found = step && this.atPlaceOf(wait);
        if (found && found.step === step) {
            this.#kept.set(wait.given, found);
            if (found.old !== wait.listed)
                this.#changed.set(found.old, wait);
        }
        const kept = this.#kept.get(wait.given);
        if (kept === undefined)
            return undefined;
        wait.heard = kept.listed.length > wait.listed.length ? kept.listed : wait.listed;
        return this.#counted.count(kept.old, new Map(), false);
    }

    /** Throws Trouble unless the wait may go on under this name.
     * @param {Wait} wait @param {string} name */
    check(wait, name) {
        if (this.#changed.has(wait.given))
            throw this.#changed.get(wait.given).misfit(wait.given, 'the function still has such a wait');
        if (this.#steps.has(name) || this.#kept.has(wait.given))
            return;
        for (const {old, isNext, isAlike} of this.#ahead(wait))
            if (isNext || (isAlike && !wait.own))
                throw wait.misfit(old, 'the run has not come to that');
    }

    /** No later step bears out the last one. A deployment may have removed it, so its deadline counts
     * only if it is that of this wait.
     * @param {Wait} wait @param {string} name @param {Step} step */
    endCheck(wait, name, step) {
        if (name === this.#last && this.#changed.has(name) && !('result' in step) &&
            ![`${step.until}`, `+${step.until - step.start}`].includes(wait.deadline))
            throw wait.misfit(name, 'has another timeout');
    }

    get hasKept() {
        return this.#kept.size > 0;
    }

    get isUnproven() {
        return this.#changed.size > 0 && !this.#counted.hasComeTo(this.#last);
    }

    // Is told that the stored outcomes have had their turns.
    disproof() {
        if (!this.isUnproven)
            return undefined;
        const [[old, wait]] = this.#changed;
        return wait.misfit(old, `the run has not come to step ${this.#last} behind that`);
    }
}

module.exports = {StoredWaits, Wait};
