// SPDX-License-Identifier: MIT
// Finds a branch that has lost a Promise.race, and begins new steps while the handler does something
// else. JavaScript cannot cancel it, so it may ship what the handler refunds.
'use strict';
const {StepPromise} = require('./step_promise.js');

class LostBranches {
    /** @type {Set<string>} the sleeps, calls and waits for signals that have not ended */
    #open = new Set();
    /** @type {Set<string>} those that were open when a race left a branch behind */
    #behind = new Set();
    /** @type {string | undefined} one of these, while the handler acts on its outcome */
    acting;

    /** @param {unknown} members @param {Promise<unknown>} race */
    raceNote(members, race) {
        let nOpen = 0;
        const ended = () => nOpen--;
        for (const one of Array.isArray(members) ? members : []) {
            if (one instanceof Promise && !(one instanceof StepPromise)) {
                nOpen++;
                one.then(ended, ended);
            }
        }
        const note = () => nOpen > 0 && this.#open.forEach((name) => this.#behind.add(name));
        race.then(note, note);
    }

    /** @param {string} name */
    has(name) {
        return this.#behind.has(name);
    }

    /** @param {string} name */
    begin(name) {
        this.#open.add(name);
    }

    /** @param {string} name @param {boolean} isRacing the handler may await that branch again */
    end(name, isRacing) {
        this.#open.delete(name);
        const isBusy = this.#open.size >= this.#behind.size; // with a wait that it has begun since
        this.acting = this.#behind.delete(name) && isBusy && !isRacing ? name : undefined;
    }
}

module.exports = {LostBranches};
