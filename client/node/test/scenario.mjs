// SPDX-License-Identifier: MIT
// What the tests of workflows within testing() share.
import assert from 'node:assert/strict';
import test from 'node:test';

import {task, testing} from '../index.js';

export const done = [];
export let t;
let body;

export const note = (what) => done.push(what) && what;
export const double = task('double', (run, n) => 2 * n);
export const flow = task('flow', {retry_delay: 10}, (run, ...args) => body(run, ...args));
export const failureOf = (job) => job.result().then(() => assert.fail('it completed'), (err) => err);
export const runsOf = async (job) => (await job.status({runs: true})).runs.reverse();
export const outputOf = async (job) => (await runsOf(job)).map((run) => run.output ?? '').join('');

// Makes `fn` the handler of `flow`.
export function deploy(fn) {
    body = fn;
    globalThis.warmDeploy?.(fn); // see warm_modes.cjs
}

export function queue(fn, options = {}, ...args) {
    deploy(fn);
    return flow.options(options).delay(...args);
}

export const resultOf = async (...given) => (await queue(...given)).result();

export async function hang(run, seconds) {
    await t.skip(note(seconds));
    run.signal.throwIfAborted();
}

export function scenario(name, fn) {
    test(name, async () => {
        t = await testing();
        done.length = 0;
        await fn().finally(t.close);
    });
}
