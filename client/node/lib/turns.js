// SPDX-License-Identifier: MIT
// Decides which runs begin in one callback of the event loop, a turn. A run usually has
// a turn to itself. So its answer leaves before the next handler can block, and a
// rejection points to it. Runs of a function that has long been quick share their turns,
// and their answers leave in one write.

const QUICK_MS = 1;
const PROVEN_RUNS = 200; // quick ones, until a function's runs share their turns
const SLOW_COSTS = 20; // quick runs for each ms of a slow one, which may be the collector's
const TURN_RUNS = 32;

/** @template T */
export class Turns {
    /** @type {Map<string, number>} by function: its quick runs, less the cost of slow ones */
    #credits = new Map();
    /** @type {T[] | null} the shared turn that later runs may join */
    #open = null;
    #begin;

    /** @param {(run: T) => void} begin */
    constructor(begin) {
        this.#begin = begin;
    }

    /** @param {string} name */
    isQuick(name) {
        return this.#credits.get(name) >= PROVEN_RUNS;
    }

    /** Has a run begin later. Returns whether it has got a new turn.
     * @param {T} run @param {boolean} isQuick */
    add(run, isQuick) {
        if (isQuick && this.#open?.length < TURN_RUNS) {
            this.#open.push(run);
            return false;
        }
        const turn = [run];
        this.#open = isQuick ? turn : null;
        setImmediate(() => {
            if (this.#open === turn)
                this.#open = null;
            for (const one of turn)
                this.#begin(one);
        });
        return true;
    }

    /** @param {string} name @param {number} ms before its handler's first await */
    note(name, ms) {
        const credit = this.#credits.get(name) ?? 0;
        if (ms > QUICK_MS)
            this.#credits.set(name, Math.max(0, credit - SLOW_COSTS * ms));
        else if (credit < 2 * PROVEN_RUNS)
            this.#credits.set(name, credit + 1);
    }

    // After an error, all functions have to prove again that they are quick.
    distrust() {
        this.#credits.clear();
    }
}
