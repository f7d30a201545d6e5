// SPDX-License-Identifier: MIT
// Tells whether a branch of a workflow may be awaiting something outside a step, so that the
// pause can wait for it. Node.js does not say what a function awaits. So this file notes what the
// handler starts outside its steps: timers, programs, and requests on sockets and files.
//
// A branch may begin before the first step, so a run is watched from its start. That ends for
// a function when one of its runs has had no step, unless another has had one.
'use strict';
const {createHook} = require('node:async_hooks');
const {Socket} = require('node:net');

const {ChurnMap} = require('../../base/churn_map.js');
const {current} = require('../../runs/current.js');
const {isOwnSocket} = require('../../runs/shared_callbacks.js');
const {inside} = require('../steps/current.js');
const {causesForget, causesOf, causesTrack} = require('./causes.js');

/** @typedef {import('../../worker/run.js').Run} Run */
/** @typedef {() => boolean} Probe tells whether one thing is still under way */

const PATIENCE_MS = 5000; // what takes longer may be a service
const LOOK_MS = 5; // between two calls of isOutside
const LAST_MS = 1000; // of the run's timeout, which no patience uses up
const QUIET_LOOKS = 10; // a socket has answered if it is silent for so many
const PROBES_MAX = 1000; // of a run; then the oldest goes

/** @type {Map<string, boolean>} for each function that has run, whether it has steps */
const hasSteps = new Map();
/** The watched runs, since when their timeouts count, and what they have started.
 * `timers` are those since the handler last got the outcome of a step.
 * @type {ChurnMap<Run, {sinceMs: number, probes: Map<object, Probe>, timers?: any[]}>} */
const watched = new ChurnMap();
/** @type {WeakMap<object, Probe>} for each socket, its last request */
const requests = new WeakMap();
/** @type {Map<number, Run>} the requests on files that are under way, by their async id */
const fileRequests = new Map();
/** @type {WeakMap<Run, () => void>} is told when a timer fires that the run has set outside its steps */
const onFires = new WeakMap();
/** @type {WeakSet<Function>} the callbacks of timers that tell it already, or that are this package's own */
const exempt = new WeakSet();
/** @type {WeakMap<Run, Set<unknown>>} the ms of the timers that only guard the run's steps, and wake no branch */
const guards = new WeakMap();
let isWrapped = false;

/** @param {any} timer */
const isSet = (timer) => !timer._destroyed && timer.hasRef() && !timer._repeat;
/** @param {any} thing */
const isPending = (thing) => thing._idleTimeout > 0 && !thing._destroyed;

/** @type {Record<string, (resource: any) => boolean>} */
const IS_UNDER_WAY = {
    Timeout: (timer) => isSet(timer) && timer._idleTimeout < PATIENCE_MS,
    Immediate: (immediate) => !immediate._destroyed && immediate.hasRef(),
    PROCESSWRAP: (program) => program.hasRef() === true};

/** Returns the callback. Nobody is told when its timer fires.
 * @template {Function} T @param {T} callback */
function exempted(callback) {
    exempt.add(callback);
    return callback;
}

/** @param {any} timer @param {() => void} onFire */
function firingTell(timer, onFire) {
    const plain = timer._onTimeout;
    timer._onTimeout = exempted((...args) => {
        onFire();
        return Reflect.apply(plain, timer, args);
    });
}

/** Is told the timeouts that a library puts around the steps of a run. Only their lengths tell their timers
 * from those that a branch awaits.
 * @param {Run} run @param {unknown[]} lengths in ms */
function guardsNote(run, lengths) {
    guards.set(run, new Set([...guards.get(run) ?? [], ...lengths]));
}

/** No pause waits for a guard, and after the pause it aborts nothing. The timer of an idle connection may
 * have the same length, but it is not `isSet`.
 * @param {Run} run @param {any} timer @returns {Probe} */
function guardProbe(run, timer) {
    const plain = timer._onTimeout;
    timer._onTimeout = (...args) => (isWatched(run) || !isSet(timer)) && Reflect.apply(plain, timer, args);
    return () => false;
}

/** Notes a thing, if the calling code belongs to a watched run and to none of its steps.
 * @param {any} thing @param {Probe} probe */
function note(thing, probe) {
    const run = current.storage.getStore(), probes = watched.get(run)?.probes;
    if (probes === undefined || inside.getStore()?.flow.run === run)
        return;
    probes.set(thing, thing._idleTimeout > 0 && guards.get(run)?.has(thing._idleTimeout) ? guardProbe(run, thing) : probe);
    if (thing._onTimeout && onFires.has(run) && !exempt.has(thing._onTimeout))
        firingTell(thing, onFires.get(run));
    if (thing._idleTimeout > 0 && timersOf(run).length < PROBES_MAX)
        timersOf(run).push(thing);
    if (probes.size > PROBES_MAX)
        probes.delete(probes.keys().next().value);
}

const FILE_REQUESTS = new Set(['FSREQCALLBACK', 'FSREQPROMISE', 'FILEHANDLECLOSEREQ']);

// The hook also gives promises the ids that steps/names.js reads.
const hook = createHook({
    init(id, type, trigger, resource) {
        if (type === 'PROMISE')
            return;
        if (Object.hasOwn(IS_UNDER_WAY, type))
            note(resource, () => IS_UNDER_WAY[type](resource));
        else if (FILE_REQUESTS.has(type) && watched.has(current.storage.getStore()))
            fileRequests.set(id, current.storage.getStore());
    },
    after(id) {
        if (fileRequests.size > 0)
            fileRequests.delete(id);
    }});

