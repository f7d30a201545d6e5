// SPDX-License-Identifier: MIT
// run.emit() and job.follow(), within testing() and with a real worker.
import assert from 'node:assert/strict';
import {AsyncResource} from 'node:async_hooks';
import {EventEmitter, once} from 'node:events';
import test from 'node:test';
import {setImmediate} from 'node:timers/promises';

import {Client, remote, setDefaultClient, startWorker, task, testing} from '../index.js';
import {STINT, Server} from './server.mjs';

const gates = new EventEmitter().setMaxListeners(0);
const count = task('count', async (run, n, gate) => {
    const opened = gate && once(gates, gate);
    for (let i = 0; i < n; i++)
        run.emit(i);
    await opened;
    run.emit(null);
});
const stutter = task('stutter', {retry_failed: 1, retry_delay: 0}, (run) => {
    run.emit(`try ${run.attempt}`);
    if (run.attempt === 1)
        throw new Error('once');
});
const report = task('report', {retry_failed: 1, retry_delay: 0}, async (run) => {
    run.emit('begun');
    await run.step('draft', () => {
        run.emit(run.attempt);
        if (run.attempt === 1)
            throw new Error('once');
    });
    run.emit('drafted');
    await run.sleep('rest', 0.01);
    run.emit('over');
});
const resume = task('resume', async (run) => {
    for (let i = run.state ?? 0; i < 3; i++) {
        run.emit(i);
        await run.save(i + 1);
        await run.sleep(`rest ${i}`, 0.01);
    }
});
/** Returns what emits like a callback of a connection that the caller has opened. */
function callbackOf(run) {
    const callback = AsyncResource.bind((value) => run.emit(value));
    return (value) => setImmediate(value).then(callback);
}
const calledBack = task('calledBack', {retry_failed: 1, retry_delay: 0}, async (run) => {
    const ofWorkflow = callbackOf(run);
    await run.step('draft', async () => {
        await ofWorkflow(run.attempt);
        if (run.attempt === 1)
            throw new Error('once');
    });
    let ofStep;
    await run.step('connect', () => void (ofStep = callbackOf(run)));
    await run.step('ask', () => (ofStep ?? ofWorkflow)('answer'));
    await run.sleep('rest', 0.01);
    run.emit('over');
});
const branched = task('branched', async (run) => {
    const ofWorkflow = callbackOf(run);
    let release;
    const released = new Promise((resolve) => release = resolve);
    await Promise.all(Object.entries({slow: () => released, quick: () => ofWorkflow('callback')}).map(
        async ([name, work]) => {
            run.emit(`before ${name}`);
            await run.step(name, work);
            run.emit(`after ${name}`);
            release();
        }));
    await run.sleep('rest', 0.01);
    run.emit('over');
});
// The outcomes of these branches come together, while further steps are under way.
const crowded = task('crowded', (run, pausing) => Promise.all([0, 1, 2].map(async (branch) => {
    for (const round of [0, 1]) {
        await run.step(`step ${branch}.${round}`, () => 1, pausing === 'limit' ? {limits: ['crowd']} : {});
        if (pausing === 'save')
            await run.save(round);
        run.emit(`${branch}.${round}`);
    }
    await run.sleep(`rest ${branch}`, 0.01);
})));
const saving = task('saving', async (run) => {
    const {promise, resolve} = Promise.withResolvers();
    await Promise.all([run.step('slow', () => promise), run.save(1).then(() => resolve(run.emit('saved')))]);
    await run.sleep('rest', 0.01);
});
// One branch awaits something else than a step, and emits while the step of the other runs.
const dawdling = task('dawdling', {retry_failed: 1, retry_delay: 0}, async (run, join) => {
    const {promise, resolve} = Promise.withResolvers(), begun = Promise.withResolvers();
    const slow = run.step('slow', async () => {
        begun.resolve(setImmediate());
        await promise;
        assert.ok(run.attempt > 1);
    });
    const late = Promise.any([begun.promise, slow]).then(() => resolve(run.emit('late')));
    await Promise[join]([slow, late]);
    await run.sleep('rest', 0.01);
    run.emit('over');
});
const large = task('large', (run) => run.emit('x'.repeat(65536)));

async function all(entries) {
    const got = [];
    for await (const entry of entries)
        got.push(entry);
    return got;
}
const values = async (entries) => (await all(entries)).map(({value}) => value);

