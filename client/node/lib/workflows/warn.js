// SPDX-License-Identifier: MIT
// Gives the warnings of a workflow. Each goes to the output of the run. Nobody sees that in a test or
// within an application, so these get it once, too.
'use strict';
const {warnOnce} = require('../base/warn.js');
const {memory} = require('../connection/testing_switch.js');
const {markFinal} = require('../runs/outcome.js');

/** @typedef {import('../worker/run.js').Run} Run */

/** @param {Run} run @param {string} text */
function passOn(run, text) {
    if (memory.active || process.env.STINT_WORKER === undefined)
        warnOnce(`${run.function}: ${text}`);
}

/** Names the task, because the worker mixes the output of all tasks.
 * @param {Run} run @param {string} text */
function warn(run, text) {
    run.log(`stint: ${text} (task ${run.id})\n`);
    passOn(run, text);
}

/** Only the output gets the text, which may quote what is encrypted.
 * @param {Run} run @param {string} text */
function warnOfValue(run, text) {
    run.log(`stint: warning: ${text}\n`);
    passOn(run, 'a value could not be stored whole. The output of the run says which, and why.');
}

/** Returns the error about a wrong name or argument of a step, for the caller to throw. It also warns,
 * because Promise.allSettled would hide the error, and no stored step tells of it.
 * @param {Run} run @param {Error} err */
function refusal(run, err) {
    run.log(`stint: a step was refused: ${err.message} (task ${run.id})\n`);
    passOn(run, 'a step was refused, and has not run. The output of the run says why.');
    return markFinal(err);
}

module.exports = {refusal, warn, warnOfValue};
