// SPDX-License-Identifier: MIT
// Tells whether startOver would end another branch. Only the handler knows if that work may be
// dropped, so it has to say so, by a race that a sleep or a wait wins. The other winners may just have
// made room in a pool.
//
// A listener is refused even while it is idle, and even after a race. So such a workflow fails in its
// first test, and not on an unlucky day.
'use strict';

/** @typedef {import('./step_promise.js').StepPromise} StepPromise */

class OpenBranches {
    /** The steps whose outcomes the handler has not got. isBehind: it may belong to a loser of a race.
     * @type {Map<string, {kind: string, promise: StepPromise, isBehind: boolean}>} */
    #steps = new Map();
    /** @type {Map<string, StepPromise> | undefined} those that wait for signals */
    #waits;
    /** @type {string | undefined} a wait for a signal within a branch of a race */
    #racedWait;
    #nRaces = 0; // that go on, and have branches
    #nLosers = 0; // the branches that races have left behind, and that have not ended
    #hasWaitWon = false; // the last race
    #isBehind = false; // as for the last outcome, whose branch begins the next steps

    /** @param {string} kind @param {string} name @param {StepPromise} promise */
    begin(kind, name, promise) {
        this.#steps.set(name, {kind, promise, isBehind: this.#isBehind});
        if (kind !== 'signal')
            return;
        (this.#waits ??= new Map()).set(name, promise);
        if (this.#nRaces > 0)
            this.#racedWait ??= name;
    }

    /** @param {string} name @param {boolean} isRacing */
    end(name, isRacing) {
        const {kind, promise, isBehind} = this.#steps.get(name);
        const isWait = kind === 'sleep' || kind === 'signal';
        this.#isBehind = isBehind;
        if (isRacing || (isWait && promise.hasLost)) // Such a wait wins its next race.
            this.#hasWaitWon = isWait;
        this.#steps.delete(name);
        this.#waits?.delete(name);
    }

    /** Is told that a race is about to begin. Returns what to call at its end.
     * @param {Promise<unknown>[]} branches its members that are no steps */
    race(branches) {
        if (branches.length === 0)
            return () => {};
        this.#racedWait ??= firstAwaited(this.#waits);
        this.#nRaces++;
        return () => {
            const end = () => this.#nLosers--;
            this.#nRaces--;
            this.#isBehind = false;
            this.#steps.forEach((step) => { step.isBehind = step.promise.isAwaited; });
            this.#nLosers += branches.length;
            branches.forEach((one) => one.then(end, end));
        };
    }

    /** Returns why the calling branch cannot start over.
     * @param {boolean} isRacing */
    refusal(isRacing) {
        const hasGivenUp = this.#nLosers > 0;
        if (isRacing && !hasGivenUp && this.#racedWait === undefined)
            return 'startOver would end a race that nothing has won. Await the race, and start over ' +
                'behind it';
        const wait = this.#racedWait ?? firstAwaited(this.#waits);
        if (wait !== undefined)
            return `startOver could lose a signal, because step ${wait} waits in a branch of its own, ` +
                'such as a then or an async function. Race only the wait itself, or read all signals in ' +
                'one loop with run.waitAny and its timeout, as the recipe for an account does';
        for (const [name, {kind, promise, isBehind}] of this.#steps) {
            const hasWork = promise.hasChildren || (promise.isAwaited && !promise.hasLost);
            const hasLost = promise.hasLost || (hasGivenUp && isBehind);
            if (hasWork && !(hasLost && (this.#hasWaitWon || kind === 'sleep')))
                return `startOver would end the branch of step ${name}. Await it first, or to drop it, let ` +
                    'it lose a Promise.race against run.sleep. A child that is to go on must be detached';
        }
        return undefined;
    }
}

/** @param {Map<string, StepPromise> | undefined} steps */
function firstAwaited(steps) {
    return [...steps ?? []].find(([, promise]) => promise.isAwaited && !promise.hasLost)?.[0];
}

module.exports = {OpenBranches};
