// SPDX-License-Identifier: MIT
// The promise of a step, which knows whether the handler awaits it.
'use strict';

// An arrow function that can only return a value, such as `() => 'cancel'` or `(data) => ({data})`.
const ONLY_RETURNS = /^\(?\w*\)?\s*=>\s*(\(\{[\w\s.,:'"]*\}\)|\[[\w\s.,'"]*\]|'[^']*'|"[^"]*"|!?[\w.]+)$/;

class StepPromise extends Promise {
    isAwaited = false;
    hasChildren = false; // that startOver would stop
    isDeferred = false; // It waits for its limits or its retry, and no timer has beaten its last try.
    hasWaited = false; // It is a sleep or a wait that has ended.
    isGivenUp = false; // Such a one has won its last race.
    nMixedRaces = 0; // the races that go on between it and something other than a step
    /** How often it was asked, without the races that are over. */
    nAsks = 0;
    /** @type {(() => void) | undefined} */
    onAsk;
    /** Awaiting this promise counts as awaiting that one.
     * @type {StepPromise} */
    #source = this; // As a public member, it would make a result with a step in it circular.

    get source() {
        return this.#source;
    }

    /** A function that only tags the value for a race does not await the step by itself.
     * @param {any} onValue @param {any} [onError] @returns {Promise<any>} */
    then(onValue, onError) {
        if (onError !== undefined || typeof onValue !== 'function' || !ONLY_RETURNS.test(onValue))
            return super.then(onValue, onError);
        const {source} = this, {nAsks} = source;
        const tagged = new StepPromise((resolve, reject) => super.then(onValue).then(resolve, reject));
        source.nAsks = nAsks;
        tagged.#source = source;
        return tagged;
    }

    /** Only races have awaited it, and they are over. */
    get hasLost() {
        return this.isAwaited && this.nAsks === 0;
    }

    // The handler may await it after other steps, so its rejection is not unhandled yet.
    putOff() {
        const {isAwaited} = this;
        this.catch(() => {});
        this.isAwaited = isAwaited;
    }
}

// Both `await` and `then` ask a promise for its constructor. The answer Promise also spares `await`
// two more promises. Within the class, esbuild would take this getter for the constructor.
Object.defineProperty(StepPromise.prototype, 'constructor', {
    get() {
        const {source} = this;
        source.isAwaited = true;
        source.nAsks++;
        source.onAsk?.();
        return Promise;
    }});

/** @param {unknown[]} members of a race */
const stepsIn = (members) => [...new Set(members.flatMap((one) => one instanceof StepPromise ? [one.source] : []))];

/** Returns the race that `begin` makes. It counts as awaiting its steps until `asksEnd` is called.
 * @param {StepPromise[]} steps @param {() => Promise<unknown>} begin */
function raceOf(steps, begin) {
    const before = steps.map((one) => one.nAsks), race = begin();
    const own = steps.map((one, i) => one.nAsks - before[i]);
    return {race, asksEnd: () => steps.forEach((one, i) => { one.nAsks -= own[i]; })};
}

module.exports = {StepPromise, raceOf, stepsIn};
