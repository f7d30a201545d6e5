// SPDX-License-Identifier: MIT
// Makes the run for a call of direct(), which needs no worker.
'use strict';
const {DELAY_NOTE, currentRun} = require('../runs/current.js');
const {DirectSteps} = require('../workflows/direct_steps.js');

function directRun(name, args, {group = 'main', vars = {}}) {
    let steps;
    const stepsGet = () => {
        if (steps === undefined)
            currentRun()?.[DELAY_NOTE]?.(name, true);
        return steps ??= new DirectSteps(run);
    };
    const run = {
        ...Object.fromEntries(['step', 'blob', 'patched', 'sleep', 'waitFor', 'waitAny', 'call', 'map', 'startOver']
            .map((method) => [method, async (...given) => stepsGet()[method](...given)])),
        id: '', runId: '', fence: 0, attempt: 1, isLastAttempt: true,
        function: name, groupName: group,
        args, vars, context: {}, parents: {}, runs: [], timeout: Infinity, deadline: Infinity,
        task: {function: name, args, vars}, state: null, signalData: null, scheduledTime: null,
        signal: new AbortController().signal, isCancelled: false,
        undo() {}, progress() {}, emit() {}, log() {}, answer() {}, save: async () => true,
        again() {
            throw new Error('again: a direct call has no next step');
        }};
    return run;
}

module.exports = {directRun};
