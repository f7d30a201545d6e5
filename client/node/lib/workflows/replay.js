// SPDX-License-Identifier: MIT
// Keeps a replay from reporting an old progress, and from saving an old state.
//
// Code that stands before a stored step has run before. So while a run replays, its last progress
// and state are held back. They are dropped if a stored step follows, and sent if something new does.
'use strict';
const {nextTick} = require('../base/real_timers.js');
const {warn} = require('./racing_waits.js');

/** @typedef {import('./journal.js').Step} Step */

/** Returns the step that the earlier runs have dealt with last.
 * @param {Map<string, Step>} steps */
function lastOf(steps) {
    const time = (step) => step.stop || step.start;
    let last;
    for (const step of steps.values())
        if ((step.kind ?? 'part') !== 'part' && !(last && time(step) < time(last)))
            last = step;
    return last;
}

class Replay {
    goesOn = true;
    /** @type {Map<string, () => void>} what sends a frame, by its type */
    #held = new Map();
    /** @type {Step | undefined} the step that earlier runs have dealt with last */
    last;
    /** @type {Set<string>} the functions whose delay() was called since the last step */
    #delayed = new Set();
    hasReadState = false;
    #run;
    #hasNotedState = false;

    /** @param {import('../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
        let {state} = run;
        if (state !== null)
            Object.defineProperty(run, 'state', {
                get: () => {
                    this.hasReadState = true;
                    return state;
                },
                set: (given) => { state = given; }});
    }

    /** Takes what would send a frame "progress" or "save", unless the replay is over.
     * @param {string} type @param {() => void} send */
    holds(type, send) {
        if (this.goesOn)
            this.#held.set(type, send);
        return this.goesOn;
    }

    /** @param {string} name of a function */
    delayNote(name) {
        if (this.goesOn)
            this.#delayed.add(name);
    }

    /** Is told that a step begins its work, or that the handler gets its outcome.
     * @param {string} name @param {Map<string, Step>} steps */
    stepNote(name, steps) {
        if (!this.goesOn)
            return;
        const stored = steps.get(name);
        this.last ??= lastOf(steps);
        if (stored !== undefined) {
            if (this.#held.has('save'))
                this.#oldSaveNote();
            this.#held.clear();
            for (const fn of this.#delayed)
                warn(this.#run, `${fn}.delay() stands outside a step, so each replay queues it ` +
                    'again. Put it into a step, or use run.call.');
            this.#delayed.clear();
        }
        if (stored === this.last || !['COMPLETED', 'FAILED'].includes(stored?.status))
            this.end();
    }

    #oldSaveNote() {
        if (this.hasReadState && !this.#hasNotedState) {
            this.#hasNotedState = true;
            warn(this.#run, 'this replay has read run.state, and then repeats code that has ' +
                'saved. The state has those changes already, so they may count twice. Build the ' +
                'state from the arguments and the steps alone.');
        }
    }

    end() {
        this.goesOn = false;
        this.#held.forEach((send) => send());
        this.#held.clear();
    }
}

// ---- The order of outcomes --------------------------------------------------
// Hands the outcomes of steps to the branches of a workflow one by one, in the order in which
// the steps have ended. Each branch acts before the next outcome comes, so a race of steps has
// the same winner in a replay.

const OPEN = 1e15; // later than any step has ended, in ms

class Turns {
    /** @type {{stop: number, index: number, give: () => void}[]} the next one is the last */
    #waiting = [];
    #n = 0;
    #isGiving = false;
    #isHeld = false;

    /** Calls `give` in its turn.
     * @param {import('./journal.js').Step | undefined} stored the step as the run has loaded it
     * @param {() => void} give */
    take(stored, give) {
        const {stop, index} = ['COMPLETED', 'FAILED'].includes(stored?.status) ? stored
            : {stop: Infinity, index: this.#n++};
        this.#add(stop, index, give);
    }

    /** @param {number} stop @param {number} index @param {() => void} give */
    #add(stop, index, give) {
        let low = 0;
        for (let high = this.#waiting.length; low < high;) {
            const middle = (low + high) >> 1, other = this.#waiting[middle];
            if (other.stop === stop ? other.index > index : other.stop > stop)
                low = middle + 1;
            else
                high = middle;
        }
        this.#waiting.splice(low, 0, {stop, index, give});
        this.#giveSoon();
    }

    /** Waits until all stored outcomes have had their turns. WAITING steps with an `until` come
     * next, in the order of their events.
     * @param {import('./journal.js').Step} [wait] @returns {Promise<void>} */
    next(wait) {
        return new Promise((give) => wait?.until ? this.#add(OPEN + wait.until, wait.index, give)
                                                 : this.take(undefined, give));
    }

    /** Lets the caller keep its turn until Redis has answered.
     * @template T @param {Promise<T>} answer */
    hold(answer) {
        this.#isHeld = true;
        return answer.finally(() => {
            this.#isHeld = false;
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
            if (this.#isHeld)
                return;
            const {give} = this.#waiting.pop();
            this.#giveSoon();
            give();
        }));
    }
}

module.exports = {Replay, Turns};
