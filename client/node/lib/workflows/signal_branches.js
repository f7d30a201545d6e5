// SPDX-License-Identifier: MIT
// Knows which steps act on a signal. That signal does not come again, so a branch with a later
// signal than the caller of startOver goes on to its next wait or child. The handler gets one outcome
// at a time, so a new step belongs to the branch of the last outcome.
'use strict';
const {warn} = require('./racing_waits.js');

class SignalBranches {
    /** @type {string | undefined} the wait at which the current branch took its first signal */
    #root;
    #last = 0; // the number of its last signal
    #nSignals = 0;
    /** @type {Map<string, {root: string, last: number, kind: string}>} the open steps of such branches */
    #open = new Map();
    #starter = Infinity; // `last` of the branch that starts over
    /** @type {string | undefined} the last step whose outcome has come after startOver */
    late;

    /** @param {string} kind @param {string} name */
    begin(kind, name) {
        if (this.#root !== undefined)
            this.#open.set(name, {root: this.#root, last: this.#last, kind});
    }

    /** @param {string} name @param {boolean} isSignal Its outcome is a signal. */
    end(name, isSignal) {
        this.#root = this.#open.get(name)?.root ?? (isSignal ? name : undefined);
        this.#last = isSignal ? ++this.#nSignals : this.#open.get(name)?.last ?? 0;
        this.#open.delete(name);
        if (this.#starter < Infinity)
            this.late = name;
    }

    /** The current branch acts on a later signal than the one that starts over, such as a cancel. So
     * it decides how the run ends. */
    get overrules() {
        return this.#last > this.#starter;
    }

    /** @param {string} name */
    has(name) {
        return this.#open.has(name);
    }

    /** Tells the same of the branch of an open step, which then goes on.
     * @param {string} name */
    goesOn(name) {
        return this.#open.get(name)?.last > this.#starter;
    }

    // The current branch ends here, and leaves its sleeps and children on purpose.
    startOver() {
        for (const [name, {root, kind}] of this.#open)
            if (root === this.#root && kind !== 'step')
                this.#open.delete(name);
        this.#root = undefined;
        this.#starter = this.#last;
    }

    /** Is told that the run ends by starting over.
     * @param {import('../worker/run.js').Run} run */
    report(run) {
        const cut = [...this.#open].find(([, {kind}]) => kind !== 'signal');
        const text = cut ? `startOver ends the branch of step ${cut[0]}, which still acts on a ` +
                `signal that step ${cut[1].root} has taken. That signal does not come again.`
            : this.late && `startOver has waited for step ${this.late}. Its arguments have what that ` +
                'branch has changed within them, but not what it has assigned to a variable.';
        if (text)
            warn(run, `${text} Await the branch first, or handle signals in one loop with run.waitAny.`);
    }
}

module.exports = {SignalBranches};
