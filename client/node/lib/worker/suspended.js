// SPDX-License-Identifier: MIT
// Holds the suspended workflows of a process until their tasks come back, or their time is over.
'use strict';
const {WARM_MAX} = require('../base/generated.js');
const {clearTimeout, setTimeout} = require('../base/real_timers.js');
const {current} = require('../runs/current.js');

/** @typedef {import('./protocol.js').Going} Going */

const TIMER_MS_MAX = 2 ** 31 - 1;

/** @param {import('./run.js').Run} run */
const keyOf = (run) => `${run.groupName}/${run.id}`;

class Suspended {
    /** @type {Map<string, {going: Going, timer: NodeJS.Timeout}>} the oldest is the first */
    #held = new Map();
    #isClosed = false;

    /** Returns false if it takes no more.
     * @param {Going} going @param {number} ms */
    add(going, ms) {
        if (this.#isClosed)
            return false;
        if (this.#held.size >= WARM_MAX)
            this.#held.values().next().value.going.copy.drop();
        const {copy, run} = going;
        this.take(run)?.copy.drop(); // It may have lost its task, and paused beside this run.
        const timer = current.storage.run(undefined, setTimeout, () => copy.drop(), Math.min(ms, TIMER_MS_MAX));
        this.#held.set(keyOf(run), {going, timer: timer.unref()});
        copy.onDrop = () => this.take(run);
        return true;
    }

    /** Takes out what an earlier run of that task has left.
     * @param {import('./run.js').Run} run @returns {Going | undefined} */
    take(run) {
        const found = this.#held.size > 0 ? this.#held.get(keyOf(run)) : undefined;
        if (found === undefined)
            return undefined;
        this.#held.delete(keyOf(run));
        clearTimeout(found.timer);
        found.going.copy.onDrop = () => {};
        return found.going;
    }

    // Drops all, now and later.
    close() {
        this.#isClosed = true;
        this.#held.forEach(({going}) => going.copy.drop());
    }
}

module.exports = {Suspended};