/** An answer may come in pieces. But once somebody else has asked, they may be for that one.
 * @param {Socket} socket */
function requestNote(socket) {
    let {bytesRead} = socket, nQuiet = -Infinity;
    const probe = () => {
        if (socket.bytesRead !== bytesRead && (nQuiet < 0 || requests.get(socket) === probe))
            [bytesRead, nQuiet] = [socket.bytesRead, 0];
        return (socket.connecting || socket.readable) && nQuiet++ < QUIET_LOOKS;
    };
    requests.set(socket, probe);
    note(socket, probe);
}

function socketsWrap() {
    isWrapped = true;
    for (const name of ['connect', 'write']) {
        const plain = Socket.prototype[name];
        Socket.prototype[name] = function (...args) {
            if (watched.size > 0 && !isOwnSocket(this) && !('_isStdio' in this))
                requestNote(this);
            return plain.apply(this, args);
        };
    }
}

/** @param {Run} run */
function watch(run) {
    if (!isWrapped)
        socketsWrap();
    if (watched.size === 0)
        hook.enable();
    watched.set(run, {sinceMs: performance.now(), probes: new Map()});
}

/** Is told that the handler of a run begins.
 * @param {Run} run */
function handlerNote(run) {
    if (hasSteps.get(run.function) !== false || run.task.workflow?.steps > 0)
        watch(run);
}

/** Is told that a run begins its first step.
 * @param {Run} run */
function workflowNote(run) {
    hasSteps.set(run.function, true);
    if (!watched.has(run))
        watch(run);
}

/** Tells whether a run may be that of a workflow.
 * @param {Run | undefined} run */
const isWatched = (run) => watched.size > 0 && watched.has(run);

/** Is told that the timeout of a run begins anew.
 * @param {Run} run @param {number} nowMs */
function restartNote(run, nowMs) {
    const noted = watched.get(run);
    if (noted !== undefined)
        noted.sinceMs = nowMs;
}

/** Is told that a run is over.
 * @param {Run} run */
function endNote(run) {
    if (!isWatched(run))
        return;
    watched.delete(run);
    causesForget(run);
    for (const [id, owner] of fileRequests)
        if (owner === run)
            fileRequests.delete(id);
    if (!hasSteps.has(run.function))
        hasSteps.set(run.function, false);
    if (watched.size === 0)
        hook.disable();
}

/** @param {Run} run @param {() => void} onFire see `onFires` */
function timersWatch(run, onFire) {
    onFires.set(run, onFire);
}

/** Is told that a run is about to be suspended. Nothing watches it until the returned function is
 * called. Its timers then begin anew, as those of a replay do.
 * @param {Run} run */
function watchSave(run) {
    const {probes} = watched.get(run), calls = causesOf(run);
    return () => {
        watch(run);
        watched.get(run).probes = probes;
        [...probes.keys()].filter(isPending).forEach((/** @type {any} */ timer) => timer.refresh());
        if (calls !== undefined)
            causesTrack(run, calls);
    };
}

/** Returns the list of the timers that the handler starts until it gets the next outcome.
 * @param {Run} run @returns {any[]} */
function timersOf(run) {
    const noted = watched.get(run);
    return noted === undefined ? [] : noted.timers ??= [];
}

/** Returns the ms of the longest of these timers that has fired, or 0. One that was cleared before
 * its time has -1.
 * @param {any[]} timers */
function longestFired(timers) {
    return timers.reduce((ms, one) => one._destroyed ? Math.max(ms, one._idleTimeout) : ms, 0);
}

/** Tells whether one of these timers has at most so many ms, and is still to fire.
 * @param {any[]} timers @param {number} ms */
function isOneDue(timers, ms) {
    return timers.some((one) => !one._destroyed && !one._repeat && one._idleTimeout <= ms);
}

/** Tells whether a pause would wait for one of these timers that has at most so many ms.
 * @param {Run} run @param {any[]} timers @param {number} ms */
function isOneAwaited(run, timers, ms) {
    return timers.some((one) => one._idleTimeout <= ms && watched.get(run)?.probes.get(one)?.());
}

/** Is told that the handler gets the outcome of a step.
 * @param {Run} run */
function outcomeNote(run) {
    if (watched.get(run)?.timers !== undefined)
        watched.get(run).timers = undefined;
}

/** Tells whether something that the run has started outside its steps is under way.
 * @param {Run} run */
function isOutside(run) {
    const probes = watched.get(run)?.probes ?? new Map();
    let isOneUnderWay = false;
    for (const [thing, probe] of probes) {
        if (probe())
            isOneUnderWay = true;
        else if (!isPending(thing)) // see watchSave
            probes.delete(thing);
    }
    return isOneUnderWay;
}

/** Tells whether the timeout of a watched run allows more patience.
 * @param {Run} run */
function hasTime(run) {
    return performance.now() - watched.get(run).sinceMs < run.timeout * 1000 - LAST_MS;
}

/** Tells whether the run waits for a file. This is no probe, because a logger may write for ever.
 * @param {Run} run */
function isFileBusy(run) {
    return fileRequests.values().some((owner) => owner === run);
}

module.exports = {LOOK_MS, PATIENCE_MS, endNote, exempted, guardsNote, handlerNote, hasTime, isFileBusy,
                  isOneAwaited, isOneDue, isOutside, isWatched, longestFired, outcomeNote, restartNote, timersOf,
                  timersWatch, watchSave, workflowNote};
