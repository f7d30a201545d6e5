// SPDX-License-Identifier: MIT
// Hands the outcomes of steps to the branches of a workflow one by one, in the order in which
// the steps have ended. Each branch acts before the next outcome comes, so a race of steps has
// the same winner in a replay.
'use strict';
const {nextTick} = process; // before a test fakes it

class Turns {
    /** @type {{stop: number, index: number, give: () => void}[]} the next one is the last */
    #waiting = [];
    #n = 0;

    /** Calls `give` in its turn.
     * @param {import('./journal.js').Step | undefined} stored the step as the run has loaded it
     * @param {() => void} give */
    take(stored, give) {
        const {stop, index} = ['COMPLETED', 'FAILED'].includes(stored?.status) ? stored
            : {stop: Infinity, index: this.#n++};
        let low = 0;
        for (let high = this.#waiting.length; low < high;) {
            const middle = (low + high) >> 1, other = this.#waiting[middle];
            if (other.stop === stop ? other.index > index : other.stop > stop)
                low = middle + 1;
            else
                high = middle;
        }
        this.#waiting.splice(low, 0, {stop, index, give});
        if (this.#waiting.length === 1)
            this.#giveSoon();
    }

    /** Waits until all stored outcomes have had their turns.
     * @returns {Promise<void>} */
    next() {
        return new Promise((give) => this.take(undefined, give));
    }

    // A tick that a microtask has asked for comes when no microtask is left.
    #giveSoon() {
        Promise.resolve().then(() => nextTick(() => {
            const {give} = this.#waiting.pop();
            if (this.#waiting.length > 0)
                this.#giveSoon();
            give();
        }));
    }
}

module.exports = {Turns};
