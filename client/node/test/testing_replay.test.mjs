// SPDX-License-Identifier: MIT
// testing({replay: true}). client/python/tests/test_testing_replay.py has the same cases.
import assert from 'node:assert/strict';
import test from 'node:test';

import {NoRetry, testing} from '../index.js';
import {done, double, failureOf, note, outputOf, queue, resultOf, runsOf} from './scenario.mjs';

const START = Date.UTC(2000, 0);
const statusesOf = async (job) => (await runsOf(job)).map((run) => run.status);

function replayed(name, fn) {
    test(name, async () => {
        const t = await testing({replay: true});
        done.length = 0;
        await fn(t).finally(t.close);
    });
}

replayed('each step runs once, and a replay follows it', async (t) => {
    const job = await queue(async (run) => {
        note('start');
        return [await run.step('a', () => note('a')), await run.step('b', () => note('b'))];
    });
    assert.deepEqual(await job.result(), ['a', 'b']);
    assert.deepEqual(done, ['start', 'a', 'start', 'b', 'start']);
    assert.deepEqual(await statusesOf(job), ['CONTINUED', 'CONTINUED', 'COMPLETED']);
    assert.deepEqual([t.now - START, await outputOf(job)], [0, '']);
});

replayed('a change by the last step is missing', async () => {
    assert.deepEqual(await resultOf(async (run) => {
        const labels = [];
        await run.step('label', () => labels.push('a'));
        return labels;
    }), []);
});

replayed('a loop over a query outside a step skips rows', async () => {
    await resultOf(async (run) => {
        for (const row of [...'abcd'].filter((one) => !done.includes(one)))
            await run.step('mail', () => note(row));
    });
    assert.deepEqual(done, ['a', 'c']);
});

replayed('a replay follows a wait and a child', async (t) => {
    const job = await queue(async (run) => {
        note(await run.waitFor('go'));
        return note(await run.call('c', double, 4));
    });
    await t.client.signalTask(job.id, 'went', {name: 'go'});
    assert.equal(await job.result(), 8);
    assert.deepEqual(done.slice(-3), [8, 'went', 8]);
    await queue((run) => run.waitFor('go', {timeout: 0}));
    assert.equal(await t.run(), 2);
});

replayed('retries keep their number and their delays', async (t) => {
    const job = await queue(async (run) => {
        await run.step('book', () => note('book'));
        await run.step('pay', () => { throw new Error(note('boom')); }).catch(async (err) => {
            await run.step('undo', () => note('undo'));
            throw err;
        });
    }, {retry_failed: 2, retry_backoff: 1});
    assert.match((await failureOf(job)).message, /boom/);
    assert.deepEqual([done, t.now - START], [['book', 'boom', 'boom', 'boom', 'undo'], 20000]);
    assert.deepEqual(await statusesOf(job), ['CONTINUED', 'FAILED', 'FAILED', 'CONTINUED', 'CONTINUED', 'FAILED']);
});

replayed('a failure on purpose comes once, and without a warning', async () => {
    const job = await queue(async (run) => {
        await run.step('check', () => 0);
        throw new NoRetry('declined');
    });
    await failureOf(job);
    assert.deepEqual(await statusesOf(job), ['CONTINUED', 'FAILED']);
    assert.doesNotMatch(await outputOf(job), /stint:/);
});

replayed('a replay comes before startOver', async () => {
    assert.equal(await resultOf(async (run, page) => {
        const cursor = [page];
        if (page)
            return page;
        await run.step('read', () => cursor.push(7));
        return run.startOver(cursor.length);
    }, {}, 0), 1);
});

replayed('steps at once run once', async () => {
    const branch = (run, name) => run.step(name, () => note(name)).then(() => run.step(`${name}2`, () => note(2)));
    assert.deepEqual(await resultOf((run) => Promise.all([branch(run, 'a'), branch(run, 'b')])), [2, 2]);
    assert.deepEqual(done, ['a', 'b', 2, 2]);
});

replayed('it stops after 100 steps', async (t) => {
    await queue(async (run) => {
        for (let i = 0; i < 150; i++)
            await run.step('a', () => i);
    });
    assert.equal(await t.run(), 101);
});

replayed('a task without steps runs once', async (t) => {
    await double.delay(1);
    assert.equal(await t.run(), 1);
});
