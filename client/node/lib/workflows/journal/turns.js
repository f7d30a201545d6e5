// SPDX-License-Identifier: MIT
// Hands the outcomes of steps to the branches of a workflow one by one, in the order in which
// Redis has stored them. Each branch acts before the next outcome comes, so a race of steps has
// the same winner in a replay.
//
// The line has the outcomes of earlier runs, then those of this run as they come, and then the waits
// that have yet to ask Redis.
'use strict';
const {nextTick} = require('../../base/real_timers.js');
const {hasEnded} = require('./replay.js');

/** @typedef {import('./journal.js').Step} Step */

const OPEN = 1e15; // later than any step has ended, in ms

/** @typedef {() => Promise<void> | undefined} Delay may put off a turn, and all later ones */

class Turns {
    /** @type {{stop: number, index: number, give: () => void, delay?: Delay}[]} the next one is
     *     the last */
    #waiting = [];
    #n = 0;
    #isGiving = false;
    #nHolders = 0;
    #nLooking = 0; // calls that look at their children. The turns of WAITING steps wait for them

    // Returns the next place in the line of what happens in this run.
    place() {
        return this.#n++;
    }

    /** Calls `give` in its turn.
     * @param {import('./journal.js').Step | undefined} stored the step as the run has loaded it
     * @param {() => void} give @param {Delay} [delay]
     * @param {number} [heard] the `place` at the step's answer, if this run has stored it */
    take(stored, give, delay, heard) {
        const {stop, index} = hasEnded(stored) ? stored : {stop: OPEN, index: heard ?? this.place()};
        this.#add(stop, index, give, delay);
    }

    /** Returns how many of the waiting turns come later.
     * @param {number} stop @param {number} index */
    #nLater(stop, index) {
        let low = 0;
        for (let high = this.#waiting.length; low < high;) {
            const middle = (low + high) >> 1, other = this.#waiting[middle];
            if (other.stop === stop ? other.index > index : other.stop > stop)
                low = middle + 1;
            else
                high = middle;
        }
        return low;
    }

    /** @param {number} stop @param {number} index @param {() => void} give
     * @param {Delay} [delay] */
    #add(stop, index, give, delay) {
        this.#waiting.splice(this.#nLater(stop, index), 0, {stop, index, give, delay});
        this.#giveSoon();
    }

    /** Calls `give` in the next turn, before all outcomes.
     * @param {() => void} give */
    takeFirst(give) {
        this.#add(-1, this.#n++, give);
    }

    /** Waits until all stored outcomes have had their turns. WAITING steps with an `until` come
     * next, in the order of their events.
     * @param {{until?: number, index?: number}} [wait] @returns {Promise<void>} */
    next(wait) {
        return new Promise((give) => wait?.until ? this.#add(OPEN + wait.until, wait.index, give)
                                                 : this.#add(Infinity, this.place(), give));
    }

    /** Waits until the outcomes have had their turns that came before the start of a stored step.
     * @param {Step} step @returns {Promise<void>} */
    atStartOf(step) {
        return new Promise((give) => this.#add(step.start, step.index, give));
    }

    /** Waits only until the stored outcomes have had their turns.
     * @param {Delay} [delay] @returns {Promise<void>} */
    beforeOpen(delay) {
        return new Promise((give) => this.#add(OPEN, this.place(), give, delay));
    }

    /** The WAITING step with an `until` whose turn comes first. */
    get rival() {
        const {stop, index} = this.#waiting[this.#nLater(OPEN, Infinity) - 1] ?? {stop: Infinity};
        return stop === Infinity ? undefined : {until: stop - OPEN, index};
    }

    /** Puts off the turns of WAITING steps until a call knows the time of its own event. With -1,
     * it stops doing that meanwhile.
     * @template T @param {Promise<T>} work */
    looking(work, n = 1) {
        this.#nLooking += n;
        this.#giveSoon();
        return work.finally(() => {
            this.#nLooking -= n;
            this.#giveSoon();
        });
    }

    /** Lets the caller keep its turn until Redis has answered.
     * @template T @param {Promise<T>} answer @param {() => void} [onEnd] */
    hold(answer, onEnd) {
        this.#nHolders++;
        return answer.finally(() => {
            this.#nHolders--;
            onEnd?.();
            this.#giveSoon();
        });
    }

    // A tick that a microtask has asked for comes when no microtask is left.
    #giveSoon() {
        if (this.#isGiving || this.#waiting.length === 0)
            return;
        this.#isGiving = true;
        Promise.resolve().then(() => nextTick(() => {
            this.#isGiving = false;
            const {stop} = this.#waiting.at(-1);
            if (this.#nHolders > 0 || (this.#nLooking > 0 && stop > OPEN && stop < Infinity))
                return;
            const delay = this.#waiting.at(-1).delay?.();
            if (delay !== undefined) {
                this.hold(delay);
                return;
            }
            const {give} = this.#waiting.pop();
            this.#giveSoon();
            give();
        }));
    }
}

module.exports = {Turns};
