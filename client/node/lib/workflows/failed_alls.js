// SPDX-License-Identifier: MIT
// Finds a Promise.all that has failed while its other branches go on. An undo may then miss their
// steps. Only Promise.all itself tells which promises belong together.
'use strict';
const {nextTick} = require('../base/real_timers.js');
const {currentRun} = require('../runs/current.js');
const {inside, isWatched} = require('./branches.js');
const {warn} = require('./racing_waits.js');

/** For each run, the Promise.all that has failed since its handler last got an outcome.
 * @type {WeakMap<object, {nOpen: number}>} */
const failedAlls = new WeakMap();
let isWrapped = false;

/** @param {object} run @param {any[]} given */
function branchesCount(run, given) {
    const all = {nOpen: 0};
    let hasFailed = false;
    const ended = () => all.nOpen--;
    const failed = () => {
        if (ended() > 1 && !hasFailed)
            failedAlls.set(run, all);
        hasFailed = true;
    };
    // The `then` of anything else may start work, as that of a query does.
    for (const branch of given.filter((one) => one instanceof Promise)) {
        all.nOpen++;
        branch.then(ended, failed);
    }
}

function allsWatch() {
    if (isWrapped)
        return;
    isWrapped = true;
    Promise.all = new Proxy(Promise.all, {apply(plain, self, args) {
        const run = currentRun();
        if (isWatched(run) && inside.getStore() === undefined && Array.isArray(args[0]))
            branchesCount(run, args[0]);
        return Reflect.apply(plain, self, args);
    }});
}

/** Is told that a step begins which the handler has asked for when `all` had failed.
 * @param {import('../worker/run.js').Run} run @param {{nOpen: number}} all
 * @param {() => boolean} hasEnded tells whether the handler has */
function undoCheck(run, all, hasEnded) {
    Promise.resolve().then(() => nextTick(() => {
        if (all.nOpen <= 0 || hasEnded())
            return;
        all.nOpen = 0;
        warn(run, 'a step begins after a Promise.all has failed, while its other branches go on. ' +
            'An undo may miss their steps, or come before them. Use Promise.allSettled.');
    }));
}

module.exports = {allsWatch, failedAlls, undoCheck};
