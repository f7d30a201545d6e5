// SPDX-License-Identifier: MIT
// Each step has its own retries, whatever the steps beside it do.
// client/python/tests/test_step_retries.py has the same cases.
import assert from 'node:assert/strict';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {Retry, currentRun, task, testing} from '../index.js';

const SLOW = {retry_failed: 2, retry_delay: 3600}, QUICK = {retry_failed: 5, retry_delay: 5};

let t, start, body, times, tries;

const child = task('child', () => 1);
const flow = task('flow', {retry_delay: 10}, (run, ...args) => body(run, ...args));
const runsOf = async (job) => (await job.status({runs: true})).runs.reverse();
const outputOf = async (job) => (await runsOf(job)).map((run) => run.output ?? '').join('');

function queue(fn, options = {}) {
    body = fn;
    return flow.options(options).delay();
}

const resultOf = async (...given) => (await queue(...given)).result();

// Returns the function of a step that fails so often.
const work = (name, nFailures = 0, error = new Error('down')) => () => {
    (times[name] ??= []).push(Math.round((t.now - start) / 1000));
    (tries[name] ??= []).push([currentRun().attempt, currentRun().isLastAttempt]);
    if (times[name].length <= nFailures)
        throw error;
    return name;
};

function scenario(name, fn) {
    test(name, async () => {
        t = await testing();
        [start, times, tries] = [t.now, {}, {}];
        await fn().finally(t.close);
    });
}

scenario('each step keeps its delay', async () => {
    assert.deepEqual(await resultOf((run) => Promise.all([
        run.step('mail', work('mail', 3), QUICK),
        run.step('crm', work('crm', 2), SLOW),
        run.step('api', work('api', 2, new Retry({after: 100}))),
        run.step('plain', work('plain', 2)),
    ]), {retry_failed: 2}), ['mail', 'crm', 'api', 'plain']);
    assert.deepEqual(times, {mail: [0, 5, 10, 15], crm: [0, 3600, 7200], api: [0, 100, 200],
                             plain: [0, 10, 20]});
});

scenario('a success beside it does not restart the backoff', async () => {
    await resultOf((run) => Promise.all([1, 2, 4].map((n) => run.step(`s${n}`, work(n, n)))),
                   {retry_failed: 4, retry_backoff: 3});
    assert.ok(times[4].at(-1) >= 0.75 * (10 + 30 + 90 + 270), String(times[4]));
});

scenario('why gives the error of a retry, and of a caught failure', async () => {
    const job = await queue(async (run) => {
        await run.step('car', work('car'));
        await run.step('hotel', work('hotel', 9, new Error('full')), SLOW)
            .catch(() => run.step('undo', work('undo')));
    });
    await t.advance(60);
    assert.match((await t.client.why(job.id)).reason, /1 time. The error of step hotel: Error: full.$/);
    await job.result();
    assert.match((await t.client.why(job.id)).reason, /3 times. The error of step hotel: Error: full.$/);
});

scenario('why counts caught failures, and gives an error once', async () => {
    const job = await queue(async (run) => {
        for (const name of 'ab')
            await run.step(name, work(name, 1, new Error('full'))).catch(() => {});
        await run.sleep('night', 3600);
        await run.step('c', work('c', 1, new Error('down')));
    });
    await t.advance(60);
    assert.match((await t.client.why(job.id)).reason, /it sleeps.* 2 steps have failed.* b: Error: full/);
    await assert.rejects(job.result());
    assert.equal((await t.client.why(job.id)).reason.match(/down/g).length, 1);
});

scenario('each step knows its attempt', async () => {
    const job = await queue((run) => Promise.all(
        [run.step('a', work('a', 1)), run.step('b', work('b', 99))]), {retry_failed: 2});
    await assert.rejects(job.result());
    assert.match((await t.client.why(job.id)).reason, /Step b has failed 3 times/);
    await t.client.requeueTask(job.id);
    await assert.rejects(job.result());
    const three = [[1, false], [2, false], [3, true]];
    assert.deepEqual(tries, {a: three.slice(0, 2), b: [...three, ...three]});
});

scenario('a failure does not put off a due retry', async () => {
    await assert.rejects(resultOf((run) => Promise.all([
        run.step('crm', work('crm', 1), SLOW),
        sleep(50).then(() => run.step('mail', work('mail', 1), QUICK)),
        run.step('look', () => sleep(200)).then(() => run.step('card', work('card', 1))),
    ])));
    assert.deepEqual(times, {crm: [0, 3600], mail: [0, 5], card: [0]});
});

