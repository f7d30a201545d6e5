// SPDX-License-Identifier: MIT
// Marks each program that a run starts, so that the worker can end it with that run
// (worker/PROTOCOL.md).
import {ChildProcess} from 'node:child_process';

import {current} from './current.cjs';

const MARK = 'STINT_RUN=';
let isMarking = false;

export function programsMark() {
    if (isMarking)
        return;
    isMarking = true;
    // spawn(), exec(), execFile() and fork() all come through this method.
    const {prototype} = /** @type {any} */ (ChildProcess), plain = prototype.spawn;
    prototype.spawn = function (options) {
        const run = current.storage.getStore();
        return plain.call(this, run === undefined || !Array.isArray(options?.envPairs)
            ? options
            : {...options, envPairs: [
                ...options.envPairs.filter((pair) => !pair.startsWith(MARK)),
                MARK + run.runId]});
    };
}
