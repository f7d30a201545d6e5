// SPDX-License-Identifier: MIT
// Decides which run an error fails that nobody has caught. The error fails the run
// that it points to if it comes from a promise, a timer or the start of a program of that
// run, or if no other run is under way. Any error but the rejection of a run's own promise
// may also have cut off a callback that another run waits for. What comes from an
// interval does not count as a run's own.
import {executionAsyncResource} from 'node:async_hooks';

import {uncaughtLog} from './child.js';
import {callerGuess} from './connections.js';
import {isInInterval} from './intervals.js';

/** @typedef {import('./child.js').Child} Child */

// After an error that may have cut off a callback, the runs under way have this long
// to end, or the grace if that is longer.
const UNBLAMED_MS = 10000;
const BLAMED_MS = 30000; // the error has failed a run, so the others are likely well

function isInTimer() {
    return ['Timeout', 'Immediate'].includes(executionAsyncResource().constructor?.name);
}

/** @param {any} err */
function isOfSpawn(err) {
    return typeof err?.syscall === 'string' && err.syscall.startsWith('spawn');
}

/** Fails the guilty run if it is known, and else logs the error. Returns whether a
 * run fails. The caller must still be in the context of the error.
 * @param {Child[]} children all of this process
 * @param {unknown} err @param {boolean} isRejection */
export function uncaughtJudge(children, err, isRejection) {
    const {run, isConnection} = callerGuess();
    const isTraced = run !== undefined && !isConnection &&
        (isRejection || isInTimer() || isOfSpawn(err));
    const isOwn = isTraced && !isInInterval(), isContained = isOwn && isRejection;
    const nRuns = children.reduce((n, child) => n + child.nRuns, 0);
    children.forEach((child) => child.errorNote());
    const isBlamed = (isOwn || nRuns === 1) &&
        children.some((child) => child.blame(run, err, isTraced && isRejection));
    if (!isBlamed)
        uncaughtLog(err, isOwn
            ? `no task fails for this error: it comes from task ${run.id}, which ` +
              `has ended`
            : run === undefined && !isConnection
                ? 'no task fails for this error: it comes from outside all runs'
                : 'it may come from any run of this process');
    if (!isContained)
        runsSuspect(children, err, isBlamed);
    return isBlamed;
}

/** Bounds the time of the runs that are under way.
 * @param {Child[]} children @param {unknown} err */
export function runsSuspect(children, err, isBlamed = false) {
    for (const child of children)
        child.suspectAll(err, isBlamed ? BLAMED_MS : UNBLAMED_MS);
}

/** A listener for unhandledRejection, such as Sentry's, keeps a rejection from failing
 * a run. But if a run has asked a connection, or started an interval, a callback may be
 * cut off all the same.
 * @param {Iterable<Child>} children all of this process, now and later */
export function handledWatch(children) {
    process.emit = new Proxy(process.emit, {apply(emit, self, args) {
        const isHandled = Reflect.apply(emit, self, args);
        if (isHandled && args[0] === 'unhandledRejection') {
            const {run, isConnection} = callerGuess();
            for (const child of children)
                child.errorNote();
            if (isConnection ? [...children].some((child) => child.has(run))
                             : isInInterval())
                runsSuspect([...children], args[1]);
        }
        return isHandled;
    }});
}
