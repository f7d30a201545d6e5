// SPDX-License-Identifier: MIT
// Marks each program that a run starts, so that the worker can end it with that run
// (worker/PROTOCOL.md). Nobody replaces an application's process, and a library may keep
// a program for the life of that process. So there only those programs get the mark that
// end with one call: those of exec() and execFile(), and those with an AbortSignal.
import {ChildProcess} from 'node:child_process';

import {current} from './current.cjs';

const MARK = 'STINT_RUN=';
let isMarking = false;

/** @param {boolean} isGuest */
export function programsMark(isGuest) {
    if (isMarking)
        return;
    isMarking = true;
    // spawn(), exec(), execFile() and fork() all come through this method.
    const {prototype} = /** @type {any} */ (ChildProcess), plain = prototype.spawn;
    prototype.spawn = function (options) {
        const run = current.storage.getStore();
        // exec() and execFile() pass the key `signal` even if they have none.
        const isMarked = run !== undefined && Array.isArray(options?.envPairs) &&
            (!isGuest || 'signal' in options);
        return plain.call(this, !isMarked
            ? options
            : {...options, envPairs: [
                ...options.envPairs.filter((pair) => !pair.startsWith(MARK)),
                MARK + run.runId]});
    };
}
