// SPDX-License-Identifier: MIT
// Promise.all rejects as soon as one of its promises does, and the others go on. This file
// notes these siblings, so that a failed run or step can wait for them, and neither a retry nor an
// undo overlaps them. A workflow looks after the branches outside its steps itself.
'use strict';
const {current} = require('../runs/current.js');
const {inside} = require('../workflows/steps/current.js');
const {Run} = require('./run.js');

/** @type {WeakMap<Run, Promise<unknown>>} resolves when the run's siblings have settled */
const siblings = new WeakMap();
let isWrapped = false;

/** Yields the values as promises, and notes them all once one of them is rejected.
 * @param {Run} run @param {Iterable<unknown>} values */
function* watched(run, values) {
    const all = [];
    const note = () => {
        const step = inside.getStore();
        if (all.length === 0 || (step === undefined && Run.isWorkflow(run)))
            return;
        if (step !== undefined)
            step.rest = Promise.allSettled([step.rest, ...all]);
        siblings.set(run, Promise.allSettled([siblings.get(run), ...all.splice(0)]));
    };
    for (const value of values) {
        const promise = Promise.resolve(value); // A thenable must be asked only once.
        all.push(promise);
        promise.catch(note);
        yield promise;
    }
}

function siblingsWatch() {
    if (isWrapped)
        return;
    isWrapped = true;
    Promise.all = new Proxy(Promise.all, {apply(plain, self, [values]) {
        const run = self === Promise && current.storage.getStore();
        return Reflect.apply(plain, self, [run ? watched(run, values) : values]);
    }});
}

/** Returns a promise for the end of the run's siblings, or undefined if it has none.
 * @param {Run} run @returns {Promise<unknown> | undefined} */
function siblingsEnd(run) {
    const settled = siblings.get(run);
    siblings.delete(run);
    return settled?.then(() => siblingsEnd(run));
}

module.exports = {siblingsEnd, siblingsWatch};