scenario('the other branches go on', async () => {
    const job = await queue(async (run) => {
        const after = async (name, wait) => {
            await wait;
            await run.step(`${name}1`, work(name));
            await run.step(`${name}2`, work(name));
        };
        await Promise.all([
            run.step('crm', work('crm', 1), SLOW),
            after('step', run.step('first', () => 1)),
            after('sleep', run.sleep('nap', 30)),
            after('signal', run.waitFor('go')),
            after('child', run.call('call', child.options({start_time: '+20s'})))]);
    });
    await t.advance(60);
    assert.match((await t.client.why(job.id)).reason,
                 /Step crm has failed 1 time, and is tried again in 59 min/);
    assert.equal(await t.client.signalTask(job.id, true, {name: 'go'}), 'WOKEN');
    await job.result();
    assert.deepEqual(times, {crm: [0, 3600], step: [0, 0], child: [20, 20], sleep: [30, 30],
                             signal: [60, 60]});
    assert.equal((await runsOf(job))[0].status, 'FAILED');
    assert.doesNotMatch(await outputOf(job), /stint:/);
});

scenario('a failure waits for the retries beside it', async () => {
    const job = await queue((run) => Promise.all([
        run.step('hotel', work('hotel', 99)), run.step('car', work('car', 1), SLOW),
        run.sleep('nap', 30),
    ]).catch(() => run.step('undo', work('undo'))));
    await job.result();
    assert.match(await outputOf(job), /in task \w+, step hotel has failed:\n[^]*step_retries/);
    assert.deepEqual(times, {hotel: [0], car: [0, 3600], undo: [3600]});
});

scenario('each step that waits for its retry shows its error once', async () => {
    const job = await queue((run) => Promise.all(['a', 'b'].map((name) => run.step(name, work(name, 1), SLOW))));
    await job.result();
    assert.deepEqual((await outputOf(job)).match(/step . has failed:\n/g), ['step b has failed:\n']);
});

scenario('a workflow that fails shows the failures beside the first', async () => {
    const job = await queue((run) => Promise.all(['a', 'b'].map((name) => run.step(name, work(name, 1)))));
    await assert.rejects(job.result(), /step a failed/);
    assert.deepEqual((await outputOf(job)).match(/step . has failed:\n/g), ['step b has failed:\n']);
});

scenario('a retry that is due blames no branch for missing the pause', async () => {
    const {write} = process.stderr, written = [];
    process.stderr.write = (text) => written.push(text);
    await resultOf((run) => Promise.all([
        run.step('a', work('a', 1), {retry_failed: 1, retry_delay: 10.1}),
        run.sleep('nap', 10).then(() => sleep(300)).then(() => run.step('b', work('b'))),
    ])).finally(() => process.stderr.write = write);
    assert.doesNotMatch(written.join(), /went on after/);
    assert.equal(times.b.length, 1);
});

scenario('a loop of steps gives way to a retry that is due', async () => {
    await resultOf(async (run) => {
        let isDone = false;
        run.step('work', work('work', 1)).then(() => { isDone = true; });
        while (!isDone) {
            await run.step('ping', work('ping'));
            await sleep(10);
        }
    }, {retry_failed: 1, retry_delay: 0.05});
    assert.equal(times.work.length, 2);
    assert.ok(times.ping.length < 100);
});

scenario('a retry that waits for a long step holds up no branch', async () => {
    await resultOf(async (run) => {
        let isOver = false;
        const long = async () => {
            for (let n = 0; n < 2000 && !isOver; n++)
                await sleep(10);
            work(isOver ? 'long' : 'gave up')();
        };
        const chain = async () => {
            for (let i = 0; i < 3; i++)
                await run.step(`link${i}`, () => sleep(10));
            isOver = true;
        };
        await Promise.all([run.step('long', long), run.step('work', work('work', 1)), chain()]);
    }, {retry_failed: 1, retry_delay: 0});
    assert.deepEqual(times, {work: [0, 0], long: [0]});
});

scenario('a step that loses a race is still retried', async () => {
    const job = await queue(
        (run) => Promise.race([run.step('pay', work('pay', 1), SLOW), run.sleep('nap', 30)]));
    assert.equal(await job.result(), null);
    assert.match(await outputOf(job), /step pay waits for its retry/);
    assert.deepEqual(times.pay, [0, 3600]);
});

scenario('a workflow starts over only after the retry', async () => {
    await resultOf((run, isSecond) => isSecond || Promise.race([
        run.step('crm', work('crm', 1), SLOW), run.sleep('nap', 30)]).then(() => run.startOver(true)));
    assert.deepEqual(times.crm, [0, 3600]);
});

scenario('a task that is the function of a step does not bring its retries along', async () => {
    let nCharges = 0;
    const charge = task('charge', {retry_failed: 2}, () => { throw new Error(`no ${++nCharges}`); });
    await assert.rejects((await queue((run) => run.step('charge', charge))).result(), /no 1/);
    assert.equal(nCharges, 1);
});
