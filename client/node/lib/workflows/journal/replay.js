// SPDX-License-Identifier: MIT
// Keeps a replay from reporting an old progress, and from saving an old state.
//
// Code that stands before a stored step has run before. So while a run replays, the last progress
// and state of its code between steps are held back. They are dropped if a stored step follows, and
// sent if the handler returns, or begins a new step behind the place where it has stopped. A
// handler that has read its state goes on from there, so its saves count.
'use strict';
const {inside} = require('../steps/current.js');
const {warn} = require('../warn.js');

/** @typedef {import('./journal.js').Step} Step */

/** @param {Step | undefined} step */
const hasEnded = (step) => ['COMPLETED', 'FAILED'].includes(step?.status);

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
    /** @type {Set<Step> | undefined} the ended steps to which the run has not come */
    #ahead;
    #isPast = false; // It has come to `last`, or to an open step.
    /** @type {Set<string>} a warning for each delay() and direct() since the last step */
    #delayed = new Set();
    /** @type {string | undefined} a new step that has run twice */
    #repeated;
    hasReadState = false;
    #run;
    #hasNotedState = false;
    #hasSaved = false; // outside a step

    /** @param {import('../../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    // Tells whether the calling code may have run before.
    #mayBeOld() {
        return this.goesOn && inside.getStore()?.flow.run !== this.#run;
    }

    /** Takes what would send a frame "progress" or "save", unless that is certainly new.
     * @param {string} type @param {() => void} send */
    holds(type, send) {
        this.#hasSaved ||= type === 'save' && this.#mayBeOld();
        if (this.#mayBeOld() && !(type === 'save' && this.hasReadState))
            this.#held.set(type, send);
        else
            this.#held.delete(type);
        return this.#held.has(type);
    }

    /** @param {string} name of a function @param {boolean} [isDirect] it has begun a step */
    delayNote(name, isDirect) {
        if (this.#mayBeOld())
            this.#delayed.add(isDirect
                ? `${name}.direct() stores no steps, so each replay repeats them. Write ${
                    name}(run, …), or use run.call.`
                : `${name}.delay() stands outside a step, so each replay queues it again. Put it ` +
                  'into a step, or use run.call.');
    }

    /** Begins with these steps. A warm copy does that in each run.
     * @param {Map<string, Step>} steps @param {Set<string>} passed the handler has their outcomes */
    renew(steps, passed) {
        this.goesOn = true;
        this.last = lastOf(steps);
        this.#isPast = passed.has(this.last?.name);
        this.#ahead = new Set(steps.values().filter(
            (step) => (step.kind ?? 'part') !== 'part' && hasEnded(step) && !passed.has(step.name)));
    }

    /** Is told that a step begins its work, or that the handler gets its outcome.
     * @param {string} name @param {Map<string, Step>} steps */
    stepNote(name, steps, isOutcome = false) {
        if (!this.goesOn)
            return;
        const stored = steps.get(name);
        if (this.#ahead === undefined)
            this.renew(steps, new Set());
        this.#isPast ||= stored === this.last || (stored !== undefined && !hasEnded(stored));
        if (isOutcome && !this.#isPast && name.endsWith('#2') && !steps.has(name.slice(0, -2)))
            this.#repeated = name.slice(0, -2);
        if (stored !== undefined && this.#repeated !== undefined) {
            warn(this.#run, `step ${this.#repeated} is new, and runs once for each round that ` +
                'its loop has passed. To spare the workflows under way, deploy the function ' +
                'under another name.');
            this.#repeated = undefined;
        }
        if (stored !== undefined) {
            this.#ahead.delete(stored);
            if (this.#hasSaved)
                this.#oldSaveNote();
            this.#held.clear();
            this.#delayed.forEach((text) => warn(this.#run, text));
            this.#delayed.clear();
        }
        // A handler that reads its state may skip stored steps on purpose.
        if (this.hasReadState ? this.#isPast || !stored
                              : this.#isPast && !(stored && this.#ahead.size > 0))
            this.end();
    }

    // Read it when the stored outcomes have had their turns.
    get isAtPassedPlace() {
        return this.#ahead?.size > 0 && !this.#isPast && !this.hasReadState;
    }

    #oldSaveNote() {
        if (this.hasReadState && !this.#hasNotedState) {
            this.#hasNotedState = true;
            warn(this.#run, 'this replay has read run.state, and then repeats code that has ' +
                'saved. The state has those changes already, so they may count twice. Build the ' +
                'state from the arguments and the steps alone.');
        }
    }

    // Is told that the handler has returned without a step. After it has read its state, it may
    // skip them on purpose.
    skipNote() {
        if (!this.hasReadState)
            warn(this.#run, 'this run has returned before its first step, and the rest of the ' +
                'workflow does not run. If the function checks something that its steps change, ' +
                'let a step read that.');
    }

    end() {
        this.goesOn = false;
        this.#held.forEach((send) => send());
        this.#held.clear();
    }
}

module.exports = {Replay, hasEnded};
