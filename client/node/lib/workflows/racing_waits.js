// SPDX-License-Identifier: MIT
// Watches the waits of a workflow's run that overlap a wait for a signal. A race of them cannot be
// told from a Promise.all, so its loser stays open. Every replay sees the same overlaps, so the
// output of the last run has the warnings, too.
'use strict';
const {warnOnce} = require('../base/warn.js');
const {memory} = require('../connection/testing_switch.js');

const ADVICE = 'Instead of a race, give run.waitFor a timeout, or use run.waitAny.';
const TIMER = 'timer of '; // begins the name of a sleep that stands for a timer

class Overlaps {
    #run;
    /** @type {Set<string>} the sleeps, calls and waits for signals that have not ended */
    #open = new Set();
    /** @type {Map<string, string | null>} those for signals, each with a wait that has outrun it */
    #signals = new Map();
    /** @type {Set<string>} the losers whose signal a later wait wants. It asks first. */
    yielding = new Set();
    #hasWarned = false;

    /** @param {import('../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    /** A test shows nobody the output of a run.
     * @param {string} text */
    #warn(text) {
        this.#run.log(`stint: ${text}\n`);
        if (memory.active)
            warnOnce(`${this.#run.function}: ${text}`);
    }

    /** @param {string} kind @param {string} name */
    begin(kind, name) {
        const [other] = kind === 'signal' ? this.#open : this.#signals.keys();
        if (other !== undefined && !this.#hasWarned && !name.startsWith(TIMER)) {
            this.#hasWarned = true;
            this.#warn(`the steps ${other} and ${name} wait at the same time. If they race, ` +
                `the loser stays open, and may take a later signal. ${ADVICE}`);
        }
        this.#open.add(name);
        if (kind !== 'signal')
            return;
        for (const [loser, winner] of this.#signals) {
            if (winner !== null && loser.split('#')[0] === name.split('#')[0])
                this.yielding.add(loser);
        }
        this.#signals.set(name, null);
    }

    /** Is told that the handler gets the outcome of a wait.
     * @param {string} kind @param {string} name @param {unknown} value */
    end(kind, name, value) {
        const winner = this.#signals.get(name);
        if (winner && value !== null)
            this.#warn(`step ${name} has taken a signal after step ${winner} had ended. If they ` +
                       'race, the workflow has not read that signal.');
        this.#open.delete(name);
        this.#signals.delete(name);
        for (const [other, first] of kind === 'call' ? [] : this.#signals) {
            if (other.split('#')[0] !== name.split('#')[0])
                this.#signals.set(other, first ?? name);
        }
    }
}

module.exports = {Overlaps, TIMER};
