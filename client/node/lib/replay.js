// SPDX-License-Identifier: MIT
// Keeps a replay from reporting an old progress, and from saving an old state.
//
// Code that stands before a stored step has run before. So while a run replays, its last progress
// and state are held back. They are dropped if a stored step follows, and sent if something new does.
'use strict';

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
    /** @type {Step | undefined} */
    #last;

    /** Takes what would send a frame "progress" or "save", unless the replay is over.
     * @param {string} type @param {() => void} send */
    holds(type, send) {
        if (this.goesOn)
            this.#held.set(type, send);
        return this.goesOn;
    }

    /** Is told that a step begins its work, or that the handler gets its outcome.
     * @param {string} name @param {Map<string, Step>} steps */
    stepNote(name, steps) {
        if (!this.goesOn)
            return;
        const stored = steps.get(name);
        this.#last ??= lastOf(steps);
        if (stored !== undefined)
            this.#held.clear();
        if (stored === this.#last || !['COMPLETED', 'FAILED'].includes(stored?.status))
            this.end();
    }

    end() {
        this.goesOn = false;
        this.#held.forEach((send) => send());
        this.#held.clear();
    }
}

module.exports = {Replay};
