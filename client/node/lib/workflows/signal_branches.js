// SPDX-License-Identifier: MIT
// Knows which steps act on a signal, to warn if startOver ends their branch halfway. The handler
// gets one outcome at a time, so a new step belongs to the branch of the last outcome.
'use strict';
const {warn} = require('./racing_waits.js');

class SignalBranches {
    /** @type {string | undefined} the wait at which the current branch took its first signal */
    #root;
    /** @type {Map<string, {root: string, kind: string}>} the open steps of such branches */
    #open = new Map();

    /** @param {string} kind @param {string} name */
    begin(kind, name) {
        if (this.#root !== undefined)
            this.#open.set(name, {root: this.#root, kind});
    }

    /** @param {string} name @param {boolean} isSignal Its outcome is a signal. */
    end(name, isSignal) {
        this.#root = this.#open.get(name)?.root ?? (isSignal ? name : undefined);
        this.#open.delete(name);
    }

    /** @param {import('../worker/run.js').Run} run */
    startOverNote(run) {
        const cut = [...this.#open].find(([, {root, kind}]) => root !== this.#root && kind !== 'signal');
        if (cut !== undefined)
            warn(run, `startOver ends the branch of step ${cut[0]}, which still acts on a signal ` +
                `that step ${cut[1].root} has taken. That signal does not come again. Await the ` +
                'branch first, or handle signals in one loop with run.waitAny.');
    }
}

module.exports = {SignalBranches};
