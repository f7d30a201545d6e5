// SPDX-License-Identifier: MIT
// Bounds the time of a call with its repetitions.
'use strict';
const {setTimeout: sleep} = require('node:timers/promises');

const {clockAfter, clockMs} = require('./clock.js');

class Deadline {
    #timeoutMs;
    #until = null; // null: the time has not started

    /** @param {number} timeoutMs */
    constructor(timeoutMs) {
        this.#timeoutMs = timeoutMs;
    }

    get hasStarted() {
        return this.#until !== null;
    }

    // Returns a copy whose time starts now.
    started() {
        const copy = new Deadline(this.#timeoutMs);
        copy.#until = clockAfter(this.#timeoutMs);
        return copy;
    }

    // Gives a call that makes progress its full time again.
    restart() {
        if (this.hasStarted)
            this.#until = clockAfter(this.#timeoutMs);
    }

    get timeoutMs() {
        return this.#timeoutMs;
    }

    get leftMs() {
        return this.hasStarted ? this.#until - clockMs() : this.#timeoutMs;
    }

    // Sleeps after so many tries. Returns false if the time is up.
    async pause(tries) {
        const left = this.leftMs;
        // A last try that nobody has time to answer would only hide the reason.
        if (left <= 100)
            return false;
        await sleep(Math.min(1000, 50 * 2 ** (tries - 1), left - 100));
        return true;
    }
}

module.exports = {Deadline};
