// SPDX-License-Identifier: MIT
// Does run.patched, and keeps code that lacks a patch from taking the old way beside the new one
// (worker/PROTOCOL.md, Patches).
//
// A true answer is a step, the patch's *marker*. A false one leaves no trace, so the replay is that
// of the old code.
'use strict';
const {checkMode} = require('../../base/check_mode.js');
const {setTimeout} = require('../../base/real_timers.js');
const {LOOK_MS, PATIENCE_MS, hasTime, isFileBusy, isOutside} = require('../branches/outside_awaits.js');
const {LEAVES} = require('../journal/journal.js');
const {warn} = require('../warn.js');
const {inside} = require('./current.js');

/** @typedef {import('../journal/journal.js').Step} Step */
/** @typedef {import('../workflow.js').Workflow} Workflow */

const PREFIX = 'patched:';
const VOID = '#void';
const AFTER_S = 5; // for a worker of 0.5.0, which knows no "patch"

/** @param {Workflow} flow @param {string} name @param {string} given its `before`
 * @returns {Promise<unknown>} */
function patched(flow, name, given) {
    const {journal, names} = flow, {steps} = journal, before = names.nextOf(given);
    const stepName = [PREFIX + name, ...before.split('#').slice(1)].join(' '); // one for each round
    const store = () => flow.begin('step', stepName, async (counted) => {
        if (steps.has(counted))
            return true;
        if (journal.mustLeave && !checkMode.isOn) // The new way could not begin.
            throw LEAVES;
        await journal.complete(counted, 0, 'true', {before});
        return true;
    });
    const answer = () => (steps.has(before) && !steps.has(stepName)) || steps.has(names.nextOf(stepName) + VOID)
        ? Promise.resolve(false) : store();
    return flow.replay === undefined || journal.isLoaded ? answer() : flow.load().then(answer, store);
}

/** Returns the markers by the step that they name in `before`. It deletes the void ones from `steps`,
 * because no run comes to them.
 * @param {Map<string, Step>} steps @returns {Map<string, Step[]>} */
function markersIn(steps) {
    const markers = new Map();
    for (const step of steps.values()) {
        if (step.before !== undefined && steps.has(step.name + VOID))
            steps.delete(step.name);
        else if (step.before !== undefined)
            markers.set(step.before, [...markers.get(step.before) ?? [], step]);
    }
    return markers;
}

// A step that stored markers name in `before`, and that is to begin.
class OldWay {
    #flow;
    #name;
    #markers;

    /** @param {Workflow} flow @param {string} name @param {Step[]} markers */
    constructor(flow, name, markers) {
        this.#markers = markers;
        this.#flow = flow;
        this.#name = name;
    }

    /** @returns {Step[]} */
    get #unasked() {
        return this.#markers.filter(({name}) => !this.#flow.names.hasComeTo(name));
    }

    /** @param {Step} marker */
    #behind(marker) {
        return this.#flow.journal.steps.values().filter(
            ({index, kind, name}) => index > marker.index && kind !== 'part' && !name.startsWith(PREFIX));
    }

    // A marker with steps behind it to which the run has not come.
    get #lacked() {
        return this.#unasked.find(
            (marker) => this.#behind(marker).some(({name}) => !this.#flow.names.hasComeTo(name)));
    }

    /** A slow branch may yet come to the stored steps.
     * @param {import('../journal/turns.js').Turns} turns */
    async #branchesAwait(turns) {
        const flow = this.#flow, {run} = flow, endMs = performance.now() + PATIENCE_MS;
        while (this.#lacked !== undefined) {
            await turns.beforeOpen();
            flow.journal.check();
            if (!(flow.isSaving() || isOutside(run) || isFileBusy(run)) || performance.now() >= endMs ||
                !hasTime(run))
                return;
            // The look must not count as something that the handler has started.
            await new Promise((go) => inside.run({flow, name: this.#name}, setTimeout, go, LOOK_MS));
        }
    }

    /** Returns the frame that ends the run, if the step must not begin.
     * @param {import('../journal/turns.js').Turns} turns
     * @param {() => boolean} hadBranches tells whether steps of this run have overlapped */
    async ending(turns, hadBranches) {
        await this.#branchesAwait(turns);
        const lacked = this.#lacked;
        if (lacked !== undefined) {
            warn(this.#flow.run, `step ${this.#name} does not begin, because this code lacks the patch ${
                lacked.name.slice(PREFIX.length)}. The workflow waits for code that has it.`);
            return `{"type":"again","left":true,"after":${AFTER_S},"patch":${lacked.index}}`;
        }
        // Code that has come to steps behind a marker has only lost the condition, unless those steps
        // may belong to another branch.
        for (const marker of this.#unasked)
            if (hadBranches() || this.#behind(marker).next().done)
                await this.#flow.journal.ask('part', marker.name + VOID);
        return undefined;
    }
}

module.exports = {OldWay, markersIn, patched};
