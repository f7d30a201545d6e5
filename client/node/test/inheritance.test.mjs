// SPDX-License-Identifier: MIT
// What is written on a function holds in testing(), however its task is queued.
// tests/system/clients/test_inheritance.sh has real workers.
import assert from 'node:assert/strict';

import {defaultClient, Retry, task} from '../index.js';
import {scenario, t} from './scenario.mjs';

const guarded = task('guarded', {timeout: 3600, retry_failed: 2, retry_delay: 1, unique: true,
                                 limits: ['api', 'tenant/all']}, (run) => {
    throw new Error(String(run.task.timeout));
});
const asks = task('asks', (run, n) => {
    if (run.attempt <= n)
        throw new Retry();
    return n;
});
const asksInAStep = task('asks_in_a_step', (run, n) => run.step('a', () => asks(run, n)));

async function ended(id) {
    await t.advance(100);
    return defaultClient().taskStatus(id, {output: true});
}

scenario('a task by name has the options of its function', async () => {
    const id = await defaultClient().queueTask('guarded', [1]);
    assert.equal((await guarded.delay(1)).id, id);
    const status = await ended(id);
    assert.deepEqual([status.times_failed, status.error], [3, 'Error: 3600']);
});

scenario('what the task names wins', async () => {
    const queue = () => defaultClient().queueTask('guarded', [1],
                                                  {retry_failed: 0, timeout: 60, unique: false});
    const id = await queue();
    assert.notEqual(await queue(), id);
    const status = await ended(id);
    assert.deepEqual([status.times_failed, status.error], [1, 'Error: 60']);
});

scenario('limits are added', async () => {
    for (const [given, limits] of [[['tenant/a'], ['api', 'tenant/a']], [[], []],
                                   [null, ['api', 'tenant/all']]]) {
        const job = await guarded.options({limits: given}).delay(given);
        assert.deepEqual((await defaultClient().taskStatus(job.id)).limits, limits);
    }
});

scenario('each call of options adds limits', async () => {
    const job = await guarded.options({limits: ['a/1', 'b']}).options({limits: ['a/2']}).delay(1);
    assert.deepEqual((await job.status()).limits.sort(), ['a/2', 'api', 'b', 'tenant/all']);
});

scenario('Retry retries up to a bound', async () => {
    for (const one of [asks, asksInAStep]) {
        assert.equal((await ended((await one.delay(20)).id)).result, 20);
        assert.match((await ended((await one.delay(21)).id)).error, /at most 20 times/);
        const job = await one.options({retry_failed: 0}).delay(1);
        assert.match((await ended(job.id)).error, /leaves no try/);
    }
});
