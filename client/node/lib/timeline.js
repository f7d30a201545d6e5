// SPDX-License-Identifier: MIT
// Reads the steps of a workflow, as `stint task-status --json` prints them.
'use strict';
const {sealReady} = require('./seal.js');
const {objectRead} = require('./status.js');
const {timeWrite} = require('./time.js');

/** Reads the three texts that the reply of a verb has for a step.
 * @param {string[]} texts */
function stepRead([head, text, children]) {
    const [index, kind, status, attempts, start, stop, until, ...name] = head.split(' ');
    const {signal, ...value} = objectRead(text);
    return {...signal !== undefined && {result: signal}, ...value, name: name.join(' '), kind,
            status, attempts: Number(attempts), start: Number(start), stop: Number(stop),
            until: Number(until), children: children ? children.split(' ') : [],
            index: Number(index)};
}

/** @param {Record<string, any>} step */
function stepShown({name, kind, status, attempts, start, stop, until, result, error = null,
                    error_class: errorClass = null, locked = null}) {
    const time = (ms) => ms ? timeWrite(ms) : null, isCompleted = status === 'COMPLETED';
    return {name, kind, status, attempts, start_time: time(start), stop_time: time(stop),
            duration: start && stop ? (stop - start) / 1000 : null, until: time(until),
            timed_out: kind === 'signal' && isCompleted && result === undefined && !locked,
            result: isCompleted ? result ?? null : null, error, error_class: errorClass, locked,
            children: []};
}

/** The children of each part go to the step that it belongs to.
 * @param {import('./caller.js').Caller} caller @param {string} part @param {string} id */
async function stepsRead(caller, part, id) {
    await sealReady();
    const steps = new Map();
    for (let from = '0'; from;) {
        const reply = await caller.call('load_steps', part, [id, '-', from]);
        from = reply[2];
        for (let i = 3; i + 2 < reply.length; i += 3) {
            const step = stepRead(reply.slice(i, i + 3));
            if (step.kind === 'part')
                steps.get(step.name.replace(/#[^#]*$/, ''))?.children.push(...step.children);
            else
                steps.set(step.name, stepShown(step));
        }
    }
    return [...steps.values()];
}

module.exports = {stepRead, stepsRead};
