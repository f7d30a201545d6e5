// SPDX-License-Identifier: MIT
// What `attempt` and `isLastAttempt` tell outside the steps of a workflow, and in a hook.
import assert from 'node:assert/strict';

import {around, NoRetry, task} from '../index.js';
import {done, failureOf, note, queue, resultOf, scenario, t} from './scenario.mjs';

const look = (run) => note([run.attempt, run.isLastAttempt]);
around((run, next) => next().finally(() => look(run)));

scenario('a handler and a hook see that a failure is the last', async () => {
    await failureOf(await queue((run) => run.step('pay', () => null.x).catch(async (err) => {
        await run.step('undo', () => {});
        look(run);
        throw err;
    }), {retry_failed: 1}));
    assert.deepEqual(done, [[1, false], [2, true], [2, true]]);
});

scenario('a hook sees the retry of a step, also after a caught failure', async () => {
    await failureOf(await queue((run) => run.step('pay', () => null.x)
        .catch(() => run.step('undo', () => null.x, {retry_failed: 1}))));
    assert.deepEqual(done.map(([, isLast]) => isLast), [false, true]);
});

scenario('a final error is the last, and the timeout of a step is not', async () => {
    await failureOf(await queue(() => Promise.reject(new NoRetry('no')), {retry_failed: 2}));
    assert.equal(await resultOf((run) => run.step('hang', () => t.skip(600)).catch(() => 7)), 7);
    assert.deepEqual(done.slice(0, 2), [[1, true], [1, false]]);
});

scenario('a hook sees the last error of a call that could not begin', async () => {
    const schema = {'~standard': {version: 1, validate: () => ({issues: [{message: 'no'}]})}};
    const strict = task('strict', {schema}, () => {});
    await failureOf(await queue((run) => run.call('c', strict, 1), {retry_failed: 1}));
    assert.deepEqual(done, [[1, true]]);
});
