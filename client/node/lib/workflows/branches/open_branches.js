// SPDX-License-Identifier: MIT
// Tells whether startOver would end another branch. Only the handler knows if that work may be
// dropped, so it has to say so, by a race that a sleep or a wait wins. Another winner may just have
// made room in a pool, so it gives up only its timer and its wait for a cancel.
//
// JavaScript does not tell to which branch a step belongs. But a step that begins after an outcome is in
// the branch of that outcome. And each branch awaits one step, or several with Promise.all or the like.
// So if more steps are awaited, one of them belongs to no loser.
'use strict';

/** @typedef {import('../steps/promise.js').StepPromise} StepPromise */

/** @typedef {object} Open a step whose outcome the handler has not got
 * @property {string} name
 * @property {string} kind
 * @property {StepPromise} promise
 * @property {number} nRaces so many went on at its start. The first step of a branch begins before its race.
 * @property {boolean} isBehind It may belong to a branch that is given up.
 * @property {string} [read] a wait at which its branch has read a signal beside other branches */

/** @param {Open} step */
const isAwaited = ({promise}) => promise.isAwaited && !promise.hasLost;

class OpenBranches {
    /** @type {Map<string, Open>} */
    #steps = new Map();
    /** @type {Partial<Open>} the last outcome, whose branch begins the next steps */
    #last = {};
    /** @type {string | undefined} a wait at which a branch has read a signal after it was given up */
    #lateRead;
    #nRaces = 0; // that go on, and have branches
    /** @type {Set<Promise<unknown>> | undefined} the branches that are given up, and have not ended */
    #losers;
    /** @type {Set<{nOpen: number}> | undefined} each Promise.all or the like that goes on */
    #joins;
    /** @type {Promise<unknown>[]} the members of those that have failed */
    rest = [];

    get joins() {
        return this.#joins ??= new Set();
    }

    /** @param {string} kind @param {string} name @param {StepPromise} promise */
    begin(kind, name, promise) {
        const {isBehind = false, read} = this.#last;
        this.#steps.set(name, {name, kind, promise, nRaces: this.#nRaces, isBehind, read});
    }

    /** @param {string} name @param {unknown} value */
    end(name, value) {
        const step = this.#last = this.#steps.get(name);
        this.#steps.delete(name);
        step.promise.hasWaited = step.kind === 'sleep' || step.kind === 'signal';
        if (step.kind === 'signal' && value !== null)
            step.read = name;
        if ((step.read || step.isBehind) && this.#isAlone())
            this.#last = {};
        else if (step.read === name && step.isBehind && this.#nRaces === 0)
            this.#lateRead ??= name;
    }

    #isAlone() {
        for (const one of this.#steps.values())
            if (isAwaited(one) && !one.isBehind)
                return false;
        return this.#nRaces === 0;
    }

    /** Is told that a race is about to begin. Returns what to call at its end.
     * @param {StepPromise[]} steps
     * @param {Set<Promise<unknown>>} branches its other members, for as long as they have not ended */
    race(steps, branches) {
        const join = {nOpen: steps.length + branches.size}, hasBranches = branches.size > 0, caller = this.#last;
        this.joins.add(join);
        this.#nRaces += Number(hasBranches);
        return () => {
            const hasWaitWon = steps.some((one) => one.hasWaited) ||
                (this.#last !== caller && this.#last.nRaces < this.#nRaces && this.#last.promise.hasWaited);
            this.joins.delete(join);
            steps.forEach((one) => { one.isGivenUp = hasWaitWon; });
            if (hasBranches) {
                this.#nRaces--;
                this.#giveUp(branches, hasWaitWon, caller.read);
                this.#last = caller;
            } else if (this.#isAlone())
                this.#last = {};
        };
    }

    /** @param {Set<Promise<unknown>>} branches that have lost @param {boolean} hasWaitWon
     * @param {string | undefined} read what the caller of their race had read */
    #giveUp(branches, hasWaitWon, read) {
        const open = [...this.#steps.values()].filter(isAwaited).reverse()
            .sort((a, b) => Number(a.isBehind) - Number(b.isBehind));
        const losers = this.#losers ??= new Set();
        const firsts = open.filter((one) => one.nRaces <= this.#nRaces);
        const lost = hasWaitWon ? open
            : ['sleep', 'signal'].flatMap((kind) => firsts.find((one) => one.kind === kind) ?? []);
        branches.forEach((one) => losers.delete(one));
        if (branches.size === 0 || (!hasWaitWon && branches.size > lost.length))
            return;
        for (const one of lost)
            Object.assign(one, {isBehind: true}, one.read === read && {read: undefined});
        for (const one of branches) {
            losers.add(one);
            one.then(() => losers.delete(one), () => losers.delete(one));
        }
    }

    // Returns what startOver has to wait for. A listener may never end.
    restTake() {
        const hasListener = [...this.#steps.values()].some(
            (one) => isAwaited(one) && !one.isBehind && (one.kind === 'signal' || one.read));
        return hasListener ? [] : this.rest.splice(0);
    }

    /** Returns why the calling branch cannot start over.
     * @param {boolean} isRacing */
    refusal(isRacing) {
        const nLosers = this.#losers?.size ?? 0;
        if (isRacing && nLosers === 0)
            return 'startOver would end a race that nothing has won. Await the race, and start over ' +
                'behind it';
        const open = [...this.#steps.values()].filter(({promise}) => promise.hasLost
            ? promise.hasChildren && !promise.isGivenUp : promise.hasChildren || promise.isAwaited);
        const nGivenUp = nLosers && [...this.joins].reduce((n, one) => n + one.nOpen - 1, nLosers);
        const left = open.find((one) => !isAwaited(one) || !one.isBehind) ??
            (open.length > nGivenUp ? open[0] : undefined);
        const wait = this.#lateRead ?? open.find((one) => one.read)?.read ?? (left?.kind === 'signal' && left.name);
        if (wait)
            return `startOver could lose a signal, because step ${wait} waits in a branch of its own, ` +
                'such as a then or an async function. Race only the wait itself, or read all signals in ' +
                'one loop with run.waitAny and its timeout, as the recipe for an account does';
        return left && `startOver would end the branch of step ${left.name}. Await it first, or to drop it, ` +
            "write await Promise.race([branch, run.sleep('drop', 0)]). A child that is to go on must be detached";
    }
}

module.exports = {OpenBranches};
