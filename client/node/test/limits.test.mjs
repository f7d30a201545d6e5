// SPDX-License-Identifier: MIT
// Limits in code, costs and holds, within testing().
import assert from 'node:assert/strict';
import test from 'node:test';

import {Blob, limit, Retry, task, testing} from '../index.js';

let t, body;
const ask = task('ask', (run) => body(run));
limit('llm', {rate: 1000, per: 60});

// Returns when each run began, in seconds.
async function starts(work, n, options) {
    const began = t.now, times = [], jobs = [];
    body = (run) => times.push(Math.round((t.now - began) / 1000)) && work(run);
    for (let i = 0; i < n; i++)
        jobs.push(await ask.options(options).delay());
    for (const job of jobs)
        await job.result();
    return times;
}

function scenario(name, fn) {
    test(name, async () => {
        t = await testing();
        await fn().finally(t.close);
    });
}

scenario('a declared rate counts costs', async () => {
    assert.deepEqual(await starts(() => 1, 3, {limits: ['llm/a b'], costs: {llm: 500}}), [0, 0, 60]);
});

scenario('a run corrects its cost', async () => {
    const work = (run) => [100, 50].forEach((cost) => run.spend('llm', cost));
    assert.deepEqual(await starts(work, 3, {limits: ['llm'], costs: {llm: 600}}), [0, 0, 0]);
    assert.equal((await t.client.limits({limit: 'llm'}))[0].tasks_started, 450);
});

scenario('a hold stops the others and costs no attempt', async () => {
    for (const isInStep of [false, true]) {
        let left = 2;
        const work = () => {
            if (left-- > 0)
                throw new Retry({after: 30, limit: 'llm'});
        };
        assert.deepEqual(await starts((run) => isInStep ? run.step('s', work) : work(), 2,
                                      {limits: ['llm'], retry_failed: 0}), [0, 30, 60, 60]);
    }
});

const clock = (began) => () => Math.round((t.now - began) / 1000);

scenario('a step has limits, and a branch beside it goes on', async () => {
    const now = clock(t.now), options = {limits: ['llm'], costs: {llm: 1000}};
    body = (run) => Promise.all([run.sleep('nap', 10).then(() => run.step('woken', now)),
                                 ...[1, 2, 3].map(() => run.step('s', now, options))]);
    assert.deepEqual(await (await ask.delay()).result(), [10, 0, 60, 120]);
});

scenario('a blob has limits, and its undo gets the handle', async () => {
    const now = clock(t.now), options = {limits: ['llm'], costs: {llm: 1000}}, undone = [];
    const discard = task('discard', options, async (run) =>
        undone.push([now(), run.undoneValue instanceof Blob && await run.undoneValue.get()]));
    body = async (run) => {
        for (const name of ['first', 'second']) {
            run.undo(name, discard);
            await run.blob(name, now, options);
        }
        await run.waitFor('go');
    };
    const job = await ask.delay();
    await t.advance(61);
    await job.stop();
    await assert.rejects(job.result(), {status: 'STOPPED'});
    assert.deepEqual(undone, [[120, 60], [180, 0]]);
});

scenario('a step corrects its cost, and holds its key', async () => {
    const now = clock(t.now), options = {limits: ['llm/acme'], costs: {llm: 500}};
    let left = 1;
    body = async (run) => {
        const work = () => {
            run.spend('llm', 100);
            if (left-- > 0)
                throw new Retry({after: 30, limit: 'llm'});
            return now();
        };
        return [await run.step('s', work, options), await run.step('s', work, options)];
    };
    const job = await ask.options({retry_failed: 0}).delay();
    await t.run();
    assert.deepEqual((await t.client.limits()).flatMap((one) => one.held ? [one.limit] : []), ['llm/acme']);
    assert.deepEqual(await job.result(), [30, 30]);
    assert.equal((await t.client.limits({limit: 'llm/acme'}))[0].tasks_started, 300);
});

scenario('a declared limit belongs to one group', async () => {
    body = () => 1;
    await (await ask.options({limits: ['llm'], group: 'chat'}).delay()).result();
    const job = await ask.options({limits: ['llm'], group: 'bulk'}).delay();
    await t.run();
    assert.equal((await job.status()).status, 'QUEUED');
    assert.throws(() => limit('llm', {group: []}), /group must be/);
});

scenario('zero allows nothing, and none everything', async () => {
    await t.client.setLimit('t', {running: 0, weight: 4, hold: 5});
    body = () => 1;
    const job = await ask.options({limits: ['t/a']}).delay();
    await t.run();
    const [{running, weight, held, tasks_waiting: waiting}] = await t.client.limits({limit: 't'});
    assert.deepEqual([running, weight, held, waiting], [0, 4, 5, 1]);
    await t.client.setLimit('t/a', {running: 'none'});
    assert.equal((await t.client.limits({limit: 't/a'}))[0].running, 'none');
    assert.equal(await job.result(), 1);
});

scenario('wrong values are refused', async () => {
    for (const costs of [{other: 1}, {llm: -1}, {llm: 1.5}, [1]])
        await assert.rejects(t.client.queueTask('ask', [], {limits: ['llm'], costs}), /costs/);
    assert.throws(() => limit('llm', {rate: 5}), /period/);
    assert.throws(() => new Retry({limit: 'no name'}), RangeError);
});

test('Retry drops no delay in silence', () => {
    const {message, after, limit: held} = new Retry('busy', {after: 500, limit: 'llm'});
    assert.deepEqual([message, after, held], ['busy', 500, 'llm']);
    for (const wrong of [[500], [new Date()], [{delay: 500}], ['busy', 500], [new Error('busy'), {after: 500}]])
        assert.throws(() => new Retry(...wrong), /^TypeError: Retry: pass the options/);
});
