// SPDX-License-Identifier: MIT
// Brands each program that a run starts, so that the worker can end it with that run
// (worker/PROTOCOL.md). Nobody replaces an application's process, and a library may keep
// a program for the life of that process. So there only those programs get the brand that
// end with one call: those of exec() and execFile(), and those with an AbortSignal. Of
// the others, a cancel ends those whose end somebody waits for. They count as "kept", so
// the worker ends them only if the application dies during the run.
'use strict';
const {ChildProcess} = require('node:child_process');

const {current} = require('./current.js');

const BRAND = 'STINT_RUN=';
let isMarking = false;
/** @type {WeakMap<object, Set<any>>} a guest's programs without the brand, by their run */
const unbranded = new WeakMap();
/** @type {WeakMap<object, Promise<unknown>>} */
const endings = new WeakMap();

/** @param {object} run @param {any} program */
function programNote(run, program) {
    const programs = unbranded.get(run) ?? new Set();
    unbranded.set(run, programs.add(program));
    program.on('exit', () => programs.delete(program));
}

/** A library that keeps a program lets the application exit without it. One listener
 * for exit is ours.
 * @param {any} program */
function isAwaited(program) {
    return program.pid !== undefined && program._handle?.hasRef() !== false &&
        program.listenerCount('exit') + program.listenerCount('close') > 1;
}

/** Sends SIGTERM to the programs without the brand that a run waits for, and SIGKILL
 * after `ms`. Returns whether there are any.
 * @param {object} run @param {number} ms */
function programsEnd(run, ms) {
    const awaited = [...unbranded.get(run) ?? []].filter(isAwaited);
    endings.set(run, Promise.all(awaited.map((program) => new Promise((resolve) => {
        const timer = setTimeout(() => program.kill('SIGKILL') || resolve(undefined), ms);
        program.on('exit', () => resolve(clearTimeout(timer)));
        program.kill();
    }))));
    return awaited.length > 0;
}

/** Waits for the programs that programsEnd has signalled.
 * @param {object} run */
function programsGone(run) {
    return endings.get(run);
}

/** @param {boolean} isGuest */
function programsBrand(isGuest) {
    if (isMarking)
        return;
    isMarking = true;
    // spawn(), exec(), execFile() and fork() all come through this method.
    const {prototype} = /** @type {any} */ (ChildProcess), plain = prototype.spawn;
    prototype.spawn = function (options) {
        const run = current.storage.getStore();
        // exec() and execFile() pass the key `signal` even if they have none.
        const isBranded = run !== undefined && Array.isArray(options?.envPairs) &&
            (!isGuest || 'signal' in options);
        const isKept = run !== undefined && !isBranded && !options?.detached;
        if (isKept)
            programNote(run, this);
        return plain.call(this, !(isBranded || isKept) || !Array.isArray(options?.envPairs)
            ? options
            : {...options, envPairs: [
                ...options.envPairs.filter((pair) => !pair.startsWith(BRAND)),
                BRAND + run.runId + (isKept ? ' kept' : '')]});
    };
}

module.exports = {programsEnd, programsGone, programsBrand};
