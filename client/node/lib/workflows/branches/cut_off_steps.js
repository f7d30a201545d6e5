// SPDX-License-Identifier: MIT
// Fails a step that an unhandled rejection has cut off, as in `new Promise(async …)`. No time tells
// such a step from a slow one. But the garbage collector can prove that nothing will end it.
'use strict';
const {setTimeout} = require('../../base/real_timers.js');
const {current} = require('../../runs/current.js');

/** @typedef {import('../steps/current.js').Within} Within */

const PAUSE_MS = 1000; // before each collection, at least
const SHARE = 0.02; // of the time, which the collections take at most

/** The steps at work that have had such a rejection.
 * @type {Map<Within, {error: unknown, resolve: WeakRef<Function>, onCut: () => void}>} */
const suspects = new Map();
let pauseMs = PAUSE_MS;
/** @type {(() => void) | undefined} */
let collect = globalThis.gc;

/** Returns what the function of a step has returned, or a promise in the place of its own. `take`
 * gets the value of that at once, because the code that comes next may block.
 * @param {Within} step @param {any} value @param {(value: unknown) => unknown} take
 * @returns {any} */
function followed(step, value, take) {
    return typeof value?.then !== 'function' ? value : new Promise((resolve, reject) => {
        step.resolve = resolve;
        step.reject = reject;
        Promise.resolve(value).then((given) => {
            try {
                resolve(take(given));
            } catch (err) {
                reject(err);
            }
        }, reject);
    });
}

function garbageCollect() {
    if (collect === undefined) {
        require('node:v8').setFlagsFromString('--expose-gc');
        collect = require('node:vm').runInNewContext('globalThis.gc');
        require('node:v8').setFlagsFromString('--no-expose-gc');
    }
    const startMs = performance.now();
    collect?.();
    pauseMs = Math.max(PAUSE_MS, (performance.now() - startMs) / SHARE);
}

function lookLater() {
    current.storage.run(undefined, setTimeout, () => {
        for (const step of suspects.keys())
            if (step.hasEnded || step.flow.run.signal.aborted)
                suspects.delete(step);
        if (suspects.size === 0)
            return;
        garbageCollect();
        for (const [step, {error, resolve, onCut}] of suspects) {
            if (resolve.deref() === undefined) {
                onCut();
                step.reject(error);
            }
        }
        lookLater();
    }, pauseMs).unref();
}

/** Is told of a rejection within a step that nobody has handled.
 * @param {Within} step @param {unknown} error @param {() => void} onCut is told if the step fails by it */
function rejectionNote(step, error, onCut) {
    if (step.resolve === undefined)
        return;
    if (suspects.size === 0)
        lookLater();
    suspects.set(step, {error, resolve: new WeakRef(step.resolve), onCut});
    step.resolve = undefined;
}

module.exports = {followed, rejectionNote};
