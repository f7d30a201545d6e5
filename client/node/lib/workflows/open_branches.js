// SPDX-License-Identifier: MIT
// Tells whether startOver would end another branch. Only the handler knows if that work may be
// dropped, so it has to say so, by a race that a sleep or a wait itself wins. The other winners may
// just have made room in a pool.
//
// JavaScript does not tell to which branch a step belongs. But each branch awaits one step, or several
// with Promise.all or the like. So if more steps are awaited, one of them belongs to no loser.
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
    /** @type {Set<Promise<unknown>> | undefined} the branches that are given up, and have not ended */
    #losers;
    /** @type {Set<{nOpen: number}> | undefined} each Promise.all or the like that goes on */
    #joins;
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

    /** @param {string} name */
    end(name) {
        const {kind, promise, isBehind} = this.#steps.get(name);
        this.#isBehind = isBehind;
        promise.hasWaited = kind === 'sleep' || kind === 'signal';
        this.#steps.delete(name);
        this.#waits?.delete(name);
    }

    get joins() {
        return this.#joins ??= new Set();
    }

    /** Is told that a race is about to begin. Returns what to call at its end.
     * @param {StepPromise[]} steps @param {Promise<unknown>[]} branches its other members */
    race(steps, branches) {
        const join = {nOpen: steps.length + branches.length}, losers = this.#losers ??= new Set();
        this.joins.add(join);
        if (branches.length > 0) {
            this.#racedWait ??= firstAwaited(this.#waits);
            this.#nRaces++;
        }
        return () => {
            const hasWaitWon = steps.some((one) => one.hasWaited);
            this.joins.delete(join);
            steps.forEach((one) => { one.isGivenUp = hasWaitWon; });
            if (branches.length === 0)
                return;
            this.#nRaces--;
            this.#isBehind = false;
            this.#steps.forEach((step) => { step.isBehind = step.promise.isAwaited; });
            for (const one of branches) {
                const drop = () => losers.delete(one);
                drop();
                if (hasWaitWon) {
                    losers.add(one);
                    one.then(drop, drop);
                }
            }
        };
    }

    /** Returns why the calling branch cannot start over.
     * @param {boolean} isRacing */
    refusal(isRacing) {
        const hasGivenUp = this.#losers?.size > 0;
        if (isRacing && !hasGivenUp && this.#racedWait === undefined)
            return 'startOver would end a race that nothing has won. Await the race, and start over ' +
                'behind it';
        const wait = this.#racedWait ?? firstAwaited(this.#waits);
        if (wait !== undefined)
            return `startOver could lose a signal, because step ${wait} waits in a branch of its own, ` +
                'such as a then or an async function. Race only the wait itself, or read all signals in ' +
                'one loop with run.waitAny and its timeout, as the recipe for an account does';
        const open = [...this.#steps].filter(([, {promise}]) => promise.hasLost
            ? promise.hasChildren && !promise.isGivenUp : promise.hasChildren || promise.isAwaited);
        const nGivenUp = hasGivenUp ? [...this.joins].reduce((n, one) => n + one.nOpen - 1, this.#losers.size) : 0;
        const left = open.find(([, {promise, isBehind}]) => promise.hasLost || !isBehind) ??
            (open.length > nGivenUp ? open[0] : undefined);
        return left && `startOver would end the branch of step ${left[0]}. Await it first, or to drop it, ` +
            "write await Promise.race([branch, run.sleep('drop', 0)]). A child that is to go on must be detached";
    }
}

/** @param {Map<string, StepPromise> | undefined} steps */
function firstAwaited(steps) {
    return [...steps ?? []].find(([, promise]) => promise.isAwaited && !promise.hasLost)?.[0];
}

module.exports = {OpenBranches};
