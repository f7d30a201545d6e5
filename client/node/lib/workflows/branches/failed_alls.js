// SPDX-License-Identifier: MIT
// Follows each Promise.all of a workflow, so that an undo and startOver can wait for the branches that go
// on after it has failed. Only Promise.all itself tells which promises belong together, so this also
// counts them for open_branches.js and steps/names.js.
'use strict';
const {clearTimeout, nextTick, setTimeout} = require('../../base/real_timers.js');
const {currentRun} = require('../../runs/current.js');
const {inside} = require('../steps/current.js');
const {StepPromise} = require('../steps/promise.js');
const {warn} = require('../warn.js');
const {causesForget, causesTrack, memberNote} = require('./causes.js');
const {isWatched} = require('./outside_awaits.js');
const {OVERLAPS} = require('./racing_waits.js');

/** For each run, how many members of its Promise.all and allSettled have not ended.
 * @type {WeakMap<object, number>} */
const nMembers = new WeakMap();
/** The runs whose branches act in the order of a replay just now.
 * @type {WeakMap<object, object>} */
const inOrder = new WeakMap();
const REST_MS = 5000;
let isWrapped = false;

/** Notes that the branches of a run act in the order of a replay until no microtask is left.
 * @param {object} run */
function orderNote(run) {
    const generation = {};
    inOrder.set(run, generation);
    Promise.resolve().then(() => nextTick(() => inOrder.get(run) === generation && inOrder.delete(run)));
}

/** Returns true if the caller is a branch that something other than a step has woken.
 * @param {object} run */
const isLateBranch = (run) => nMembers.get(run) > 0 && !inOrder.has(run);

/** @param {any} run @param {any[]} given @param {boolean} canFail
 * @param {() => Promise<unknown>} join makes the Promise.all itself */
function branchesCount(run, given, canFail, join) {
    // The `then` of anything else may start work, as that of a query does.
    const members = given.filter((one) => one instanceof Promise);
    const all = {nOpen: members.length}, open = run[OVERLAPS]?.branches;
    let hasFailed = false;
    /** @param {number} n */
    const count = (n) => members.length > 1 && nMembers.set(run, (nMembers.get(run) ?? 0) + n);
    if (members.length > 1 && !nMembers.get(run))
        orderNote(run);
    count(members.length);
    if (members.length > 1 && !members.every((one) => one instanceof StepPromise))
        causesTrack(run);
    const leave = () => {
        count(-1);
        memberNote(run, joined);
        if (!nMembers.get(run))
            causesForget(run);
    };
    const ended = () => {
        leave();
        if (--all.nOpen === 0)
            open?.joins.delete(all);
    };
    const failed = () => {
        leave();
        if (--all.nOpen > 0 && !hasFailed)
            members.forEach((one) => open?.rest.push(one));
        hasFailed = true;
        open?.joins.delete(all);
    };
    for (const branch of members) {
        open?.joins.add(all);
        branch.then(ended, canFail ? failed : ended);
    }
    const joined = join();
    return joined;
}

/** Lets the rest of a failed step's Promise.all end before the workflow can undo it.
 * @param {import('../steps/current.js').Within} step
 * @returns {Promise<void> | undefined} */
function restEnd(step) {
    const {flow: {journal, run}, name, rest} = step;
    return rest && new Promise((go) => {
        const leftMs = Math.max(0, (journal.open.get(name) ?? 0) - performance.now());
        const timer = inside.run(step, setTimeout, () => {
            warn(run, `step ${name} has failed while the rest of its Promise.all goes on, perhaps ` +
                'even after a compensation. Use Promise.allSettled.');
            go();
        }, Math.min(REST_MS, leftMs / 2));
        rest.then(() => go(clearTimeout(timer)));
    });
}

function allsWatch() {
    if (isWrapped)
        return;
    isWrapped = true;
    for (const name of ['all', 'allSettled'])
        Promise[name] = new Proxy(Promise[name], {apply(plain, self, args) {
            const run = currentRun(), join = () => Reflect.apply(plain, self, args);
            return isWatched(run) && inside.getStore() === undefined && Array.isArray(args[0])
                ? branchesCount(run, args[0], name === 'all', join) : join();
        }});
}

module.exports = {allsWatch, isLateBranch, nMembers, orderNote, restEnd};
