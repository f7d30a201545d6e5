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

/** @param {Step | undefined} step */
const isToBegin = (step) => step === undefined || step.status === 'RETRYING';

// Holds back the new steps of a run that has come to the old way of a patch. One of them decides for all.
class OldWay {
    #flow;
    #turns;
    #hadBranches;
    /** @type {Step[]} those that may yet hold a step back, in their order */
    markers = [];
    /** @type {Step[]} the steps that may be behind a marker, up to the last one to which the run has not come */
    #ahead;
    #last;
    /** @type {Promise<void> | undefined} */
    #deciding;
    /** @type {string | undefined} the frame that ends the run, once no step may begin */
    ending;

    /** It deletes the void markers from the journal, because no run comes to them.
     * @param {Workflow} flow @param {import('../journal/turns.js').Turns} turns
     * @param {() => boolean} hadBranches tells whether steps of this run have overlapped */
    constructor(flow, turns, hadBranches) {
        const {steps} = flow.journal;
        this.#flow = flow;
        this.#turns = turns;
        this.#hadBranches = hadBranches;
        for (const step of steps.values()) {
            if (step.before !== undefined && steps.has(step.name + VOID))
                steps.delete(step.name);
            else if (step.before !== undefined && isToBegin(steps.get(step.before)))
                this.markers.push(step);
        }
        this.#ahead = this.markers.length === 0 ? []
            : [...steps.values()].filter(({kind, name}) => kind !== 'part' && !name.startsWith(PREFIX));
        this.#last = this.#ahead.at(-1)?.index ?? -1;
    }

    // The markers to whose `before` the run has come instead.
    get #met() {
        const {names} = this.#flow;
        return this.markers.filter(({name, before}) => names.hasComeTo(before) && !names.hasComeTo(name));
    }

    /** Returns an unasked marker with steps behind it to which the run has not come.
     * @param {Step[]} markers */
    #lacked(markers) {
        const {names} = this.#flow;
        while (this.#ahead.length > 0 && names.hasComeTo(this.#ahead.at(-1).name))
            this.#ahead.pop();
        const ahead = this.#ahead.at(-1)?.index ?? -1;
        return markers.find(({index, name}) => index < ahead && !names.hasComeTo(name));
    }

    /** A slow branch may yet come to the stored steps.
     * @param {string} name of the step that asks */
    async #branchesAwait(name) {
        const flow = this.#flow, {run} = flow, endMs = performance.now() + PATIENCE_MS;
        while (this.#lacked(this.#met) !== undefined) {
            await this.#turns.beforeOpen();
            flow.journal.check();
            if (!(flow.isSaving() || isOutside(run) || isFileBusy(run)) || performance.now() >= endMs ||
                !hasTime(run))
                return;
            // The look must not count as something that the handler has started.
            await new Promise((go) => inside.run({flow, name}, setTimeout, go, LOOK_MS));
        }
    }

    /** @param {string} name of the step that asks */
    async #decide(name) {
        await this.#branchesAwait(name);
        const met = this.#met, lacked = this.#lacked(met);
        if (lacked !== undefined) {
            warn(this.#flow.run, `step ${lacked.before} does not begin, because this code lacks the patch ${
                lacked.name.slice(PREFIX.length).split('#')[0]}. The workflow waits for code that has it.`);
            this.ending = `{"type":"again","left":true,"after":${AFTER_S},"patch":${lacked.index}}`;
            return;
        }
        // Code that has come to steps behind a marker has only lost the condition, unless those steps
        // may belong to another branch.
        for (const marker of met)
            if (this.#hadBranches() || marker.index > this.#last)
                await this.#flow.journal.ask('part', marker.name + VOID);
        this.markers = [...new Set(this.markers).difference(new Set(met))];
    }

    /** Is told that a step is to begin. Resolves with false if it must not.
     * @param {string} name */
    async admits(name) {
        this.markers = this.markers.filter((marker) => !this.#flow.names.hasComeTo(marker.name));
        if (this.#lacked(this.markers) !== undefined) // Another branch may be about to come to `before`.
            await this.#turns.beforeOpen();
        while (this.ending === undefined && this.#met.length > 0)
            await (this.#deciding ??= this.#decide(name).finally(() => this.#deciding = undefined));
        return this.ending === undefined;
    }
}

module.exports = {OldWay, isToBegin, patched};