async function rulesCheck(client) {
    await client.setLimit('crowd', {rate: 1, per: 0.05, burst: 1});
    for (const pausing of ['limit', 'save', 'sleep']) {
        const entries = await all((await crowded.delay(pausing)).follow());
        assert.deepEqual(entries.map(({step, value}) => step ?? value).sort(),
                         ['0.0', '0.1', '1.0', '1.1', '2.0', '2.1'], pausing);
    }
    assert.deepEqual(await all((await saving.delay()).follow()), [{id: 1, value: 'saved'}]);
    for (const join of ['all', 'allSettled'])
        assert.deepEqual(await all((await dawdling.delay(join)).follow()), [{id: 1, value: 'late'}, {id: 2, value: 'over'}], join);
    const job = await count.delay(600);
    assert.deepEqual(await values(job.follow()), [...Array(600).keys(), null]);
    assert.deepEqual(await all(job.follow({after: '600'})), [{id: 601, value: null}]);
    assert.deepEqual(await all((await stutter.delay()).follow()), [
        {id: 1, value: 'try 1'}, {id: 2, restart: true, keep: 0}, {id: 3, value: 'try 2'}]);
    assert.deepEqual(await all((await report.delay()).follow()), [
        {id: 1, value: 'begun'}, {id: 2, step: 'draft', value: 1}, {id: 3, step: 'draft', restart: true},
        {id: 4, step: 'draft', value: 2}, {id: 5, value: 'drafted'}, {id: 6, value: 'over'}]);
    assert.deepEqual(await values((await resume.delay()).follow()), [0, 1, 2]);
    assert.deepEqual(await all((await calledBack.delay()).follow()), [
        {id: 1, step: 'draft', value: 1}, {id: 2, step: 'draft', restart: true}, {id: 3, step: 'draft', value: 2},
        {id: 4, step: 'ask', value: 'answer'}, {id: 5, value: 'over'}]);
    assert.deepEqual(await values((await branched.delay()).follow()),
                     ['before slow', 'before quick', 'callback', 'after quick', 'after slow', 'over']);
    await assert.rejects((await large.delay()).result(), /larger than 65536/);
    await assert.rejects(all((await large.delay()).follow()), {name: 'TaskFailed', message: /larger than 65536/});

    const unserved = await remote('nowhere').delay();
    await assert.rejects(all(unserved.follow({timeout: 0.01})), {code: 'TIMEOUT'});
    await assert.rejects(all(unserved.follow({after: -1})), {code: 'INVALID'});
    await assert.rejects(all(unserved.follow({aftre: 1})), /aftre/);
    await assert.rejects(all(count.job('none').follow()), {code: 'NOTFOUND'});
}

test('within testing()', async (context) => {
    const t = await testing({replay: true});
    context.after(() => t.close());
    await rulesCheck(t.client);
    await count.direct(1);
});

test('with a worker', async (context) => {
    const server = await new Server().start();
    const client = new Client(server.url);
    setDefaultClient(client);
    const worker = await startWorker({url: server.url, program: STINT, concurrency: 30, log_level: 'error'});
    context.after(async () => {
        await worker.close();
        await client.close();
        await server.stop();
    });
    await rulesCheck(client);

    const jobs = await Promise.all(Array.from({length: 20}, () => count.delay(1, 'open')));
    const followers = Array.from({length: 200}, (_, i) => jobs[i % 20].follow());
    for (const {value} of await Promise.all(followers.map((entries) => entries.next())))
        assert.deepEqual(value, {id: 1, value: 0});
    const rests = Promise.all(followers.map(values));
    const abort = new AbortController(), aborted = all(jobs[0].follow({after: 1, signal: abort.signal}));
    assert.ok((await server.cli('CLIENT', 'LIST')).split('\n').length < 15);
    abort.abort(new Error('gone'));
    await assert.rejects(aborted, /gone/);
    gates.emit('open');
    assert.deepEqual(await rests, Array(200).fill([null]));
});

test('half of an emoji becomes U+FFFD', async (context) => {
    context.after((await testing()).close);
    const job = await task('halves', (run) => run.emit({'\ud83d': ['a\ud83d', '\ude00 \\ud83d 😀']})).delay();
    await job.result();
    assert.deepEqual((await all(job.follow())).map(({value}) => value),
                     [{'\ufffd': ['a\ufffd', '\ufffd \\ud83d 😀']}]);
});
