// SPDX-License-Identifier: MIT
// Finds a step that changes a variable of its handler. A replay does not call the step, and so lacks
// that change. The source of the step shows what it may change itself. What its helpers change shows
// the first times that a process runs it. Both miss some changes, so only a warning may depend on them.
'use strict';
const {snapshotOf, variablesOf} = require('./closures.js');
const {warn} = require('./racing_waits.js');
const {codeOf, namesIn} = require('./step_sources.js');

/** @typedef {import('./step_sources.js').Finding} Finding */

/** The changes that the steps of one run make. */
class StepChanges {
    #run;
    #hasWarned = false;
    nOutcomes = 0; // that the handler has got. The code behind one may make changes of its own.
    /** @type {Map<string, Finding> | undefined} by the name of each step that is to be watched */
    #watched;

    /** @param {import('../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    /** Is told of the first step with a name.
     * @param {string} name @param {Finding} finding */
    note(name, finding) {
        if (finding.nLeft && !this.#hasWarned)
            (this.#watched ??= new Map()).set(name, finding);
        this.warn(name, finding.changed);
    }

    /** Is told that a step is about to run. It may return a function that takes the step's value,
     * and returns a variable that has changed meanwhile.
     * @param {string} name @param {Function} fn
     * @returns {((value: unknown) => string | undefined) | undefined} */
    watch(name, fn) {
        const finding = this.#watched?.get(name.split('#')[0]);
        if (!finding?.nLeft)
            return undefined;
        const {outer} = finding, {nOutcomes} = this, before = variablesOf(fn);
        finding.nLeft--;
        /** @param {unknown} one */
        const usedBy = (one) => typeof one !== 'function' ? []
            : namesIn(codeOf(Function.prototype.toString.call(one))).filter((used) => outer.has(used));
        const used = new Set(usedBy(fn));
        for (const helper of used) // which grows
            usedBy(before.get(helper)).forEach((one) => used.add(one));
        const snapshots = new Map([...used].map((one) => [one, snapshotOf(before.get(one))]));
        return (value) => {
            if (this.nOutcomes !== nOutcomes)
                return undefined;
            const after = variablesOf(fn);
            finding.changed ??= [...snapshots].find(([one, parts]) => after.get(one) !== Object(value) &&
                snapshotOf(after.get(one)).some((part, i) => !Object.is(part, parts[i])))?.[0];
            this.warn(name, finding.changed);
            return finding.changed;
        };
    }

    /** @param {string} name of a step @param {string | undefined} variable */
    warn(name, variable) {
        if (variable === undefined || this.#hasWarned)
            return;
        this.#hasWarned = true;
        warn(this.#run, `step ${name} changes the variable ${variable}. A replay does not call the ` +
            'step, and so lacks that change. Let the step return it.');
    }
}

module.exports = {StepChanges};
