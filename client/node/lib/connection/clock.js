// SPDX-License-Identifier: MIT
// The clock of the calls to Redis. It counts in ticks, so that a stalled event loop is no silence
// of Redis: however long a turn of the loop takes, it counts for at most two ticks.
'use strict';
// A test runner may fake the globals of these names, and destroys them before the last tick.
const {performance} = require('node:perf_hooks');
const {setTimeout} = require('node:timers');

const {CALL_DEADLINE_MS} = require('../base/generated.js');

const TICK_MS = 50;

/** @type {NodeJS.Timeout | undefined} It is set until the latest call is due. */
let timer;
let tickMs = 0, stalledMs = 0, latestMs = -Infinity;

/** Returns the time in ms, without the stalls. */
function clockMs() {
    const nowMs = performance.now();
    return (timer === undefined ? nowMs : Math.min(nowMs, tickMs + 2 * TICK_MS)) - stalledMs;
}

function tick() {
    const atMs = clockMs();
    tickMs = performance.now();
    stalledMs = tickMs - atMs;
    timer = atMs < latestMs ? timer.refresh() : undefined;
}

/** Returns what the clock shows after `ms`, and lets it tick for as long as one command may take.
 * @param {number} ms */
function clockAfter(ms) {
    if (timer === undefined) {
        tickMs = performance.now();
        timer = setTimeout(tick, TICK_MS).unref();
    }
    const atMs = clockMs();
    latestMs = atMs + CALL_DEADLINE_MS;
    return atMs + ms;
}

module.exports = {clockAfter, clockMs};
