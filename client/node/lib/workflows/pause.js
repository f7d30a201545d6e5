// SPDX-License-Identifier: MIT
// Ends the run of a workflow when a step has to wait, and no other branch can go on.
//
// The promise of that step never settles. So no `catch` and no `finally` of the handler sees
// a pause.
'use strict';
const {clearTimeout, nextTick, setTimeout} = require('../base/real_timers.js');
const {hasTime, isFileBusy, isOutside, LOOK_MS, PATIENCE_MS} = require('./branches/outside_awaits.js');
const {inside} = require('./steps/current.js');
const {warn} = require('./warn.js');

const FILE_LOOKS = 200; // how long a pause waits for files
const PAUSE = '{"type":"again","workflow":true}';

class Pause {
    /** @type {string | undefined} the first step that waits */
    wait;
    #warnsIfLate = false; // the run has paused, and the handler has not gone on since
    #lookTimer;
    #flow;
    #run;
    #host;

    /** @param {import('./workflow.js').Workflow} flow
     * @param {object} host
     * @param {() => boolean} host.isIdle the run goes on, and no step is under way
     * @param {() => boolean} host.hasOutcome the run ends with something else than a pause
     * @param {() => (() => void) | undefined} host.loserTake returns the function that wakes the
     *     next loser of a race, which asks for its signal only before a pause
     * @param {() => void} host.end ends the run */
    constructor(flow, host) {
        this.#flow = flow;
        this.#run = flow.run;
        this.#host = host;
    }

    /** Returns the outcome of a run that pauses.
     * @returns {import('./workflow.js').Outcome} */
    begin() {
        this.#warnsIfLate = !this.#host.hasOutcome(); // A retry that is due waits for no branch.
        return {again: PAUSE};
    }

    // Is told that a warm copy goes on in another run.
    forget() {
        this.wait = undefined;
        this.#warnsIfLate = false;
    }

    // Is told that the handler goes on. After a pause, the run's output is closed.
    lateNote() {
        if (this.#warnsIfLate)
            process.stderr.write(
                `stint: ${this.#run.function} (task ${this.#run.id}) went on after it had paused ` +
                `at step ${this.wait}, and that does not count. It has awaited ` +
                'something outside a step: move that into a step.\n');
        this.#warnsIfLate = false;
    }

    // The other branches of a Promise.all go on until they wait, too. A tick that a
    // microtask has asked for comes when no microtask is left.
    soon() {
        Promise.resolve().then(() => nextTick(() => this.#endIfIdle(0)));
    }

    /** @param {number} nLooks how often it has waited for branches since the last step */
    #endIfIdle(nLooks) {
        clearTimeout(this.#lookTimer);
        if (!this.#host.isIdle())
            return;
        if (this.#host.hasOutcome() || this.#run.isCancelled)
            return this.#host.end();
        const wake = this.#host.loserTake();
        if (wake !== undefined)
            return wake();
        // The look must not count as something that the handler has started.
        if (this.#mayGoOn(nLooks))
            this.#lookTimer = inside.run({flow: this.#flow, name: this.wait}, setTimeout,
                                         () => this.#endIfIdle(nLooks + 1), LOOK_MS);
        else
            this.#host.end();
    }

    /** Tells whether the pause has to wait for a branch that may be outside a step.
     * @param {number} nLooks */
    #mayGoOn(nLooks) {
        const run = this.#run;
        if (this.#flow.isSaving())
            return true;
        if (!isOutside(run))
            return nLooks < FILE_LOOKS && isFileBusy(run);
        if (nLooks * LOOK_MS < PATIENCE_MS && hasTime(run))
            return true;
        warn(run, `${run.function} pauses although something that it has started outside ` +
                'a step is still under way. Move that into a step.');
        return false;
    }
}

module.exports = {PAUSE, Pause};
