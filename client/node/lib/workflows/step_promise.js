// SPDX-License-Identifier: MIT
// The promise of a step, which knows whether the handler awaits it.
'use strict';

// Both `await` and `then` ask a promise for its constructor. The answer Promise also spares `await`
// two more promises.
class StepPromise extends Promise {
    isAwaited = false;
    /** How often it was asked, without the races that are over. */
    nAsks = 0;
    /** @type {(() => void) | undefined} */
    onAsk;

    get ['constructor']() {
        this.isAwaited = true;
        this.nAsks++;
        this.onAsk?.();
        return Promise;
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

/** Returns the race that `begin` makes. When it is over, it no longer counts as awaiting its steps.
 * @param {unknown} members @param {() => Promise<unknown>} begin */
function raceOf(members, begin) {
    const steps = Array.isArray(members)
        ? [...new Set(members)].filter((one) => one instanceof StepPromise) : [];
    const before = steps.map((one) => one.nAsks), race = begin();
    const own = steps.map((one, i) => one.nAsks - before[i]);
    const end = () => steps.forEach((one, i) => { one.nAsks -= own[i]; });
    if (steps.length > 0)
        race.then(end, end);
    return race;
}

module.exports = {StepPromise, raceOf};
