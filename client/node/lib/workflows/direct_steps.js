// SPDX-License-Identifier: MIT
// The steps of a workflow that is called by direct(), without a worker. Steps and children
// run here and now, once, and nothing is stored.
'use strict';
const {idMake} = require('../base/ids.js');
const {jsonRead} = require('../base/json.js');
const {childCause, failureFrame} = require('../runs/outcome.js');
const {failureMake} = require('./children/child_tasks.js');
const {returned} = require('./children/children.js');
const {Journal, Trouble} = require('./journal/journal.js');
const {Steps} = require('./methods.js');
const {encoded, storedText} = require('./values/step_values.js');
const {Workflow} = require('./workflow.js');

/** @param {string} name @param {string} what */
function workerNeeded(name, what) {
    return new Error(`step ${name} cannot ${what} in a direct call: queue the task with ` +
                     'delay(), and test it within testing()');
}

class Forgetful extends Journal {
    async complete() {
        return {};
    }

    /** @param {string} op @param {string} name */
    async ask(op, name) {
        if (op === 'sleep' || op === 'signal')
            throw workerNeeded(name, op === 'sleep' ? op : 'wait');
        return {status: 'FAILED'};
    }
}

class DirectWorkflow extends Workflow {
    /** @returns {Promise<never>} */
    startOver() {
        throw workerNeeded('startOver', 'start over');
    }

    /** @param {string} kind @param {string} given
     * @param {import('./workflow.js').Work} work */
    async begin(kind, given, work) {
        return work(this.counted(given), []).catch((err) => {
            throw err instanceof Trouble ? err.error : err;
        });
    }
}

class DirectSteps extends Steps {
    /** @param {any} run */
    constructor(run) {
        // Each call has other keys for its steps.
        super(new DirectWorkflow({...run, task: {...run.task, id: idMake()}},
                                 new Forgetful('', () => {}), () => {}));
    }

    /** @param {string} name @param {import('./children/children.js').Callee} callee
     * @param {unknown[][]} calls @param {boolean} isMap */
    async childrenDo(name, callee, calls, isMap) {
        if (callee.direct === undefined)
            throw workerNeeded(name, 'call that function');
        const outcomes = [], thrown = [];
        for (const args of calls) {
            try {
                outcomes.push([jsonRead(storedText(
                    await encoded(callee.result, await callee.direct(...args)), () => {}))]);
            } catch (err) {
                const {error, error_class: errorClass} = failureFrame(err);
                thrown.push(err);
                outcomes.push(failureMake(idMake(), callee.options.group ?? 'main', 'FAILED',
                                          error, errorClass));
            }
        }
        return returned(this.flow, name, callee, outcomes, isMap, childCause(thrown[0]));
    }
}

module.exports = {DirectSteps};
