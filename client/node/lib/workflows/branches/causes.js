// SPDX-License-Identifier: MIT
// Tells whether a step follows from the last one with its name, as the next round of a loop does, or only
// comes later by chance, as that of another branch does. Each call of a step makes a *cause*. Causes pass
// from the code that awaits or settles a promise to the code that this promise wakes.
//
// Promise hooks make each await dearer, so they are on only while a Promise.all has branches. Code that
// began to wait before that gets the causes with which other code has resumed in the same event.
'use strict';
const {createHook, executionAsyncResource} = require('node:async_hooks');
const {promiseHooks} = require('node:v8');

/** @typedef {{id: number, earlier: (Cause | undefined)[]}} Cause A later one has a higher id. */

const CAUSE = Symbol('cause'), PARENT = Symbol('parent'), IS_TICK = Symbol('is a tick');
/** For each run with branches, the last call with each name, and the steps that have no outcome yet.
 * @type {Map<object, {last: Map<string, {cause: Cause, isLate: boolean}>, open: Map<string, Cause>}>} */
const tracked = new Map();
/** @type {Cause | undefined | null} that of the running code, or null if only its event is known */
let present = null;
/** @type {Set<Cause | undefined>} those with which code has resumed since the event loop's last event */
let ofEvent = new Set();
let nCauses = 0, nBeforeEvent = 0;
/** @type {Function | undefined} */
let hooksStop;

/** @param {(Cause | undefined)[]} causes @returns {Cause | undefined} */
const joined = (causes) => causes.length > 1 ? {id: ++nCauses, earlier: causes} : causes[0];
/** @param {Cause | undefined} a @param {Cause | undefined} b */
const both = (a, b) => a && b && a !== b ? joined([a, b]) : a ?? b;

function causeNow() {
    if (present !== null)
        return present;
    if (ofEvent.size > 1)
        ofEvent = new Set([joined([...ofEvent])]);
    return ofEvent.values().next().value;
}

/** @param {Cause | undefined} cause */
function resumeNote(cause) {
    if (cause !== undefined && cause.id <= nBeforeEvent)
        ofEvent.add(cause);
}

/** @param {Cause | undefined} cause */
function eventBegin(cause) {
    ofEvent.clear();
    nBeforeEvent = nCauses;
    resumeNote(present = cause);
}

/** @param {Cause | undefined} cause @param {Cause} wanted */
function follows(cause, wanted) {
    const found = new Set([cause]);
    for (const one of found) {
        if (one === wanted)
            return true;
        if (one !== undefined && one.id > wanted.id)
            one.earlier.forEach((earlier) => found.add(earlier));
    }
    return false;
}

const PROMISE_HOOKS = {
    init(promise, parent) {
        promise[CAUSE] = causeNow();
        promise[PARENT] = parent;
    },
    settled(promise) {
        promise[CAUSE] = both(promise[CAUSE], causeNow());
    },
    before(promise) {
        if (!(PARENT in promise))
            return void (present = null);
        const own = promise[CAUSE], awaited = promise[PARENT]?.[CAUSE];
        resumeNote(own);
        resumeNote(awaited);
        present = both(own, awaited);
        promise[PARENT] = undefined;
    },
    after() {
        present = null;
    }};

const callbackHook = createHook({
    init(id, type, trigger, resource) {
        if (type === 'PROMISE')
            return;
        resource[CAUSE] = causeNow();
        resource[IS_TICK] = type === 'TickObject' || type === 'Microtask';
    },
    before() {
        const resource = executionAsyncResource();
        if (resource[IS_TICK])
            resumeNote(present = resource[CAUSE]);
        else if (!(resource instanceof Promise))
            eventBegin(resource[CAUSE]);
    }});

/** Is told that a run has branches.
 * @param {object} run @param {ReturnType<typeof causesOf>} [calls] those before its pause */
function causesTrack(run, calls) {
    if (tracked.size === 0) {
        hooksStop = promiseHooks.createHook(PROMISE_HOOKS);
        callbackHook.enable();
    }
    if (!tracked.has(run))
        tracked.set(run, calls ?? {last: new Map(), open: new Map()});
}

/** @param {object} run */
const causesOf = (run) => tracked.get(run);

/** Is told that the branches of a run have ended, or the run itself.
 * @param {object} run */
function causesForget(run) {
    if (!tracked.delete(run) || tracked.size > 0)
        return;
    hooksStop();
    callbackHook.disable();
    eventBegin(undefined);
}

/** Is told that a member of a Promise.all has ended, so that what awaits `all` follows each member.
 * @param {object} run @param {any} all */
function memberNote(run, all) {
    if (tracked.has(run))
        all[CAUSE] = both(all[CAUSE], causeNow());
}

/** Is told that a step is called. Returns true if a replay could call it before the last one with its
 * name, and undefined if the run has no branches.
 * @param {object} run @param {string} given @param {string} name with its count
 * @param {boolean} isLate something other than a step has woken the caller */
function isInRace(run, given, name, isLate) {
    const calls = tracked.get(run);
    if (calls === undefined)
        return undefined;
    const last = calls.last.get(given), earlier = causeNow(), cause = {id: ++nCauses, earlier: [earlier]};
    calls.last.set(given, {cause, isLate});
    calls.open.set(name, cause);
    present = cause;
    return last !== undefined && (isLate || last.isLate) && !follows(earlier, last.cause);
}

/** Is told that a step gives its outcome. That follows from its call, and not from the other steps
 * whose answers have come with it.
 * @param {object} run @param {string} name with its count */
function causeResume(run, name) {
    const open = tracked.get(run)?.open;
    if (open !== undefined)
        eventBegin(open.get(name));
    open?.delete(name);
}

module.exports = {causeResume, causesForget, causesOf, causesTrack, isInRace, memberNote};
